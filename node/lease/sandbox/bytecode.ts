/** Compiles the Python modules that most jobs import. A sandbox has them read-only, and would compile them at each start. */
import { execFile } from 'node:child_process'
import { stat } from 'node:fs/promises'
import { promisify } from 'node:util'
import { Inside, SWARM_PACKAGE } from './spec.ts'

const TIMEOUT_MS = 10_000

/** Jobs read the bytecode as other users, whatever the umask of this process is. */
const COMPILE = `
import compileall, glob, os, sys
os.umask(0o022)
for pattern in ("*.py", "_swarm_hooks/*.py", "_swarm_startup/*.py", "_swarm_files/*.py", "_swarm_ray/*.py", "swarm/*.py"):
    for file in glob.glob(pattern):
        compileall.compile_file(file, ddir=os.path.join(sys.argv[1], os.path.dirname(file)), quiet=2)
`

const compiled = new Map<string, Promise<void>>()

/** Does it once for each Python. Never rejects, since the sources work too. */
export async function addBytecode(python: string, folder = SWARM_PACKAGE): Promise<void> {
  const key = `${python}\0${folder}`
  if (!compiled.has(key))
    compiled.set(
      key,
      compile(python, folder).catch(() => {})
    )
  await compiled.get(key)
}

async function compile(python: string, cwd: string): Promise<void> {
  // Root must not leave files of its own in a user's clone.
  if ((await stat(cwd)).uid !== process.getuid?.()) return
  await promisify(execFile)(python, ['-I', '-S', '-c', COMPILE, Inside.swarm], { cwd, env: {}, timeout: TIMEOUT_MS })
}

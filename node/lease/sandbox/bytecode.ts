/**
 * Precompiles the Python modules that most jobs import. They are read-only in a sandbox, so Python would otherwise
 * recompile them at every start.
 */
import { execFile } from 'node:child_process'
import { stat } from 'node:fs/promises'
import { promisify } from 'node:util'
import { SandboxPaths, SWARM_PACKAGE } from './spec.ts'

const TIMEOUT_MS = 10_000

/** Sets the umask, because jobs read the bytecode as other users. */
const COMPILE_SCRIPT = `
import compileall, glob, os, sys
os.umask(0o022)
for folder in ("", "_swarm_hooks", "_swarm_startup", "_swarm_files", "_swarm_ray", "_swarm_shared", "swarm"):
    for file in glob.glob(os.path.join(folder, "*.py")):
        compileall.compile_file(file, ddir=os.path.join(sys.argv[1], os.path.dirname(file)), quiet=2)
`

const compiled = new Map<string, Promise<void>>()

/** Compiles once per Python. Never rejects, since jobs work without the bytecode. */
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
  // Root must not leave root-owned files in a user's checkout.
  if ((await stat(cwd)).uid !== process.getuid?.()) return
  await promisify(execFile)(python, ['-I', '-S', '-c', COMPILE_SCRIPT, SandboxPaths.swarm], {
    cwd,
    env: {},
    timeout: TIMEOUT_MS
  })
}

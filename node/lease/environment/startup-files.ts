/** Files that Swarm adds to the venv of a managed environment. Older environments get them before their next job. */
import { chmod, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { singleQuoted } from '../../machine/privileged/host/shell-quote.ts'
import type { PythonEnvironment } from './python.ts'

/** Python flags for Swarm's own scripts in a sandbox, which must not import a job's files or packages. */
export const MANAGED_ONLY_FLAGS: readonly string[] = ['-I', '-X', 'swarm-managed-only']

/**
 * Writes the startup files that are missing or out of date.
 * @param swarmPythonDir the path of `node/python` inside sandboxes. The `.pth` file does nothing outside a sandbox.
 */
export async function addStartupFiles(
  environment: Pick<PythonEnvironment, 'path' | 'pythonMinor' | 'basePrefix'>,
  swarmPythonDir: string
): Promise<void> {
  const { path, pythonMinor, basePrefix } = environment
  // Python processes `.pth` files in name order. Ours must come first, since those of other packages may import
  // modules.
  await ensureFile(
    join(path, 'lib', `python${pythonMinor}`, 'site-packages', '00-swarm.pth'),
    [`"${swarmPythonDir}"`, 'os.path.dirname(sys.prefix) + "/swarm"'].map(pthImportLine).join(''),
    0o644
  )
  // A venv has no `python-config`, so a job would find the host's. Use a wrapper script: through a symlink it would
  // report the venv's directories.
  const config = singleQuoted(join(basePrefix, 'bin', `python${pythonMinor}-config`))
  for (const version of ['', '3', pythonMinor])
    await ensureFile(join(path, 'bin', `python${version}-config`), `#!/bin/sh\nexec ${config} "$@"\n`, 0o755)
}

/**
 * Builds a `.pth` line that imports `_swarm_site` from a directory, if it exists there.
 * @param folder a Python expression. In a sandbox without a mount namespace, the directory is next to the venv.
 */
function pthImportLine(folder: string): string {
  return `import os, sys; "_swarm_site" in sys.modules or os.path.isfile(${folder} + "/_swarm_site.py") and (sys.path.append(${folder}), __import__("_swarm_site"))\n`
}

async function ensureFile(path: string, text: string, mode: number): Promise<void> {
  if ((await readFile(path, 'utf8').catch(() => '')) === text) return
  await replaceFile(path, text, { mode })
  // The job's user has to read the file, whatever the umask of this process is.
  await chmod(path, mode)
}

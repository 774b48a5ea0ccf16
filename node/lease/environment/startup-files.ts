/** Files that Swarm adds to the venv of a managed environment. Older environments get them before their next job. */
import { chmod, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import type { PythonEnvironment } from './python.ts'

/** Options of Python for Swarm's own programs in a sandbox, which must see neither a job's files nor its packages. */
export const MANAGED_ONLY: readonly string[] = ['-I', '-X', 'swarm-managed-only']

/**
 * Writes the files that are missing or differ.
 * @param swarm where sandboxes have `node/python`. Outside of them, and in those of 0.3.0, the `.pth` file does nothing.
 */
export async function addStartupFiles(
  environment: Pick<PythonEnvironment, 'path' | 'pythonMinor' | 'basePrefix'>,
  swarm: string
): Promise<void> {
  const { path, pythonMinor, basePrefix } = environment
  // Python reads these files by name. Those of packages may import modules, so the path has to be right by then.
  await ensureFile(
    join(path, 'lib', `python${pythonMinor}`, 'site-packages', '00-swarm.pth'),
    [`"${swarm}"`, 'os.path.dirname(sys.prefix) + "/swarm"'].map(importFrom).join(''),
    0o644
  )
  // A venv lacks these, so a job would find those of the host's Python. Through a link they would name the venv's folders.
  const config = join(basePrefix, 'bin', `python${pythonMinor}-config`).replaceAll("'", "'\\''")
  for (const version of ['', '3', pythonMinor])
    await ensureFile(join(path, 'bin', `python${version}-config`), `#!/bin/sh\nexec '${config}' "$@"\n`, 0o755)
}

/** @param folder in Python. A sandbox without a mount namespace has it beside the venv. */
function importFrom(folder: string): string {
  return `import os, sys; "_swarm_site" in sys.modules or os.path.isfile(${folder} + "/_swarm_site.py") and (sys.path.append(${folder}), __import__("_swarm_site"))\n`
}

async function ensureFile(path: string, text: string, mode: number): Promise<void> {
  if ((await readFile(path, 'utf8').catch(() => '')) === text) return
  await replaceFile(path, text, { mode })
  // The job's user has to read the file, whatever the umask of this process is.
  await chmod(path, mode)
}

/** Asks git which files it tracks. `.gitignore` does not apply to those. */
import { execFile } from 'node:child_process'
import { dirname } from 'node:path/posix'
import { promisify } from 'node:util'
import { nameOf } from './byte-names.ts'

const TIMEOUT_MS = 30_000
const MAX_LIST_BYTES = 256 << 20
/** A repository's settings can name a program as its monitor. */
const LIST = ['-c', 'core.fsmonitor=false', 'ls-files', '-z', '-v', '--cached', '--modified']

/**
 * The unmodified tracked files below a folder and their parents, relative to it. People write their keys into tracked
 * templates that they ignore. Empty if git is missing or fails: the upload then lists what `.gitignore` leaves out.
 */
export async function trackedPaths(dir: string): Promise<Set<string>> {
  // A node that a git hook has started has these of another repository.
  const env = { ...process.env, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined }
  const options = { cwd: dir, env, encoding: 'latin1', timeout: TIMEOUT_MS, maxBuffer: MAX_LIST_BYTES } as const
  const { stdout } = await promisify(execFile)('git', LIST, options).catch(() => ({ stdout: '' }))
  const paths = new Set<string>()
  // A modified file is listed a second time, and one that git does not check has another tag than H.
  const lines = Map.groupBy(stdout.split('\0').slice(0, -1), (line) => line.slice(2))
  for (const [file] of [...lines].filter(([, own]) => own.every((line) => line.startsWith('H'))))
    for (let path = nameOf(Buffer.from(file, 'latin1')); !paths.has(path); path = dirname(path)) paths.add(path)
  return paths
}

/** What the runner asks git: which code it tests, and what has changed. */
import { spawnSync, type SpawnSyncReturns } from 'node:child_process'

export const UNKNOWN_COMMIT = 'an unknown commit'

function git(root: string, ...args: string[]): SpawnSyncReturns<string> {
  return spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 })
}

/** Names the code in the working tree. A copy without history has no known commit. */
export function describeCommit(root: string): string {
  const head = git(root, 'rev-parse', '--short=9', 'HEAD')
  if (head.status !== 0) return UNKNOWN_COMMIT
  return `${head.stdout.trim()}${git(root, 'status', '--porcelain').stdout === '' ? '' : ' with uncommitted changes'}`
}

/** The paths that differ from a commit, also uncommitted and new ones. Undefined if there is no such commit. */
export function changedSince(root: string, commit: string): string[] | undefined {
  const changed = git(root, 'diff', '--name-only', '--no-renames', '-z', '--end-of-options', commit, '--')
  if (changed.status !== 0) return undefined
  const added = git(root, 'ls-files', '--others', '--exclude-standard', '-z')
  return `${changed.stdout}${added.stdout}`.split('\0').filter((path) => path !== '')
}

/** What CI reads from git. It depends on the commit alone, not on the clock or on other branches. */
import { execFileSync } from 'node:child_process'

export interface History {
  /** The number of commits up to HEAD. */
  count: number
  /** The paths that recent commits changed, newest first. */
  changed: string[]
}

/** CI does not see every commit, so it counts as recent all that one working day may have added before HEAD. */
const RECENT_SECONDS = 12 * 60 * 60

export function readHistory(repository: string): History {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: repository, encoding: 'utf8', maxBuffer: 2 ** 28 })
  const since = Number(git('log', '-1', '--format=%ct')) - RECENT_SECONDS
  const paths = git('log', `--max-age=${since}`, '--format=', '--name-only', '--no-renames', '-z').split('\0')
  return { count: Number(git('rev-list', '--count', 'HEAD')), changed: [...new Set(paths)].filter(Boolean) }
}

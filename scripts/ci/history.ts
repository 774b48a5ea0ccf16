/**
 * The git history that CI uses to choose tests. It depends only on the commit, not on the clock or on other branches.
 */
import { execFileSync } from 'node:child_process'

export interface History {
  /** The number of commits up to HEAD. */
  count: number
  /** The paths that recent commits changed, newest first. */
  changed: string[]
}

/** CI does not run on every commit, so all commits within one working day before HEAD count as recent. */
const RECENT_SECONDS = 12 * 60 * 60

export function readHistory(repository: string): History {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: repository, encoding: 'utf8', maxBuffer: 2 ** 28 })
  const since = Number(git('log', '-1', '--format=%ct')) - RECENT_SECONDS
  const paths = git('log', `--max-age=${since}`, '--format=', '--name-only', '--no-renames', '-z').split('\0')
  return { count: Number(git('rev-list', '--count', 'HEAD')), changed: [...new Set(paths)].filter(Boolean) }
}

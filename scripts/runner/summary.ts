/**
 * The summary at the end of a test run. It counts the skipped tests and repeats the failed ones, because people read a
 * long log from the end.
 */
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import type { SavedResult } from './results.ts'
import { describeFailure, type FileResult } from './tally.ts'
import { addTotals, closingLine, skipReason } from './tap.ts'

/** Formats the summary. Its last line is `N passed, N failed`. */
export function summary(results: FileResult[]): string {
  const skips = results.flatMap((result) => result.skips)
  const failures = results.flatMap((result) => result.failures)
  const failed = results.filter(({ ok }) => !ok).map(({ file }) => file)
  return [
    section('skipped tests', skipsByReason(skips, hasPrivilege())),
    failures.length === 0 ? '' : `failed tests:\n${failures.map(describeFailure).join('\n')}\n\n`,
    section('failed files', failed),
    closingLine(addTotals(results.map((result) => result.totals)))
  ].join('')
}

/**
 * One line for each reason, the most common first.
 * @param isPrivileged if false, all tests that need root share a line, since their other needs make no difference
 */
export function skipsByReason(titles: string[], isPrivileged: boolean): string[] {
  const groups = Map.groupBy(titles, (title) => {
    const needs = skipReason(title)?.replace(/^needs /, '') ?? ''
    return !isPrivileged && /^root\b/.test(needs) ? 'root on Linux, and in a container --privileged' : needs
  })
  return [...groups]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([needs, { length }]) => `${length} ${length === 1 ? 'needs' : 'need'} ${needs}`)
}

/** One line for each commit. */
export function filesByCommit(results: SavedResult[]): string[] {
  const groups = Map.groupBy(results, ({ commit }) => commit)
  return [...groups].map(([commit, { length }]) => `${length} ${length === 1 ? 'file' : 'files'} on ${commit}`)
}

/** A heading, indented lines and an empty line; nothing if there are no lines. */
export function section(heading: string, lines: string[]): string {
  return lines.length === 0 ? '' : `${heading}:\n${lines.map((line) => `  ${line}\n`).join('')}\n`
}

/**
 * The summary at the end of a test run. It repeats the skipped and failed tests, because people read a long log from
 * the end.
 */
import { describeFailure, type FileResult } from './tally.ts'
import { addTotals, closingLine } from './tap.ts'

/** Formats the summary. Its last line is `N passed, N failed`. */
export function summary(results: FileResult[]): string {
  const skips = results.flatMap((result) => result.skips)
  const failures = results.flatMap((result) => result.failures)
  const failed = results.filter(({ ok }) => !ok).map(({ file }) => file)
  return [
    section('skipped tests and what they need', skips),
    failures.length === 0 ? '' : `failed tests:\n${failures.map(describeFailure).join('\n')}\n\n`,
    section('failed files', failed),
    closingLine(addTotals(results.map((result) => result.totals)))
  ].join('')
}

/** A heading, indented lines and an empty line; nothing if there are no lines. */
export function section(heading: string, lines: string[]): string {
  return lines.length === 0 ? '' : `${heading}:\n${lines.map((line) => `  ${line}\n`).join('')}\n`
}

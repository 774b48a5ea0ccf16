/** Parses the output of `ava --tap` line by line, and formats the last line of a test run. */

/** Test counts for one or more suites. */
export interface Totals {
  passed: number
  failed: number
  skipped: number
  todo: number
}

/** A parsed line. `frame` is TAP boilerplate, and `detail` is any other output between the results. */
export type TapLine =
  | { type: 'passed' | 'failed' | 'skipped' | 'todo'; title: string }
  | { type: 'detail'; text: string }
  | { type: 'frame' }

/** For example `ok 3 - title # SKIP`. AVA does not escape titles, so only a directive at the end counts. */
const RESULT = /^(not )?ok \d+ - (.*?)(?: # (SKIP|TODO))?$/

/**
 * TAP boilerplate to ignore: the version, plan and summary. The summary is unusable because it counts `test.failing`
 * twice. AVA's notice about its configuration file is ignored too, since it would precede every system test file.
 */
const FRAME = /^( *\S Using configuration from .*|TAP version \d+|\d+\.\.\d+|# (tests|pass|skip|todo|fail) \d+|)$/

/** Reads one line, without its line break. */
export function readTapLine(line: string): TapLine {
  const match = RESULT.exec(line)
  if (match === null) return FRAME.test(line) ? { type: 'frame' } : { type: 'detail', text: line }
  const title = match[2] ?? ''
  if (match[3] === 'SKIP') return { type: 'skipped', title }
  if (match[3] === 'TODO') return { type: 'todo', title }
  return { type: match[1] === undefined ? 'passed' : 'failed', title }
}

/**
 * A skipped test's prerequisites, from the tags in its title such as `[needs root, wireguard]`. Undefined if there is
 * no tag.
 */
export function skipReason(title: string): string | undefined {
  const needs = title.match(/(?<=\[needs )[^\]]+(?=\])/g)
  return needs === null ? undefined : `needs ${needs.join('; ')}`
}

/** Adds the totals of several suites. */
export function addTotals(all: Totals[]): Totals {
  const sum: Totals = { passed: 0, failed: 0, skipped: 0, todo: 0 }
  for (const totals of all) {
    sum.passed += totals.passed
    sum.failed += totals.failed
    sum.skipped += totals.skipped
    sum.todo += totals.todo
  }
  return sum
}

/** The last line of a run: `N passed, N failed`, and skipped and todo tests if there are any. */
export function closingLine({ passed, failed, skipped, todo }: Totals): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}${todo > 0 ? `, ${todo} todo` : ''}`
}

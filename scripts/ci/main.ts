/**
 * `.ci/run` and `npm run test:ci`: runs the gate, which begins with the checks, or the part that is named. The last line
 * is `N passed, N failed`.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import { listing } from '../runner/listing.ts'
import { partOf } from '../runner/parts.ts'
import { SavedResults } from '../runner/results.ts'
import { exitOnInterrupt } from '../runner/run.ts'
import { select } from '../runner/selection.ts'
import { runSelection } from '../runner/session.ts'
import { findTests } from '../runner/suite.ts'
import { emptyResult, type FileResult } from '../runner/tally.ts'
import { failAvoidableSkips } from './skips.ts'

/** Failed checks count as a failed test, so that the last line does not say `0 failed`. */
function runChecks(): FileResult {
  const result = emptyResult('scripts/check.ts')
  // The unit tests run next.
  const { status } = spawnSync(process.execPath, [join(ROOT, result.file), '--without-tests'], { stdio: 'inherit' })
  if (status === 0) return result
  const failures = [{ title: 'npm run check: its findings stand above the tests', lines: [] }]
  return { ...result, ok: false, totals: { ...result.totals, failed: 1 }, failures }
}

const selection = select(process.argv.slice(2), findTests(), 'gate')
if (selection.list === true) console.log(listing(selection))
else {
  const otherResults = selection.files.some((file) => partOf(file) === 'gate') ? [runChecks()] : []
  exitOnInterrupt()
  const isOk = await runSelection(selection, new SavedResults(), { judge: failAvoidableSkips, otherResults })
  process.exitCode = isOk ? 0 : 1
}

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

/** A failed step counts as a failed test, so that the last line does not say `0 failed`. */
function runStep(file: string, ...args: string[]): FileResult {
  const result = emptyResult(file)
  const program = file.endsWith('.ts') ? process.execPath : 'bash'
  if (spawnSync(program, [join(ROOT, file), ...args], { stdio: 'inherit' }).status === 0) return result
  const failures = [{ title: `${file}: its output stands above the tests`, lines: [] }]
  return { ...result, ok: false, totals: { ...result.totals, failed: 1 }, failures }
}

const selection = select(process.argv.slice(2), findTests(), 'gate')
if (selection.list === true) console.log(listing(selection))
else {
  const isOnlyGate = selection.files.every((file) => partOf(file) === 'gate')
  const otherResults = [runStep('scripts/setup/test-programs.sh', ...(isOnlyGate ? ['gate'] : []))]
  // The unit tests run next.
  if (selection.files.some((file) => partOf(file) === 'gate'))
    otherResults.push(runStep('scripts/check.ts', '--without-tests'))
  exitOnInterrupt()
  const isOk = await runSelection(selection, new SavedResults(), { judge: failAvoidableSkips, otherResults })
  process.exitCode = isOk ? 0 : 1
}

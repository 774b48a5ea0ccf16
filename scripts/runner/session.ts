/**
 * One invocation of `npm test` or `npm run test:*`: runs the files that need to run, and summarizes all selected files.
 */
import { ROOT } from '../root.ts'
import { longestFirst, recordDurations } from './durations.ts'
import { laneCount } from './lanes.ts'
import type { SavedResults } from './results.ts'
import { runFiles } from './run.ts'
import type { Selection } from './selection.ts'
import { section, summary } from './summary.ts'

/** Returns whether every selected file has passed. */
export async function runSelection(
  selection: Selection,
  savedResults: SavedResults,
  root: string = ROOT
): Promise<boolean> {
  const { files, lanes = laneCount() } = selection
  const needsRun = (file: string): boolean => {
    if (selection.continue !== true && selection.failed !== true) return true
    const last = savedResults.get(file)
    return last === undefined ? selection.continue === true : selection.failed === true && !last.ok
  }
  const filesToRun = files.filter(needsRun)
  savedResults.forget(filesToRun)
  const startMs = performance.now()
  await runFiles(longestFirst(filesToRun), { lanes, onResult: (result) => savedResults.save(result), root })

  const results = files.flatMap((file) => savedResults.get(file) ?? [])
  const missing = files.filter((file) => savedResults.get(file) === undefined)
  const isOk = missing.length === 0 && results.every(({ ok }) => ok)
  if (isOk && selection.record === true) recordDurations(results, lanes)
  const minutes = ((performance.now() - startMs) / 60_000).toFixed(1)
  const reusedCount = results.length - filesToRun.length
  console.log(
    `ran ${filesToRun.length} files in ${minutes} min${reusedCount > 0 ? `; ${reusedCount} results are from earlier runs` : ''}\n`
  )
  console.log(section('files without a result, which --continue runs', missing) + summary(results))
  return isOk
}

/** One call of `npm test` or a sibling: runs what is due, and sums up all selected files. */
import { ROOT } from '../root.ts'
import { longestFirst, recordDurations } from './durations.ts'
import { laneCount } from './lanes.ts'
import type { SavedResults } from './results.ts'
import { runFiles } from './run.ts'
import type { Selection } from './selection.ts'
import { section, summary } from './summary.ts'

/** Returns whether every selected file has passed. */
export async function runSelection(selection: Selection, saved: SavedResults, root: string = ROOT): Promise<boolean> {
  const { files, lanes = laneCount() } = selection
  const isDue = (file: string): boolean => {
    if (selection.continue !== true && selection.failed !== true) return true
    const last = saved.get(file)
    return last === undefined ? selection.continue === true : selection.failed === true && !last.ok
  }
  const due = files.filter(isDue)
  saved.forget(due)
  const startMs = performance.now()
  await runFiles(longestFirst(due), { lanes, onResult: (result) => saved.save(result), root })

  const results = files.flatMap((file) => saved.get(file) ?? [])
  const missing = files.filter((file) => saved.get(file) === undefined)
  const isOk = missing.length === 0 && results.every(({ ok }) => ok)
  if (isOk && selection.record === true) recordDurations(results, lanes)
  const minutes = ((performance.now() - startMs) / 60_000).toFixed(1)
  const earlier = results.length - due.length
  console.log(
    `ran ${due.length} files in ${minutes} min${earlier > 0 ? `; ${earlier} results are from earlier runs` : ''}\n`
  )
  console.log(section('files without a result, which --continue runs', missing) + summary(results))
  return isOk
}

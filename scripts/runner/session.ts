/**
 * One invocation of `npm test` or `npm run test:*`: runs the files that need to run, and summarizes all selected files.
 */
import { ROOT } from '../root.ts'
import { longestFirst, recordDurations } from './durations.ts'
import { describeCommit } from './git.ts'
import type { SavedResult, SavedResults } from './results.ts'
import { runFiles } from './run.ts'
import type { Selection } from './selection.ts'
import { filesByCommit, section, summary } from './summary.ts'
import type { FileResult } from './tally.ts'

export interface SessionOptions {
  /** The directory that contains the test files and the package.json with AVA's settings. */
  root?: string
  /** Applies further rules to each file's result, also to a saved one. */
  judge?: (result: FileResult) => FileResult
  /** Results of other steps, which count in the totals. */
  otherResults?: FileResult[]
}

/** Returns whether every selected file has run and passed. */
export async function runSelection(
  selection: Selection,
  savedResults: SavedResults,
  { root = ROOT, judge = (result) => result, otherResults = [] }: SessionOptions = {}
): Promise<boolean> {
  const { files, lanes } = selection
  const lastResult = (file: string): SavedResult | undefined => {
    const saved = savedResults.get(file)
    return saved && { ...saved, ...judge(saved) }
  }
  const needsRun = (file: string): boolean => {
    if (selection.continue !== true && selection.failed !== true) return true
    const last = lastResult(file)
    return last === undefined ? selection.continue === true : selection.failed === true && !last.ok
  }
  const filesToRun = files.filter(needsRun)
  const earlier = files.filter((file) => !needsRun(file)).flatMap((file) => lastResult(file) ?? [])
  savedResults.forget(filesToRun)

  const commit = describeCommit(root)
  const startMs = performance.now()
  // Another run in this clone may replace the saved results, so the totals do not read them back.
  const current: FileResult[] = []
  const onResult = (reported: FileResult): void => {
    const result = judge(reported)
    current.push(result)
    savedResults.save({ ...result, commit })
  }
  await runFiles(longestFirst(filesToRun), { lanes, onResult, root })
  if (selection.record === true) recordDurations([...earlier, ...current])

  const results = [...otherResults, ...earlier, ...current]
  const missing = files.filter((file) => !results.some((result) => result.file === file))
  const minutes = ((performance.now() - startMs) / 60_000).toFixed(1)
  console.log(`ran ${current.length} of ${files.length} files in ${minutes} min, on ${commit}\n`)
  console.log(
    section('the totals include earlier results', filesByCommit(earlier)) +
      section('files without a result, which --continue runs', missing) +
      summary(results)
  )
  return missing.length === 0 && results.every(({ ok }) => ok)
}

/** Runs test files suite by suite, and reports each file's result as soon as it is known. */
import { ROOT } from '../root.ts'
import { runAva } from './ava.ts'
import { laneCount, sharedRuns, SystemQueue } from './lanes.ts'
import { type SuiteName, suiteOf, SUITES } from './suite.ts'
import type { FileResult } from './tally.ts'
import { addTotals, closingLine } from './tap.ts'

export interface RunOptions {
  onResult: (result: FileResult) => void
  /** How many system files run at once. Default: what this machine's cores and memory allow. */
  lanes?: number | undefined
  /** No file starts after this time, as `Date.now()` counts it. */
  lastStartMs?: number
  /** The directory with the files, and with the package.json that has AVA's settings. */
  root?: string
}

/** System files start in the given order. */
export async function runFiles(files: string[], options: RunOptions): Promise<void> {
  const whole = { root: ROOT, lastStartMs: Infinity, ...options, lanes: options.lanes ?? laneCount() }
  for (const suite of SUITES) {
    const mine = files.filter((file) => suiteOf(file) === suite)
    if (mine.length === 0 || Date.now() >= whole.lastStartMs) continue
    console.log(`${suite}: ${mine.length} files${suite === 'system' ? `, ${whole.lanes} at a time` : ''}`)
    const startMs = performance.now()
    const results = await (suite === 'system' ? runSystem(mine, whole) : runShared(suite, mine, whole))
    const totals = addTotals(results.map((result) => result.totals))
    console.log(`${suite}: ${closingLine(totals)} in ${seconds(performance.now() - startMs)}\n`)
  }
}

type Options = Required<RunOptions> & { lanes: number }

/** The files of these suites overlap, so each gets an equal part of the suite's time. */
async function runShared(suite: SuiteName, files: string[], { root, onResult }: Options): Promise<FileResult[]> {
  const startMs = performance.now()
  const runs = await Promise.all(sharedRuns(suite, files, root).map(async (run) => await runAva(run, root)))
  const ms = (performance.now() - startMs) / files.length
  const results = runs.flat().map((result) => ({ ...result, ms }))
  for (const result of results) onResult(result)
  return results
}

async function runSystem(files: string[], { root, lanes, lastStartMs, onResult }: Options): Promise<FileResult[]> {
  const queue = new SystemQueue(files, root)
  const results: FileResult[] = []
  const runLane = async (): Promise<void> => {
    for (let run; (run = queue.take(lastStartMs - Date.now())) !== undefined; ) {
      for (const result of await runAva(run, root)) {
        results.push(result)
        onResult(result)
        console.log(`[${results.length}/${files.length}] ${result.file} ${seconds(result.ms)}`)
      }
    }
  }
  await Promise.all(Array.from({ length: lanes }, runLane))
  return results
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}

/** A plain exit ends the AVA processes too, and the files that they ran stay without a result. */
export function exitOnInterrupt(): void {
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => {
      console.log('\ninterrupted; add --continue to run the test files that have no result yet')
      process.exit(1)
    })
  }
}

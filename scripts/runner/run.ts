/** Runs test files suite by suite, and reports each file's result as soon as it is known. */
import { ROOT } from '../root.ts'
import { runAva } from './ava.ts'
import { type AvaRun, laneCount, lanesPerQueue, planConcurrentRuns, SystemQueue } from './lanes.ts'
import { type SuiteName, suiteOf, SUITES } from './suite.ts'
import type { FileResult } from './tally.ts'
import { addTotals, closingLine } from './tap.ts'

export interface RunOptions {
  onResult: (result: FileResult) => void
  /** How many system test files run in parallel. By default it depends on this machine's cores and memory. */
  lanes?: number | undefined
  /** The directory that contains the test files and the package.json with AVA's settings. */
  root?: string
}

/** Runs the files. System test files start in the given order. */
export async function runFiles(files: string[], options: RunOptions): Promise<void> {
  const resolvedOptions = { root: ROOT, ...options, lanes: options.lanes ?? laneCount() }
  for (const suite of SUITES) {
    const suiteFiles = files.filter((file) => suiteOf(file) === suite)
    if (suiteFiles.length === 0) continue
    console.log(
      `${suite}: ${suiteFiles.length} files${suite === 'system' ? `, ${resolvedOptions.lanes} at a time` : ''}`
    )
    const startMs = performance.now()
    const results = await (suite === 'system'
      ? runSystem(suiteFiles, resolvedOptions)
      : runShared(suite, suiteFiles, resolvedOptions))
    const totals = addTotals(results.map((result) => result.totals))
    console.log(`${suite}: ${closingLine(totals)} in ${formatSeconds(performance.now() - startMs)}\n`)
  }
}

type Options = Required<RunOptions> & { lanes: number }

/** Runs a suite whose files run concurrently. Each file is charged an equal share of the suite's time. */
async function runShared(suite: SuiteName, files: string[], { root, onResult }: Options): Promise<FileResult[]> {
  const startMs = performance.now()
  const finished: FileResult[] = []
  const runLane = async (queue: AvaRun[]): Promise<void> => {
    for (let run; (run = queue.shift()) !== undefined; ) finished.push(...(await runAva(run, root)))
  }
  const queues = planConcurrentRuns(suite, files, root)
  await Promise.all(
    queues.flatMap((queue) => Array.from({ length: lanesPerQueue(suite) }, async () => await runLane(queue)))
  )
  const ms = (performance.now() - startMs) / files.length
  const results = finished.map((result) => ({ ...result, ms }))
  for (const result of results) onResult(result)
  return results
}

async function runSystem(files: string[], { root, lanes, onResult }: Options): Promise<FileResult[]> {
  const queue = new SystemQueue(files, root)
  const results: FileResult[] = []
  const runLane = async (): Promise<void> => {
    for (let run; (run = queue.take()) !== undefined; ) {
      for (const result of await runAva(run, root)) {
        results.push(result)
        onResult(result)
        console.log(`[${results.length}/${files.length}] ${result.file} ${formatSeconds(result.ms)}`)
      }
    }
  }
  await Promise.all(Array.from({ length: lanes }, runLane))
  return results
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}

/** Exits normally on SIGINT and SIGTERM, which also kills the AVA processes. Their unfinished files get no result. */
export function exitOnInterrupt(): void {
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => {
      console.log('\ninterrupted; add --continue to run the test files that have no result yet')
      process.exit(1)
    })
  }
}

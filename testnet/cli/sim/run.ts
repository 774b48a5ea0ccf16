/**
 * `sim run` and `sim sweep`: run a scenario, print a table, and write the result files. A cell is one combination of
 * swept parameter values.
 */
import { join } from 'node:path'
import { UsageError } from '../../../node/app/command/errors.ts'
import { duration } from '../../../node/app/format/units.ts'
import type { Output } from '../../../node/app/terminal/output.ts'
import { checkDeterminism, describeDivergence } from '../../sim/determinism.ts'
import type { Cell } from '../../experiment/cells.ts'
import { cellName } from '../../experiment/cells.ts'
import {
  cellMeasuredFromMs,
  type Experiment,
  type Part,
  planExperiment,
  runExperiment,
  tasksOf
} from '../../experiment/experiment.ts'
import { formatEndCauses } from '../../experiment/ends.ts'
import { FinishedRuns } from '../../experiment/finished-runs.ts'
import { writeExperiment } from '../../report/write.ts'
import { prepareOutFolder } from '../../experiment/out-folder.ts'
import type { RunOutcome } from '../../experiment/outcome.ts'
import type { RunError } from '../../experiment/pool.ts'
import { Progress } from '../../experiment/progress.ts'
import { cellsOf, readScenario, seedsOf } from '../../experiment/read.ts'
import { summarize } from '../../experiment/summary.ts'
import { summaryTable } from '../../experiment/table.ts'
import { INTERRUPT_EXIT_CODE } from '../../../node/app/terminal/interrupt.ts'
import { runAction, CHECK_FAILED_EXIT_CODE, onInterrupt } from './action.ts'
import { withSameMetrics } from '../../sim/metrics/zeros.ts'
import { runsSwarm } from '../../sim/scenario/scenario.ts'

/** Flags of both commands. */
export interface RunFlags {
  seeds?: string
  out?: string
  set?: string[]
  param?: string[]
  zip?: true
  workers?: number
  checkDeterminism?: true
  schedules?: true
  part?: Part
  json?: true
}

/** After this time, a preliminary table is shown even if some cells have no result yet. */
const PREVIEW_TIMEOUT_MS = 30_000
/** With more runs than this, finished runs are not logged individually. */
const MAX_RUN_LINES = 40

/** Runs `sim run FILE`. */
export function runScenario(file: string, flags: RunFlags): Promise<void> {
  return runAction(flags.json, (output) => run(file, flags, output))
}

/** Runs `sim sweep FILE`, which is `sim run` for a scenario with at least one swept field. */
export function sweepScenario(file: string, flags: RunFlags): Promise<void> {
  return runAction(flags.json, (output) => {
    if (flags.param === undefined && Object.keys(readScenario(file).file.sweep ?? {}).length === 0)
      throw new UsageError(
        `${file} has no sweep, and there is no --param`,
        'name a field and its values, like --param protocol.kad.k=8,20,40'
      )
    return run(file, flags, output)
  })
}

async function run(file: string, flags: RunFlags, output: Output): Promise<number> {
  const loadedScenario = readScenario(file)
  const { set = [], param = [], zip } = flags
  const cells = cellsOf(loadedScenario, { set, sweep: param, ...(zip === true ? { zip } : {}) })
  const { part } = flags
  const planned = planExperiment(loadedScenario, cells, seedsOf(loadedScenario, flags.seeds), flags.workers)
  const experiment = part === undefined ? planned : { ...planned, part }
  const name =
    part === undefined ? loadedScenario.file.name : `${loadedScenario.file.name}-part-${part.number}-of-${part.of}`
  const folder = await prepareOutFolder(flags.out ?? join('out', name))
  const store = new FinishedRuns(folder, experiment)
  if (flags.checkDeterminism === true && !(await isDeterministic(experiment, output))) return CHECK_FAILED_EXIT_CODE
  const earlierRuns = store.read(experiment)
  const finished = await executeRuns(
    experiment,
    { known: earlierRuns, store },
    flags.schedules === true ? folder : undefined,
    output
  )
  const { summary } = finished
  try {
    if (summary.runs.finished > 0)
      for (const note of await writeExperiment(folder, experiment, finished, earlierRuns.length > 0))
        output.err.line(note)
    // Keep the stored runs of a partial result, so that shards can be merged and an interrupted experiment can resume.
    if (!summary.partial) store.remove()
  } finally {
    // The table is printed even if the disk is full and the files could not be written.
    if (output.json) output.out.line(JSON.stringify({ folder, wallMs: Math.round(finished.wallMs), ...summary }))
    else if (summary.runs.finished > 0) output.out.line(summaryTable(output.out, summary))
  }
  const endingsLine = formatEndCauses(finished.outcomes)
  if (endingsLine !== '') output.err.line(endingsLine)
  const isChecked = experiment.cells.some(({ scenario }) => runsSwarm(scenario))
  for (const warning of summary.warnings) output.err.line(output.err.colors.yellow(`warning: ${warning}`))
  printClosingSummary(output, finished, { folder, isChecked })
  if (finished.failure !== undefined) throw finished.failure
  if (finished.wasInterrupted) return INTERRUPT_EXIT_CODE
  return summary.violations.some(({ expected }) => !expected) ? CHECK_FAILED_EXIT_CODE : 0
}

async function executeRuns(
  experiment: Experiment,
  { known: earlierRuns, store }: { known: readonly RunOutcome[]; store: FinishedRuns },
  schedulesTo: string | undefined,
  { err }: Output
) {
  const { cells, seeds, workers, part } = experiment
  const totalRuns = tasksOf(experiment).length
  const runs = totalRuns - earlierRuns.length
  const sweepLabel = cells.length === 1 ? '' : `${cells.length} cells x ${seeds.length} seeds, `
  const scopeLabel = part === undefined ? sweepLabel : `${sweepLabel}part ${part.number} of ${part.of}, `
  if (earlierRuns.length > 0)
    err.line(`${earlierRuns.length} of ${totalRuns} runs are already finished and will be skipped`)
  err.line(
    `${experiment.read.file.name}: ${scopeLabel}${runs} ${runs === 1 ? 'run' : 'runs'} on ${workers} ${workers === 1 ? 'thread' : 'threads'}`
  )
  const progress = new Progress(err, runs)
  const preview = new PreviewTable(experiment, (text) => progress.say(text))
  let failure: RunError | undefined
  using interrupt = onInterrupt()
  const finished = await runExperiment(
    experiment,
    {
      known: earlierRuns,
      ...(schedulesTo === undefined ? {} : { schedulesTo }),
      onProgress: (activeRuns) => progress.update(activeRuns),
      onDone(outcome) {
        store.add(outcome)
        progress.finished(runs > MAX_RUN_LINES ? undefined : outcomeLine(outcome, cells[outcome.cell]?.cell))
        preview.add(outcome)
      },
      onFailure(error) {
        failure = error
      }
    },
    interrupt.signal
  )
  progress.clear()
  return { ...finished, failure, wasInterrupted: interrupt.signal.aborted }
}

function outcomeLine({ seed, events, wallMs, violations }: RunOutcome, cell: Cell | undefined): string {
  const name = cell === undefined ? '' : cellName(cell)
  const violationNote = violations.length === 0 ? '' : `, ${violations.length} broken invariants`
  return `  seed ${seed}${name === '' ? '' : `, ${name}`}: ${events.toLocaleString('en-US')} events in ${duration(wallMs)}${violationNote}`
}

/** Shows a preliminary table as soon as every cell has a result, or after `PREVIEW_TIMEOUT_MS`. */
class PreviewTable {
  readonly #experiment: Experiment
  readonly #show: (text: string) => void
  readonly #outcomes: RunOutcome[] = []
  readonly #startedAt = performance.now()
  #isShown = false

  constructor(experiment: Experiment, show: (text: string) => void) {
    this.#experiment = experiment
    this.#show = show
  }

  add(outcome: RunOutcome): void {
    this.#outcomes.push(outcome)
    const { read, cells, seeds } = this.#experiment
    const planned = cells.length * seeds.length
    const cellsWithResults = new Set(this.#outcomes.map(({ cell }) => cell)).size
    const isDue = cellsWithResults === cells.length || performance.now() - this.#startedAt > PREVIEW_TIMEOUT_MS
    if (this.#isShown || !isDue || this.#outcomes.length === planned) return
    this.#isShown = true
    const summary = summarize(
      read.file,
      cells.map(({ cell }) => cell),
      withSameMetrics(this.#outcomes),
      planned,
      ({ index }) => cellMeasuredFromMs({ cells }, index)
    )
    const uncoloredSink = { colors: { bold: (text: string) => text } as Output['err']['colors'] }
    this.#show(`after ${this.#outcomes.length} of ${planned} runs:\n${summaryTable(uncoloredSink, summary)}\n`)
  }
}

/** Runs the first seed of each cell twice, and compares the traces. */
async function isDeterministic({ read, cells, seeds }: Experiment, { err }: Output): Promise<boolean> {
  const seed = seeds[0] as number
  err.line(`seed ${seed} runs twice first, to check determinism`)
  const progress = new Progress(err, cells.length)
  for (const { cell, scenario } of cells) {
    const task = { cell: cell.index, rep: 0, seed, file: cell.file, folder: read.folder }
    const startedAt = performance.now()
    const { events, traceHash, divergence } = await checkDeterminism(scenario, seed, {
      onProgress: (nowMs, endMs, done) => progress.update([{ task, nowMs, endMs, events: done, startedAt }])
    })
    const name = cellName(cell)
    const label = `seed ${seed}${name === '' ? '' : `, ${name}`}`
    if (divergence !== undefined) {
      progress.say(`${err.colors.red('✗')} ${label}, run twice: ${describeDivergence(divergence)}`)
      return false
    }
    progress.finished(
      `${err.colors.green('✓')} ${label}, run twice: ${events.toLocaleString('en-US')} events, both ${traceHash}`
    )
  }
  return true
}

function printClosingSummary(
  { err }: Output,
  { summary, outcomes, wallMs, wasInterrupted }: Awaited<ReturnType<typeof executeRuns>>,
  { folder, isChecked }: { folder: string; isChecked: boolean }
): void {
  const { runs, violations, events } = summary
  const { green, red, yellow } = err.colors
  if (wasInterrupted) err.line(yellow(`interrupted: ${runs.finished} of ${runs.planned} runs are finished`))
  if (runs.finished === 0) return
  const rate = Math.round((events / Math.max(1, wallMs)) * 1000).toLocaleString('en-US')
  err.line(`${events.toLocaleString('en-US')} events in ${duration(wallMs)}, ${rate} per second`)
  const unexpected = violations.filter(({ expected }) => !expected)
  const expectedCount = violations.length - unexpected.length
  if (expectedCount > 0) err.line(`${expectedCount} invariants were broken by adversaries, as expected`)
  if (isChecked && unexpected.length === 0)
    err.line(green(expectedCount > 0 ? 'all other invariants hold' : 'invariants I1-I9 hold'))
  for (const { cell, seed, violation } of unexpected.slice(0, 5))
    err.line(red(`broken invariant in cell ${cell}, seed ${seed}: ${violation.invariant} ${violation.message}`))
  if (unexpected.length > 5) err.line(red(`and ${unexpected.length - 5} more in summary.json`))
  const jobsFile = outcomes.some(({ jobs }) => jobs !== undefined) ? ', jobs.csv' : ''
  err.line(`${join(folder, 'report.html')}; summary.json, metrics.csv${jobsFile} and manifest.json beside it`)
}

/**
 * Plans a simulator experiment, runs it, and renders its result files. An experiment runs each cell (one parameter
 * combination of a sweep) once per seed.
 */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { estimateMemory } from '../sim/memory.ts'
import { createParts } from '../sim/parts.ts'
import { measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { Cell } from './cells.ts'
import type { DataFile } from './files.ts'
import type { RunOutcome, RunTask } from './outcome.ts'
import { defaultWorkers, type PoolListener, runAll } from './pool.ts'
import { shownNodes } from './presence.ts'
import type { ParsedScenario } from './read.ts'
import { resolveScenario } from './resolve.ts'
import { type Summary, summarize } from './summary.ts'
import { metricsCsvLines } from './metrics-csv.ts'
import { warningsOf } from './warnings.ts'
import { withSameMetrics } from '../sim/metrics/zeros.ts'
import { scenarioWarnings } from './scenario-warnings.ts'
import { jobsCsv } from './jobs-csv.ts'

/** An experiment that is ready to run. */
export interface Experiment {
  /** The parsed scenario file. */
  read: ParsedScenario
  cells: ReadonlyArray<{ cell: Cell; scenario: Scenario; data: readonly DataFile[] }>
  seeds: readonly number[]
  workers: number
  /** The shard of the runs to execute on this machine. Default: all runs. */
  part?: Part
}

/** A shard of the runs: shard `number` (1-based) out of `of`, assigned round-robin. */
export interface Part {
  number: number
  of: number
}

/** The results of an experiment. */
export interface ExperimentResult {
  summary: Summary
  outcomes: RunOutcome[]
  wallMs: number
}

/**
 * Plans an experiment. Uses fewer threads than requested if their runs would not fit in memory together.
 * @param requestedWorkers the number of threads; by default one per core
 * @throws UsageError if a single run does not fit in memory, or if the scenario's level is not S (simulation)
 */
export function planExperiment(
  read: ParsedScenario,
  cells: readonly Cell[],
  seeds: readonly number[],
  requestedWorkers?: number
): Experiment {
  const resolved = cells.map((cell) => {
    const { scenario, files } = resolveScenario(cell.file, read.folder, read.at)
    return { cell, scenario, data: files.read }
  })
  for (const { scenario } of resolved) checkLevel(scenario, read)
  // `createParts` returns the simulator's components. They are unrelated to `Part`, which is a shard of the runs.
  const estimates = resolved.map(({ scenario }) => estimateMemory(scenario, createParts(scenario)))
  const maxRunBytes = estimates.reduce((most, { total }) => Math.max(most, total), 0)
  const freeBytes = process.availableMemory()
  if (maxRunBytes > freeBytes) {
    const index = estimates.findIndex(({ total }) => total === maxRunBytes)
    const parts = estimates[index]?.parts.map(({ name, bytes }) => `${name} ${formatBytes(bytes)}`).join(', ')
    throw new UsageError(
      `this scenario needs about ${formatBytes(maxRunBytes)} of memory (${parts}) and ${formatBytes(freeBytes)} are free`,
      'use fewer nodes, or a shorter run'
    )
  }
  const maxWorkers = Math.max(1, Math.floor((freeBytes * 0.9) / maxRunBytes))
  const workers = Math.min(requestedWorkers ?? defaultWorkers(cells.length * seeds.length), maxWorkers)
  return { read, cells: resolved, seeds, workers }
}

function checkLevel({ level }: Scenario, { at }: ParsedScenario): void {
  if (level === 'S') return
  const suggestedCommand = level === 'R' ? 'swarm-testnet sim calibrate' : 'swarm-testnet sim testnet'
  throw new UsageError(`${at(['level'])}: sim run does level S; level ${level} is for ${suggestedCommand}`)
}

/** When the measured phase of a cell begins, in virtual ms. */
export function cellMeasuredFromMs({ cells }: Pick<Experiment, 'cells'>, index: number): number {
  const cell = cells[index]
  return cell === undefined ? 0 : measuredFromMs(cell.scenario)
}

/**
 * Executes all runs, or those of the experiment's shard. Runs are ordered by seed, so that every cell gets a result
 * early.
 * @param listener its `known` field lists runs that have already finished and are skipped
 */
export async function runExperiment(
  experiment: Experiment,
  listener: PoolListener & { schedulesTo?: string; known?: readonly RunOutcome[] } = {},
  signal?: AbortSignal
): Promise<ExperimentResult> {
  const { workers, known = [] } = { ...experiment, ...listener }
  const startedAt = performance.now()
  const isFinished = ({ cell, seed }: RunTask): boolean => known.some((run) => run.cell === cell && run.seed === seed)
  const pendingTasks = tasksOf(experiment, listener.schedulesTo).filter((task) => !isFinished(task))
  const newOutcomes = await runAll(pendingTasks, Math.min(workers, pendingTasks.length), listener, signal)
  return resultOf(experiment, [...known, ...newOutcomes], performance.now() - startedAt)
}

/** The runs of an experiment or of its shard, in execution order. */
export function tasksOf(
  { read, cells, seeds, part = { number: 1, of: 1 } }: Experiment,
  schedulesTo?: string
): RunTask[] {
  const memoryBytes = process.availableMemory()
  if (schedulesTo !== undefined) mkdirSync(schedulesTo, { recursive: true })
  const allTasks = seeds.flatMap((seed, rep) =>
    cells.map(
      ({ cell, scenario }): RunTask => ({
        cell: cell.index,
        rep,
        seed,
        file: cell.file,
        folder: read.folder,
        memoryBytes,
        ...(rep === 0 ? { presenceOf: shownNodes(scenario).flat() } : {}),
        ...(schedulesTo === undefined ? {} : { scheduleTo: join(schedulesTo, `schedule-${cell.index}-${seed}.jsonl`) })
      })
    )
  )
  return allTasks.filter((_, index) => index % part.of === part.number - 1)
}

/** Summarises the finished runs of an experiment. */
export function resultOf(
  { read, cells, seeds }: Experiment,
  finished: readonly RunOutcome[],
  wallMs: number
): ExperimentResult {
  const outcomes = withSameMetrics(finished)
    .map((outcome) => ({ ...outcome, rep: seeds.indexOf(outcome.seed) }))
    .toSorted((a, b) => a.cell - b.cell || a.rep - b.rep)
  const measurements = summarize(
    read.file,
    cells.map(({ cell }) => cell),
    outcomes,
    cells.length * seeds.length,
    ({ index }) => cellMeasuredFromMs({ cells }, index)
  )
  const scenarios = cells.map(({ scenario }) => scenario)
  const ofScenarios = cells.flatMap(({ cell, scenario }) => scenarioWarnings(cell.file, scenario))
  const warnings = [...new Set(ofScenarios), ...warningsOf(scenarios, measurements, outcomes)]
  const summary = { ...measurements, warnings }
  return { summary, outcomes, wallMs }
}

/** The contents of the deterministic result files, which are the same on every machine and in every repetition. */
export function resultTexts(
  { cells }: Pick<Experiment, 'cells'>,
  { summary, outcomes }: ExperimentResult
): Record<string, string> {
  const lines = metricsCsvLines(
    outcomes,
    (cell) => cellMeasuredFromMs({ cells }, cell),
    cells.map(({ cell }) => cell)
  )
  const runsWithJobs = outcomes.flatMap(({ cell, seed, jobs }) =>
    jobs === undefined ? [] : { key: { cell, seed, ...cells[cell]?.cell.parameters }, jobs }
  )
  return {
    'summary.json': `${JSON.stringify(summary, undefined, 2)}\n`,
    'metrics.csv': `${[...lines].join('\n')}\n`,
    ...(runsWithJobs.length > 0 && { 'jobs.csv': jobsCsv(runsWithJobs) })
  }
}

function formatBytes(bytes: number): string {
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.ceil(bytes / 1e6)} MB`
}

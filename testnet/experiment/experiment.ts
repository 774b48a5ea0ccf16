/** Plans an experiment from its cells and seeds, runs it, and makes the text of its result files. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { EDITION, type Edition } from '../sim/edition.ts'
import { estimateMemory } from '../sim/memory.ts'
import { createParts } from '../sim/parts.ts'
import { measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { Cell } from './cells.ts'
import type { DataFile } from './files.ts'
import type { RunOutcome, RunTask } from './outcome.ts'
import { defaultWorkers, type PoolListener, runAll } from './pool.ts'
import { shownNodes } from './presence.ts'
import type { ReadScenario } from './read.ts'
import { resolveScenario } from './resolve.ts'
import { type Summary, summarize } from './summary.ts'
import { metricsCsvLines } from './metrics-csv.ts'
import { warningsOf } from './warnings.ts'

/** An experiment that is ready to run. */
export interface Experiment {
  read: ReadScenario
  cells: ReadonlyArray<{ cell: Cell; scenario: Scenario; data: readonly DataFile[] }>
  seeds: readonly number[]
  workers: number
  /** Edition of the metrics. Default: the current one. */
  edition?: Edition
  /** Only this part of the runs is done here. Default: all. */
  part?: Part
}

/** Every `of`th run, beginning with the `number`th. Numbers begin at 1. */
export interface Part {
  number: number
  of: number
}

/** What came of an experiment. */
export interface ExperimentResult {
  summary: Summary
  outcomes: RunOutcome[]
  wallMs: number
}

/**
 * Plans an experiment. If not all threads' runs fit into memory together, it gets fewer threads.
 * @param wanted number of threads; by default one for each core
 * @throws UsageError if a single run does not fit into memory, or if the scenario is for another level
 */
export function planExperiment(
  read: ReadScenario,
  cells: readonly Cell[],
  seeds: readonly number[],
  wanted?: number
): Experiment {
  const resolved = cells.map((cell) => {
    const { scenario, files } = resolveScenario(cell.file, read.folder, read.at)
    return { cell, scenario, data: files.read }
  })
  for (const { scenario } of resolved) checkLevel(scenario, read)
  const estimates = resolved.map(({ scenario }) => estimateMemory(scenario, createParts(scenario)))
  const largest = estimates.reduce((most, { total }) => Math.max(most, total), 0)
  const free = process.availableMemory()
  if (largest > free) {
    const index = estimates.findIndex(({ total }) => total === largest)
    const parts = estimates[index]?.parts.map(({ name, bytes }) => `${name} ${size(bytes)}`).join(', ')
    throw new UsageError(
      `this scenario needs about ${size(largest)} of memory (${parts}) and ${size(free)} are free`,
      'use fewer nodes, or a shorter run'
    )
  }
  const fitting = Math.max(1, Math.floor((free * 0.9) / largest))
  const workers = Math.min(wanted ?? defaultWorkers(cells.length * seeds.length), fitting)
  return { read, cells: resolved, seeds, workers }
}

function checkLevel({ level }: Scenario, { at }: ReadScenario): void {
  if (level === 'S') return
  const next = level === 'R' ? 'swarm-testnet sim calibrate' : 'swarm-testnet up, then swarm-testnet churn'
  throw new UsageError(`${at(['level'])}: sim run does level S; level ${level} is for ${next}`)
}

/** When the measured phase of a cell begins, in virtual ms. */
export function cellMeasuredFromMs({ cells }: Pick<Experiment, 'cells'>, index: number): number {
  const cell = cells[index]
  return cell === undefined ? 0 : measuredFromMs(cell.scenario)
}

/**
 * Does all runs, or those of the experiment's part. The first seed of every cell comes first, so that every cell soon has
 * a result.
 * @param listener with `known`, runs that are finished already and are not done again
 */
export async function runExperiment(
  experiment: Experiment,
  listener: PoolListener & { schedulesTo?: string; known?: readonly RunOutcome[] } = {},
  signal?: AbortSignal
): Promise<ExperimentResult> {
  const { workers, known = [] } = { ...experiment, ...listener }
  const startedAt = performance.now()
  const isKnown = ({ cell, seed }: RunTask): boolean => known.some((run) => run.cell === cell && run.seed === seed)
  const open = tasksOf(experiment, listener.schedulesTo).filter((task) => !isKnown(task))
  const made = await runAll(open, Math.min(workers, open.length), listener, signal)
  return resultOf(experiment, [...known, ...made], performance.now() - startedAt)
}

/** The runs of an experiment, or of its part, in their order. */
export function tasksOf(
  { read, cells, seeds, edition = EDITION, part = { number: 1, of: 1 } }: Experiment,
  schedulesTo?: string
): RunTask[] {
  const memoryBytes = process.availableMemory()
  if (schedulesTo !== undefined) mkdirSync(schedulesTo, { recursive: true })
  const all = seeds.flatMap((seed, rep) =>
    cells.map(
      ({ cell, scenario }): RunTask => ({
        cell: cell.index,
        rep,
        seed,
        file: cell.file,
        folder: read.folder,
        memoryBytes,
        edition,
        ...(rep === 0 ? { presenceOf: shownNodes(scenario).flat() } : {}),
        ...(schedulesTo === undefined ? {} : { scheduleTo: join(schedulesTo, `schedule-${cell.index}-${seed}.jsonl`) })
      })
    )
  )
  return all.filter((_, index) => index % part.of === part.number - 1)
}

/** Summarises the finished runs of an experiment. */
export function resultOf(
  { read, cells, seeds, edition = EDITION }: Experiment,
  finished: readonly RunOutcome[],
  wallMs: number
): ExperimentResult {
  const outcomes = finished
    .map((outcome) => ({ ...outcome, rep: seeds.indexOf(outcome.seed) }))
    .toSorted((a, b) => a.cell - b.cell || a.rep - b.rep)
  const measurements = summarize(
    read.file,
    cells.map(({ cell }) => cell),
    outcomes,
    cells.length * seeds.length,
    ({ index }) => cellMeasuredFromMs({ cells }, index),
    edition
  )
  const scenarios = cells.map(({ scenario }) => scenario)
  const summary = { ...measurements, warnings: warningsOf(scenarios, measurements, outcomes, edition) }
  return { summary, outcomes, wallMs }
}

/**
 * The text of the result files that do not depend on the machine: repeated runs give the same.
 * @param asReleased leaves out columns that version 0.1.0 did not write, to verify its results
 */
export function resultTexts(
  { cells }: Pick<Experiment, 'cells'>,
  { summary, outcomes }: ExperimentResult,
  asReleased = false
): Record<string, string> {
  const swept = asReleased ? undefined : cells.map(({ cell }) => cell)
  const lines = metricsCsvLines(outcomes, (cell) => cellMeasuredFromMs({ cells }, cell), swept)
  return {
    'summary.json': `${JSON.stringify(summary, undefined, 2)}\n`,
    'metrics.csv': `${[...lines].join('\n')}\n`
  }
}

function size(bytes: number): string {
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.ceil(bytes / 1e6)} MB`
}

/**
 * Runs a scenario: generates its churn schedule, creates its components (parts) around one event kernel, advances
 * virtual time, and collects the result.
 */
import { setImmediate as yieldToOthers } from 'node:timers/promises'
import { scheduleOf } from './scenario/schedule.ts'
import type { Schedule } from './churn/schedule.ts'
import { ScheduleError } from './churn/schedule-file.ts'
import { checkMemory } from './memory.ts'
import type { Part } from './part.ts'
import type { Change } from './scenario/modules.ts'
import { createParts } from './parts.ts'
import { PopulationPart } from './population.ts'
import type { RunResult, SimulateOptions } from './result.ts'
import { loadModules } from './scenario/load-modules.ts'
import type { LoadedModules } from './scenario/modules.ts'
import { ObserverPart } from './modules/observing.ts'
import { RequestsPart } from './modules/requests.ts'
import { durationMs, nodeCount, type Scenario } from './scenario/scenario.ts'
import { KindNames, listenerOf } from './trace-names.ts'
import { RunWorld, type TraceListener } from './world.ts'
import { withZeroCounters } from './metrics/zeros.ts'

/** About how many events run between two checks of the abort signal. */
const SLICE_EVENTS = 200_000
/** The kernel has 16 bits for the kind of an event. */
const MAX_EVENT_KINDS = 65_536

export type { RunResult, SimulateOptions, TraceEntry } from './result.ts'

/**
 * Runs a scenario to its end. The same scenario, seed and modules give the same result, even with concurrent runs.
 * @throws MemoryError before anything is created; ModuleError, ScheduleError, NetworkError or MetricError
 */
export async function simulate(scenario: Scenario, seed: number, options: SimulateOptions = {}): Promise<RunResult> {
  const modules = options.modules ?? (await loadModules(scenario.modules))
  const run = new Run(scenario, seed, { ...options, modules })
  const endMs = Math.min(durationMs(scenario), options.untilMs ?? Infinity)
  const slices = new Slices(run)
  for (;;) {
    if (options.signal?.aborted === true) break
    slices.next(endMs)
    options.onProgress?.(run.nowMs, durationMs(scenario), run.events)
    if (run.nowMs >= endMs) break
    await yieldToOthers()
  }
  return run.finish()
}

/**
 * Advances a run in slices of virtual time, sized to hold roughly equal numbers of events. Slice length does not affect
 * the result.
 */
export class Slices {
  #run: Run
  #lengthMs = 1_000
  /** Caps the slice length, so that an idle period does not cause one huge slice when a busy period follows. */
  #maxLengthMs: number

  constructor(run: Run) {
    this.#run = run
    this.#maxLengthMs = Math.max(1, Math.ceil(durationMs(run.world.scenario) / 200))
  }

  /** Runs the next slice, stopping at `endMs` at the latest. */
  next(endMs: number): void {
    const eventsBefore = this.#run.events
    this.#run.advance(Math.min(endMs, this.#run.nowMs + this.#lengthMs))
    const sliceEvents = this.#run.events - eventsBefore
    if (sliceEvents < SLICE_EVENTS / 2) this.#lengthMs = Math.min(this.#maxLengthMs, this.#lengthMs * 2)
    else if (sliceEvents > SLICE_EVENTS * 2) this.#lengthMs = Math.max(1, Math.floor(this.#lengthMs / 2))
  }
}

/** Options of a run whose modules are loaded. */
export interface RunOptions extends SimulateOptions {
  listener?: TraceListener
}

/** A run that the caller advances, synchronously. */
export class Run {
  readonly world: RunWorld
  #parts: readonly Part[]
  #names: KindNames
  #partOf: Part[] = []
  #firstKindOf = new Uint16Array(MAX_EVENT_KINDS)
  #listener: TraceListener | undefined

  /** Creates everything; no event has run yet. */
  constructor(scenario: Scenario, seed: number, options: RunOptions = {}) {
    const scenarioParts = partsOf(scenario, options)
    checkMemory(scenario, scenarioParts, options.memoryBytes)
    const { modules = {}, keepTrace } = options
    const names = (): KindNames => this.#names
    this.#listener = options.listener ?? (keepTrace === undefined ? undefined : listenerOf(keepTrace, names))
    this.world = new RunWorld({
      scenario,
      seed,
      modules,
      scheduleFor: (regions) => scheduleFor(scenario, seed, options, regions),
      listener: this.#listener
    })
    this.#parts = this.#addBuiltInParts(scenarioParts, modules)
    this.#names = new KindNames(this.#parts)
    this.#start()
  }

  /** The run's virtual time. */
  get nowMs(): number {
    return this.world.kernel.now
  }

  /** The number of events that have run. */
  get events(): number {
    return this.world.kernel.events
  }

  /** The names of the run's event kinds and trace facts (outcomes that parts add to the trace hash). */
  get names(): KindNames {
    return this.#names
  }

  /** Runs all events up to and including `untilMs`. */
  advance(untilMs: number): void {
    const { kernel, hash } = this.world
    const partOf = this.#partOf
    const firstKindOf = this.#firstKindOf
    const listener = this.#listener
    kernel.run(untilMs, (kind, node, a, b) => {
      hash.event(kernel.now, kind, node, a, b)
      listener?.event(kernel.now, kind, node, a, b)
      ;(partOf[kind] as Part).handle(kind - (firstKindOf[kind] as number), node, a, b)
    })
  }

  /** Ends the run at its current time. Call it once. */
  finish(): RunResult {
    const { world } = this
    for (const part of this.#parts) part.finish()
    world.wire?.record(world.metrics)
    const declared = Object.fromEntries(this.#parts.flatMap(({ metrics = {} }) => Object.entries(metrics)))
    return {
      seed: world.seed,
      metrics: withZeroCounters(world.metrics.values(), declared),
      traceHash: world.hash.digest(),
      events: world.kernel.events,
      violations: this.#parts.flatMap((part) => part.violations?.() ?? []),
      ends: Object.fromEntries(this.#parts.flatMap((part) => [...(part.ends?.() ?? [])])),
      jobs: this.#parts.flatMap((part) => part.jobs?.() ?? []),
      partial: world.kernel.now < durationMs(world.scenario),
      endedMs: world.kernel.now,
      schedule: world.schedule
    }
  }

  #addBuiltInParts(scenarioParts: readonly Part[], modules: LoadedModules): Part[] {
    const { world } = this
    const broadcastToParts = {
      onChange: (node: number, change: Change): void => {
        for (const part of this.#parts) if (part !== population) part.onChange(node, change)
      },
      onPartition: (isCut: boolean): void => {
        for (const part of this.#parts) part.onPartition?.(isCut)
      },
      onMeasure: (): void => {
        for (const part of this.#parts) part.onMeasure?.()
      }
    }
    const population = new PopulationPart(world, broadcastToParts)
    const { workload, observer } = modules
    return [
      population,
      ...scenarioParts,
      ...(workload === undefined ? [] : [new RequestsPart(scenarioParts, workload)]),
      ...(observer === undefined ? [] : [new ObserverPart(observer(), world.metrics)])
    ]
  }

  #start(): void {
    let firstKind = 1
    for (const part of this.#parts) {
      for (let kind = firstKind; kind < firstKind + part.kinds; kind++) {
        this.#partOf[kind] = part
        this.#firstKindOf[kind] = firstKind
      }
      part.start(this.world, firstKind)
      firstKind += part.kinds
    }
  }
}

function partsOf(scenario: Scenario, { parts }: SimulateOptions): readonly Part[] {
  if (parts === undefined) return createParts(scenario)
  return typeof parts === 'function' ? parts() : parts
}

/** The schedule from the options, or else one generated from the scenario's churn. */
function scheduleFor(scenario: Scenario, seed: number, options: RunOptions, regions: Uint16Array): Schedule {
  const { schedule, modules } = options
  const result = schedule ?? scheduleOf(scenario, seed, { churn: modules?.churn, regions })
  if (result.nodes === nodeCount(scenario)) return result
  throw new ScheduleError(
    `the schedule has ${result.nodes} places and scenario '${scenario.name}' has ${nodeCount(scenario)} nodes; make both the same`
  )
}

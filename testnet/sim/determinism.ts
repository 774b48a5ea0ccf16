/** Runs a scenario twice, side by side, and reports the first difference between the two runs. */
import { setImmediate as yieldToOthers } from 'node:timers/promises'
import type { MetricValues } from './metrics/values.ts'
import type { SimulateOptions, TraceEntry } from './result.ts'
import { Run, Slices } from './run.ts'
import { loadModules } from './scenario/load-modules.ts'
import { durationMs, type Scenario } from './scenario/scenario.ts'
import type { TraceListener } from './world.ts'

/**
 * The first difference between two runs with the same scenario and seed. `first` or `second` is undefined if that run
 * had no more trace entries.
 */
export interface Divergence {
  atMs: number
  node: number
  /** The kind of the trace entry, or `metric NAME` if all entries matched but a metric differs. */
  name: string
  first: TraceEntry | undefined
  second: TraceEntry | undefined
}

export interface DeterminismReport {
  events: number
  /** The first run's trace hash. */
  traceHash: string
  divergence: Divergence | undefined
}

/**
 * Options for both runs. `parts` creates the simulator's components. It is a factory, because each run needs its own
 * instances.
 */
export type DeterminismOptions = Pick<SimulateOptions, 'modules' | 'schedule' | 'signal' | 'onProgress' | 'untilMs'> & {
  parts?: () => readonly Part[]
}
type Part = Extract<NonNullable<SimulateOptions['parts']>, readonly unknown[]>[number]

/** @throws the same errors as `simulate` */
export async function checkDeterminism(
  scenario: Scenario,
  seed: number,
  options: DeterminismOptions = {}
): Promise<DeterminismReport> {
  const modules = options.modules ?? (await loadModules(scenario.modules))
  const logs = [new TraceBuffer(), new TraceBuffer()] as const
  const [a, b] = logs.map((listener) => new Run(scenario, seed, { ...options, modules, listener })) as [Run, Run]
  const endMs = Math.min(durationMs(scenario), options.untilMs ?? Infinity)
  // Advances the first run in short time slices. The second run catches up after each.
  const slices = new Slices(a)
  while (a.nowMs < endMs && options.signal?.aborted !== true) {
    slices.next(endMs)
    b.advance(a.nowMs)
    const difference = compare(logs[0], logs[1], a)
    if (difference !== undefined) return { events: a.events, traceHash: a.finish().traceHash, divergence: difference }
    for (const log of logs) log.clear()
    options.onProgress?.(a.nowMs, durationMs(scenario), a.events + b.events)
    await yieldToOthers()
  }
  const first = a.finish()
  const second = b.finish()
  const metric = differingMetric(first.metrics, second.metrics)
  const difference = compare(logs[0], logs[1], a)
  const divergence =
    difference ??
    (metric === undefined ? undefined : { ...METRIC_DIVERGENCE_FIELDS, atMs: first.endedMs, name: `metric ${metric}` })
  return { events: first.events, traceHash: first.traceHash, divergence }
}

/** Describes a divergence in one line: when, where and what differs. */
export function describeDivergence({ atMs, node, name, first, second }: Divergence): string {
  const describeEntry = (entry: TraceEntry | undefined): string =>
    entry === undefined ? 'nothing' : `${entry.name} at ${entry.atMs} ms, node ${entry.node}, ${entry.values.join(' ')}`
  if (first === undefined && second === undefined) return `the same events, and a different ${name}`
  return `first difference at ${atMs} ms, node ${node}, ${name}: one run had ${describeEntry(first)}; the other ${describeEntry(second)}`
}

const METRIC_DIVERGENCE_FIELDS = { node: -1, first: undefined, second: undefined }

/**
 * The count of numbers per entry: kind, node, two values and time. The kind is negative for a fact, which is a traced
 * value rather than an event.
 */
const ENTRY_WIDTH = 5

/** One run's trace entries since the last `clear`, packed into one array. */
class TraceBuffer implements TraceListener {
  values = new Float64Array(ENTRY_WIDTH * 4_096)
  length = 0

  event(atMs: number, kind: number, node: number, a: number, b: number): void {
    this.#put(kind, node, a, b, atMs)
  }

  fact(atMs: number, kind: number, node: number, value: number): void {
    this.#put(-1 - kind, node, value, 0, atMs)
  }

  clear(): void {
    this.length = 0
  }

  entry(offset: number, run: Run): TraceEntry | undefined {
    if (offset >= this.length) return undefined
    const [kind, node, a, b, atMs] = this.values.subarray(offset, offset + ENTRY_WIDTH) as unknown as [
      number,
      number,
      number,
      number,
      number
    ]
    if (kind < 0) return { atMs, node, name: run.names.fact(-1 - kind), values: [a] }
    return { atMs, node, name: run.names.event(kind), values: [a, b] }
  }

  #put(kind: number, node: number, a: number, b: number, atMs: number): void {
    if (this.length === this.values.length) {
      const larger = new Float64Array(this.length * 2)
      larger.set(this.values)
      this.values = larger
    }
    const { values, length } = this
    values[length] = kind
    values[length + 1] = node
    values[length + 2] = a
    values[length + 3] = b
    values[length + 4] = atMs
    this.length = length + ENTRY_WIDTH
  }
}

function compare(a: TraceBuffer, b: TraceBuffer, run: Run): Divergence | undefined {
  const length = Math.max(a.length, b.length)
  let offset = 0
  while (offset < length && offset < a.length && offset < b.length && Object.is(a.values[offset], b.values[offset]))
    offset++
  if (offset >= length) return undefined
  const entryOffset = offset - (offset % ENTRY_WIDTH)
  const first = a.entry(entryOffset, run)
  const second = b.entry(entryOffset, run)
  const earlier = (second === undefined || (first?.atMs ?? Infinity) <= second.atMs ? first : second) as TraceEntry
  const { atMs, node, name } = earlier
  return { atMs, node, name, first, second }
}

/** Name of the first metric whose values differ. */
function differingMetric(a: MetricValues, b: MetricValues): string | undefined {
  for (const group of ['counters', 'distributions', 'series', 'ratios'] as const) {
    const left: Record<string, unknown> = a[group]
    const right: Record<string, unknown> = b[group]
    const names = [...new Set([...Object.keys(left), ...Object.keys(right)])].sort()
    const differing = names.find((name) => JSON.stringify(left[name]) !== JSON.stringify(right[name]))
    if (differing !== undefined) return differing
  }
  return undefined
}

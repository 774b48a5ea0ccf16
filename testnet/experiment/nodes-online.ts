/**
 * Computes the `nodes_online` series from a run's churn schedule. The simulator samples the node count only
 * occasionally, since each sample is an event in the trace hash. The schedule gives the exact count at all times.
 */
import type { Schedule } from '../sim/churn/schedule.ts'
import { bucketMsFor } from '../sim/metrics/collector.ts'
import type { SeriesValue } from '../sim/metrics/values.ts'
import { durationMs, measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'

/**
 * Returns `nodes_online` for all nodes and, if there are several classes, for each class. Values are time-weighted
 * means per bucket. The start of the measured phase is always a bucket boundary.
 */
export function nodesOnlineSeries(
  scenario: Scenario,
  { online, events }: Pick<Schedule, 'online' | 'events'>,
  endedMs: number
): Record<string, SeriesValue> {
  const { population, phases } = scenario
  const totalCounter = new TimeWeightedCount()
  const classCounters = population.length > 1 ? population.map(() => new TimeWeightedCount()) : []
  const classOf = population.flatMap(({ count }, index) => Array.from({ length: count }, () => index))
  const onlineFlags = new Uint8Array(classOf.length)
  const change = (atMs: number, node: number, onlineFlag: 0 | 1): void => {
    const delta = onlineFlag - (onlineFlags[node] as number)
    onlineFlags[node] = onlineFlag
    totalCounter.change(atMs, delta)
    classCounters[classOf[node] as number]?.change(atMs, delta)
  }
  for (const node of online) change(0, node, 1)
  let eventIndex = 0
  for (const [from, to] of bucketsOf(scenario, endedMs)) {
    for (let each = events[eventIndex]; each !== undefined && each.t < to; each = events[++eventIndex])
      change(each.t, each.node, each.event === 'up' || each.event === 'resume' ? 1 : 0)
    for (const counter of [totalCounter, ...classCounters]) counter.closeBucket(from, to)
  }
  const series = ({ points }: TimeWeightedCount): SeriesValue => ({ bucketMs: bucketMsFor(phases.measureMs), points })
  const classSeries = classCounters.map(
    (counter, index) => [`nodes_online/${population[index]?.name}`, series(counter)] as const
  )
  return { nodes_online: series(totalCounter), ...Object.fromEntries(classSeries) }
}

function* bucketsOf(scenario: Scenario, endedMs: number): Generator<[from: number, to: number]> {
  const measureStartMs = measuredFromMs(scenario)
  const ranges = [
    [0, Math.min(measureStartMs, endedMs), bucketMsFor(durationMs(scenario))],
    [measureStartMs, endedMs, bucketMsFor(scenario.phases.measureMs)]
  ] as const
  for (const [from, to, length] of ranges)
    for (let at = from; at < to; at += length) yield [at, Math.min(to, at + length)]
}

/** The time-weighted mean of a count, bucket by bucket. */
class TimeWeightedCount {
  readonly points: SeriesValue['points'] = []
  #count = 0
  #sinceMs = 0
  #area = 0

  change(atMs: number, delta: number): void {
    this.#area += this.#count * (atMs - this.#sinceMs)
    this.#sinceMs = atMs
    this.#count += delta
  }

  closeBucket(from: number, to: number): void {
    this.change(to, 0)
    this.points.push([from, this.#area / (to - from)])
    this.#area = 0
  }
}

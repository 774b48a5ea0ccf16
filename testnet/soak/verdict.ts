/** Evaluates the soak test's measurements. */
import { ascending, quantile } from '../sim/math/statistics.ts'
import type { SoakJob } from './load.ts'
import type { FaultKind } from './plan.ts'

/** The duration of one API response. `lateMs` excludes the time in which machine load stalled the node or the test. */
export interface ResponseSample {
  node: string
  ms: number
  lateMs: number
}
/** A node's memory use at a time since the start of the test. */
export interface MemorySample {
  node: string
  atMs: number
  mib: number
}
/** The wall-clock interval of an injected fault. */
export interface FaultTime {
  kind: FaultKind
  node: string
  beganAt: number
  endedAt: number
}
export interface ResponseTimeReport {
  /** The number of requests. */
  asked: number
  medianMs: number
  /** The slowest response, excluding delays caused by machine load. */
  latestMs: number
}

/** A response normally takes a few ms. A delay this long means that the node blocked on other work. */
const SLOW_RESPONSE_MS = 500
/** The allowed memory growth in the second half, as caches fill: this factor plus `GROWTH_SLACK_MIB`. */
const MAX_GROWTH_FACTOR = 1.2
const GROWTH_SLACK_MIB = 40

/** Faults that leave a node no time to hand over results that only it holds. */
const ABRUPT_FAULTS: ReadonlySet<FaultKind> = new Set(['kill', 'full-disk'])

/**
 * Whether a job's result was lost along with its provider, and the job reports that (`unkeptBy` names the providers).
 * This happens if a node exits abruptly after a program ends but before its files are packed. A program that has
 * succeeded is not rerun.
 */
export function wasLostWithProvider(job: SoakJob, faults: readonly FaultTime[]): boolean {
  const isExplained = (name: string): boolean =>
    faults.some(
      ({ kind, node, beganAt, endedAt }) =>
        node === name && ABRUPT_FAULTS.has(kind) && beganAt <= job.endedAt && endedAt >= job.startedAt
    )
  return job.unkeptBy.length > 0 && job.unkeptBy.every(isExplained)
}

export function evaluateResponseTimes(
  answers: readonly ResponseSample[],
  lateAfterMs = SLOW_RESPONSE_MS
): { answers: ResponseTimeReport; finding: string[] } {
  const slowest = answers.toSorted((a, b) => b.lateMs - a.lateMs)[0]
  const slowResponses = answers.filter(({ lateMs }) => lateMs > lateAfterMs)
  return {
    answers: {
      asked: answers.length,
      medianMs: Math.round(quantile(answers.map(({ ms }) => ms).sort(ascending), 0.5)),
      latestMs: Math.round(slowest?.lateMs ?? 0)
    },
    finding:
      slowResponses.length === 0 || slowest === undefined
        ? []
        : [
            `${slowResponses.length} of ${answers.length} answers were late, one of ${slowest.node} by ${Math.round(slowest.lateMs)} ms`
          ]
  }
}

/** Compares each node's peak memory in the first and second half of the test. */
export function memoryFindings(memory: readonly MemorySample[]): string[] {
  // Avoid `Math.max(...)`: a test of many hours has more samples than a call accepts as arguments.
  const largest = (values: readonly number[]): number => values.reduce((peak, value) => Math.max(peak, value), 0)
  const midpointMs = largest(memory.map(({ atMs }) => atMs)) / 2
  return [...Map.groupBy(memory, ({ node }) => node)].flatMap(([node, samples]) => {
    const peak = (isSecondHalf: boolean): number =>
      largest(samples.filter(({ atMs }) => atMs > midpointMs === isSecondHalf).map(({ mib }) => mib))
    const firstHalfMib = peak(false)
    const secondHalfMib = peak(true)
    if (firstHalfMib === 0 || secondHalfMib <= firstHalfMib * MAX_GROWTH_FACTOR + GROWTH_SLACK_MIB) return []
    return [`the memory of ${node} grew from ${Math.round(firstHalfMib)} to ${Math.round(secondHalfMib)} MiB`]
  })
}

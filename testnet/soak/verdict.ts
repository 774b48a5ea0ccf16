/** Judges what a soak has measured. */
import { ascending, quantile } from '../sim/math/statistics.ts'
import type { SoakJob } from './load.ts'
import type { FaultKind } from './plan.ts'

/** An answer. `lateMs` leaves out the time in which the machine did not let the node or the soak run. */
export interface Answer {
  node: string
  ms: number
  lateMs: number
}
/** The memory of a node at a time since the start of the soak. */
export interface Memory {
  node: string
  atMs: number
  mib: number
}
/** A fault that was done, by the wall clock. */
export interface FaultTime {
  kind: FaultKind
  node: string
  beganAt: number
  endedAt: number
}
export interface AnswersReport {
  asked: number
  medianMs: number
  /** The latest one, without the time in which the machine was busy. */
  latestMs: number
}

/** An answer takes a few ms. A node that lets somebody wait this long did something else in one piece. */
const LATE_MS = 500
/** What a node may take more in the second half, because caches fill. */
const GROWTH = 1.2
const GROWTH_MIB = 40

/** Faults that leave a node no time to hand over what only it has. */
const SUDDEN: ReadonlySet<FaultKind> = new Set(['kill', 'full-disk'])

/**
 * Whether a result went with its provider, and the job says so. This happens if a node ends suddenly between the end of a
 * program and the packing of its files. A program that has succeeded is not run again.
 */
export function wentWithProvider(job: SoakJob, faults: readonly FaultTime[]): boolean {
  const isExplained = (name: string): boolean =>
    faults.some(
      ({ kind, node, beganAt, endedAt }) =>
        node === name && SUDDEN.has(kind) && beganAt <= job.endedAt && endedAt >= job.startedAt
    )
  return job.unkeptBy.length > 0 && job.unkeptBy.every(isExplained)
}

export function answersFinding(
  answers: readonly Answer[],
  lateAfterMs = LATE_MS
): { answers: AnswersReport; finding: string[] } {
  const latest = answers.toSorted((a, b) => b.lateMs - a.lateMs)[0]
  const late = answers.filter(({ lateMs }) => lateMs > lateAfterMs)
  return {
    answers: {
      asked: answers.length,
      medianMs: Math.round(quantile(answers.map(({ ms }) => ms).sort(ascending), 0.5)),
      latestMs: Math.round(latest?.lateMs ?? 0)
    },
    finding:
      late.length === 0 || latest === undefined
        ? []
        : [
            `${late.length} of ${answers.length} answers were late, one of ${latest.node} by ${Math.round(latest.lateMs)} ms`
          ]
  }
}

/** Compares the most memory that each node took in the first and in the second half. */
export function memoryFindings(memory: readonly Memory[]): string[] {
  // A soak of many hours has more samples than a function can have arguments.
  const largest = (values: readonly number[]): number => values.reduce((most, value) => Math.max(most, value), 0)
  const half = largest(memory.map(({ atMs }) => atMs)) / 2
  return [...Map.groupBy(memory, ({ node }) => node)].flatMap(([node, samples]) => {
    const most = (isLate: boolean): number =>
      largest(samples.filter(({ atMs }) => atMs > half === isLate).map(({ mib }) => mib))
    const before = most(false)
    const after = most(true)
    if (before === 0 || after <= before * GROWTH + GROWTH_MIB) return []
    return [`the memory of ${node} grew from ${Math.round(before)} to ${Math.round(after)} MiB`]
  })
}

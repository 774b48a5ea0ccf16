/** Benchmark types and statistics. Each benchmark has its own file, and `registry.ts` lists them by group. */

/** Whether smaller or larger values are better. */
export type Better = 'less' | 'more'

interface Interval {
  low: number
  high: number
}

/** One quantity that a benchmark has measured. */
export interface Measurement {
  name: string
  unit: string
  /** Absent if the value is only reported, as for a baseline. */
  goal?: number
  better: Better
  /** The value of each run, in order. */
  runs: number[]
  /** The result of `pick` for all runs; undefined if nothing could be measured. */
  value: number | undefined
  /** The value's 95% confidence interval, if the benchmark states one and has several runs. */
  interval?: Interval
  /** Why there is no value; empty if there is one. */
  reason: string
}

/** A benchmark, which takes one or more measurements together. */
export interface Bench {
  measurements: MeasurementSpec[]
  /** Returns the prerequisite that this machine lacks, or undefined if the benchmark can run. */
  missing?: () => string | undefined | Promise<string | undefined>
  /**
   * Runs the benchmark, and resolves with the values of all runs, keyed by measurement name. It cleans up even if it
   * fails. `report` prints a progress line.
   */
  run: (report: (line: string) => void) => Promise<Record<string, number[]>>
}

/** A registry entry: the names of a benchmark's measurements, and its loader. */
export interface Entry {
  names: string[]
  /**
   * The benchmark only runs `swarm` as a subprocess, so `--against` can use it on commits that predate it. For other
   * benchmarks, `--against` runs that commit's own version.
   */
  isBlackBox?: boolean
  load: () => Promise<Bench>
}

/** The definition of a measurement. `pick` aggregates the runs into one value, and defaults to the median. */
export interface MeasurementSpec extends Pick<Measurement, 'name' | 'unit' | 'goal' | 'better'> {
  pick?: (runs: number[]) => number
  pickInterval?: (runs: number[]) => Interval
}

/** Cleanup steps, in the order in which their resources were created. */
export type Cleanup = Array<() => Promise<unknown> | void>

/** Runs the steps in reverse order. All of them run even if some fail, and then the first error is thrown. */
export async function runCleanup(cleanup: Cleanup): Promise<void> {
  const errors: unknown[] = []
  for (const step of cleanup.toReversed()) {
    try {
      await step()
    } catch (error) {
      errors.push(error)
    }
  }
  if (errors.length > 0) throw errors[0]
}

/** The q-quantile, with q from 0 to 1, interpolated between the nearest ranks; NaN if there are no numbers. */
export function quantile(numbers: readonly number[], q: number): number {
  const sorted = [...numbers].sort((a, b) => a - b)
  const rank = (sorted.length - 1) * q
  const low = sorted[Math.floor(rank)]
  const high = sorted[Math.ceil(rank)]
  return low === undefined || high === undefined ? Number.NaN : low + (high - low) * (rank - Math.floor(rank))
}

export function median(numbers: readonly number[]): number {
  return quantile(numbers, 0.5)
}

/**
 * A distribution-free confidence interval (at least 95%) for the median. Its bounds are two of the samples, chosen as
 * in the sign test. With fewer than six samples, it is their full range.
 */
export function medianInterval(numbers: readonly number[]): [number, number] {
  const sorted = [...numbers].sort((a, b) => a - b)
  const n = sorted.length
  let cut = 0
  let probability = 0.5 ** n
  let tail = 0.5 ** n
  while (tail <= 0.025 && cut < n) {
    probability *= (n - cut) / (cut + 1)
    tail += probability
    cut++
  }
  const from = Math.max(0, cut - 1)
  return [sorted[from] ?? Number.NaN, sorted[n - 1 - from] ?? Number.NaN]
}

/** Makes a `pick` that computes the q-quantile. */
export function pickQuantile(q: number): (runs: number[]) => number {
  return (runs) => quantile(runs, q)
}

/** Runs a bench and returns its measurements. If it fails, all of them have the error as their reason. */
export async function takeMeasurements(bench: Bench, report: (line: string) => void): Promise<Measurement[]> {
  const failedMeasurements = (reason: string): Measurement[] =>
    bench.measurements.map(({ pick: _, pickInterval: __, ...spec }) => ({
      ...spec,
      runs: [],
      value: undefined,
      reason
    }))
  const missing = await bench.missing?.()
  if (missing !== undefined) return failedMeasurements(`needs ${missing}`)
  try {
    const runsByName = await bench.run(report)
    return bench.measurements.map(({ pick = median, pickInterval, ...spec }) => {
      const runs = runsByName[spec.name] ?? []
      return {
        ...spec,
        runs,
        value: runs.length === 0 ? undefined : pick(runs),
        ...(pickInterval !== undefined && runs.length > 1 && { interval: pickInterval(runs) }),
        reason: runs.length === 0 ? 'no run completed' : ''
      }
    })
  } catch (error) {
    return failedMeasurements((error as Error).message)
  }
}

/** Whether a measurement reaches its goal; undefined if it has no value or no goal. */
export function meetsGoal({ value, goal, better }: Measurement): boolean | undefined {
  if (value === undefined || goal === undefined) return undefined
  return better === 'less' ? value <= goal : value >= goal
}

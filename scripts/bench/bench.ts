/** Defines benches and computes their measurements. Each bench has a file, and `registry.ts` lists them by group. */

/** Whether smaller or larger values are better. */
export type Better = 'less' | 'more'

/** One quantity that a bench has measured. */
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
  /** Why there is no value; empty if there is one. */
  reason: string
}

/** A bench, which takes one or more measurements together. */
export interface Bench {
  measurements: MeasurementSpec[]
  /** Says what this machine lacks for the bench; undefined if it can run. */
  missing?: () => string | undefined | Promise<string | undefined>
  /**
   * Measures, and resolves with the values of all runs by the measurement's name. It cleans up even if it fails. `report`
   * shows a line about the progress.
   */
  run: (report: (line: string) => void) => Promise<Record<string, number[]>>
}

/** An entry of the registry: the names of a bench's measurements, and how to load it. */
export interface Entry {
  names: string[]
  /** It only starts `swarm` as a program, so `--against` runs it on commits that lack it. Others run as that commit has them. */
  isBlackBox?: boolean
  load: () => Promise<Bench>
}

/** A measurement that will be taken. `pick` computes its value from the runs; by default it is the median. */
export interface MeasurementSpec extends Pick<Measurement, 'name' | 'unit' | 'goal' | 'better'> {
  pick?: (runs: number[]) => number
}

/** Steps that remove what a bench has made, in the order in which it was made. */
export type Cleanup = Array<() => Promise<unknown> | void>

/** Runs the steps in reverse order. All of them run even if some fail, and then the first error is thrown. */
export async function runCleanup(cleanup: Cleanup): Promise<void> {
  const failed: unknown[] = []
  for (const step of cleanup.toReversed()) {
    try {
      await step()
    } catch (error) {
      failed.push(error)
    }
  }
  if (failed.length > 0) throw failed[0]
}

/** The q-quantile, with q from 0 to 1, interpolated between the nearest ranks; NaN if there are no numbers. */
export function quantile(numbers: readonly number[], q: number): number {
  const sorted = [...numbers].sort((a, b) => a - b)
  const rank = (sorted.length - 1) * q
  const low = sorted[Math.floor(rank)]
  const high = sorted[Math.ceil(rank)]
  return low === undefined || high === undefined ? Number.NaN : low + (high - low) * (rank - Math.floor(rank))
}

/** The median. */
export function median(numbers: readonly number[]): number {
  return quantile(numbers, 0.5)
}

/**
 * An interval that contains the true median with a confidence of at least 95 %, for any distribution. Its ends are two
 * of the numbers, chosen as in the sign test. With fewer than six numbers it is their whole range, because they do not
 * allow less.
 */
export function medianInterval(numbers: readonly number[]): [number, number] {
  const sorted = [...numbers].sort((a, b) => a - b)
  const n = sorted.length
  let cut = 0
  let chance = 0.5 ** n
  let tail = 0.5 ** n
  while (tail <= 0.025 && cut < n) {
    chance *= (n - cut) / (cut + 1)
    tail += chance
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
  const without = (reason: string): Measurement[] =>
    bench.measurements.map(({ pick: _, ...spec }) => ({ ...spec, runs: [], value: undefined, reason }))
  const missing = await bench.missing?.()
  if (missing !== undefined) return without(`needs ${missing}`)
  try {
    const taken = await bench.run(report)
    return bench.measurements.map(({ pick = median, ...spec }) => {
      const runs = taken[spec.name] ?? []
      return {
        ...spec,
        runs,
        value: runs.length === 0 ? undefined : pick(runs),
        reason: runs.length === 0 ? 'no run completed' : ''
      }
    })
  } catch (error) {
    return without((error as Error).message)
  }
}

/** Whether a measurement reaches its goal; undefined if it has no value or no goal. */
export function reaches({ value, goal, better }: Measurement): boolean | undefined {
  if (value === undefined || goal === undefined) return undefined
  return better === 'less' ? value <= goal : value >= goal
}

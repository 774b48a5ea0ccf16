/**
 * A validation check of the simulator: a published measurement or theorem, our experiment, and the allowed difference
 * between the two.
 */

/** The result of an experiment. */
export interface CheckResult {
  /** The simulator's result as readable text, for example `8.31 (theory 8.30)`. */
  ours: string
  pass: boolean | 'skipped'
  /** Why the check failed or was skipped. Empty otherwise. */
  reason?: string
}

/** The trace hash of one scenario. `part` is the fraction of its virtual duration that was run. */
export interface ScenarioHash {
  hash: string
  part: number
}

/** One metric, measured at two levels of realism. */
export interface LevelMetric {
  /** The metric's name, such as `lookup_rpcs mean`. `calibration.json` and `--json` use this key. */
  figure: string
  unit: string
  /** `ours` is from the level being checked, and `theirs` is from the more realistic one. */
  ours: number | null
  theirs: number | null
  /** ours / theirs - 1. */
  difference: number | null
  /** Largest allowed difference. Without it the metric is only shown. */
  tolerance?: number
}

/** The comparisons that `sim calibrate` makes. */
export interface Levels {
  /** Compares the simulator's models with real libp2p in virtual time. */
  models: (seed: number) => Promise<readonly LevelMetric[]>
  /** Compares libp2p in virtual time with real processes. */
  processes: (seed: number) => Promise<readonly LevelMetric[]>
  /** Why real processes cannot run on this machine. Undefined if they can. */
  whyNoProcesses: string | undefined
}

/** Optional resources that some checks need. They are not available on every machine. */
export interface Resources {
  /** Folder of SkyPilot's spot traces, for V16. */
  traces?: string | undefined
  /**
   * For V20: runs all scenarios and returns their hashes by name. `workers` is the number of worker threads (0 means
   * the main thread), and `node` is the path of another Node.js binary.
   */
  hashes?: ((options: { workers: number; node?: string }) => Promise<ReadonlyMap<string, ScenarioHash>>) | undefined
  /** For V18 and V19: comparisons with real libp2p in virtual time and in real processes. */
  levels?: Levels | undefined
  /** For V23: compares simulated jobs with those of a testnet. */
  testnetJobs?: ((seed: number) => Promise<readonly LevelMetric[]>) | undefined
  /** For V20: a Node.js binary with a different version of the V8 engine. */
  otherNode?: { path: string; version: string; v8: string } | undefined
}

/** The definition of a check. Its tolerance belongs to the published statement. Never widen it to make a check pass. */
export interface Check {
  /** The check's id, from V1 to V23. */
  id: string
  /** A description of the quantity that is measured. */
  what: string
  source: string
  published: string
  tolerance: string
  /** Must take all its randomness from the seed. */
  run: (seed: number, resources: Resources) => CheckResult | Promise<CheckResult>
}

/** A check with its result, as `sim validate --json` prints it. */
export interface Row {
  id: string
  what: string
  source: string
  published: string
  ours: string
  tolerance: string
  pass: boolean | 'skipped'
  reason: string
}

/** Code of the error that an experiment throws when it could not measure anything on this machine. */
export const NOT_MEASURED = 'not-measured'

/**
 * Runs one check. If it throws, it has failed and the error message is the reason. With the code `NOT_MEASURED` it
 * counts as skipped.
 */
export async function runValidationCheck(
  { run, ...row }: Check,
  seed: number,
  resources: Resources = {}
): Promise<Row> {
  try {
    const { ours, pass, reason = '' } = await run(seed, resources)
    return { ...row, ours, pass, reason }
  } catch (error) {
    const { message, code } = error as Error & { code?: string }
    return { ...row, ours: '', pass: code === NOT_MEASURED ? 'skipped' : false, reason: message }
  }
}

/** Whether `value` differs from `expected` by at most the fraction `relative`. */
export function within(value: number, expected: number, relative: number): boolean {
  return Math.abs(value / expected - 1) <= relative
}

/** Whether `value` differs from `expected` by at most `absolute`. */
export function near(value: number, expected: number, absolute: number): boolean {
  return Math.abs(value - expected) <= absolute
}

/** The value with four significant digits. */
export function digits(value: number): string {
  return String(Number(value.toPrecision(4)))
}

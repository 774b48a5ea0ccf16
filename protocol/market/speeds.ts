/**
 * Learns how fast providers run programs, with a log-linear model:
 *
 * log speed = the GPU's published log speed + a term per program and GPU + a term per provider
 *
 * The last two terms have a prior of 0 and are fitted to past runs. Speeds, in steps or runs per second, are comparable
 * only between runs of the same program.
 */
import { ln } from '../math.ts'
import type { PeerId } from '../messages/messages.ts'
import { publishedLogSpeed } from './gpu-speeds.ts'

/** A run of a program on one provider. */
export interface SeenRun {
  /** Identifies the program. Runs of one family do the same work per step. */
  family: string
  /** The GPU's model. Empty for a job without one. */
  gpu: string
  /** How many GPUs the run had. */
  gpus: number
  provider: PeerId
  /** Absent if the program reported no steps. */
  stepsPerSecond?: number
  /** The total run time. Only set if the program succeeded. */
  runMs?: number
  /** The peer that reported the run. Absent for this peer's own measurements. */
  by?: PeerId
  /**
   * The prediction error of the run time, in standard deviations of its logarithm. Absent if there was no prediction.
   */
  surprise?: number
}

/** The mean and variance of a value's natural logarithm. */
export interface LogEstimate {
  log: number
  variance: number
}

/** The fitted model. `programs` is keyed by `family/gpu`, and `work` by `family/gpus`. */
export interface Speeds {
  programs: ReadonlyMap<string, LogEstimate>
  providers: ReadonlyMap<PeerId, LogEstimate>
  /** The log run time in ms of a family's programs, at speed 1. */
  work: ReadonlyMap<string, LogEstimate>
  /** The half-width of the 90 % prediction interval, in standard deviations. */
  spread: number
}

/** The prior variances of the program and provider terms. */
const PROGRAM_VARIANCE = 0.8 ** 2
const PROVIDER_STDDEV = 0.3
const PROVIDER_VARIANCE = PROVIDER_STDDEV ** 2
/** The measurement noise of step rates and of total run times. */
const RATE_VARIANCE = 0.1 ** 2
const RUN_VARIANCE = 0.3 ** 2
/** Other peers' reports get a higher variance, and so less weight, than this peer's measurements. */
const REPORTED_VARIANCE = 0.2 ** 2
/** Caps the total weight, in runs, of each reporting peer and of all reports about one provider. */
const MAX_REPORTED_RUNS = 3
/**
 * Speeds are clipped to this factor around their series' median. A provider can report any speed, and must not be able
 * to skew the estimates of others.
 */
const MAX_LOG_DEVIATION = ln(12)
/** A peer is ignored entirely if one of its reports differs from this peer's measurements by more than this factor. */
const MAX_LOG_ERROR = ln(2)
/** Enough iterations to converge within 1 %. */
const ROUNDS = 12
/** The half-width of a normal distribution's 90 % interval, in standard deviations. */
export const NORMAL_SPREAD = 1.645
/** The number of past predictions needed to calibrate the interval empirically. */
const MIN_CALIBRATION_SAMPLES = 20

interface Observation {
  /**
   * Identifies the program family, GPU count and kind of measurement. Only runs with the same series can be compared.
   */
  series: string
  program: string
  provider: PeerId
  by: PeerId | undefined
  /** The measured log speed minus the published one. */
  log: number
  weight: number
}

/** Learns from runs. The same runs always give the same result, in whatever order. */
export function learnSpeeds(runs: readonly SeenRun[]): Speeds {
  // A run that was too short to report a step rate can be compared with others only by its total time.
  const timedSeries = new Set(
    runs.flatMap((run) => (run.by === undefined && !isPositive(run.stepsPerSecond) ? seriesOf(run) : []))
  )
  const observations = runs.flatMap((run) => toObservations(run, timedSeries))
  // Clip the two sets separately, so that other peers' reports cannot alter this peer's measurements.
  const measured = clipOutliers(observations.filter(({ by }) => by === undefined))
  const reported = clipOutliers(observations.filter(({ by }) => by !== undefined))
  const fit = new Fit([...measured, ...reported])
  fit.solve([...measured, ...reported.map(withoutWeight)])
  if (reported.length > 0) {
    const liars = new Set(reported.filter((_, at) => fit.contradicts(measured.length + at)).map(({ by }) => by))
    fit.solve([
      ...measured,
      ...capReportedWeights(
        reported.map((observation) => (liars.has(observation.by) ? withoutWeight(observation) : observation))
      )
    ])
  }
  const fitted = fit.found()
  return { ...fitted, work: workOf(runs, fitted), spread: spreadOf(runs) }
}

function clipOutliers(observations: readonly Observation[]): Observation[] {
  const medians = new Map<string, number>()
  for (const [series, rows] of Map.groupBy(observations, (observation) => observation.series)) {
    const sorted = toFloat64Array(rows, ({ log }) => log).sort()
    medians.set(series, sorted[sorted.length >> 1] ?? 0)
  }
  return observations.map((observation) => {
    const median = medians.get(observation.series) ?? 0
    const log = Math.min(median + MAX_LOG_DEVIATION, Math.max(median - MAX_LOG_DEVIATION, observation.log))
    return log === observation.log ? observation : { ...observation, log }
  })
}

/** Equivalent to `Float64Array.from`, but several times faster. */
function toFloat64Array<T>(rows: readonly T[], valueOf: (row: T) => number): Float64Array {
  const values = new Float64Array(rows.length)
  for (let at = 0; at < rows.length; at++) values[at] = valueOf(rows[at] as T)
  return values
}

function withoutWeight(observation: Observation): Observation {
  return { ...observation, weight: 0 }
}

/** The speed that is expected of a provider. */
export interface ProviderSpeed extends LogEstimate {
  /** An optimistic log speed. Greater than `log` if this provider has never been measured. */
  optimisticLog: number
}

/** The reference GPU's speed, with no uncertainty. */
export const EQUAL_SPEED: ProviderSpeed = Object.freeze({ log: 0, variance: 0, optimisticLog: 0 })

/** How fast a provider runs programs of a family, relative to a V100 at an average provider. */
export function speedOf(
  { programs, providers }: Pick<Speeds, 'programs' | 'providers'>,
  { family, gpu, provider }: Pick<SeenRun, 'family' | 'gpu' | 'provider'>
): ProviderSpeed {
  const program = programs.get(`${family}/${gpu}`) ?? { log: 0, variance: PROGRAM_VARIANCE }
  const providerTerm = providers.get(provider) ?? { log: 0, variance: PROVIDER_VARIANCE }
  const log = publishedLogSpeed(gpu) + program.log + providerTerm.log
  const optimisticLog = providers.has(provider) ? log : log + PROVIDER_STDDEV
  return { log, variance: program.variance + providerTerm.variance, optimisticLog }
}

function seriesOf({ family, gpus }: SeenRun): string {
  return `${family}/${gpus}`
}

/** @param timedSeries the series in which total run time is used as a measure of speed, in addition to the step rate */
function toObservations(run: SeenRun, timedSeries: ReadonlySet<string>): Observation[] {
  const { family, gpu, provider, stepsPerSecond, runMs, by } = run
  const common = { program: `${family}/${gpu}`, provider, by }
  const published = publishedLogSpeed(gpu)
  const series = seriesOf(run)
  const observations: Observation[] = []
  if (isPositive(stepsPerSecond)) {
    const weight = 1 / (by === undefined ? RATE_VARIANCE : REPORTED_VARIANCE)
    observations.push({ ...common, series: `${series}/steps`, log: ln(stepsPerSecond) - published, weight })
  }
  if (timedSeries.has(series) && isPositive(runMs) && by === undefined)
    observations.push({ ...common, series: `${series}/runs`, log: -ln(runMs) - published, weight: 1 / RUN_VARIANCE })
  return observations
}

function isPositive(value: number | undefined): value is number {
  return value !== undefined && value > 0 && Number.isFinite(value)
}

/** Ridge regression, solved by block coordinate descent. */
class Fit {
  readonly #logs: Float64Array
  readonly #series: ParameterBlock
  readonly #programs: ParameterBlock
  readonly #providers: ParameterBlock

  constructor(observations: readonly Observation[]) {
    this.#logs = toFloat64Array(observations, ({ log }) => log)
    this.#series = new ParameterBlock(observations, ({ series }) => series)
    this.#programs = new ParameterBlock(observations, ({ program }) => program, PROGRAM_VARIANCE)
    this.#providers = new ParameterBlock(observations, ({ provider }) => provider, PROVIDER_VARIANCE)
  }

  /** @param observations the constructor's observations, in the same order, with updated weights */
  solve(observations: readonly Observation[]): void {
    const weights = toFloat64Array(observations, ({ weight }) => weight)
    const series = this.#series
    const programs = this.#programs
    const providers = this.#providers
    for (let round = 0; round < ROUNDS; round++) {
      series.update(this.#logs, weights, programs, providers)
      programs.update(this.#logs, weights, series, providers)
      providers.update(this.#logs, weights, series, programs)
    }
  }

  /** Whether a held-out (zero-weight) observation disagrees with the fit for a known provider. */
  contradicts(observation: number): boolean {
    const groups = [this.#series, this.#programs, this.#providers]
    if (!this.#series.isKnownFor(observation) || !this.#providers.isKnownFor(observation)) return false
    const expected = groups.reduce((sum, group) => sum + group.valueFor(observation), 0)
    return Math.abs((this.#logs[observation] as number) - expected) > MAX_LOG_ERROR
  }

  /** The fitted program and provider terms. */
  found(): Pick<Speeds, 'programs' | 'providers'> {
    return { programs: this.#programs.found(), providers: this.#providers.found() }
  }
}

/** One block of parameters. Each observation depends on exactly one of them. Without `variance` there is no prior. */
class ParameterBlock {
  readonly #indexByKey = new Map<string, number>()
  /** The parameter index of each observation. */
  readonly #indexByObservation: Int32Array
  readonly #values: Float64Array
  readonly #weights: Float64Array
  readonly #priorWeight: number

  constructor(observations: readonly Observation[], keyOf: (row: Observation) => string, variance = Infinity) {
    this.#indexByObservation = new Int32Array(observations.length)
    for (let row = 0; row < observations.length; row++) {
      const key = keyOf(observations[row] as Observation)
      const parameterIndex = this.#indexByKey.get(key) ?? this.#indexByKey.size
      if (parameterIndex === this.#indexByKey.size) this.#indexByKey.set(key, parameterIndex)
      this.#indexByObservation[row] = parameterIndex
    }
    this.#values = new Float64Array(this.#indexByKey.size)
    this.#weights = new Float64Array(this.#indexByKey.size)
    this.#priorWeight = 1 / variance
  }

  /** Sets each parameter to the weighted mean of its residuals, shrunk toward 0. */
  update(logs: Float64Array, weights: Float64Array, a: ParameterBlock, b: ParameterBlock): void {
    const sums = new Float64Array(this.#values.length)
    this.#weights.fill(this.#priorWeight)
    for (let row = 0; row < logs.length; row++) {
      const at = this.#indexByObservation[row] as number
      const weight = weights[row] as number
      sums[at] = (sums[at] as number) + weight * ((logs[row] as number) - a.valueFor(row) - b.valueFor(row))
      this.#weights[at] = (this.#weights[at] as number) + weight
    }
    for (let at = 0; at < sums.length; at++)
      if (this.#weights[at] !== 0) this.#values[at] = (sums[at] as number) / (this.#weights[at] as number)
  }

  /** Whether this observation's parameter is supported by any weighted observation. */
  isKnownFor(observation: number): boolean {
    return (this.#weights[this.#indexByObservation[observation] as number] as number) > this.#priorWeight
  }

  /** The fitted value and variance of each parameter. */
  found(): Map<string, LogEstimate> {
    return new Map(
      [...this.#indexByKey].map(([key, at]) => [
        key,
        { log: this.#values[at] as number, variance: 1 / (this.#weights[at] as number) }
      ])
    )
  }

  valueFor(observation: number): number {
    return this.#values[this.#indexByObservation[observation] as number] as number
  }
}

/** Caps the total weight per reporting peer, and then per provider. */
function capReportedWeights(reported: readonly Observation[]): Observation[] {
  const bySigner = capWeightsBy(reported, ({ by = '' }) => by)
  return capWeightsBy(bySigner, ({ provider }) => provider)
}

function capWeightsBy(rows: readonly Observation[], keyOf: (observation: Observation) => string): Observation[] {
  const totals = new Map<string, number>()
  for (const row of rows) totals.set(keyOf(row), (totals.get(keyOf(row)) ?? 0) + row.weight)
  const maxWeight = MAX_REPORTED_RUNS / REPORTED_VARIANCE
  return rows.map((row) => ({
    ...row,
    weight: row.weight * Math.min(1, maxWeight / (totals.get(keyOf(row)) ?? maxWeight))
  }))
}

/** Each family's amount of work: run time multiplied by speed. */
function workOf(runs: readonly SeenRun[], speeds: Pick<Speeds, 'programs' | 'providers'>): Speeds['work'] {
  const logs = new Map<string, number[]>()
  for (const run of runs) {
    if (run.by !== undefined || !isPositive(run.runMs)) continue
    const key = `${run.family}/${run.gpus}`
    logs.set(key, [...(logs.get(key) ?? []), ln(run.runMs) + speedOf(speeds, run).log])
  }
  return new Map([...logs].map(([key, values]) => [key, averageOf(values)]))
}

/** The mean and the predictive variance. */
function averageOf(values: readonly number[]): LogEstimate {
  const count = values.length
  const log = values.reduce((sum, value) => sum + value, 0) / count
  // `RUN_VARIANCE` acts as a prior while there are few values.
  const squares = values.reduce((sum, value) => sum + (value - log) ** 2, RUN_VARIANCE)
  return { log, variance: (squares / count) * (1 + 1 / count) }
}

function spreadOf(runs: readonly SeenRun[]): number {
  const errors = runs
    .flatMap(({ surprise }) => (surprise === undefined ? [] : [Math.abs(surprise)]))
    .sort((a, b) => a - b)
  return errors.length < MIN_CALIBRATION_SAMPLES
    ? NORMAL_SPREAD
    : (errors[Math.ceil(0.9 * (errors.length + 1)) - 1] ?? NORMAL_SPREAD)
}

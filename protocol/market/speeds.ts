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
  /** What was run: runs of one family do the same work for each step. */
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
  /** How far the expected time was off, in standard deviations of its logarithm. Absent if nothing was expected. */
  surprise?: number
}

/** The mean and variance of a value's natural logarithm. */
export interface Estimated {
  log: number
  variance: number
}

/** The fitted model. `programs` is keyed by `family/gpu`, and `work` by `family/gpus`. */
export interface Speeds {
  programs: ReadonlyMap<string, Estimated>
  providers: ReadonlyMap<PeerId, Estimated>
  /** How long the programs of a family run at speed 1, in ms. */
  work: ReadonlyMap<string, Estimated>
  /** The half-width of the 90 % prediction interval, in standard deviations. */
  spread: number
}

/** The prior variances of the program and provider terms. */
const PROGRAM_VARIANCE = 0.8 ** 2
const PROVIDER_SPREAD = 0.3
const PROVIDER_VARIANCE = PROVIDER_SPREAD ** 2
/** The measurement noise of step rates and of total run times. */
const RATE_VARIANCE = 0.1 ** 2
const RUN_VARIANCE = 0.3 ** 2
/** Other peers' reports get a higher variance, and so less weight, than own measurements. */
const HEARD_VARIANCE = 0.2 ** 2
/** Caps the total weight, in runs, of each reporting peer and of all reports about one provider. */
const HEARD_AT_MOST = 3
/**
 * Speeds are clipped to this factor around their series' median. A provider can report any speed, and must not be able
 * to skew the estimates of others.
 */
const MAX_LOG_DEVIATION = ln(12)
/** A peer whose report differs from own measurements by more than this factor is ignored entirely. */
const MAX_LOG_ERROR = ln(2)
/** Enough iterations to converge within 1 %. */
const ROUNDS = 12
/** The half-width of a normal distribution's 90 % interval, in standard deviations. */
export const NORMAL_SPREAD = 1.645
/** The number of past predictions needed to calibrate the interval empirically. */
const ENOUGH_SURPRISES = 20

interface Observation {
  /** Runs with the same series can be compared. */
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
  // A run that was too short to count its steps can be compared with the others by its time only.
  const timed = new Set(
    runs.flatMap((run) => (run.by === undefined && !isPositive(run.stepsPerSecond) ? seriesOf(run) : []))
  )
  const observations = runs.flatMap((run) => observed(run, timed))
  // Clip the two sets separately, so that other peers' reports cannot alter own measurements.
  const own = clipOutliers(observations.filter(({ by }) => by === undefined))
  const heard = clipOutliers(observations.filter(({ by }) => by !== undefined))
  const fit = new Fit([...own, ...heard])
  fit.solve([...own, ...heard.map(withoutWeight)])
  if (heard.length > 0) {
    const liars = new Set(heard.filter((_, at) => fit.contradicts(own.length + at)).map(({ by }) => by))
    fit.solve([...own, ...bounded(heard.map((one) => (liars.has(one.by) ? withoutWeight(one) : one)))])
  }
  const known = fit.found()
  return { ...known, work: workOf(runs, known), spread: spreadOf(runs) }
}

function clipOutliers(observations: readonly Observation[]): Observation[] {
  const middles = new Map<string, number>()
  for (const [series, rows] of Map.groupBy(observations, (one) => one.series)) {
    const sorted = numbers(rows, ({ log }) => log).sort()
    middles.set(series, sorted[sorted.length >> 1] ?? 0)
  }
  return observations.map((one) => {
    const middle = middles.get(one.series) ?? 0
    const log = Math.min(middle + MAX_LOG_DEVIATION, Math.max(middle - MAX_LOG_DEVIATION, one.log))
    return log === one.log ? one : { ...one, log }
  })
}

/** Equivalent to `Float64Array.from`, but several times faster. */
function numbers<T>(rows: readonly T[], valueOf: (row: T) => number): Float64Array {
  const values = new Float64Array(rows.length)
  for (let at = 0; at < rows.length; at++) values[at] = valueOf(rows[at] as T)
  return values
}

function withoutWeight(one: Observation): Observation {
  return { ...one, weight: 0 }
}

/** The speed that is expected of a provider. */
export interface ProviderSpeed extends Estimated {
  /** An optimistic log speed. Greater than `log` if this provider has never been measured. */
  optimisticLog: number
}

/** The reference GPU's speed, with no uncertainty. */
export const EQUAL_SPEED: ProviderSpeed = Object.freeze({ log: 0, variance: 0, optimisticLog: 0 })

/** How fast a provider runs programs of a family, compared with a V100 of an ordinary provider. */
export function speedOf(
  { programs, providers }: Pick<Speeds, 'programs' | 'providers'>,
  { family, gpu, provider }: Pick<SeenRun, 'family' | 'gpu' | 'provider'>
): ProviderSpeed {
  const program = programs.get(`${family}/${gpu}`) ?? { log: 0, variance: PROGRAM_VARIANCE }
  const own = providers.get(provider) ?? { log: 0, variance: PROVIDER_VARIANCE }
  const log = publishedLogSpeed(gpu) + program.log + own.log
  const optimisticLog = providers.has(provider) ? log : log + PROVIDER_SPREAD
  return { log, variance: program.variance + own.variance, optimisticLog }
}

function seriesOf({ family, gpus }: SeenRun): string {
  return `${family}/${gpus}`
}

/** @param timed the series in which total run time is used as a measure of speed, in addition to the step rate */
function observed(run: SeenRun, timed: ReadonlySet<string>): Observation[] {
  const { family, gpu, provider, stepsPerSecond, runMs, by } = run
  const common = { program: `${family}/${gpu}`, provider, by }
  const published = publishedLogSpeed(gpu)
  const series = seriesOf(run)
  const found: Observation[] = []
  if (isPositive(stepsPerSecond)) {
    const weight = 1 / (by === undefined ? RATE_VARIANCE : HEARD_VARIANCE)
    found.push({ ...common, series: `${series}/steps`, log: ln(stepsPerSecond) - published, weight })
  }
  if (timed.has(series) && isPositive(runMs) && by === undefined)
    found.push({ ...common, series: `${series}/runs`, log: -ln(runMs) - published, weight: 1 / RUN_VARIANCE })
  return found
}

function isPositive(value: number | undefined): value is number {
  return value !== undefined && value > 0 && Number.isFinite(value)
}

/** Ridge regression, solved by block coordinate descent. */
class Fit {
  readonly #logs: Float64Array
  readonly #series: Unknowns
  readonly #programs: Unknowns
  readonly #providers: Unknowns

  constructor(observations: readonly Observation[]) {
    this.#logs = numbers(observations, ({ log }) => log)
    this.#series = new Unknowns(observations, ({ series }) => series)
    this.#programs = new Unknowns(observations, ({ program }) => program, PROGRAM_VARIANCE)
    this.#providers = new Unknowns(observations, ({ provider }) => provider, PROVIDER_VARIANCE)
  }

  /** @param observations the constructor's observations, in the same order, with updated weights */
  solve(observations: readonly Observation[]): void {
    const weights = numbers(observations, ({ weight }) => weight)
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

  found(): Pick<Speeds, 'programs' | 'providers'> {
    return { programs: this.#programs.found(), providers: this.#providers.found() }
  }
}

/** One block of parameters. Each observation depends on exactly one of them. Without `variance` there is no prior. */
class Unknowns {
  readonly #numberOf = new Map<string, number>()
  /** The parameter index of each observation. */
  readonly #at: Int32Array
  readonly #values: Float64Array
  readonly #weights: Float64Array
  readonly #priorWeight: number

  constructor(observations: readonly Observation[], keyOf: (one: Observation) => string, variance = Infinity) {
    this.#at = new Int32Array(observations.length)
    for (let one = 0; one < observations.length; one++) {
      const key = keyOf(observations[one] as Observation)
      const known = this.#numberOf.get(key) ?? this.#numberOf.size
      if (known === this.#numberOf.size) this.#numberOf.set(key, known)
      this.#at[one] = known
    }
    this.#values = new Float64Array(this.#numberOf.size)
    this.#weights = new Float64Array(this.#numberOf.size)
    this.#priorWeight = 1 / variance
  }

  /** Sets each parameter to the weighted mean of its residuals, shrunk toward 0. */
  update(logs: Float64Array, weights: Float64Array, a: Unknowns, b: Unknowns): void {
    const sums = new Float64Array(this.#values.length)
    this.#weights.fill(this.#priorWeight)
    for (let one = 0; one < logs.length; one++) {
      const at = this.#at[one] as number
      const weight = weights[one] as number
      sums[at] = (sums[at] as number) + weight * ((logs[one] as number) - a.valueFor(one) - b.valueFor(one))
      this.#weights[at] = (this.#weights[at] as number) + weight
    }
    for (let at = 0; at < sums.length; at++)
      if (this.#weights[at] !== 0) this.#values[at] = (sums[at] as number) / (this.#weights[at] as number)
  }

  /** Whether this observation's parameter is supported by any weighted observation. */
  isKnownFor(observation: number): boolean {
    return (this.#weights[this.#at[observation] as number] as number) > this.#priorWeight
  }

  found(): Map<string, Estimated> {
    return new Map(
      [...this.#numberOf].map(([key, at]) => [
        key,
        { log: this.#values[at] as number, variance: 1 / (this.#weights[at] as number) }
      ])
    )
  }

  valueFor(observation: number): number {
    return this.#values[this.#at[observation] as number] as number
  }
}

/** Caps the total weight per reporting peer, and then per provider. */
function bounded(heard: readonly Observation[]): Observation[] {
  const bySigner = limited(heard, ({ by = '' }) => by)
  return limited(bySigner, ({ provider }) => provider)
}

function limited(rows: readonly Observation[], keyOf: (one: Observation) => string): Observation[] {
  const totals = new Map<string, number>()
  for (const row of rows) totals.set(keyOf(row), (totals.get(keyOf(row)) ?? 0) + row.weight)
  const most = HEARD_AT_MOST / HEARD_VARIANCE
  return rows.map((row) => ({ ...row, weight: row.weight * Math.min(1, most / (totals.get(keyOf(row)) ?? most)) }))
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
function averageOf(values: readonly number[]): Estimated {
  const count = values.length
  const log = values.reduce((sum, value) => sum + value, 0) / count
  // `RUN_VARIANCE` acts as a prior while there are few values.
  const squares = values.reduce((sum, value) => sum + (value - log) ** 2, RUN_VARIANCE)
  return { log, variance: (squares / count) * (1 + 1 / count) }
}

function spreadOf(runs: readonly SeenRun[]): number {
  const off = runs.flatMap(({ surprise }) => (surprise === undefined ? [] : [Math.abs(surprise)])).sort((a, b) => a - b)
  return off.length < ENOUGH_SURPRISES ? NORMAL_SPREAD : (off[Math.ceil(0.9 * (off.length + 1)) - 1] ?? NORMAL_SPREAD)
}

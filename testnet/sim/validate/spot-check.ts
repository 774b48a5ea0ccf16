/**
 * Validation check V16: compares the spot capacity model with a folder of traces or, if none is given, with the
 * statistics published for those traces.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { CHURN_MODELS, DAY_MS, type Domain } from '../churn/model.ts'
import { ChurnKind, makeSchedule } from '../churn/schedule.ts'
import { GANG4_FIT, type SpotFit, V100_FIT, V100_ZONES } from '../churn/spot.ts'
import type { Distribution } from '../math/distribution.ts'
import { ksDistance, mean } from '../math/statistics.ts'
import { Purpose, Stream } from '../math/random.ts'
import { type Check, digits, type CheckResult, near } from './check.ts'
import { fitTwoPhase, mergePeriods, type UpDownPeriods, extractPeriods, sampledDistance } from './spot.ts'

/** Mean availability of the nine zones. */
const PUBLISHED_AVAILABILITY = 0.644
const DRAWS = 40_000
const SIMULATED_DURATION_MS = 5 * 365 * DAY_MS

/** Share of the time in which a generated failure domain is up. */
function generatedAvailability({ up, down }: Domain, seed: number): number {
  const host = { name: 'host', share: 1, returns: 1, crashes: 0 }
  const model = { name: '', source: '', classes: [host], zones: [{ name: '', up, down }] }
  const { online, events } = makeSchedule({ model, nodes: 1, durationMs: SIMULATED_DURATION_MS, seed })
  let upMs = 0
  let since = online.length > 0 ? 0 : -1
  for (const { t, event } of events) {
    if (event === ChurnKind.up) since = t
    else {
      upMs += t - since
      since = -1
    }
  }
  return (upMs + (since === -1 ? 0 : SIMULATED_DURATION_MS - since)) / SIMULATED_DURATION_MS
}

/**
 * The Kolmogorov-Smirnov distance between a distribution and lengths sampled from it. The lengths need no rounding to
 * whole sampling intervals: traces are compared only at the midpoints between samples, and rounding never moves a
 * length across a midpoint.
 */
function samplingDistance({ sample, cdf }: Distribution, seed: number): number {
  const stream = new Stream(seed, Purpose.churn, 16)
  return ksDistance(
    Array.from({ length: DRAWS }, () => sample(stream)),
    cdf
  )
}

/**
 * Without traces: compares the generator with the published measurements of each zone, and uses the published distance of
 * each fit.
 */
function compareWithPublished(seed: number): CheckResult {
  const zones = (CHURN_MODELS['aws-spot-v100']?.zones ?? []).map((zone, index) => ({
    ours: generatedAvailability(zone, seed + index),
    theirs: V100_ZONES[index]?.availability ?? Number.NaN
  }))
  const worst = Math.max(...zones.map(({ ours, theirs }) => Math.abs(ours - theirs)))
  const meanAvailability = mean(zones.map(({ ours }) => ours))
  const rows = ([V100_FIT, GANG4_FIT] as const).map((fit: SpotFit) => {
    // The KS distance between the fit and the generator's own samples from it.
    const own = samplingDistance(fit.up, seed)
    return { own, published: fit.upDistance, atMost: own + fit.upDistance }
  })
  const distances = rows.map((row) => `${digits(row.atMost)} (${row.published} + ${digits(row.own)})`)
  return {
    ours: `no traces given, so against their published figures: availability ${digits(meanAvailability)}, zones off by at most ${digits(worst)}; KS of UP times at most ${distances.join(' and ')}, which is the fit's published distance and that of our draws from the fit`,
    pass:
      zones.length === V100_ZONES.length &&
      worst <= 0.03 &&
      near(meanAvailability, PUBLISHED_AVAILABILITY, 0.03) &&
      rows.every(({ atMost }) => atMost < 0.1)
  }
}

/** The traces of one folder. */
interface Pool {
  name: string
  /** The number of instances that must be up together. */
  size: number
  /** The lengths of the up and down periods. */
  runs: UpDownPeriods
}

/** With fewer up periods (`runs`) than this, a KS distance of 0.1 is not meaningful. */
const MIN_UP_PERIODS = 100
/** There is no model for larger groups of instances. Use their traces instead. */
const MAX_GROUP_SIZE = 4

/** With traces: fits a distribution to each pool that has enough up periods, and compares the fit with the trace. */
function compareWithTraces(folder: string): CheckResult {
  const pools = poolsOf(folder).filter(({ runs }) => runs.up.length >= MIN_UP_PERIODS)
  if (pools.length === 0)
    return {
      ours: '',
      pass: false,
      reason: `no pool in ${folder} has ${MIN_UP_PERIODS} runs; clone skypilot-org/spot-traces and name that folder`
    }
  const rows = pools.map(({ name, size, runs }) => {
    const up = fitTwoPhase(runs.up)
    const down = fitTwoPhase(runs.down)
    const distance = sampledDistance(runs.up, up, runs.gapHours)
    const availability = up.mean / (up.mean + down.mean)
    const isGood = distance < 0.1 && near(availability, runs.availability, 0.03)
    const text = `${name}: availability ${digits(availability)} (trace ${digits(runs.availability)}), KS ${digits(distance)} of ${runs.up.length}`
    return { text, isGood, isJudged: size <= MAX_GROUP_SIZE }
  })
  const failing = rows.filter(({ isGood, isJudged }) => isJudged && !isGood)
  const unmodeled = rows.filter(({ isJudged }) => !isJudged)
  return {
    ours: `traces of ${folder}: ${rows.map(({ text }) => text).join('; ')}`,
    pass: failing.length === 0,
    reason: [
      ...failing.map(({ text }) => `outside: ${text}`),
      ...unmodeled.map(({ text }) => `no model is shipped for it, replay the trace: ${text}`)
    ].join('; ')
  }
}

/** Reads the traces of each folder. With `4-node` in its path, a trace counts as up while 4 instances are up. */
function poolsOf(folder: string): Pool[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.json'))
    .toSorted()
  const pools = new Map<string, UpDownPeriods[]>()
  for (const file of files) {
    const pool = dirname(file)
    const path = join(folder, file)
    pools.set(pool, [...(pools.get(pool) ?? []), extractPeriods(path, readFileSync(path, 'utf8'), groupSizeOf(path))])
  }
  return [...pools].map(([name, runs]) => ({
    name: name === '.' ? basename(folder) : name,
    size: groupSizeOf(join(folder, name)),
    runs: mergePeriods(runs)
  }))
}

function groupSizeOf(path: string): number {
  return Number(/(\d+)-node/.exec(path)?.[1] ?? 1)
}

export const spotChecks: readonly Check[] = [
  {
    id: 'V16',
    what: 'how much of the time spot machines are there, and for how long at a time (UP)',
    source: "SkyPilot spot traces, NSDI'24",
    published: `availability ${PUBLISHED_AVAILABILITY} (mean of 9 zones, 0.167 to 0.905); two-phase fits of UP times`,
    tolerance: 'availability ±0.03, KS of UP times < 0.1',
    run: (seed, { traces }) => (traces === undefined ? compareWithPublished(seed) : compareWithTraces(traces))
  }
]

/** How long a job will probably run at each provider that bids for it. */
import { exp, ln } from '../math.ts'
import type { PeerId, Requirements } from '../messages/messages.ts'
import type { ReceivedBid } from './bid.ts'
import { type LogEstimate, speedOf, type Speeds } from './speeds.ts'
import { sizeOf } from './turn.ts'

/** An expected run time with its 90 % prediction interval. */
export interface RunTime {
  ms: number
  leastMs: number
  mostMs: number
  /** The interval's half-width in standard deviations. Absent if it was not recorded. */
  spread?: number
}

/** The run time used for ranking. `expected` and `optimisticMs` are absent without a declared or measured duration. */
export interface RunEstimate {
  runMs: number
  expected?: RunTime
  /** An optimistic run time. Less than `runMs` if this provider has never been measured. */
  optimisticMs?: number
}

/** The assumed run time, on the reference GPU (speed 1), of a program whose duration is unknown. */
const UNKNOWN_RUN_MS = 10 * 60_000
/** The error of user-declared durations: one standard deviation is a factor of 1.5. */
const DECLARED_VARIANCE = ln(1.5) ** 2
/** Run times are rounded up to multiples of this fraction of the shortest one. The price breaks ties. */
const ROUNDING_FRACTION = 0.05

/** Estimates the run time at each bidder. A declared duration is assumed to apply to the median bidder. */
export function estimateRuns(
  bids: readonly ReceivedBid[],
  needs: Requirements,
  speeds: Speeds,
  estimateSpeed: typeof speedOf
): ReadonlyMap<PeerId, RunEstimate> {
  const family = needs.family ?? ''
  const rows = bids.map(({ peer, bid }) => ({
    peer,
    speed: estimateSpeed(speeds, { family, gpu: bid.units[0]?.model ?? '', provider: peer })
  }))
  const work = workOf(
    needs,
    speeds,
    rows.map(({ speed }) => speed.log)
  )
  const logs = rows.map(({ speed }) => (work?.log ?? ln(UNKNOWN_RUN_MS)) - speed.log)
  const stepMs = ROUNDING_FRACTION * exp(Math.min(...logs))
  // The epsilon keeps floating-point error from rounding equal times differently.
  const rounded = (log: number): number => Math.round(Math.ceil(exp(log) / stepMs - 1e-6) * stepMs)
  return new Map(
    rows.map(({ peer, speed }, at) => {
      const log = logs[at] ?? 0
      const runMs = rounded(log)
      if (work === undefined) return [peer, { runMs }]
      const expected = runTime(work, speed, speeds)
      return [peer, { runMs, expected, optimisticMs: rounded(log + speed.log - speed.optimisticLog) }]
    })
  )
}

/** The expected run time on a typical provider with this GPU. Undefined without a declared or measured duration. */
export function expectedRun(needs: RunNeeds, gpu: string, speeds: Speeds): RunTime | undefined {
  const speed = speedOf(speeds, { family: needs.family ?? '', gpu, provider: '' })
  const work = workOf(needs, speeds, [speed.log])
  return work && runTime(work, speed, speeds)
}

function runTime(work: LogEstimate, speed: LogEstimate, { spread }: Speeds): RunTime {
  const log = work.log - speed.log
  const halfWidth = spread * Math.sqrt(work.variance + speed.variance)
  const [ms = 0, leastMs = 0, mostMs = 0] = [log, log - halfWidth, log + halfWidth].map((value) =>
    Math.round(exp(value))
  )
  return { ms, leastMs, mostMs, spread }
}

type RunNeeds = Pick<Requirements, 'durationMs' | 'family' | 'nodes' | 'gpus' | 'totalGpus'>

/** The log of the run time at speed 1. Undefined without a declared or measured duration. */
function workOf(needs: RunNeeds, { work }: Speeds, logSpeeds: readonly number[]): LogEstimate | undefined {
  const { durationMs, family = '' } = needs
  if (durationMs === 0) return work.get(`${family}/${sizeOf(needs)}`)
  const medianLogSpeed = logSpeeds.toSorted((a, b) => a - b)[Math.floor(logSpeeds.length / 2)] ?? 0
  return { log: ln(durationMs) + medianLogSpeed, variance: DECLARED_VARIANCE }
}

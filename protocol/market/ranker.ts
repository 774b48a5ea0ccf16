/** Ranks bids. `gang.ts` chooses the group of providers that forms a gang. */
import { toString } from 'uint8arrays/to-string'
import { fromString } from 'uint8arrays/from-string'
import { neighboursOf } from '../fit/slots.ts'
import type { Hash } from '../messages/envelope.ts'
import type { JobId, PeerId, Requirements } from '../messages/messages.ts'
import { type JobVolume, MIN_REFILL_MS, refillTimes } from './volumes.ts'
import { type ReceivedBid, unitsPerNode } from './bid.ts'
import { estimateRuns, type RunTime } from './run-time.ts'
import { learnSpeeds, speedOf, type Speeds } from './speeds.ts'
import type { Payment } from '../messages/payment.ts'
import { maySpanNodes } from '../fit/total.ts'

/** Completion times are compared in whole seconds. Smaller differences are noise, and price breaks ties. */
const COMPLETION_STEP_MS = 1_000

/**
 * A bid with the values that it is ranked by. Times are in ms from now; the price is per hour for all units of the
 * node, on the scale of `priceScale`.
 */
export interface RankedBid extends ReceivedBid {
  transferMs: number
  /** How long the program will run, rounded. It is a guess if `expected` is absent. */
  runMs: number
  expected?: RunTime
  /** An optimistic run time. Less than `runMs` if this provider has never been measured. */
  optimisticMs?: number
  completionMs: number
  priceMicroPerHour: number
  /** The sort key; lower is better. `second` breaks ties in `first`. */
  order: { first: number; second: number }
  /** Ranked first for exploration, to measure its speed, rather than because it is expected to be best. */
  isTrial?: true
}

/** The values by which two bids are compared. `completionMs` counts from now. */
export interface Estimate {
  completionMs: number
  priceMicroPerGpuHour: number
  payment?: Payment
}

/** Whether a requester prefers a fast or a cheap run. */
export const Preference = { fast: 'fast', cheap: 'cheap' } as const
export type Preference = (typeof Preference)[keyof typeof Preference]

/** The inputs to a ranking other than the bids. */
export interface MarketView {
  speeds: Speeds
  /** @default fast */
  prefer?: Preference | undefined
  /** The time until the job's deadline. The cheapest provider that meets it wins. */
  withinMs?: number | undefined
  /** The volumes that the job would get at a bidder. */
  volumesAt?: (row: ReceivedBid) => JobVolume[]
  /** Whether a bidder is an own machine, a friend or a member. They win equal bids, and only their word on how full they are counts. */
  isTrusted?: (peer: PeerId) => boolean
  /** Whether the earliest of equal bids wins, because its provider is the nearest. */
  prefersNear?: boolean
}

/** The default view: no measurements, and a preference for speed. */
export const DEFAULT_MARKET_VIEW: MarketView = Object.freeze({ speeds: learnSpeeds([]) })

/** Orders bids, the best first. Implement this interface for another policy, e.g. with reputation. */
export interface Ranker {
  rank(bids: ReceivedBid[], needs: Requirements, job: JobId, view?: MarketView): RankedBid[]
}

/**
 * Expected time to transfer the archive. 0 bytes per second means that the bidder does not know its rate, which then
 * counts as 1 MB/s.
 */
export function transferMs(archiveBytes: number, bytesPerSecond: number): number {
  return Math.ceil((archiveBytes * 1_000) / (bytesPerSecond > 0 ? bytesPerSecond : 1_000_000))
}

/**
 * Ranks by expected completion (start wait + archive transfer + refilling the volumes that the provider lacks + run),
 * then by price, then friends before strangers, then by the fewest GPUs left, so that small jobs leave whole machines to large ones. A hash of job and
 * peer spreads jobs over providers that are still equal.
 * @param estimateSpeed estimates how fast a provider runs a program, from earlier runs. Simulations in which all
 * providers are equally fast pass `() => EQUAL_SPEED`
 */
export function createCompletionRanker(hash: Hash, estimateSpeed = speedOf): Ranker {
  const tieBreaker = (job: JobId, peer: string) => toString(hash(fromString(`${job}/${peer}`)), 'hex')
  return {
    rank(bids, needs, job, view = DEFAULT_MARKET_VIEW) {
      const units = unitsPerNode(needs)
      const tieBreakers = new Map(bids.map((row) => [row.peer, tieBreaker(job, row.peer)]))
      const runs = estimateRuns(bids, needs, view.speeds, estimateSpeed)
      const refillMs = refillTimes(bids, view.volumesAt)
      const scaleOf = priceScale(bids)
      const rows = bids.map((row) => {
        const missingBytes = Math.max(0, needs.archiveBytes - (row.bid.heldArchiveBytes ?? 0))
        const archiveTransferMs = transferMs(missingBytes, row.bid.transferBytesPerSecond)
        const run = runs.get(row.peer) ?? { runMs: 0 }
        const completionMs = row.bid.startWaitMs + archiveTransferMs + refillMs(row) + run.runMs
        const priceMicroPerHour = row.bid.priceMicroPerGpuHour * units
        const values = { ...row, ...run, transferMs: archiveTransferMs, completionMs, priceMicroPerHour }
        const scale = scaleOf(row)
        return { ...values, priceMicroPerHour: priceMicroPerHour * scale, order: orderOf(values, view, scale) }
      })
      const gpusLeft = (row: ReceivedBid): number => gpusLeftOf(row, needs, view.isTrusted) ?? Number.MAX_SAFE_INTEGER
      const byHash = (a: ReceivedBid, b: ReceivedBid): number =>
        (tieBreakers.get(a.peer) ?? '') < (tieBreakers.get(b.peer) ?? '') ? -1 : 1
      const arrivalMs = (row: ReceivedBid): number => (view.prefersNear === true ? row.atMonoMs : 0)
      const isStranger = (row: ReceivedBid): boolean => view.isTrusted?.(row.peer) === false
      const byTrust = (a: ReceivedBid, b: ReceivedBid): number => Number(isStranger(a)) - Number(isStranger(b))
      rows.sort(
        (a, b) =>
          byOrder(a, b) || byTrust(a, b) || gpusLeft(a) - gpusLeft(b) || arrivalMs(a) - arrivalMs(b) || byHash(a, b)
      )
      const mayExplore = !maySpanNodes(needs) && view.withinMs === undefined && view.prefer !== Preference.cheap
      const explored = mayExplore ? exploreFirst(rows, needs, isStranger) : rows
      // Exploration is not worth refilling a volume.
      return explored[0] && rows[0] && refillMs(explored[0]) - refillMs(rows[0]) >= MIN_REFILL_MS ? rows : explored
    }
  }
}

/**
 * The GPUs that a bidder would have left, if that counts for this job. A service's replicas spread instead, so that
 * they do not fail together.
 */
export function gpusLeftOf(
  { peer, bid }: ReceivedBid,
  needs: Requirements,
  isTrusted: MarketView['isTrusted']
): number | undefined {
  return needs.isService !== true && isTrusted?.(peer) === true ? bid.gpusLeft : undefined
}

/**
 * Credits have no exchange rate. If any bid is in money, credit prices are scaled below money's smallest unit, so that
 * they only break ties in sums and comparisons.
 */
function priceScale(bids: readonly ReceivedBid[]): (row: ReceivedBid) => number {
  const hasMoney = bids.some(({ bid }) => bid.payment !== undefined)
  return ({ bid }) => (hasMoney && bid.payment === undefined ? 1 / Number.MAX_SAFE_INTEGER : 1)
}

/**
 * Exploration: puts an unmeasured provider first if its optimistic estimate beats the best known one at no higher
 * price. Otherwise a requester would stick with the first fast provider it found. Only for single-node jobs, because a
 * gang's speed says little about each member.
 */
function exploreFirst(
  rows: RankedBid[],
  { dataBytes }: Requirements,
  isStranger: (row: RankedBid) => boolean
): RankedBid[] {
  const isUnmeasured = ({ runMs, optimisticMs = runMs }: RankedBid): boolean => optimisticMs < runMs
  const [best] = rows
  const bestMeasured = rows.find((row) => !isUnmeasured(row))
  // If the best bid is already an unmeasured provider, it wins anyway.
  if (best === undefined || bestMeasured === undefined || byOrder(best, bestMeasured) < 0) return rows
  const optimisticSeconds = (row: RankedBid): number => {
    const { completionMs, runMs, optimisticMs = runMs, bid } = row
    // Measured providers probably have the job's datasets cached from earlier runs.
    const dataMs = isUnmeasured(row) ? transferMs(dataBytes, bid.transferBytesPerSecond) : 0
    return completionSeconds({ completionMs: completionMs - runMs + optimisticMs + dataMs })
  }
  const [candidate = best] = rows
    .filter(({ priceMicroPerHour }) => priceMicroPerHour <= best.priceMicroPerHour)
    .filter(({ bid }) => neighboursOf(bid.units) <= neighboursOf(best.bid.units))
    // The hope for more speed does not take a job from a friend to a stranger.
    .filter((row) => isStranger(best) || !isStranger(row))
    .sort((a, b) => optimisticSeconds(a) - optimisticSeconds(b))
  if (!isUnmeasured(candidate) || optimisticSeconds(candidate) >= optimisticSeconds(bestMeasured)) return rows
  // Copying the best bid's sort key makes the explored provider also win against groups with other versions.
  return [{ ...candidate, order: best.order, isTrial: true }, ...rows.filter(({ peer }) => peer !== candidate.peer)]
}

function byOrder({ order: a }: RankedBid, { order: b }: RankedBid): number {
  return a.first - b.first || a.second - b.second
}

/** The penalty for missing the deadline. It exceeds any other sort key. */
const LATE_PENALTY = 1e15
/**
 * The penalty per job already on a shared unit. It outweighs any time difference, because an emptier machine has spare
 * cores, and replicas should not fail together.
 */
const NEIGHBOUR_PENALTY = 1e9

/** Whether two bids are equally good in time and price. */
export function isTie(a: Estimate, b: Estimate): boolean {
  if (a.payment?.currency !== b.payment?.currency) return false
  return completionSeconds(a) === completionSeconds(b) && a.priceMicroPerGpuHour === b.priceMicroPerGpuHour
}

function orderOf(row: Omit<RankedBid, 'order'>, { prefer, withinMs }: MarketView, scale: number): RankedBid['order'] {
  const timeKey = completionSeconds(row) + NEIGHBOUR_PENALTY * neighboursOf(row.bid.units)
  const fastOrder = { first: timeKey, second: row.priceMicroPerHour * scale }
  const costMicro = (row.priceMicroPerHour * row.runMs) / 3_600_000
  const cheapOrder = {
    first: Math.max(row.bid.payment === undefined ? 0 : 1, Math.round(costMicro)) * scale,
    second: timeKey
  }
  if (withinMs === undefined) return prefer === Preference.cheap ? cheapOrder : fastOrder
  const latestMs = row.completionMs + Math.max(0, (row.expected?.mostMs ?? 0) - row.runMs)
  // Bids that may miss the deadline rank after all that will meet it.
  return latestMs <= withinMs ? cheapOrder : { ...fastOrder, first: fastOrder.first + LATE_PENALTY }
}

/** The expected completion in whole seconds. */
function completionSeconds(row: Pick<Estimate, 'completionMs'>): number {
  return Math.ceil(row.completionMs / COMPLETION_STEP_MS)
}

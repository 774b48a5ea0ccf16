/**
 * Splits a model by layers across several providers when it fits no single one (README, section 5.5). One member's
 * range of layers is a stage.
 */
import { gpuMib, layerCapacity } from '../../fit/split.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { type Funnel, refusalExample } from '../../market/funnel.ts'
import { chooseGroup } from '../../market/gang.ts'
import type { RankedBid } from '../../market/ranker.ts'
import { shortfallOf } from '../../market/shortfall.ts'
import { chooseSplit, type Layout, stageBytes } from '../../market/split.ts'
import { type LeaseGrant, RefusalCode, type Requirements } from '../../messages/messages.ts'
import { failedToConnectIn, hasFailed } from '../apart.ts'
import type { Job, PlanRow } from '../job.ts'
import { obstacleIn } from '../payment/obstacles.ts'
import { asSplit, earlierStages, isSplit, modelOf } from '../split.ts'
import { rewordMismatch, refusalLabel } from '../../market/refusal-words.ts'
import type { Transition } from '../transition.ts'

const MIB = 1024 * 1024
/** How long the members of the earlier split get to end their leases. */
const SURVIVOR_WAIT_MS = 20_000

/** Whether the job's model can be split, and there is any provider to ask. */
export function maySplit(transition: Transition, job: Job): boolean {
  if (isSplit(job) || modelOf(job) === undefined) return false
  return (
    transition.audience(asSplit(job))?.some((peer) => peer !== transition.context.self || transition.state.offering) ===
    true
  )
}

/** The best split of these bids. */
export function splitOf(transition: Transition, job: Job, ranked: RankedBid[]): Layout<RankedBid> | undefined {
  const model = modelOf(job)
  const failedToConnect = failedToConnectIn(job)
  const accepts = (gang: RankedBid[]): boolean =>
    isAffordable(job, gang) && chooseGroup(gang, gang.length, job.spec.needs, failedToConnect) !== undefined
  return (
    model && chooseSplit(model, ranked, { links: transition.state.pastLinks, earlier: earlierStages(job), accepts })
  )
}

/** The price limit and a service's budget were meant for one GPU, so the members share them. */
function isAffordable({ spec }: Job, gang: readonly ReceivedBid[]): boolean {
  const maxPriceMicro = spec.needs.maxPriceMicroPerGpuHour
  return maxPriceMicro === 0 || gang.reduce((sum, { bid }) => sum + bid.priceMicroPerGpuHour, 0) <= maxPriceMicro
}

/** Whether a bidder for a split could run the job alone. Such a provider missed the earlier unsplit offer. */
export function fitsAlone({ unsplitNeeds: needs }: Job, { bid }: ReceivedBid): boolean {
  return needs !== undefined && bidFault(needs, bid) === undefined && needs.dataBytes <= (bid.dataRoomMib ?? 0) * MIB
}

/** Whether a member of the earlier split is probably still busy ending its old lease. */
export function awaitsSurvivor(transition: Transition, job: Job): boolean {
  if (!isSplit(job) || Math.abs(transition.at.wallMs - (job.lostAt ?? job.submittedAt)) > SURVIVOR_WAIT_MS) return false
  const { refused, bids } = transition.live(job.job)
  const { split } = job.spec
  return earlierStages(job).some(({ peer, layers }, rank, { length }) => {
    const { units = [], largerGpuBusy = false } = bids[peer]?.bid ?? {}
    const lacksItsGpu =
      largerGpuBusy && split !== undefined && layerCapacity(split, gpuMib(units), rank, length) < layers
    return (lacksItsGpu || refused[peer]?.code === RefusalCode.busy) && !hasFailed(job, peer)
  })
}

/** The disk space that a member's Award asks for. */
export function stageNeeds(job: Job, row: PlanRow): Partial<Requirements> {
  const model = modelOf(job)
  if (model === undefined || row.layers === undefined) return {}
  return { dataBytes: stageBytes(model, row.layers, job.plan.indexOf(row), job.plan.length) }
}

/**
 * Whether the granted GPU can hold the member's layers. A provider with several GPUs may grant a smaller one than it
 * bid.
 */
export function holdsStage({ spec: { split }, plan }: Job, row: PlanRow, { units }: LeaseGrant): boolean {
  if (split === undefined || row.layers === undefined) return true
  return layerCapacity(split, gpuMib(units), plan.indexOf(row), plan.length) >= row.layers
}

/** The statistics (`Funnel`) of the search for a single provider, plus the reason why a split fails too. */
export function withShortfall(job: Job, bids: readonly ReceivedBid[], latest: Funnel): Funnel {
  const model = modelOf(job)
  if (model === undefined) return latest
  const { shortfall: _, ...funnel } = isSplit(job) ? job.funnel : latest
  const codes = [...Object.keys(funnel.refused), ...funnel.unfit.map(({ code }) => code)]
  if (bids.length === 0 && !codes.includes(RefusalCode.gpuMemory)) return funnel
  // A large enough GPU was rejected for another reason, which the statistics already show.
  if (bids.some(({ bid }) => bidFault(job.unsplitNeeds ?? job.spec.needs, bid) === undefined)) return funnel
  const accepts = (gang: ReceivedBid[]): boolean => isAffordable(job, gang)
  const isTooExpensive = chooseSplit(model, bids) !== undefined && chooseSplit(model, bids, { accepts }) === undefined
  const shortfall = shortfallOf(model, bids, isTooExpensive)
  const prefix = isSplit(job) && RefusalCode.busy in latest.refused ? 'while some GPUs are busy, ' : ''
  return {
    ...funnel,
    shortfall: { ...shortfall, why: `${prefix}${shortfall.why}${isSplit(job) ? describeExcluded(latest, bids) : ''}` }
  }
}

function describeExcluded(funnel: Funnel, bids: readonly ReceivedBid[]): string {
  const { refused, asked, answered, excludedByFailure } = funnel
  const exclusions = Object.entries(refused).map(([code, count]) => {
    const example = refusalExample(funnel, code as RefusalCode)
    const why = code === RefusalCode.price ? (obstacleIn(example) ?? 'too expensive') : rewordMismatch(example)
    return `${count} × ${refusalLabel(code)}${why === '' ? '' : ` (${why})`}`
  })
  if (bids.some(({ bid }) => bid.largerGpuBusy === true)) exclusions.push('larger GPUs that are busy')
  if (asked > answered) exclusions.push(`${asked - answered} offline`)
  if (excludedByFailure > 0) exclusions.push(`${excludedByFailure} that failed this job`)
  return exclusions.length === 0 ? '' : `; not counted: ${exclusions.join(', ')}`
}

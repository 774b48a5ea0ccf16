/** Places a job whose model fits no single provider (README, section 5.5). */
import { gpuMib, layerCapacity } from '../../fit/split.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import type { Funnel } from '../../market/funnel.ts'
import { chooseGroup } from '../../market/gang.ts'
import type { RankedBid } from '../../market/ranker.ts'
import { shortfallOf } from '../../market/shortfall.ts'
import { chooseSplit, type Layout, stageBytes } from '../../market/split.ts'
import { type LeaseGrant, RefusalCode, type Requirements } from '../../messages/messages.ts'
import { apartIn, hasFailed } from '../apart.ts'
import type { Job, PlanRow } from '../job.ts'
import { obstacleIn } from '../payment/obstacles.ts'
import { asSplit, earlierStages, isSplit, modelOf } from '../split.ts'
import { mismatchWords, refusalLabel } from '../../market/refusal-words.ts'
import type { Transition } from '../transition.ts'

const MIB = 1024 * 1024
/** How long the members of the earlier split get to end their leases. */
const SURVIVOR_WAIT_MS = 20_000

/** Whether there is anybody to ask for a split. */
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
  const areApart = apartIn(job)
  const accepts = (gang: RankedBid[]): boolean =>
    isAffordable(job, gang) && chooseGroup(gang, gang.length, job.spec.needs, areApart) !== undefined
  return (
    model && chooseSplit(model, ranked, { links: transition.state.pastLinks, earlier: earlierStages(job), accepts })
  )
}

/** The price limit and a service's budget were meant for one GPU, so the members share them. */
function isAffordable({ spec }: Job, gang: readonly ReceivedBid[]): boolean {
  const most = spec.needs.maxPriceMicroPerGpuHour
  return most === 0 || gang.reduce((sum, { bid }) => sum + bid.priceMicroPerGpuHour, 0) <= most
}

/** Whether a bidder for a split could run the job alone. It has missed the offer before. */
export function fitsAlone({ unsplitNeeds: needs }: Job, { bid }: ReceivedBid): boolean {
  return needs !== undefined && bidFault(needs, bid) === undefined && needs.dataBytes <= (bid.dataRoomMib ?? 0) * MIB
}

/** Whether a member of the earlier split is probably still busy with it. */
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

/** A provider with several GPUs may grant a smaller one than it bid. */
export function holdsStage({ spec: { split }, plan }: Job, row: PlanRow, { units }: LeaseGrant): boolean {
  if (split === undefined || row.layers === undefined) return true
  return layerCapacity(split, gpuMib(units), plan.indexOf(row), plan.length) >= row.layers
}

/** The funnel of the search for one provider, with the reason why a split fails too. */
export function withShortfall(job: Job, bids: readonly ReceivedBid[], latest: Funnel): Funnel {
  const model = modelOf(job)
  if (model === undefined) return latest
  const { shortfall: _, ...funnel } = isSplit(job) ? job.funnel : latest
  const codes = [...Object.keys(funnel.refused), ...funnel.unfit.map(({ code }) => code)]
  if (bids.length === 0 && !codes.includes(RefusalCode.gpuMemory)) return funnel
  // A GPU that is large enough was refused for another reason, which the funnel has.
  if (bids.some(({ bid }) => bidFault(job.unsplitNeeds ?? job.spec.needs, bid) === undefined)) return funnel
  const accepts = (gang: ReceivedBid[]): boolean => isAffordable(job, gang)
  const isTooExpensive = chooseSplit(model, bids) !== undefined && chooseSplit(model, bids, { accepts }) === undefined
  const shortfall = shortfallOf(model, bids, isTooExpensive)
  const when = isSplit(job) && RefusalCode.busy in latest.refused ? 'while some GPUs are busy, ' : ''
  return {
    ...funnel,
    shortfall: { ...shortfall, why: `${when}${shortfall.why}${isSplit(job) ? absentText(latest, bids) : ''}` }
  }
}

function absentText(
  { refused, examples = {}, asked, answered, excludedByFailure }: Funnel,
  bids: readonly ReceivedBid[]
): string {
  const absent = Object.entries(refused).map(([code, count]) => {
    const example = examples[code as RefusalCode] ?? ''
    const why = code === RefusalCode.price ? (obstacleIn(example) ?? 'too expensive') : mismatchWords(example)
    return `${count} × ${refusalLabel(code)}${why === '' ? '' : ` (${why})`}`
  })
  if (bids.some(({ bid }) => bid.largerGpuBusy === true)) absent.push('larger GPUs that are busy')
  if (asked > answered) absent.push(`${asked - answered} offline`)
  if (excludedByFailure > 0) absent.push(`${excludedByFailure} that failed this job`)
  return absent.length === 0 ? '' : `; not counted: ${absent.join(', ')}`
}

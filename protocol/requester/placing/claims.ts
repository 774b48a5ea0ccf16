/** A queued job that needs several GPUs or providers asks to keep them free (README, section 5.1). */
import type { ReceivedBid } from '../../market/bid.ts'
import { sizeOf } from '../../market/turn.ts'
import { refusal } from '../../messages/make.ts'
import { type PeerId, type Refusal, RefusalCode, WITHDRAWS_CLAIM_FIELD } from '../../messages/messages.ts'
import type { Job } from '../job.ts'
import { offerOf } from '../job-offer.ts'
import { fewestNodes } from '../losses.ts'
import { isSplit } from '../split.ts'
import type { Transition } from '../transition.ts'
import { silentPeers } from './answers.ts'
import { isRuledOut } from './plan.ts'
import { ceilingMismatch } from '../payment/allowance.ts'
import { memberNeeds } from '../../fit/total.ts'
import { answersOf, earliestDivision } from './total.ts'

/** Claims only the providers where the job can start first, and only if they suffice. */
export function claimUnits(
  transition: Transition,
  job: Job,
  bids: ReceivedBid[],
  busy: Array<[PeerId, Refusal]>
): void {
  const offer = offerOf(transition, job)
  if (offer.turn === undefined) return
  transition.updateLive(job.job, { turnSinceAt: offer.turn.sinceAt })
  if (isSplit(job) || job.spec.dryRun) return
  const usable = bids.filter(({ peer }) => !isRuledOut(job, peer))
  const affordable = busy.filter(([, { price }]) => price === undefined || ceilingMismatch(job, price) === undefined)
  const chosen = chooseClaims(job, usable, affordable)
  if (chosen === undefined) return
  if (chosen.length === 0) {
    // One lost answer must not cost a job its claims.
    const { claimedAt = [] } = transition.live(job.job)
    if (!silentPeers(transition, job).some((peer) => claimedAt.includes(peer))) moveClaims(transition, job, [])
    return
  }
  // A single provider knows best when it is free.
  const claimInMs = chosen.length === 1 ? 0 : Math.max(...chosen.map(({ startsInMs }) => startsInMs))
  const turn = { ...offer.turn, claimInMs }
  const peers = chosen.map(({ peer }) => peer)
  for (const { peer, count = 1 } of chosen)
    transition.send(peer, { ...offer, needs: memberNeeds(offer.needs, count, chosen.length), addrs: [], turn })
  const { queuedAt = [] } = transition.live(job.job)
  transition.updateLive(job.job, { queuedAt: [...new Set([...queuedAt, ...peers])] })
  moveClaims(transition, job, peers)
}

/** Where the job can start first. Empty if these providers do not suffice, and undefined if it needs no claim. */
function chooseClaims(
  job: Job,
  bids: ReceivedBid[],
  busy: Array<[PeerId, Refusal]>
): Array<{ peer: PeerId; startsInMs: number; count?: number }> | undefined {
  const { needs } = job.spec
  if (needs.totalGpus !== undefined && needs.totalGpus > 1) {
    const division = earliestDivision(needs.totalGpus, answersOf(bids, busy))
    // Free GPUs that suffice have failed for another reason, and must not be kept idle.
    return division.every(({ isFree }) => isFree) ? [] : division
  }
  const nodes = fewestNodes(job)
  if (sizeOf(needs, nodes) === 1 || bids.length >= nodes) return undefined
  const free = bids.map(({ peer }) => ({ peer, startsInMs: 0 }))
  const later = busy
    .filter(([peer]) => !free.some((each) => each.peer === peer))
    .flatMap(([peer, { startsInMs }]) => (startsInMs === undefined ? [] : { peer, startsInMs }))
    .sort((a, b) => a.startsInMs - b.startsInMs)
  const chosen = [...free, ...later].slice(0, nodes)
  return chosen.length === nodes ? chosen : []
}

/** Notes where the job has its claims now, and withdraws the others, which would keep GPUs idle for minutes. */
function moveClaims(transition: Transition, job: Job, peers: PeerId[]): void {
  const { claimedAt = [] } = transition.live(job.job)
  const withdrawal = refusal('free', job, { code: RefusalCode.superseded, field: WITHDRAWS_CLAIM_FIELD })
  for (const peer of claimedAt)
    if (!peers.includes(peer) && transition.allows(job, peer)) transition.send(peer, withdrawal)
  if (claimedAt.length + peers.length > 0) transition.updateLive(job.job, { claimedAt: peers })
}

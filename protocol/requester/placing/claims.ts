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
  const nodes = fewestNodes(job)
  const free = bids.flatMap(({ peer }) => (isRuledOut(job, peer) ? [] : { peer, startsInMs: 0 }))
  if (sizeOf(job.spec.needs, nodes) === 1 || isSplit(job) || job.spec.dryRun || free.length >= nodes) return
  const later = busy
    .filter(([peer]) => !free.some((each) => each.peer === peer))
    .filter(([, { price }]) => price === undefined || ceilingMismatch(job, price) === undefined)
    .flatMap(([peer, { startsInMs }]) => (startsInMs === undefined ? [] : { peer, startsInMs }))
    .sort((a, b) => a.startsInMs - b.startsInMs)
  const chosen = [...free, ...later].slice(0, nodes)
  const last = chosen[nodes - 1]
  if (last === undefined) {
    // One lost answer must not cost a job its claims.
    const { claimedAt = [] } = transition.live(job.job)
    if (!silentPeers(transition, job).some((peer) => claimedAt.includes(peer))) moveClaims(transition, job, [])
    return
  }
  // A single provider knows best when it is free.
  const turn = { ...offer.turn, claimInMs: nodes === 1 ? 0 : last.startsInMs, withdrawsClaim: true }
  const peers = chosen.map(({ peer }) => peer)
  for (const peer of peers) transition.send(peer, { ...offer, addrs: [], turn })
  const { queuedAt = [] } = transition.live(job.job)
  transition.updateLive(job.job, { queuedAt: [...new Set([...queuedAt, ...peers])] })
  moveClaims(transition, job, peers)
}

/** Notes where the job has its claims now, and withdraws the others, which would keep GPUs idle for minutes. */
function moveClaims(transition: Transition, job: Job, peers: PeerId[]): void {
  const { claimedAt = [] } = transition.live(job.job)
  const withdrawal = refusal('free', job, { code: RefusalCode.superseded, field: WITHDRAWS_CLAIM_FIELD })
  for (const peer of claimedAt)
    if (!peers.includes(peer) && transition.allows(job, peer)) transition.send(peer, withdrawal)
  if (claimedAt.length + peers.length > 0) transition.updateLive(job.job, { claimedAt: peers })
}

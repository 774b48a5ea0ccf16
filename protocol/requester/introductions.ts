/**
 * Obtains introductions (README, section 5.2). An introduction lets this requester use another peer's credit at a busy
 * provider where its own allowance (the compute that it may use with priority) is too small. It asks only peers that
 * owe it enough, so no peer has to publish whom it works with.
 */
import type { Introduction, LeaseGrant, MessageOf, PeerId, Signed } from '../messages/messages.ts'
import { allowanceAt } from '../reputation/ledger.ts'
import { expectedWorthMs } from '../reputation/worth.ts'
import type { GangMember, Job } from './job.ts'
import { trimOffer, offerOf } from './job-offer.ts'
import { JobState } from './job-states.ts'
import type { Introducing } from './state.ts'
import type { Transition } from './transition.ts'
import { maySpanNodes } from '../fit/total.ts'

/** Each round asks `PEERS_PER_ROUND` of the `MAX_CANDIDATES` peers that owe this requester the most. */
const PEERS_PER_ROUND = 3
const MAX_CANDIDATES = 12
/** Caps the providers listed in a request, because an offer must fit into 1 KiB. */
const MAX_LISTED_PROVIDERS = 4

/**
 * Resends valid introductions in case they were lost, and requests more for providers that would queue the job as a
 * stranger's. `busy` is sorted by earliest availability. An allowance at some providers is no reason to stop, because
 * priority at more of them shortens the wait.
 */
export function seekIntroductions(transition: Transition, job: Job, busy: readonly PeerId[]): void {
  const { reputation, at } = transition
  if (maySpanNodes(job.spec.needs)) return
  // The introductions received so far. In each, `at` is the provider at which it is valid.
  const given = (transition.live(job.job).introducing?.given ?? []).filter(({ body }) => body.expiresAt > at.wallMs)
  for (const introduction of given) presentIntroduction(transition, job, introduction)
  const neededMs = expectedWorthMs(job.spec.needs)
  const allowance = (peer: PeerId): number => allowanceAt(reputation, peer, at.wallMs)
  const uncoveredProviders = busy.filter(
    (peer) => allowance(peer) < neededMs && !given.some(({ body }) => body.at === peer)
  )
  if (uncoveredProviders.length === 0) return
  const debtors = debtorsFor(transition, job).slice(0, MAX_CANDIDATES)
  if (debtors.length === 0) return
  const listedProviders = uncoveredProviders.slice(0, MAX_LISTED_PROVIDERS)
  transition.updateLive(job.job, {
    introducing: { at: [...given.map(({ body }) => body.at), ...listedProviders], given }
  })
  const first = transition.at.rng.below(debtors.length)
  const introducers = [...debtors.slice(first), ...debtors.slice(0, first)].slice(0, PEERS_PER_ROUND)
  // Rotate the list, so that the peers do not all pick the same provider.
  for (const [step, peer] of introducers.entries()) {
    const offset = step % listedProviders.length
    const introduceAt = [...listedProviders.slice(offset), ...listedProviders.slice(0, offset)]
    transition.send(peer, trimOffer({ ...offerOf(transition, job), addrs: [], introduceAt }))
  }
}

/** The peers that owe this requester enough for the job, largest debt first. */
export function debtorsFor(transition: Transition, job: Job): PeerId[] {
  const { reputation, at } = transition
  const neededMs = expectedWorthMs(job.spec.needs)
  const allowance = (peer: PeerId): number => allowanceAt(reputation, peer, at.wallMs)
  return Object.keys(reputation.accounts)
    .filter((peer) => allowance(peer) >= neededMs && transition.allows(job, peer))
    .toSorted((a, b) => allowance(b) - allowance(a))
}

/** Stores a requested introduction, and presents it to the provider. */
export function onIntroduction(transition: Transition, message: MessageOf<'introduction'>): void {
  const { body } = message
  const job = transition.state.jobs[body.job]
  if (job === undefined || (job.state !== JobState.waiting && job.state !== JobState.offered)) return
  const { at = [], given = [] } = transition.live(job.job).introducing ?? {}
  if (body.to !== transition.context.self || !at.includes(body.at) || given.some((one) => one.body.at === body.at))
    return
  transition.updateLive(job.job, { introducing: { at, given: [...given, message] } })
  presentIntroduction(transition, job, message)
}

function presentIntroduction(transition: Transition, { job, attempt }: Job, introduction: Signed<Introduction>): void {
  transition.send(introduction.body.at, { type: 'introductionShown', job, attempt, introduction })
}

/**
 * The introducer behind a grant. The provider charges the usage to the introducer, so this peer books it the same way.
 * After a restart the amount is unknown, and the introduction is assumed to cover all usage.
 */
export function introducerOf(
  { from, body: { introducedBy } }: Signed<LeaseGrant>,
  introducing: Introducing | undefined
): Pick<GangMember, 'introduced'> {
  if (introducedBy === undefined || introducedBy === from) return {}
  const introduction = introducing?.given.find((one) => one.from === introducedBy && one.body.at === from)
  return { introduced: { by: introducedBy, unitMs: introduction?.body.unitMs ?? Number.MAX_SAFE_INTEGER } }
}

/**
 * How a requester gets introductions (README, section 5.2) to busy providers that owe it too little: from peers that owe it more.
 * It asks only them, so nobody has to say whom it works with.
 */
import type { Introduction, LeaseGrant, MessageOf, PeerId, Signed } from '../messages/messages.ts'
import { roomAt } from '../reputation/ledger.ts'
import { expectedWorthMs } from '../reputation/worth.ts'
import type { GangMember, Job } from './job.ts'
import { fitted, offerOf } from './job-offer.ts'
import { JobState } from './job-states.ts'
import type { Turn } from './turn.ts'

/** So many peers are asked each time, of the ones that owe most. */
const ASKED = 3
const CHOSEN_FROM = 12
/** Most providers that are named to them. An offer has to fit into 1 KiB. */
const MAX_NAMED = 4

/** What is known of a job's introductions. */
export interface Introducing {
  /** The busy providers at which they were asked for. */
  at: readonly PeerId[]
  /** Those that have come, one for each provider. */
  given: ReadonlyArray<Signed<Introduction>>
}

/**
 * Shows the introductions that are still valid, in case a message was lost, and asks for more at those of these busy providers
 * where the job would wait as a stranger's. The first ones are free soonest. Room at some of them is no reason to stop: the
 * more providers may call, the sooner one does.
 */
export function seekIntroductions(turn: Turn, job: Job, busy: readonly PeerId[]): void {
  const { reputation, at } = turn
  if (job.spec.needs.nodes > 1) return
  const given = (turn.live(job.job).introducing?.given ?? []).filter(({ body }) => body.expiresAt > at.wallMs)
  for (const introduction of given) show(turn, job, introduction)
  const neededMs = expectedWorthMs(job.spec.needs)
  const room = (peer: PeerId): number => roomAt(reputation, peer, at.wallMs)
  const closed = busy.filter((peer) => room(peer) < neededMs && !given.some(({ body }) => body.at === peer))
  if (closed.length === 0) return
  const creditors = Object.keys(reputation.accounts)
    .filter((peer) => room(peer) >= neededMs && turn.allows(job, peer))
    .toSorted((a, b) => room(b) - room(a))
    .slice(0, CHOSEN_FROM)
  if (creditors.length === 0) return
  const named = closed.slice(0, MAX_NAMED)
  turn.updateLive(job.job, { introducing: { at: [...given.map(({ body }) => body.at), ...named], given } })
  const first = turn.at.rng.below(creditors.length)
  const asked = [...creditors.slice(first), ...creditors.slice(0, first)].slice(0, ASKED)
  // Each begins with another provider, so that they do not all choose the same one.
  for (const [step, peer] of asked.entries()) {
    const from = step % named.length
    const introduceAt = [...named.slice(from), ...named.slice(0, from)]
    turn.send(peer, fitted({ ...offerOf(turn, job), addrs: [], introduceAt }))
  }
}

/** A peer lets this one have its place at a provider. */
export function onIntroduction(turn: Turn, message: MessageOf<'introduction'>): void {
  const { body } = message
  const job = turn.state.jobs[body.job]
  if (job === undefined || (job.state !== JobState.waiting && job.state !== JobState.offered)) return
  const { at = [], given = [] } = turn.live(job.job).introducing ?? {}
  if (body.to !== turn.context.self || !at.includes(body.at) || given.some((one) => one.body.at === body.at)) return
  turn.updateLive(job.job, { introducing: { at, given: [...given, message] } })
  show(turn, job, message)
}

function show(turn: Turn, { job, attempt }: Job, introduction: Signed<Introduction>): void {
  turn.send(introduction.body.at, { type: 'introductionShown', job, attempt, introduction })
}

/**
 * Who has introduced this peer for a grant. The provider books the use with that one and not with this peer, so this one
 * does the same. After a restart it no longer knows for how much, and takes all of it.
 */
export function introducerOf(
  { from, body: { introducedBy } }: Signed<LeaseGrant>,
  introducing: Introducing | undefined
): Pick<GangMember, 'introduced'> {
  if (introducedBy === undefined || introducedBy === from) return {}
  const known = introducing?.given.find((one) => one.from === introducedBy && one.body.at === from)
  return { introduced: { by: introducedBy, unitMs: known?.body.unitMs ?? Number.MAX_SAFE_INTEGER } }
}

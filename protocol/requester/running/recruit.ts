/** Leases replacements for a running attempt, one at a time (README, section 9.6). */
import { shareCarrier } from '../../fit/udp.ts'
import { minorVersion } from '../../fit/versions.ts'
import { AWARD_MS, BID_VALID_MS, longestStartMs, MAX_ASKED } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { EndCause, type Loss, type MessageOf, type PeerId } from '../../messages/messages.ts'
import { byRank, isOriginal } from '../../messages/roster.ts'
import { classify } from '../audience.ts'
import { type Job, memberOf } from '../job.ts'
import { offerOf } from '../job-offer.ts'
import { REPLACED } from '../losses.ts'
import { elapsedMs } from '../phases.ts'
import { awardOf, grantFault } from '../placing/award.ts'
import { isRuledOut, planRows, viewFor } from '../placing/plan.ts'
import type { Turn } from '../turn.ts'
import { amend, type Amendable, amendable, canReplaceInPlace, presentMembers } from './amendment.ts'
import { stragglerToReplace } from './slow-member.ts'
import { unprovenLast } from '../../payment/trust.ts'
import { requestBenchmarks } from '../payment/benchmarks.ts'
import { payingNeeds, paymentMismatch } from '../payment/allowance.ts'

/** After this many replacements fail to join the training, the attempt continues with the members it has. */
export const MAX_FAILED_RECRUITS = 5
/** The maximum number of members that fit into a Commit. */
const MAX_MEMBERS = 256

/** Takes the next step of the search. Called every few seconds. */
export function recruit(turn: Turn, job: Job): void {
  const gang = amendable(turn, job)
  if (gang === undefined || waitForJoin(turn, job, gang)) return
  const { monoMs } = turn.at
  const { askedMonoMs = -Infinity, bids = [], awarded } = turn.live(job.job).search ?? {}
  if (awarded !== undefined && monoMs - awarded.monoMs < AWARD_MS) return sendAward(turn, job, gang, awarded.bid.peer)
  if (hasGivenUp(gang) || vacancy(turn, job, gang) === undefined) return
  if (monoMs - askedMonoMs >= BID_VALID_MS) return search(turn, job, gang)
  requestBenchmarks(turn, job, bids)
  const usable = bids
    .filter(({ peer, bid }) => paymentMismatch(turn, job, peer, bid) === undefined)
    .filter((bid) => mayJoin(turn, job, gang, bid.peer) && vacancy(turn, job, gang, bid) !== undefined)
  const ranked = unprovenLast(
    turn.context.ranker.rank(usable, job.spec.needs, job.job, viewFor(turn, job, usable)),
    turn.state.trust?.proven
  )
  const [[bid, ...others], [planned]] = [ranked, planRows(ranked, 1, job.spec.needs)]
  if (bid === undefined || planned === undefined) return
  const row = { ...planned, ...classify(turn.state.contacts, bid.peer) }
  turn.record({ type: 'requester/recruited', job: job.job, attempt: job.attempt, row })
  turn.updateLive(job.job, { search: { askedMonoMs, bids: others, awarded: { bid, monoMs } } })
  sendAward(turn, turn.job(job.job), gang, bid.peer)
}

/** Whether a replacement is still joining. One that takes too long is declared lost. */
function waitForJoin(turn: Turn, job: Job, gang: Amendable): boolean {
  const joining = presentMembers(job, gang).find((member) => !isOriginal(member) && member.hasJoined !== true)
  if (joining === undefined) return false
  const { peer, addedMs = 0 } = joining
  if (elapsedMs(turn.state, job.job, turn.at.monoMs) - addedMs > longestStartMs(job.spec))
    amend(turn, job, gang, {
      loss: { peer, cause: EndCause.notStarted, detail: 'it did not join the training in time' }
    })
  return true
}

export function hasGivenUp({ recruits = [], members }: Pick<Amendable, 'recruits' | 'members'>): boolean {
  const failed = recruits.length - members.filter(({ hasJoined }) => hasJoined).length
  return failed >= MAX_FAILED_RECRUITS || members.length >= MAX_MEMBERS
}

/** The rank that a newcomer would take, and the member that would have to leave for it. */
function vacancy(
  turn: Turn,
  job: Job,
  gang: Amendable,
  newcomer?: ReceivedBid
): { rank: number; loss?: Loss } | undefined {
  const peers = byRank(gang.members).map(({ peer }) => peer)
  const rank = peers.findIndex((peer) => gang.lost?.[peer] !== undefined)
  if (rank >= 0) return { rank }
  const asked = peers.find((peer) => peer === gang.replacing?.peer)
  const peer = asked ?? stragglerToReplace(turn, job, gang, newcomer)
  if (peer === undefined || !canReplaceInPlace(job, peer)) return undefined
  const detail = asked === undefined ? 'it held up the others' : REPLACED
  return { rank: peers.indexOf(peer), loss: { peer, cause: EndCause.providerLost, detail } }
}

/** Pins the job to the Python version for which the members' packages were locked. */
function pinned(job: Job, { commit }: Amendable): Job {
  const python = minorVersion(commit.members[0]?.grant.body.versions.python ?? '')
  return { ...job, spec: { ...job.spec, needs: { ...job.spec.needs, python } } }
}

function search(turn: Turn, job: Job, gang: Amendable): void {
  turn.updateLive(job.job, { search: { askedMonoMs: turn.at.monoMs, bids: [] } })
  const audience = turn.audience(job)
  ask(turn, job, gang, audience ?? job.plan.map(({ peer }) => peer))
  if (audience !== undefined) return
  const needs = payingNeeds(turn, pinned(job, gang))
  turn.effects.push({
    type: 'lookup',
    job: job.job,
    attempt: job.attempt,
    needs,
    limit: MAX_ASKED + gang.members.length
  })
}

/** The offer names the next attempt, because providers answer one for this attempt with their old bid. */
function ask(turn: Turn, job: Job, gang: Amendable, peers: readonly PeerId[]): void {
  const offer = offerOf(turn, { ...pinned(job, gang), attempt: job.attempt + 1 })
  for (const peer of peers) if (mayJoin(turn, job, gang, peer)) turn.send(peer, offer)
}

function mayJoin(turn: Turn, job: Job, gang: Amendable, peer: PeerId): boolean {
  return memberOf(gang, peer) === undefined && !isRuledOut(job, peer) && turn.allows(job, peer)
}

function searching(turn: Turn, id: string, attempt: number) {
  const job = turn.state.jobs[id]
  const { search } = turn.live(id)
  const gang = search && job?.attempt === attempt ? amendable(turn, job) : undefined
  return job && gang && search && { job, gang, search }
}

export function onRecruitCandidates(turn: Turn, report: Extract<Report, { type: 'candidates' }>): void {
  const found = searching(turn, report.job, report.attempt)
  const peers = report.peers.map(({ peer }) => peer)
  if (found !== undefined) ask(turn, found.job, found.gang, peers)
}

export function onRecruitBid(turn: Turn, { from: peer, body: bid }: MessageOf<'bid'>): void {
  const found = searching(turn, bid.job, bid.attempt - 1)
  if (found === undefined) return
  const { job, gang, search } = found
  const hasArch = gang.commit.members.some(({ grant }) => grant.body.versions.arch === bid.versions.arch)
  const present = gang.commit.members.filter((member) => gang.lost?.[member.peer] === undefined)
  if (!present.every(({ grant }) => shareCarrier(grant.body, bid))) return
  if (!hasArch || bidFault(pinned(job, gang).spec.needs, bid) !== undefined) return
  const bids = [...search.bids.filter((each) => each.peer !== peer), { peer, bid, atMonoMs: turn.at.monoMs }]
  turn.updateLive(job.job, { search: { ...search, bids: bids.slice(0, MAX_ASKED) } })
}

function sendAward(turn: Turn, job: Job, gang: Amendable, peer: PeerId): void {
  const row = job.plan.find((each) => each.peer === peer)
  const round = job.gangs[job.attempt]?.recruits?.length ?? 0
  if (row !== undefined) turn.send(peer, { ...awardOf(turn, pinned(job, gang), row), round })
}

/** Makes the awarded provider a member. `onGrant` releases any grant that is not taken here. */
export function onRecruitGrant(turn: Turn, grant: MessageOf<'leaseGrant'>): void {
  const { from: peer, body } = grant
  const found = searching(turn, body.job, body.attempt)
  const bid = found?.search.awarded?.bid
  if (found === undefined || bid?.peer !== peer || body.requester !== turn.context.self) return
  const { job, gang } = found
  const place = vacancy(turn, job, gang, bid)
  if (
    place === undefined ||
    !mayJoin(turn, job, gang, peer) ||
    grantFault(turn, pinned(job, gang), body, peer) !== undefined
  )
    return
  const { rank, loss } = place
  const { name } = bid.bid
  turn.updateLive(job.job, { search: undefined })
  const added = { peer, index: job.nextIndex, name, addrs: body.addrs, grant, replaces: rank }
  amend(turn, job, gang, { loss, replaced: true, added })
  turn.emit(job, 'job:member-added', { peer, name, rank })
}

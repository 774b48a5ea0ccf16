/** Leases more members for a running attempt: replacements of ranks (README, section 9.6), or Ray workers (9.7). */
import { comparePrices } from '../../fit/price.ts'
import { haveCommonTransport } from '../../fit/udp.ts'
import { minorVersion } from '../../fit/versions.ts'
import { AWARD_MS, BID_VALID_MS, longestStartMs, MAX_DIRECT_OFFERS, DEFAULT_TERM_MS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { EndCause, type Loss, type MessageOf, type PeerId, RefusalCode } from '../../messages/messages.ts'
import { byRank } from '../../messages/roster.ts'
import { classify } from '../audience.ts'
import { type Job, memberOf, hasJoined, type Gang } from '../job.ts'
import { offerOf } from '../job-offer.ts'
import { elapsedMs } from '../phases.ts'
import { awardOf, grantFault } from '../placing/award.ts'
import { seeksCheapest } from '../placing/cheapest.ts'
import { lackingMountsLast } from '../placing/paths/mounts.ts'
import { isRuledOut, planRows, viewFor } from '../placing/plan.ts'
import type { Transition } from '../transition.ts'
import { amend, type Amendable, amendable, canReplaceInPlace, presentMembers } from './amendment.ts'
import { stragglerToReplace } from './slow-member.ts'
import { unprovenLast } from '../../payment/trust.ts'
import { requestBenchmarks } from '../payment/benchmarks.ts'
import { payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { REPLACED } from '../losses.ts'
import { missingWorkers, mayRejoin, canKeep, remainingTermMs, notePassedOver } from './workers.ts'
import { Feature, needsOtherRay, withFeature } from '../../fit/features.ts'
import { DEMAND_EVERY_MS } from '../../pool/state.ts'
import { poolProvidersOf } from '../state.ts'
import { poolsOf, allocateToPools } from '../placing/pools.ts'
import { demandOf } from '../attempt.ts'

/** After this many replacements fail to join the training, the attempt continues with the members it has. */
export const MAX_FAILED_RECRUITS = 5
/** The maximum number of members that fit into a Commit. */
const MAX_MEMBERS = 256
/** How long running providers may take to bid, before pools are asked to start new ones. */
const POOLS_AFTER_MS = 3_000

/** Advances the search for a replacement. Called every few seconds. */
export function recruit(transition: Transition, job: Job): void {
  const gang = amendable(transition, job)
  if (gang === undefined || waitForJoin(transition, job, gang)) return
  const { monoMs } = transition.at
  const { askedMonoMs = -Infinity, bids = [], awarded } = transition.live(job.job).search ?? {}
  if (awarded !== undefined && monoMs - awarded.monoMs < AWARD_MS)
    return sendAward(transition, job, gang, awarded.bid.peer)
  if (hasGivenUp(gang) || vacancy(transition, job, gang) === undefined) return
  const hasPools = gang.commit.maxNodes !== undefined && transition.live(job.job).pools !== undefined
  if (monoMs - askedMonoMs >= (hasPools ? DEMAND_EVERY_MS : BID_VALID_MS)) return search(transition, job, gang)
  requestBenchmarks(transition, job, bids)
  const usable = bids
    .filter(({ peer, bid }) => paymentMismatch(transition, job, peer, bid) === undefined)
    .filter((bid) => mayJoin(transition, job, gang, bid.peer) && vacancy(transition, job, gang, bid) !== undefined)
  const ranked = unprovenLast(
    lackingMountsLast(
      transition.context.ranker.rank(usable, job.spec.needs, job.job, viewFor(transition, job, usable)),
      job.spec
    ),
    transition.state.trust?.proven
  )
  const [bid, ...others] = ranked
  const [planned] = planRows(ranked, 1, job.spec)
  if (bid === undefined || planned === undefined) return askPools(transition, job, gang)
  const pooled = poolProvidersOf(transition.live(job.job)).find(({ peer }) => peer === bid.peer)
  const row = { ...planned, ...pooled, ...classify(transition.state.contacts, bid.peer) }
  transition.record({ type: 'requester/recruited', job: job.job, attempt: job.attempt, row })
  transition.updateLive(job.job, { search: { askedMonoMs, bids: others, awarded: { bid, monoMs } } })
  sendAward(transition, transition.job(job.job), gang, bid.peer)
}

/** Asks pools to start the Ray workers for which no running provider has bid, once in each search. */
function askPools(transition: Transition, job: Job, gang: Amendable): void {
  const { search, pools } = transition.live(job.job)
  if (search === undefined || pools === undefined || search.hasAskedPools === true) return
  if (transition.at.monoMs - search.askedMonoMs < POOLS_AFTER_MS) return
  transition.updateLive(job.job, { search: { ...search, hasAskedPools: true } })
  // If the job has passed over an idle provider of a pool, it would not take a new one either.
  const isTaken = (peer: PeerId): boolean => presentMembers(job, gang).some((member) => member.peer === peer)
  const useful = poolsOf(transition, job).filter(({ idle }) => idle.every(isTaken))
  for (const { peer, providers } of allocateToPools(missingWorkers(transition, job, gang), useful))
    transition.send(peer, demandOf(transition, forNewcomer(transition, job, gang), providers))
}

/** Whether a replacement is still joining. One that takes too long is declared lost. */
function waitForJoin(transition: Transition, job: Job, gang: Amendable): boolean {
  const joining = presentMembers(job, gang).find((member) => !hasJoined(member))
  // Ray workers join side by side, and their lead declares them lost.
  if (joining === undefined || gang.commit.maxNodes !== undefined) return false
  const { peer, addedMs = 0 } = joining
  if (elapsedMs(transition.state, job.job, transition.at.monoMs) - addedMs > longestStartMs(job.spec))
    amend(transition, job, gang, {
      loss: { peer, cause: EndCause.notStarted, detail: 'it did not join the training in time' }
    })
  return true
}

export function hasGivenUp({ recruits = [], members, commit }: Pick<Gang, 'recruits' | 'members' | 'commit'>): boolean {
  const failed = recruits.length - members.filter((member) => member.hasJoined).length
  return (commit?.maxNodes === undefined && failed >= MAX_FAILED_RECRUITS) || members.length >= MAX_MEMBERS
}

/** The rank that a newcomer would take, and the member that would have to leave for it. */
function vacancy(
  transition: Transition,
  job: Job,
  gang: Amendable,
  newcomer?: ReceivedBid
): { rank: number; loss?: Loss } | undefined {
  const peers = byRank(gang.members).map(({ peer }) => peer)
  if (gang.commit.maxNodes !== undefined) {
    const earlierRank = peers.indexOf(newcomer?.peer ?? '')
    return missingWorkers(transition, job, gang) > 0
      ? { rank: earlierRank < 0 ? peers.length : earlierRank }
      : undefined
  }
  const rank = peers.findIndex((peer) => gang.lost?.[peer] !== undefined)
  if (rank >= 0) return { rank }
  const scheduledPeer = peers.find((peer) => peer === gang.replacing?.peer)
  const peer = scheduledPeer ?? stragglerToReplace(transition, job, gang, newcomer)
  if (peer === undefined || !canReplaceInPlace(job, peer)) return undefined
  const detail = scheduledPeer === undefined ? 'it held up the others' : REPLACED.detail
  return { rank: peers.indexOf(peer), loss: { peer, cause: EndCause.providerLost, ...REPLACED, detail } }
}

/** The job as a newcomer must run it: with the Python for which the packages were locked, the cluster's Ray, and its directory. */
function forNewcomer(transition: Transition, job: Job, gang: Amendable): Job {
  const { commit } = gang
  const { python = '', ray = '' } = commit.members[0]?.grant.body.versions ?? {}
  const isShared = job.spec.oneDirectory === true && gang.hasSeparateCopies !== true
  const needs = {
    ...(isShared ? withFeature(job.spec.needs, Feature.shared) : job.spec.needs),
    python: minorVersion(python)
  }
  if (commit.maxNodes !== undefined) {
    if (!needsOtherRay(needs)) needs.ray ||= ray
    // Providers accept the default term even if they leave soon, which would end a job that cannot lose them.
    if (needs.minNodes === 0 || needs.termMs !== DEFAULT_TERM_MS) needs.termMs = remainingTermMs(transition, job, gang)
  }
  return { ...job, spec: { ...job.spec, needs } }
}

function search(transition: Transition, job: Job, gang: Amendable): void {
  transition.updateLive(job.job, { search: { askedMonoMs: transition.at.monoMs, bids: [] } })
  const audience = transition.audience(job)
  sendOffers(transition, job, gang, audience ?? [...new Set(job.plan.map(({ peer, pool }) => pool ?? peer))])
  if (audience !== undefined) return
  const needs = payingNeeds(transition, forNewcomer(transition, job, gang))
  const limit = MAX_DIRECT_OFFERS + gang.members.length
  const lookup = { type: 'lookup', job: job.job, attempt: job.attempt, needs, limit } as const
  // The cheapest may all be busy, and this offer is not gossiped, so the random sample is needed too.
  if (seeksCheapest(transition, job)) transition.effects.push({ ...lookup, byPrice: true })
  transition.effects.push(lookup)
}

/**
 * Sends the offer with the next attempt's number, because providers would answer an offer for this attempt with their
 * old bid.
 */
function sendOffers(transition: Transition, job: Job, gang: Amendable, peers: readonly PeerId[]): void {
  // A busy provider must not queue this offer, and keep units for it.
  const { waits: _, ...offer } = offerOf(transition, {
    ...forNewcomer(transition, job, gang),
    attempt: job.attempt + 1
  })
  for (const peer of peers) if (mayJoin(transition, job, gang, peer)) transition.send(peer, offer)
}

function mayJoin(transition: Transition, job: Job, gang: Amendable, peer: PeerId): boolean {
  const isOutside = memberOf(gang, peer) === undefined || mayRejoin(job, gang, peer)
  return isOutside && !isRuledOut(job, peer) && transition.allows(job, peer)
}

function activeSearch(transition: Transition, id: string, attempt: number) {
  const job = transition.state.jobs[id]
  const { search } = transition.live(id)
  const gang = search && job?.attempt === attempt ? amendable(transition, job) : undefined
  return job && gang && search && { job, gang, search }
}

export function onRecruitCandidates(transition: Transition, report: Extract<Report, { type: 'candidates' }>): void {
  const found = activeSearch(transition, report.job, report.attempt)
  const peers = report.peers.map(({ peer }) => peer)
  if (found !== undefined) sendOffers(transition, found.job, found.gang, peers)
}

export function onRecruitPool(transition: Transition, { from, body }: MessageOf<'poolStatus'>): void {
  const found = activeSearch(transition, body.job, body.attempt - 1)
  if (found === undefined || !transition.allows(found.job, from)) return
  transition.updateLive(body.job, { pools: { ...transition.live(body.job).pools, [from]: body } })
  sendOffers(transition, found.job, found.gang, [...body.idle, ...body.busy])
}

export function onRecruitRefused(transition: Transition, { from, body }: MessageOf<'refusal'>): void {
  const found = activeSearch(transition, body.job, body.attempt - 1)
  if (found !== undefined && body.code === RefusalCode.term) notePassedOver(transition, found.job, from, 'time')
}

export function onRecruitBid(transition: Transition, { from: peer, body: bid }: MessageOf<'bid'>): void {
  const found = activeSearch(transition, bid.job, bid.attempt - 1)
  if (found === undefined) return
  const { job, gang, search } = found
  const hasArch = gang.commit.members.some(({ grant }) => grant.body.versions.arch === bid.versions.arch)
  const present = gang.commit.members.filter((member) => gang.lost?.[member.peer] === undefined)
  if (!present.every(({ grant }) => haveCommonTransport(grant.body, bid))) return
  if (!hasArch || bidFault(forNewcomer(transition, job, gang).spec.needs, bid) !== undefined) return
  if (!canKeep(transition, job, gang, peer, bid)) return notePassedOver(transition, job, peer, 'allowance')
  const bids = [...search.bids.filter((each) => each.peer !== peer), { peer, bid, atMonoMs: transition.at.monoMs }]
  if (seeksCheapest(transition, job)) bids.sort((a, b) => comparePrices(a.bid, b.bid))
  transition.updateLive(job.job, { search: { ...search, bids: bids.slice(0, MAX_DIRECT_OFFERS) } })
}

function sendAward(transition: Transition, job: Job, gang: Amendable, peer: PeerId): void {
  const row = job.plan.find((each) => each.peer === peer)
  const round = job.gangs[job.attempt]?.recruits?.length ?? 0
  if (row !== undefined)
    transition.send(peer, { ...awardOf(transition, forNewcomer(transition, job, gang), row), round })
}

/**
 * Adds a provider as a member once it has granted the requested units. `onGrant` releases any grant that is not taken
 * here.
 */
export function onRecruitGrant(transition: Transition, grant: MessageOf<'leaseGrant'>): void {
  const { from: peer, body } = grant
  const found = activeSearch(transition, body.job, body.attempt)
  const bid = found?.search.awarded?.bid
  if (found === undefined || bid?.peer !== peer || body.requester !== transition.context.self) return
  const { job, gang } = found
  if (body.epoch <= (memberOf(gang, peer)?.epoch ?? 0)) return
  const slot = vacancy(transition, job, gang, bid)
  if (
    slot === undefined ||
    !mayJoin(transition, job, gang, peer) ||
    grantFault(transition, forNewcomer(transition, job, gang), body, peer) !== undefined
  )
    return
  const { rank, loss } = slot
  const { name } = bid.bid
  // The remaining bids serve for the next Ray worker.
  const { awarded: _, ...rest } = found.search
  transition.updateLive(job.job, { search: gang.commit.maxNodes === undefined ? undefined : rest })
  const added = { peer, index: job.nextIndex, name, addrs: body.addrs, grant, replaces: rank }
  amend(transition, job, gang, { loss, replaced: true, added })
  transition.emit(job, 'job:member-added', { peer, name, rank })
}

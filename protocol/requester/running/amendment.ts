/**
 * Changes the members or the lead (`driver` in fields) of a running attempt (README, sections 9.6 and 9.7). The
 * requester does so with an amendment: a new revision of the Commit, the message that lists an attempt's members.
 */
import { HEARD_MS, MAX_LOSS_CHARS } from '../../limits.ts'
import { type Commit, EndCause, type Loss, type Member, type PeerId, type Reason } from '../../messages/messages.ts'
import { canSpare, isOriginal, revisionOf, withMembers } from '../../messages/roster.ts'
import { nameOf, release } from '../attempt.ts'
import { endKey, type Gang, type GangMember, gangOf, type Job, hasJoined } from '../job.ts'
import { JobState } from '../job-states.ts'
import { elapsedMs } from '../phases.ts'
import { redactForRelays, gangFrom } from '../placing/commit.ts'
import type { Transition } from '../transition.ts'
import { hasSeenEnd, recordLosses } from './recovery.ts'
import { openChannels } from '../payment/deposits.ts'
import { briefReason } from '../../messages/make.ts'

export type Amendable = Gang & { commit: Commit }

/** Returns the gang (the attempt's members) if its training or Ray cluster is running and can be amended. */
export function amendable(transition: Transition, job: Job): Amendable | undefined {
  const gang = gangOf(job)
  const isRunning =
    job.state === JobState.running && !job.stopAsked && transition.live(job.job).inspection === undefined
  if (!isRunning || gang?.commit === undefined || hasSeenEnd(job, gang)) return undefined
  if (gang.commit.maxNodes === undefined && gang.sync?.started !== true) return undefined
  return { ...gang, commit: gang.commit }
}

export function presentMembers(job: Job, { members, lost, attempt }: Gang): GangMember[] {
  return members.filter(({ peer }) => lost?.[peer] === undefined && job.ends[endKey(attempt, peer)] === undefined)
}

function recentlyHeardMembers(transition: Transition, job: Job, gang: Gang): GangMember[] {
  const { heard } = transition.live(job.job)
  return presentMembers(job, gang).filter(({ peer }) => transition.at.monoMs - (heard[peer] ?? -Infinity) <= HEARD_MS)
}

/**
 * Whether a member can be replaced without a restart. Rank 0 cannot: it writes the script's checkpoints and results,
 * which no replacement does.
 */
export function canReplaceInPlace(job: Job, peer: PeerId): boolean {
  const gang = gangOf(job)
  if (gang?.commit === undefined || gang.sync?.started !== true || gang.members[0]?.peer === peer) return false
  const trainingMembers = presentMembers(job, gang).filter(hasJoined)
  return canSpare(trainingMembers, peer, job.spec.needs.minNodes)
}

/**
 * Appoints a new lead if the current one resigned or is lost for the reason `why`, and enough members are reachable.
 * Returns whether it did.
 */
export function failOver(transition: Transition, job: Job, why: Reason | undefined): boolean {
  const gang = amendable(transition, job)
  // A Ray cluster does not outlive its head.
  if (gang === undefined || gang.commit.maxNodes !== undefined) return false
  const { driver: peer } = gang
  const { end } = job.ends[endKey(gang.attempt, peer)] ?? {}
  // A LeaseEnd without output means resignation: a lead that decided the outcome would have packed its output.
  const { detail, reasonCode } = (end !== undefined && end.output === undefined ? end : why) ?? {}
  if (detail === undefined || !canSpare(recentlyHeardMembers(transition, job, gang), peer, job.spec.needs.minNodes))
    return false
  amend(transition, job, gang, {
    loss: {
      peer,
      cause: EndCause.providerLost,
      ...briefReason({ detail: detail.slice(0, MAX_LOSS_CHARS), reasonCode })
    }
  })
  return true
}

interface Change {
  loss?: Loss | undefined
  /** Set if the member is being replaced deliberately, and did not fail. */
  replaced?: true
  added?: Member
}

export function amend(
  transition: Transition,
  originalJob: Job,
  gang: Amendable,
  { loss, replaced, added }: Change
): void {
  if (loss !== undefined) {
    recordLosses(transition, originalJob, gang, [loss], replaced && { replaced })
    release(transition, originalJob, [loss.peer], EndCause.released)
  }
  const job = transition.job(originalJob.job)
  const commit = nextCommit(transition, job, { ...gang, ...gangOf(job) }, added === undefined ? [] : [added])
  // Use the later of both clocks: the monotonic one may not have caught up after a system suspend, and a replacement
  // must not be paid for that time.
  const addedMs = Math.max(
    elapsedMs(transition.state, job.job, transition.at.monoMs),
    transition.at.wallMs - (gang.startedAt ?? Infinity)
  )
  const members = gangFrom(transition, commit, job.spec.needs, undefined)
    .members.filter(({ peer }) => peer === added?.peer)
    .map((member) => ({ ...member, replaces: added?.replaces ?? 0, addedMs }))
  transition.record({ type: 'requester/amended', job: job.job, attempt: job.attempt, commit, added: members })
  if (added !== undefined) openChannels(transition, [added])
  const { driver } = commit
  if (driver !== gang.driver) transition.emit(job, 'job:lead-changed', { peer: driver, name: nameOf(job, driver) })
  repeatAmendment(transition, transition.job(job.job))
}

function nextCommit(transition: Transition, job: Job, gang: Amendable, added: Member[]): Commit {
  const originals = presentMembers(job, gang).filter(isOriginal)
  const nextLead = recentlyHeardMembers(transition, job, gang).find(isOriginal) ?? originals[0]
  const driver = gang.lost?.[gang.driver] === undefined || nextLead === undefined ? gang.driver : nextLead.peer
  const lost = Object.entries(gang.lost ?? {})
    .filter(([peer]) => added.every((member) => member.peer !== peer))
    .map(([peer, loss]) => ({ peer, cause: loss.cause, ...briefReason(loss) }))
  const commit: Commit = {
    ...gang.commit,
    members: withMembers(gang.commit.members, added),
    head: driver,
    driver,
    delegates: [...new Set([driver, ...originals.map(({ peer }) => peer)])],
    amendment: { revision: revisionOf(gang.commit) + 1, lost }
  }
  return { ...commit, relayCommit: redactForRelays(transition, commit) }
}

/** Sends the latest Commit to the members that have not acknowledged it. */
export function repeatAmendment(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang?.commit === undefined) return
  const { revisions = {} } = transition.live(job.job)
  for (const { peer } of presentMembers(job, gang))
    if ((revisions[peer] ?? 0) < revisionOf(gang.commit)) transition.send(peer, gang.commit)
}

/** Whether the lead has changed since the attempt started. */
export function hasNewLead(gang: Gang | undefined): boolean {
  return gang?.commit !== undefined && gang.driver !== gang.members[0]?.peer
}

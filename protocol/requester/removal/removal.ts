/** Work on providers that a managed network has removed is lost at once. Fields call the lead `driver`. */
import type { Report } from '../../inputs.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type PeerId } from '../../messages/messages.ts'
import { PROVIDER_REMOVED, REQUESTER_REMOVED } from '../../messages/removal.ts'
import { endJob, failAttempt, participants, release } from '../attempt.ts'
import { type Gang, gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { isDeferred } from '../placing/deferred.ts'
import { failOver } from '../running/amendment.ts'
import { attemptOver, fetchResult, giveUpLead, hasSource, salvageWhenDone } from '../running/finishing.ts'
import { liveOf, type RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'

/** The states in which no program is known to run, and no result is collected. */
const UNSTARTED_STATES: readonly JobState[] = [
  JobState.waiting,
  JobState.offered,
  JobState.planned,
  JobState.awarding,
  JobState.committing,
  JobState.forming,
  JobState.withdrawing
]

/** The peers whose removal would change something here. */
export function peersOfRequester(state: RequesterState): PeerId[] {
  return Object.values(state.jobs)
    .filter((job) => job.state !== JobState.ended || job.awaitsFiles === true)
    .flatMap((job) => [...chosenProviders(job), ...Object.keys(liveOf(state, job.job).bids)])
}

function chosenProviders(job: Job): PeerId[] {
  if (job.state === JobState.waiting || job.state === JobState.offered) return []
  if (job.state === JobState.planned || job.state === JobState.awarding)
    return job.plan.filter(({ role }) => role !== 'reserve').map(({ peer }) => peer)
  return gangOf(job)?.members.map(({ peer }) => peer) ?? []
}

export function onPeersRemoved(transition: Transition, report: Report & { type: 'peersRemoved' }): void {
  for (const job of Object.values(transition.state.jobs)) {
    const removed = chosenProviders(job).filter((peer) => report.peers.includes(peer))
    dropBids(transition, job, report.peers)
    if (report.isSelfRemoved && needsNetwork(job, removed)) endUnstarted(transition, job)
    else if (removed.length > 0) loseProviders(transition, job, removed, report.isSelfRemoved)
  }
}

function dropBids(transition: Transition, { job }: Job, peers: readonly PeerId[]): void {
  const bids = Object.entries(transition.live(job).bids)
  const others = bids.filter(([peer]) => !peers.includes(peer))
  if (others.length < bids.length) transition.updateLive(job, { bids: Object.fromEntries(others) })
}

/** Whether a job has yet to start or restart, and is not placed on this machine alone. */
function needsNetwork(job: Job, removed: readonly PeerId[]): boolean {
  if (job.state === JobState.salvaging) return job.again === true
  const isLocal = chosenProviders(job).length > 0 && removed.length === 0
  return UNSTARTED_STATES.includes(job.state) && !isLocal && !isDeferred(job)
}

function endUnstarted(transition: Transition, job: Job): void {
  release(transition, job, participants(job), EndCause.released)
  const cause = job.stopAsked ? EndCause.stopped : (job.finish ?? job.loss)?.cause
  endJob(transition, job.job, outcomeOf(cause ?? EndCause.notStarted, REQUESTER_REMOVED))
}

function loseProviders(transition: Transition, job: Job, removed: PeerId[], isSelfRemoved: boolean): void {
  const gang = gangOf(job)
  const isLeadRemoved = gang !== undefined && removed.includes(gang.driver)
  const outcome = outcomeOf(EndCause.notStarted, PROVIDER_REMOVED, removed[0])
  switch (job.state) {
    case JobState.planned:
    case JobState.awarding:
    case JobState.committing:
    case JobState.forming:
      return failAttempt(transition, job.job, {
        outcome,
        soft: removed,
        hard: [],
        counted: false,
        settled: isLeadRemoved
      })
    case JobState.withdrawing:
      return isLeadRemoved ? attemptOver(transition, job, outcome) : undefined
    case JobState.running:
    case JobState.finishing:
      // A lead that remains decides whether the attempt continues without another member.
      return isLeadRemoved ? loseRemovedLead(transition, job, gang, removed, isSelfRemoved) : undefined
    case JobState.salvaging:
      if (gang !== undefined) markLost(transition, job, gang, removed)
      return salvageWhenDone(transition, job.job)
    case JobState.fetching:
      return noteRemovedHolders(transition, job, removed)
    case JobState.ended:
      // A removed node still gets its files if the removal is undone.
      if (job.awaitsFiles === true && !isSelfRemoved && !hasSource(job, job.missing, removed))
        transition.record({ type: 'requester/filesCame', job: job.job, attempt: job.attempt, missing: job.missing })
      return undefined
    case JobState.waiting:
    case JobState.offered:
      return undefined
  }
}

function loseRemovedLead(
  transition: Transition,
  job: Job,
  gang: Gang,
  removed: PeerId[],
  isSelfRemoved: boolean
): void {
  const others = removed.filter((peer) => peer !== gang.driver)
  markLost(transition, job, gang, others)
  if (isSelfRemoved) return giveUpLead(transition, job.job, EndCause.driverLost, REQUESTER_REMOVED)
  if (!failOver(transition, transition.job(job.job), PROVIDER_REMOVED))
    giveUpLead(transition, job.job, EndCause.driverLost, PROVIDER_REMOVED)
}

function markLost(transition: Transition, { job }: Job, gang: Gang, peers: readonly PeerId[]): void {
  const lost = peers
    .filter((peer) => gang.lost?.[peer] === undefined)
    .map((peer) => ({ peer, cause: EndCause.providerLost, ...PROVIDER_REMOVED }))
  if (lost.length > 0)
    transition.record({ type: 'requester/membersLost', job, attempt: gang.attempt, lost, at: transition.at.wallMs })
}

/** One more download shows which files are missing. Those that only removed providers have are not waited for. */
function noteRemovedHolders(transition: Transition, job: Job, removed: PeerId[]): void {
  if (transition.live(job.job).removedHolders?.length === removed.length) return
  transition.updateLive(job.job, { removedHolders: removed })
  fetchResult(transition, job)
}

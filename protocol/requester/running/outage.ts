/** The requester's part in riding out an outage between members (README, section 9). */
import { toleratedOutageMs } from '../../fit/outage.ts'
import { LOST_MS } from '../../limits.ts'
import type { Heartbeat, PeerId, Signed } from '../../messages/messages.ts'
import { nameOf } from '../attempt.ts'
import { endKey, type Gang, gangOf, type Job, hasJoined } from '../job.ts'
import type { Transition } from '../transition.ts'
import { presentMembers } from './amendment.ts'
import { hasSeenEnd } from './recovery.ts'
import { needsRenewals } from './unreachable.ts'

/** How long to wait for a lead that the other members miss too, or 0 if the usual timeouts apply. */
export function leadOutageMs(transition: Transition, job: Job, gang: Gang): number {
  if (gang.terms.outageMs === undefined) return 0
  const hasMemberLeft = gang.members.some(
    (member) =>
      hasJoined(member) && gang.lost?.[member.peer] === undefined && endKey(gang.attempt, member.peer) in job.ends
  )
  const isHopeless = isLeadGone(transition, job, gang) || (hasMemberLeft && !hasSeenEnd(job, gang))
  return isHopeless ? 0 : toleratedOutageMs(gang.terms, needsRenewals(gang))
}

/** Whether there is evidence, newer than the lead's last message, that waiting for it is useless. */
export function isLeadGone(transition: Transition, job: Job, gang: Gang): boolean {
  const { heard, givenUpMonoMs = -Infinity } = transition.live(job.job)
  return givenUpMonoMs >= (heard[gang.driver] ?? 0)
}

/** Records that this peer's node has died, in the jobs that it leads. */
export function noteGoneLead(transition: Transition, peer: PeerId): void {
  for (const id of Object.keys(transition.state.live)) {
    const gang = gangOf(transition.state.jobs[id])
    if (gang?.driver === peer && gang.maxSilenceMs !== undefined)
      transition.updateLive(id, { givenUpMonoMs: transition.at.monoMs })
  }
}

/** Records what a member's heartbeat says about its link to the lead. */
export function noteLink(transition: Transition, job: Job, gang: Gang, { from, body }: Signed<Heartbeat>): void {
  if (gang.terms.outageMs === undefined) return
  const { monoMs } = transition.at
  if (body.givesUp === true) transition.updateLive(job.job, { givenUpMonoMs: monoMs })
  if (body.hearsLead !== true) return
  const { unlinkedMonoMs, unreachableMembers = {} } = transition.live(job.job)
  const { [from]: _, ...unlinked } = unlinkedMonoMs ?? {}
  const { [from]: sinceAt, ...unreachable } = unreachableMembers
  transition.updateLive(job.job, { unlinkedMonoMs: unlinked, unreachableMembers: unreachable })
  if (sinceAt !== undefined) transition.emit(job, 'job:member-reachable', { peer: from, name: nameOf(job, from) })
}

/** Reports the members that have not confirmed their link to the lead for a while, although the lead is reachable. */
export function watchLinks(transition: Transition, job: Job, gang: Gang): void {
  if (gang.terms.outageMs === undefined) return
  const { monoMs, wallMs } = transition.at
  const live = transition.live(job.job)
  const unlinkedMonoMs: Record<PeerId, number> = {}
  const unreachableMembers: Record<PeerId, number> = {}
  for (const { peer, name } of presentMembers(job, gang).filter(hasJoined)) {
    if (peer === gang.driver) continue
    // While the lead is silent, no member can confirm its link.
    const sinceMonoMs = live.unreachableSinceAt === undefined ? (live.unlinkedMonoMs?.[peer] ?? monoMs) : monoMs
    unlinkedMonoMs[peer] = sinceMonoMs
    const knownSinceAt = live.unreachableMembers?.[peer]
    if (knownSinceAt === undefined && (live.heard[gang.driver] ?? 0) - sinceMonoMs <= LOST_MS) continue
    const sinceAt = knownSinceAt ?? Math.round(wallMs - (monoMs - sinceMonoMs))
    unreachableMembers[peer] = sinceAt
    if (knownSinceAt === undefined) transition.emit(job, 'job:member-unreachable', { peer, name, sinceAt })
  }
  transition.updateLive(job.job, { unlinkedMonoMs, unreachableMembers })
}

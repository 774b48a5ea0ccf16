/** Ends what a provider has in common with peers that a managed network has removed. */
import type { LeaseKey } from '../../effects.ts'
import type { Report } from '../../inputs.ts'
import { REMOVED_GRACE_MS } from '../../limits.ts'
import { EndCause, type PeerId, type Reason, RefusalCode } from '../../messages/messages.ts'
import { PROVIDER_REMOVED, REQUESTER_REMOVED } from '../../messages/removal.ts'
import { canSpare } from '../../messages/roster.ts'
import { onMemberLost } from '../gang/finish.ts'
import { announceStop } from '../gang/heartbeat.ts'
import { isKnownLost, noteLosses } from '../gang/losses.ts'
import { isLive, isRunning, LeasePhase } from '../lease-phases.ts'
import { presentMembers } from '../lease/drop-out.ts'
import { endLease, stopWork } from '../lease/ending.ts'
import { dropHold } from '../lease/hold.ts'
import type { Attempt } from '../queue-state.ts'
import type { LeaseRow, ProviderState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { queueOf, updateQueue } from '../waiting.ts'

/** The peers whose removal would change something here. */
export function peersOfProvider({ table, live }: ProviderState): PeerId[] {
  const { waiting = [], claims = [], reservations = [] } = live.queue ?? {}
  const leases = Object.values(table.leases).filter((row) => isOpen(table, row))
  return [
    ...[...waiting, ...claims, ...reservations, ...leases].map(({ requester }) => requester),
    ...leases.flatMap(({ commit }) => commit?.members.map(({ peer }) => peer) ?? [])
  ]
}

/** Whether a lease still has units, or its lead has yet to send the Result. */
function isOpen({ gangs }: ProviderState['table'], { lease, phase }: LeaseRow): boolean {
  const isCollecting = gangs[lease]?.started !== undefined && gangs[lease].result === undefined
  return phase === LeasePhase.held || phase === LeasePhase.stopping || isLive(phase) || isCollecting
}

export function onPeersRemoved(
  transition: Transition,
  { peers, isSelfRemoved }: Report & { type: 'peersRemoved' }
): LeaseKey[] {
  dropFromQueue(transition, peers)
  const open = rows(transition).filter((row) => isOpen(transition.state.table, row))
  for (const row of open) {
    if (peers.includes(row.requester)) evict(transition, row, isSelfRemoved ? PROVIDER_REMOVED : REQUESTER_REMOVED)
    const removed = row.commit?.members.map(({ peer }) => peer).filter((peer) => peers.includes(peer)) ?? []
    const why = isSelfRemoved && row.requester === transition.options.self ? REQUESTER_REMOVED : PROVIDER_REMOVED
    for (const peer of removed) loseMember(transition, row.lease, peer, why)
  }
  return open.map(({ lease }) => lease)
}

function dropFromQueue(transition: Transition, peers: readonly PeerId[]): void {
  const { waiting, claims, reservations } = queueOf(transition)
  const stays = ({ requester }: Attempt): boolean => !peers.includes(requester)
  if ([...waiting, ...claims, ...reservations].every(stays)) return
  updateQueue(transition, {
    waiting: waiting.filter(stays),
    claims: claims.filter(stays),
    reservations: reservations.filter(stays)
  })
}

/** Frees the units soon, even if the program is already in a longer grace period. */
function evict(transition: Transition, row: LeaseRow, why: Reason): void {
  if (row.phase === LeasePhase.held) return dropHold(transition, row, RefusalCode.draining, 'hold:released')
  if (transition.member(row.lease).killMono !== undefined) return
  transition.updateMember(row.lease, { killMono: transition.at.monoMs + REMOVED_GRACE_MS })
  if (row.phase === LeasePhase.stopping && row.ending?.usage !== undefined) stopWork(transition, row, true)
  if (!isLive(row.phase)) return
  endLease(transition, row, EndCause.withdrawn, why)
  announceStop(transition, row.lease)
}

/** Every member closes its own tunnel, because the lead and the requester may be offline or not know yet. */
function loseMember(transition: Transition, lease: LeaseKey, peer: PeerId, why: Reason): void {
  const row = transition.row(lease)
  const gang = transition.gang(lease)
  if (row === undefined || isKnownLost(transition, row, peer)) return
  if (gang === undefined) endIfNeeded(transition, row, peer, why)
  else if (gang.outcome === undefined && isLive(row.phase))
    onMemberLost(transition, gang, peer, EndCause.providerLost, why)
  noteLosses(transition, lease, [{ peer, cause: EndCause.providerLost, ...why }])
}

/**
 * Ends the lease of a member that is not the lead, if the attempt cannot start or has no lead any more. Fault-tolerant
 * training continues, and the requester appoints a new lead.
 */
function endIfNeeded(transition: Transition, row: LeaseRow, peer: PeerId, why: Reason): void {
  if (!isRunning(row.phase))
    return endLease(transition, row, EndCause.notStarted, 'another of its providers was removed from the network')
  const continues = row.resilient === true && canSpare(presentMembers(transition, row), peer, row.needs.minNodes)
  if (peer === row.commit?.driver && !continues) endLease(transition, row, EndCause.driverLost, why)
}

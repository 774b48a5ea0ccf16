/** Members that miss heartbeats but are still reachable get a longer timeout (README, section 9). */
import { HEARD_MS } from '../../limits.ts'
import type { LeaseKey } from '../../effects.ts'
import type { PeerId } from '../../messages/messages.ts'
import { LeasePhase } from '../lease-phases.ts'
import { epochOf } from '../lease/mesh.ts'
import type { Transition } from '../transition.ts'

/** Marks the peer as slow in every lease in which it is a member. */
export function noteSlow(transition: Transition, peer: PeerId): void {
  for (const { lease, commit, phase } of Object.values(transition.state.table.leases)) {
    if (phase === LeasePhase.ended || phase === LeasePhase.over || epochOf(commit, peer) === undefined) continue
    transition.updateMember(lease, { slowMono: { ...transition.member(lease).slowMono, [peer]: transition.at.monoMs } })
  }
}

export function isSlow(transition: Transition, lease: LeaseKey, peer: PeerId): boolean {
  return transition.at.monoMs - (transition.member(lease).slowMono?.[peer] ?? -Infinity) <= HEARD_MS
}

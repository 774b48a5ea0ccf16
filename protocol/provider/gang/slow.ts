/** Members that miss heartbeats but are still reachable get a longer timeout (README, section 9). */
import { HEARD_MS } from '../../limits.ts'
import type { LeaseKey } from '../../effects.ts'
import type { PeerId } from '../../messages/messages.ts'
import { LeasePhase } from '../lease-phases.ts'
import { epochOf } from '../lease/mesh.ts'
import type { Turn } from '../turn.ts'

/** Marks the peer as slow in every lease in which it is a member. */
export function noteSlow(turn: Turn, peer: PeerId): void {
  for (const { lease, commit, phase } of Object.values(turn.state.table.leases)) {
    if (phase === LeasePhase.ended || phase === LeasePhase.over || epochOf(commit, peer) === undefined) continue
    turn.updateMember(lease, { slowMono: { ...turn.member(lease).slowMono, [peer]: turn.at.monoMs } })
  }
}

export function isSlow(turn: Turn, lease: LeaseKey, peer: PeerId): boolean {
  return turn.at.monoMs - (turn.member(lease).slowMono?.[peer] ?? -Infinity) <= HEARD_MS
}

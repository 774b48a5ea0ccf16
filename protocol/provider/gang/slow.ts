/** Members whose heartbeats are missing although they are there: they get more time (README, section 9). */
import { HEARD_MS } from '../../limits.ts'
import type { LeaseKey } from '../../effects.ts'
import type { PeerId } from '../../messages/messages.ts'
import { LeasePhase } from '../lease-phases.ts'
import { epochOf } from '../lease/mesh.ts'
import type { Turn } from '../turn.ts'

/** Notes it in each lease of which the peer is a member. */
export function noteSlow(turn: Turn, peer: PeerId): void {
  for (const { lease, commit, phase } of Object.values(turn.state.table.leases)) {
    if (phase === LeasePhase.ended || phase === LeasePhase.over || epochOf(commit, peer) === undefined) continue
    turn.updateMember(lease, { slowMono: { ...turn.member(lease).slowMono, [peer]: turn.at.monoMs } })
  }
}

export function isSlow(turn: Turn, lease: LeaseKey, peer: PeerId): boolean {
  return turn.at.monoMs - (turn.member(lease).slowMono?.[peer] ?? -Infinity) <= HEARD_MS
}

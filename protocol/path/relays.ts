/** Which relays two members of a job try. */
import type { PeerId, RelayPoint } from '../messages/messages.ts'

/**
 * The relays that both members try, ordered by the sum of their two round trips, then by peer ID. Both compute the same
 * list from the lists they exchanged. Relays that only one of them measured come later.
 * @param localRelays this member's relays. If both lists contain a relay, its address is taken from this one
 * @param members the tunnel's two ends, which cannot relay for themselves
 */
export function shortlistRelays(
  localRelays: readonly RelayPoint[],
  remoteRelays: readonly RelayPoint[],
  count: number,
  members: readonly PeerId[] = []
): RelayPoint[] {
  const relays = new Map<PeerId, { point: RelayPoint; measured: number; sumUs: number }>()
  for (const list of [localRelays, remoteRelays]) {
    const seen = new Set(members)
    for (const point of list) {
      if (seen.has(point.peer)) continue
      seen.add(point.peer)
      const entry = relays.get(point.peer) ?? { point, measured: 0, sumUs: 0 }
      entry.measured += point.rttUs > 0 ? 1 : 0
      entry.sumUs += point.rttUs
      relays.set(point.peer, entry)
    }
  }
  return [...relays.values()]
    .toSorted((a, b) => b.measured - a.measured || a.sumUs - b.sumUs || (a.point.peer < b.point.peer ? -1 : 1))
    .slice(0, count)
    .map(({ point }) => point)
}

/** Which relays two members of a job try. */
import type { PeerId, RelayPoint } from '../messages/messages.ts'

/**
 * The relays that both members try, ordered by the sum of their two round trips, then by peer id. Both compute the same
 * list from the lists they exchanged. Relays that only one of them measured come later.
 * @param own its address wins if both lists contain a relay
 * @param members the tunnel's two ends, which cannot relay for themselves
 */
export function shortlistRelays(
  own: readonly RelayPoint[],
  theirs: readonly RelayPoint[],
  count: number,
  members: readonly PeerId[] = []
): RelayPoint[] {
  const relays = new Map<PeerId, { point: RelayPoint; measured: number; sumUs: number }>()
  for (const list of [own, theirs]) {
    const named = new Set(members)
    for (const point of list) {
      if (named.has(point.peer)) continue
      named.add(point.peer)
      const known = relays.get(point.peer) ?? { point, measured: 0, sumUs: 0 }
      known.measured += point.rttUs > 0 ? 1 : 0
      known.sumUs += point.rttUs
      relays.set(point.peer, known)
    }
  }
  return [...relays.values()]
    .toSorted((a, b) => b.measured - a.measured || a.sumUs - b.sumUs || (a.point.peer < b.point.peer ? -1 : 1))
    .slice(0, count)
    .map(({ point }) => point)
}

/** Finds groups of providers that can all connect to each other, since a gang (a job's members) is a full mesh. */
import { canMesh, hasStreams, localAddresses, mayShareNetwork, haveCommonTransport } from '../fit/udp.ts'
import type { PeerId } from '../messages/messages.ts'
import type { ReceivedBid } from './bid.ts'

/** Whether two bidders can be members of one gang. */
export type CanJoin = (a: ReceivedBid, b: ReceivedBid) => boolean

/** Whether two providers failed to connect in an earlier attempt. */
export type FailedToConnect = (a: PeerId, b: PeerId) => boolean

/** A criterion for whether bidders can connect. */
export interface JoinTest {
  canJoin: CanJoin
  /**
   * A cheap prefilter: whether this bidder can connect to any other. It avoids a quadratic comparison on each new bid
   * when many providers have UDP blocked.
   */
  mayFit: (row: ReceivedBid) => boolean
}

/**
 * The connectivity tests, strictest first. The second also accepts providers with incompatible NATs if they may share a
 * LAN, or can use libp2p streams instead of WireGuard, possibly over a slow relay.
 */
export function joinTests(bids: readonly ReceivedBid[], failedToConnect: FailedToConnect): JoinTest[] {
  const canStream: CanJoin = (a, b) => hasStreams(a.bid) && hasStreams(b.bid)
  const mayTry: CanJoin = (a, b) => haveCommonTransport(a.bid, b.bid) && !failedToConnect(a.peer, b.peer)
  const canSurelyJoin: CanJoin = (a, b) => canMesh(a.bid, b.bid) && mayTry(a, b)
  const localAddressesByPeer = new Map(bids.map(({ peer, bid }) => [peer, localAddresses(bid.addrs)]))
  const canPossiblyJoin: CanJoin = (a, b) =>
    canSurelyJoin(a, b) ||
    (mayTry(a, b) &&
      (canStream(a, b) ||
        mayShareNetwork(localAddressesByPeer.get(a.peer) ?? [], localAddressesByPeer.get(b.peer) ?? [])))
  // There are only a few kinds of reachability, so one bid can represent each kind.
  const kindOf = ({ bid }: ReceivedBid): string => `${bid.udp} ${(bid.relays ?? 0) > 0}`
  const kinds = [...Map.groupBy(bids, kindOf)].flatMap(([kind, [row]]) => (row === undefined ? [] : [{ kind, row }]))
  const meshable = new Set(
    kinds.filter(({ row }) => kinds.some((other) => canMesh(row.bid, other.row.bid))).map(({ kind }) => kind)
  )
  const isMeshable = (row: ReceivedBid): boolean => meshable.has(kindOf(row))
  const networks = Map.groupBy([...localAddressesByPeer.values()].flat(), ({ network }) => network)
  const sharedNetworks = new Set(
    [...networks].flatMap(([network, [first, ...rest]]) =>
      rest.some(({ host }) => host !== first?.host) ? [network] : []
    )
  )
  const hasNeighbour = ({ peer }: ReceivedBid): boolean =>
    (localAddressesByPeer.get(peer) ?? []).some(({ network }) => sharedNetworks.has(network))
  return [
    { canJoin: canSurelyJoin, mayFit: isMeshable },
    { canJoin: canPossiblyJoin, mayFit: (row) => isMeshable(row) || hasStreams(row.bid) || hasNeighbour(row) }
  ]
}

/**
 * Groups of at least `nodes` bids with pairwise connectivity, in the given order. If not all bids can connect, there
 * are two candidates: one grown greedily from the best bids, and one that is as large as possible.
 */
export function joinableGroups<T extends ReceivedBid>(
  bids: readonly T[],
  nodes: number,
  { canJoin, mayFit }: JoinTest
): T[][] {
  const ranked = bids.filter(mayFit)
  const graph = buildConflictGraph(ranked, canJoin)
  if (graph.conflicts.every((others) => others.length === 0)) return ranked.length < nodes ? [] : [ranked]
  removeUnderconnected(graph, nodes)
  return [bestRankedGroup(graph), largestGroup(graph)]
    .filter(({ size }) => size >= nodes)
    .map((chosen) => ranked.filter((_, at) => chosen.has(at)))
}

/** A conflict graph of bids, indexed by rank. */
interface ConflictGraph {
  /** The bids that have not been removed. */
  left: Set<number>
  /** For each bid, the bids it cannot connect to. `counts` has how many of those are still in `left`. */
  conflicts: number[][]
  counts: number[]
}

function buildConflictGraph(ranked: readonly ReceivedBid[], canJoin: CanJoin): ConflictGraph {
  const conflicts: number[][] = ranked.map(() => [])
  for (const [at, row] of ranked.entries()) {
    for (const [other, earlierRow] of ranked.slice(0, at).entries()) {
      if (canJoin(earlierRow, row)) continue
      conflicts[at]?.push(other)
      conflicts[other]?.push(at)
    }
  }
  return { left: new Set(ranked.keys()), conflicts, counts: conflicts.map((others) => others.length) }
}

function remove({ left, conflicts, counts }: ConflictGraph, at: number): void {
  left.delete(at)
  for (const other of conflicts[at] ?? []) counts[other] = (counts[other] ?? 0) - 1
}

/** Repeatedly removes bids that can connect to too few others to form a gang. */
function removeUnderconnected(graph: ConflictGraph, nodes: number): void {
  const { left, counts } = graph
  for (let previousSize = Infinity; previousSize > left.size; ) {
    previousSize = left.size
    for (const at of left) if (left.size - (counts[at] ?? 0) < nodes) remove(graph, at)
  }
}

function bestRankedGroup({ left, conflicts }: ConflictGraph): Set<number> {
  const chosen = new Set<number>()
  for (const at of left) if (conflicts[at]?.some((other) => chosen.has(other)) === false) chosen.add(at)
  return chosen
}

/**
 * Greedily removes the bid with the most conflicts, the lowest-ranked on a tie, until none remain. The result is
 * optimal if all conflicts come from NAT types, and approximate if individual pairs have failed too.
 */
function largestGroup({ left, conflicts, counts }: ConflictGraph): Set<number> {
  const chosen = { left: new Set(left), conflicts, counts: [...counts] }
  for (;;) {
    let worst = -1
    let maxConflicts = 1
    for (const at of chosen.left) {
      const count = chosen.counts[at] ?? 0
      if (count >= maxConflicts) [worst, maxConflicts] = [at, count]
    }
    if (worst === -1) return chosen.left
    remove(chosen, worst)
  }
}

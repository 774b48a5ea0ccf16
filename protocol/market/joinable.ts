/** Chooses providers of which any two can be joined, since a gang has a tunnel for each pair. */
import { canMesh, hasStreams, localAddresses, mayShareNetwork, shareCarrier } from '../fit/udp.ts'
import type { PeerId } from '../messages/messages.ts'
import type { ReceivedBid } from './bid.ts'

/** Whether two bidders can be members of one gang. */
export type CanJoin = (a: ReceivedBid, b: ReceivedBid) => boolean

/** Whether two providers could not be joined in an earlier attempt. */
export type AreApart = (a: PeerId, b: PeerId) => boolean

/** A test by which gangs are formed. */
export interface JoinTest {
  canJoin: CanJoin
  /**
   * Whether anybody may fit to a bid. Where UDP is blocked at many providers, this spares comparing each of them with all
   * others whenever a bid arrives.
   */
  mayFit: (row: ReceivedBid) => boolean
}

/**
 * The tests by which gangs are formed, the surest first. With the second one, providers that may be in one local network
 * are tried although their routers would keep them apart, and so are those whose streams may need a slow relay.
 */
export function joinTests(bids: readonly ReceivedBid[], areApart: AreApart): JoinTest[] {
  const canStream: CanJoin = (a, b) => hasStreams(a.bid) && hasStreams(b.bid)
  const mayTry: CanJoin = (a, b) => shareCarrier(a.bid, b.bid) && !areApart(a.peer, b.peer)
  const sure: CanJoin = (a, b) => canMesh(a.bid, b.bid) && mayTry(a, b)
  const local = new Map(bids.map(({ peer, bid }) => [peer, localAddresses(bid.addrs)]))
  const perhaps: CanJoin = (a, b) =>
    sure(a, b) ||
    (mayTry(a, b) && (canStream(a, b) || mayShareNetwork(local.get(a.peer) ?? [], local.get(b.peer) ?? [])))
  // What UDP can do differs in a few ways only, so one bid stands for all of its kind.
  const kindOf = ({ bid }: ReceivedBid): string => `${bid.udp} ${(bid.relays ?? 0) > 0}`
  const kinds = [...Map.groupBy(bids, kindOf)].flatMap(([kind, [row]]) => (row === undefined ? [] : [{ kind, row }]))
  const meshable = new Set(
    kinds.filter(({ row }) => kinds.some((other) => canMesh(row.bid, other.row.bid))).map(({ kind }) => kind)
  )
  const isMeshable = (row: ReceivedBid): boolean => meshable.has(kindOf(row))
  const networks = Map.groupBy([...local.values()].flat(), ({ network }) => network)
  const shared = new Set(
    [...networks].flatMap(([network, [first, ...rest]]) =>
      rest.some(({ host }) => host !== first?.host) ? [network] : []
    )
  )
  const hasNeighbour = ({ peer }: ReceivedBid): boolean =>
    (local.get(peer) ?? []).some(({ network }) => shared.has(network))
  return [
    { canJoin: sure, mayFit: isMeshable },
    { canJoin: perhaps, mayFit: (row) => isMeshable(row) || hasStreams(row.bid) || hasNeighbour(row) }
  ]
}

/**
 * Groups of at least `nodes` bids in which any two can be joined, in the given order. If all can, this is the one group.
 * Otherwise one has the first bids and whoever fits to them, and the other one is as large as possible. A bid that fits to
 * nobody is in none.
 */
export function joinableGroups<T extends ReceivedBid>(
  bids: readonly T[],
  nodes: number,
  { canJoin, mayFit }: JoinTest
): T[][] {
  const ranked = bids.filter(mayFit)
  const all = candidatesOf(ranked, canJoin)
  if (all.misfits.every((others) => others.length === 0)) return ranked.length < nodes ? [] : [ranked]
  removeLonely(all, nodes)
  return [withTheFirst(all), withMost(all)]
    .filter(({ size }) => size >= nodes)
    .map((chosen) => ranked.filter((_, at) => chosen.has(at)))
}

/** Bids by their place in the ranking. */
interface Candidates {
  left: Set<number>
  /** For each bid, those that it cannot be joined with, and how many of them are left. */
  misfits: number[][]
  counts: number[]
}

function candidatesOf(ranked: readonly ReceivedBid[], canJoin: CanJoin): Candidates {
  const misfits: number[][] = ranked.map(() => [])
  for (const [at, row] of ranked.entries()) {
    for (const [other, before] of ranked.slice(0, at).entries()) {
      if (canJoin(before, row)) continue
      misfits[at]?.push(other)
      misfits[other]?.push(at)
    }
  }
  return { left: new Set(ranked.keys()), misfits, counts: misfits.map((others) => others.length) }
}

function remove({ left, misfits, counts }: Candidates, at: number): void {
  left.delete(at)
  for (const other of misfits[at] ?? []) counts[other] = (counts[other] ?? 0) - 1
}

/** Removes who fits to too few others for a gang, and then who does so without them. */
function removeLonely(all: Candidates, nodes: number): void {
  const { left, counts } = all
  for (let before = Infinity; before > left.size; ) {
    before = left.size
    for (const at of left) if (left.size - (counts[at] ?? 0) < nodes) remove(all, at)
  }
}

function withTheFirst({ left, misfits }: Candidates): Set<number> {
  const chosen = new Set<number>()
  for (const at of left) if (misfits[at]?.some((other) => chosen.has(other)) === false) chosen.add(at)
  return chosen
}

/**
 * Leaves out who fits to the fewest others, the last one of equals, until all fit. That is the largest group if only
 * routers keep providers apart, and a large one if some pairs failed besides.
 */
function withMost({ left, misfits, counts }: Candidates): Set<number> {
  const chosen = { left: new Set(left), misfits, counts: [...counts] }
  for (;;) {
    let worst = -1
    let most = 1
    for (const at of chosen.left) {
      const count = chosen.counts[at] ?? 0
      if (count >= most) [worst, most] = [at, count]
    }
    if (worst === -1) return chosen.left
    remove(chosen, worst)
  }
}

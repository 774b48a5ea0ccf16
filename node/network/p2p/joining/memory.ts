/** The peers in libp2p's store, as a node that joins sees them: whom to dial first, and whom to remember for good. */
import { KEEP_ALIVE, type Peer } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { HOUR_MS } from '../../../core/text/duration.ts'
import { GoodPeers, type WorthChange } from '../../../../protocol/network/joining-memory.ts'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { shuffled } from '../../../core/shuffled.ts'
import { dialRank, isRelayed } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import { candidateOf } from './places.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Marks a good peer in the store. The value is its worth, so its connections are among the last that libp2p prunes. */
const GOOD_TAG = 'swarm-good'
/** Good peers that are dialled before all others. */
const ANCHORS = 2
/** Most stored peers besides the good ones and those with a tag of this node. libp2p itself would keep all, or forget by age. */
const MAX_STORED = 500
/** libp2p dials no peer with more addresses. Only somebody who sends false ones makes a peer have so many. */
const MAX_ADDRESSES = 25
/** Candidates for a node that only wants a few more connections. The next time it gets others. */
const FEW = 32

export type JoinerMemory = ReturnType<typeof createJoinerMemory>

export interface JoinerMemoryOptions {
  bans: Pick<Bans, 'isBanned' | 'lift'>
  /** Peers that come right after the anchors. */
  preferred: () => PeerId[]
}

export function createJoinerMemory(node: SwarmLibp2p, { bans, preferred }: JoinerMemoryOptions) {
  const good = new GoodPeers()
  /** Peers that were met in this hour. A connection that breaks again and again makes nobody better. */
  const met = new Set<PeerId>()
  let timer: NodeJS.Timeout | undefined

  const store = (changes: readonly WorthChange[]): void => {
    for (const [peer, worth] of changes) {
      const tags = { [GOOD_TAG]: worth === 0 ? undefined : { value: worth } }
      node.peerStore.merge(peerIdFromString(peer), { tags }).catch(node.services.storeErrors.log)
    }
  }
  /** Forgets the peers that were not heard of for longest, if there are too many. */
  const tidy = async (stored: readonly Peer[]): Promise<void> => {
    const connected = new Set(node.getPeers().map(String))
    const others = stored
      .filter(({ id, tags }) => !connected.has(id.toString()) && ![...tags.keys()].some(isOwnTag))
      .sort((a, b) => changedAt(b) - changedAt(a))
    const superfluous = others.filter(({ addresses }, at) => at >= MAX_STORED || addresses.length > MAX_ADDRESSES)
    for (const { id } of superfluous) await node.peerStore.delete(id)
  }
  const meet = (peer: PeerId): void => {
    if (met.has(peer)) return
    met.add(peer)
    store(good.met(peer))
  }
  const everyHour = async (): Promise<void> => {
    met.clear()
    for (const { direction, remoteAddr, remotePeer } of node.getConnections())
      if (direction === 'outbound' && !isRelayed(remoteAddr)) meet(remotePeer.toString())
    await tidy(await node.peerStore.all())
  }

  return {
    start: async (): Promise<void> => {
      const stored = await node.peerStore.all()
      for (const { id, tags } of stored) {
        const worth = tags.get(GOOD_TAG)?.value
        if (worth !== undefined) good.load(id.toString(), worth)
      }
      // Joining does not wait for it.
      void tidy(stored).catch(node.services.storeErrors.log)
      timer = setInterval(() => void everyHour().catch(node.services.storeErrors.log), HOUR_MS).unref()
    },
    stop: () => clearInterval(timer),
    /** This node has connected to a peer without a relay. */
    met: meet,
    /** A peer did not answer, while others did. */
    doubted: (peer: PeerId) => store(good.doubted(peer)),
    /** Peers that are not connected, in the order in which they are to be dialled. */
    candidates: async (): Promise<Candidate[]> => {
      const connected = new Set([node.peerId, ...node.getPeers()].map(String))
      const stored = (await node.peerStore.all().catch(node.services.storeErrors.log)) ?? []
      const peers = new Map(stored.map((peer) => [peer.id.toString(), peer]))
      const isAlone = connected.size === 1
      const best = isAlone ? good.list() : []
      const order = [...best.slice(0, ANCHORS), ...preferred(), ...best, ...shuffled(peers.keys())]
      const known = [...new Set(order)].flatMap((id) => (connected.has(id) ? [] : (peers.get(id) ?? [])))
      const fair = known.filter(({ id }) => !bans.isBanned(id.toString()))
      // If all whom this node knows are banned, it is more likely to be wrong itself.
      if (isAlone && fair.length === 0 && known.length > 0) bans.lift()
      return (fair.length > 0 ? fair : known).slice(0, isAlone ? MAX_STORED : FEW).flatMap(({ id, addresses }) => {
        const [first] = addresses.map(({ multiaddr }) => multiaddr).sort((a, b) => dialRank(a) - dialRank(b))
        const peer = id.toString()
        return first === undefined ? [] : [{ ...candidateOf(first), key: peer, peer }]
      })
    }
  }
}

function isOwnTag(tag: string): boolean {
  return tag.startsWith('swarm-') || tag.startsWith(KEEP_ALIVE)
}

/** When the record was written. libp2p's peer store has the time in its peers, but not in their type. */
function changedAt(peer: Peer): number {
  return (peer as Peer & { updated?: number }).updated ?? 0
}

/** Ranks the peers in libp2p's peer store for redialing, and evicts stale ones. */
import { KEEP_ALIVE, type Peer } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { HOUR_MS } from '../../../core/text/duration.ts'
import { GoodPeers, type WorthChange } from '../../../../protocol/network/joining-memory.ts'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { shuffled } from '../../../core/shuffled.ts'
import { dialRank, isRelayed } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import { candidateOf } from './address-groups.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Tags a reliable peer with its score, so that libp2p prunes its connections last. */
const GOOD_TAG = 'swarm-good'
/** How many of the best-scored peers are dialed first. */
const ANCHORS = 2
/** Limit on stored peers without a Swarm or keep-alive tag. libp2p can only evict by age, not by count. */
const MAX_STORED = 500
/** libp2p refuses to dial a peer with more addresses. Only forged addresses push a record over this limit. */
const MAX_ADDRESSES = 25
/** Size of the candidate sample for a node that is already connected. */
const SAMPLE_SIZE = 32

export type JoinerMemory = ReturnType<typeof createJoinerMemory>

export interface JoinerMemoryOptions {
  bans: Pick<Bans, 'isBanned' | 'lift'>
  /** Peers that come right after the anchors. */
  preferred: () => PeerId[]
}

export function createJoinerMemory(node: SwarmLibp2p, { bans, preferred }: JoinerMemoryOptions) {
  const good = new GoodPeers()
  /** Peers already credited in this hour, so that a flapping connection does not raise a score. */
  const met = new Set<PeerId>()
  let timer: NodeJS.Timeout | undefined

  const store = (changes: readonly WorthChange[]): void => {
    for (const [peer, worth] of changes) {
      const tags = { [GOOD_TAG]: worth === 0 ? undefined : { value: worth } }
      node.peerStore.merge(peerIdFromString(peer), { tags }).catch(node.services.storeErrors.log)
    }
  }
  /** Evicts the least recently updated peers beyond `MAX_STORED`, and those with too many addresses. */
  const evict = async (stored: readonly Peer[]): Promise<void> => {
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
    await evict(await node.peerStore.all())
  }

  return {
    start: async (): Promise<void> => {
      const stored = await node.peerStore.all()
      for (const { id, tags } of stored) {
        const worth = tags.get(GOOD_TAG)?.value
        if (worth !== undefined) good.load(id.toString(), worth)
      }
      // Runs in the background, so that it does not delay bootstrapping.
      void evict(stored).catch(node.services.storeErrors.log)
      timer = setInterval(() => void everyHour().catch(node.services.storeErrors.log), HOUR_MS).unref()
    },
    stop: () => clearInterval(timer),
    /** Raises a peer's score after a successful direct dial. */
    met: meet,
    /** Lowers the score of a peer that was unreachable while others were reachable. */
    doubted: (peer: PeerId) => store(good.doubted(peer)),
    /** Disconnected peers, in dial order. */
    candidates: async (): Promise<Candidate[]> => {
      const connected = new Set([node.peerId, ...node.getPeers()].map(String))
      const stored = (await node.peerStore.all().catch(node.services.storeErrors.log)) ?? []
      const peers = new Map(stored.map((peer) => [peer.id.toString(), peer]))
      const isAlone = connected.size === 1
      const best = isAlone ? good.list() : []
      const order = [...best.slice(0, ANCHORS), ...preferred(), ...best, ...shuffled(peers.keys())]
      const known = [...new Set(order)].flatMap((id) => (connected.has(id) ? [] : (peers.get(id) ?? [])))
      const unbanned = known.filter(({ id }) => !bans.isBanned(id.toString()))
      // If every known peer is banned, the fault is probably local.
      if (isAlone && unbanned.length === 0 && known.length > 0) bans.lift()
      return (unbanned.length > 0 ? unbanned : known)
        .slice(0, isAlone ? MAX_STORED : SAMPLE_SIZE)
        .flatMap(({ id, addresses }) => {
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

/** When the record was written. libp2p sets `updated`, but omits it from the `Peer` type. */
function changedAt(peer: Peer): number {
  return (peer as Peer & { updated?: number }).updated ?? 0
}

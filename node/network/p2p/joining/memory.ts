/** Ranks the peers in libp2p's peer store for redialing, and evicts stale ones. */
import { KEEP_ALIVE, type Peer } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { HOUR_MS } from '../../../core/text/duration.ts'
import { GoodPeers, type ScoreChange } from '../../../../protocol/network/joining-memory.ts'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { shuffled } from '../../../core/shuffled.ts'
import { dialRank, isRelayed } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import { candidateOf } from './address-groups.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Tags a reliable peer with its score, so that libp2p prunes its connections last. */
const GOOD_TAG = 'swarm-good'
/** How many of the best-scored peers are dialed first. They are called anchors. */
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
  /** Peers that are dialed right after the anchors. */
  preferred: () => PeerId[]
}

export function createJoinerMemory(node: SwarmLibp2p, { bans, preferred }: JoinerMemoryOptions) {
  const scores = new GoodPeers()
  /** Peers already credited in this hour, so that a flapping connection does not raise a score. */
  const creditedPeers = new Set<PeerId>()
  let timer: NodeJS.Timeout | undefined

  const saveScores = (changes: readonly ScoreChange[]): void => {
    for (const [peer, score] of changes) {
      const tags = { [GOOD_TAG]: score === 0 ? undefined : { value: score } }
      node.peerStore.merge(peerIdFromString(peer), { tags }).catch(node.services.storeErrors.log)
    }
  }
  /** Evicts the least recently updated peers beyond `MAX_STORED`, and those with too many addresses. */
  const evict = async (stored: readonly Peer[]): Promise<void> => {
    const connected = new Set(node.getPeers().map(String))
    const evictable = stored
      .filter(({ id, tags }) => !connected.has(id.toString()) && ![...tags.keys()].some(isOwnTag))
      .sort((a, b) => changedAt(b) - changedAt(a))
    const superfluous = evictable.filter(
      ({ addresses }, index) => index >= MAX_STORED || addresses.length > MAX_ADDRESSES
    )
    for (const { id } of superfluous) await node.peerStore.delete(id)
  }
  const credit = (peer: PeerId): void => {
    if (creditedPeers.has(peer)) return
    creditedPeers.add(peer)
    saveScores(scores.met(peer))
  }
  const everyHour = async (): Promise<void> => {
    creditedPeers.clear()
    for (const { direction, remoteAddr, remotePeer } of node.getConnections())
      if (direction === 'outbound' && !isRelayed(remoteAddr)) credit(remotePeer.toString())
    await evict(await node.peerStore.all())
  }

  return {
    start: async (): Promise<void> => {
      const stored = await node.peerStore.all()
      for (const { id, tags } of stored) {
        const score = tags.get(GOOD_TAG)?.value
        if (score !== undefined) scores.load(id.toString(), score)
      }
      // Runs in the background, so that it does not delay bootstrapping.
      void evict(stored).catch(node.services.storeErrors.log)
      timer = setInterval(() => void everyHour().catch(node.services.storeErrors.log), HOUR_MS).unref()
    },
    stop: () => clearInterval(timer),
    /** Raises a peer's score after a successful direct dial. */
    met: credit,
    /** Lowers the score of a peer that was unreachable while others were reachable. */
    doubted: (peer: PeerId) => saveScores(scores.doubted(peer)),
    /** Disconnected peers, in dial order. */
    candidates: async (): Promise<Candidate[]> => {
      const connected = new Set([node.peerId, ...node.getPeers()].map(String))
      const stored = (await node.peerStore.all().catch(node.services.storeErrors.log)) ?? []
      const peers = new Map(stored.map((peer) => [peer.id.toString(), peer]))
      const isIsolated = connected.size === 1
      const best = isIsolated ? scores.list() : []
      const order = [...best.slice(0, ANCHORS), ...preferred(), ...best, ...shuffled(peers.keys())]
      const orderedPeers = [...new Set(order)].flatMap((id) => (connected.has(id) ? [] : (peers.get(id) ?? [])))
      const unbanned = orderedPeers.filter(({ id }) => !bans.isBanned(id.toString()))
      // If every known peer is banned, the fault is probably local.
      if (isIsolated && unbanned.length === 0 && orderedPeers.length > 0) bans.lift()
      return (unbanned.length > 0 ? unbanned : orderedPeers)
        .slice(0, isIsolated ? MAX_STORED : SAMPLE_SIZE)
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

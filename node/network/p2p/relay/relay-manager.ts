/** Maintains circuit relay reservations for a node behind NAT, like libp2p's AutoRelay. */
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import type { PublicPeer } from './public-peers.ts'
import { HOP_PROTOCOL } from './relay-wire.ts'
import type { Reservations } from './relay-transport.ts'
import { randomBytes } from 'node:crypto'
import { peerIdFromString } from '@libp2p/peer-id'
import { shuffled } from '../../../core/shuffled.ts'
import type { ClosestFinder } from '../closest.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** A relay can disappear at any time, so a node keeps several, and searches for more below `MIN_RELAYS`. */
const TARGET_RELAYS = 3
const MIN_RELAYS = 2
/** Initial and maximum backoff, both for a relay that refused and between searches. */
const BACKOFF_MS = 5000
const MAX_BACKOFF_MS = 600_000

export interface RelayManagerOptions {
  reservations: Reservations
  /** Connected public nodes, the nearest first. */
  peers: () => Array<Pick<PublicPeer, 'peer' | 'address' | 'protocols'>>
  /** Connects to more public nodes. */
  search: (signal: AbortSignal) => Promise<void>
}

export function createRelayManager(options: RelayManagerOptions) {
  const { reservations } = options
  const stopped = new AbortController()
  const refusals = new RecentMap<PeerId, { at: number; pauseMs: number }>(1024)
  let timer: NodeJS.Timeout | undefined
  let reserving: Promise<void> | undefined
  let shouldRerun = false
  let searching: Promise<void> | undefined
  let searchBackoffMs = BACKOFF_MS
  let nextSearchAt = 0

  /** Nobody reaches a node without a relay, and a refusal may have been a timeout, so such a node asks again soon. */
  const mayAsk = (relay: PeerId): boolean => {
    const refusal = refusals.get(relay)
    if (refusal === undefined) return true
    return performance.now() - refusal.at >= (reservations.relays().length === 0 ? BACKOFF_MS : refusal.pauseMs)
  }
  /** Prefers relays on hosts that are not used yet, because relays on one host fail together. */
  const candidates = (): PeerId[] => {
    const used = reservations.relays()
    const peers = options.peers()
    const hosts = new Set(peers.filter(({ peer }) => used.includes(peer)).map(({ address }) => address))
    return peers
      .filter(({ peer, protocols }) => protocols.includes(HOP_PROTOCOL) && !used.includes(peer) && mayAsk(peer))
      .sort((a, b) => Number(hosts.has(a.address)) - Number(hosts.has(b.address)))
      .map(({ peer }) => peer)
  }
  const reserve = async (): Promise<void> => {
    while (timer !== undefined && reservations.relays().length < TARGET_RELAYS) {
      const [relay] = candidates()
      if (relay === undefined) return
      try {
        await reservations.add(relay)
        refusals.delete(relay)
      } catch {
        const pauseMs = Math.min(MAX_BACKOFF_MS, (refusals.get(relay)?.pauseMs ?? BACKOFF_MS / 2) * 2)
        refusals.set(relay, { at: performance.now(), pauseMs })
      }
    }
  }
  const search = (): void => {
    const needsMoreRelays = timer !== undefined && reservations.relays().length < MIN_RELAYS
    if (!needsMoreRelays) searchBackoffMs = BACKOFF_MS
    if (!needsMoreRelays || searching !== undefined || performance.now() < nextSearchAt) return
    nextSearchAt = performance.now() + searchBackoffMs
    searchBackoffMs = Math.min(MAX_BACKOFF_MS, searchBackoffMs * 2)
    searching = options
      .search(stopped.signal)
      .catch(() => undefined)
      .finally(() => (searching = undefined))
  }
  const wake = (): void => {
    shouldRerun = reserving !== undefined
    if (timer === undefined || shouldRerun) return
    reserving = reserve()
      .then(search)
      .finally(() => {
        reserving = undefined
        if (shouldRerun) wake()
      })
  }
  const stopTimer = (): void => {
    clearInterval(timer)
    timer = undefined
  }

  return {
    /** Sets whether this node needs relays. */
    want: (isWanted: boolean): void => {
      if (isWanted === (timer !== undefined) || stopped.signal.aborted) return
      if (!isWanted) {
        stopTimer()
        reservations.clear()
        return
      }
      timer = setInterval(wake, BACKOFF_MS).unref()
      wake()
    },
    /** Looks for relays soon, because a peer has connected or a relay is gone. */
    wake,
    stop: async (): Promise<void> => {
      stopTimer()
      stopped.abort(new Error('this node is stopping'))
      await Promise.all([reserving, searching])
    }
  }
}

/** Dials per search, and how many of them go to relays from the peer store. */
const MAX_DIALS = 6
const MAX_STORED_DIALS = 3
const DIAL_MS = 5000

/**
 * Dials relays from the peer store, and peers near a random DHT key. Only public nodes are DHT servers, so each of
 * those may be a relay.
 */
export function createRelaySearch(node: SwarmLibp2p, closest: ClosestFinder): (signal: AbortSignal) => Promise<void> {
  return async (signal) => {
    const connected = new Set([node.peerId.toString(), ...node.getPeers().map(String)])
    const stored = (await node.peerStore.all().catch(node.services.storeErrors.log)) ?? []
    const relays = stored.filter(
      ({ id, protocols }) => protocols.includes(HOP_PROTOCOL) && !connected.has(id.toString())
    )
    const storedRelays = shuffled(relays).slice(0, MAX_STORED_DIALS)
    const { peers } = await closest.find(randomBytes(16).toString('hex'), signal)
    const found = peers.filter((peer) => !connected.has(peer))
    const targets = [...new Set([...storedRelays.map(({ id }) => id.toString()), ...found])].slice(0, MAX_DIALS)
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(DIAL_MS)])
    await Promise.allSettled(targets.map((peer) => node.dial(peerIdFromString(peer), { signal: deadline })))
  }
}

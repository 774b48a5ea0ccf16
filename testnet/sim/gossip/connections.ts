/**
 * Connections between nodes: which peers a node dials, and when it notices that a peer is gone. A node dials random
 * online nodes, because peer discovery is the DHT's job and not GossipSub's. `dht-join.ts` has the one exception.
 *
 * A peer that leaves gracefully closes its connections, which the other ends notice after one network delay. If a peer
 * crashes or hangs, or a partition cuts the link, the other end notices only at its next ping.
 */
import { type GossipCore, GossipEvent, sendControl } from './core.ts'
import { DhtJoin, PARALLEL_DIALS, REQUEST_TRIPS } from './dht-join.ts'
import { GOSSIP_BYTES } from '../scenario/gossip-options.ts'
import { MAX_TOPICS, type Overlay } from './overlay.ts'

/** One-way trips before GossipSub learns of a new connection: TCP, Noise, the muxer and identify. */
const HANDSHAKE_TRIPS = 8
/** One-way trips in which each end then opens its GossipSub stream. */
const STREAM_TRIPS = 2
/** The second number of a `connected` event, once both streams are open. */
const HAS_STREAMS = 1
/** A connection is closed after this many lost pings in a row. */
const PING_TRIES = 3
/** The maximum number of random draws to find a dialable peer. Many peers may be offline. */
const DIAL_TRIES = 24
/** How often a node looks for another subscriber of a topic while it has too few. See `node/network/p2p/gossip/topic-peering.ts`. */
export const SUBSCRIBER_SEARCH_MS = 10_000
/** The interval at which a DHT refresh finds a new peer: `TABLE_REFRESH_INTERVAL` in kad-dht 16.4.5. */
const DISCOVER_MS = 300_000

/**
 * The connections of all nodes in a model. A link index is a connection's position in the overlay's arrays.
 * `core.arm(node)` schedules the node's next heartbeat.
 */
export class Connections {
  #core: GossipCore
  #overlay: Overlay
  #onSubscriber: (node: number, linkIndex: number, topic: number) => void
  /** Each node's number of dials in progress. */
  #pendingDials: Uint8Array
  /** When each node has opened the streams to all of its new peers. */
  #streamsOpenAt: Float64Array
  #dhtJoin: DhtJoin | undefined
  /** The nodes that are still looking up their own key. They dial no random peers, and no random peer knows them. */
  #joining = new Set<number>()

  constructor(core: GossipCore, onSubscriber: (node: number, linkIndex: number, topic: number) => void) {
    this.#core = core
    this.#overlay = core.overlay
    this.#onSubscriber = onSubscriber
    this.#pendingDials = new Uint8Array(core.overlay.nodes)
    this.#streamsOpenAt = new Float64Array(core.overlay.nodes)
    if (core.options.joinsByDht) this.#dhtJoin = new DhtJoin(core.draws, core.overlay.nodes)
  }

  /**
   * Connects `node` to `peer` immediately. Returns false if they are already connected, or if either has too many
   * connections.
   * @param shouldAnnounce whether they exchange their subscriptions; false for connections that predate the run
   */
  connect(node: number, peer: number, shouldAnnounce = true): boolean {
    const overlay = this.#overlay
    if (node === peer) return false
    const isNew = overlay.find(node, peer) < 0
    if (!isNew && overlay.find(peer, node) >= 0) return false
    if (isNew && (overlay.isFull(node) || (overlay.find(peer, node) < 0 && overlay.isFull(peer)))) return false
    const outboundLink = overlay.add(node, peer, true)
    const inboundLink = overlay.add(peer, node, false)
    if (shouldAnnounce) {
      this.#announceTopics(node, outboundLink)
      this.#announceTopics(peer, inboundLink)
    }
    return true
  }

  /**
   * Dials until a node has enough outbound connections. With `isPreexisting`, they are established immediately, as if
   * they predated the run.
   */
  dial(node: number, isPreexisting: boolean): void {
    if (this.#joining.has(node)) return
    const { dials } = this.#core.options
    let missing = dials - this.#overlay.outboundCount(node) - (this.#pendingDials[node] as number)
    for (; missing > 0 && !this.#overlay.isFull(node); missing--) {
      const peer = this.#pickPeer(node)
      if (peer < 0) return
      if (isPreexisting) this.connect(node, peer, false)
      else this.#open(node, peer)
    }
  }

  /** Opens the first connections of a node that has come online. */
  join(node: number): void {
    if (this.#dhtJoin === undefined) return this.dial(node, false)
    const peers = this.#dhtJoin.closestPeers(node, (peer) => this.#canConnectTo(node, peer))
    // When each of the lookup's parallel requests has been answered, so that the next peer is dialed.
    const freeAfterMs = Array.from({ length: PARALLEL_DIALS }, () => 0)
    for (const peer of peers.slice(0, this.#core.options.dials)) {
      const afterMs = Math.min(...freeAfterMs)
      const tripMs = this.#open(node, peer, afterMs)
      freeAfterMs[freeAfterMs.indexOf(afterMs)] = afterMs + tripMs * (HANDSHAKE_TRIPS + REQUEST_TRIPS)
    }
    if (this.#pendingDials[node] !== 0) this.#joining.add(node)
  }

  /** Dials one of `subscribers` that is not connected yet. */
  dialOneOf(node: number, subscribers: readonly number[]): void {
    if (subscribers.length === 0 || this.#overlay.isFull(node)) return
    for (let tries = 0; tries < DIAL_TRIES; tries++) {
      const peer = subscribers[this.#core.draws.below(node, subscribers.length)] as number
      if (!this.#canConnectTo(node, peer)) continue
      this.#open(node, peer)
      return
    }
  }

  /** Whether a node has enough connections, including dials in progress. */
  hasEnough(node: number): boolean {
    const { dials } = this.#core.options
    return (
      this.#overlay.isFull(node) || this.#overlay.outboundCount(node) + (this.#pendingDials[node] as number) >= dials
    )
  }

  /** Called at the end of a handshake, and with `queuesStreams` again when the streams are open. */
  onConnected(node: number, peer: number, stage: number): void {
    if (this.#core.options.queuesStreams && stage !== HAS_STREAMS) return this.#openStreams(node, peer)
    this.#pendingDials[node] = Math.max(0, (this.#pendingDials[node] as number) - 1)
    if (this.#pendingDials[node] === 0) this.#joining.delete(node)
    const { online } = this.#core.network
    if (online[node] === 0) return
    if (online[peer] === 1) this.connect(node, peer)
    this.#core.arm(node)
  }

  /**
   * Called when a node goes offline. With `isAnnounced` its peers are notified; otherwise they notice at their next
   * ping.
   */
  onOffline(node: number, isAnnounced: boolean, keepsConnections: boolean): void {
    const { kernel, latency } = this.#core.network
    const begin = node * this.#overlay.maxLinks
    const end = begin + (this.#overlay.degree[node] as number)
    for (let linkIndex = begin; linkIndex < end; linkIndex++) {
      const peer = this.#overlay.peer[linkIndex] as number
      const delayMs = isAnnounced ? latency.delayMs(node, peer) : this.#msUntilPing(peer)
      kernel.at(kernel.now + delayMs, this.#core.firstKind + GossipEvent.check, peer, node)
    }
    if (!keepsConnections) this.forget(node)
  }

  /** Removes all connections of a node. */
  forget(node: number): void {
    this.#overlay.clear(node)
    this.#pendingDials[node] = 0
    this.#streamsOpenAt[node] = 0
    this.#joining.delete(node)
  }

  /** Schedules a check of a connection at the next ping, because a message was lost or a partition began. */
  suspect(node: number, linkIndex: number): void {
    if (this.#overlay.isSuspect(linkIndex)) return
    this.#overlay.setSuspect(linkIndex, true)
    const { kernel } = this.#core.network
    const peer = this.#overlay.peer[linkIndex] as number
    kernel.at(kernel.now + this.#msUntilPing(node), this.#core.firstKind + GossipEvent.check, node, peer)
  }

  /**
   * Closes a connection if the other end is gone. Called after a ping, or when the peer announced that it is leaving.
   */
  onCheck(node: number, peer: number): void {
    const linkIndex = this.#overlay.find(node, peer)
    const { online } = this.#core.network
    if (linkIndex < 0 || online[node] === 0) return
    const wasSuspect = this.#overlay.isSuspect(linkIndex)
    this.#overlay.setSuspect(linkIndex, false)
    const isConnected = online[peer] === 1 && this.#overlay.find(peer, node) >= 0
    if (isConnected && !(wasSuspect && !this.#respondsToPing(node, peer))) return
    this.#close(node, linkIndex)
  }

  /** Checks all connections that a new partition cuts. */
  suspectCut(): void {
    const { overlay, network } = this.#core
    for (let node = 0; node < overlay.nodes; node++) {
      if (network.online[node] === 0) continue
      const begin = node * overlay.maxLinks
      const end = begin + (overlay.degree[node] as number)
      for (let linkIndex = begin; linkIndex < end; linkIndex++) {
        if (network.isCut(node, overlay.peer[linkIndex] as number)) this.suspect(node, linkIndex)
      }
    }
  }

  /**
   * Called when a partition ends. By then each side has enough connections of its own, so only DHT refreshes reconnect
   * the two sides. Each node opens one more connection at a random time within the refresh interval.
   */
  discoverAll(): void {
    const { kernel, online } = this.#core.network
    for (let node = 0; node < this.#overlay.nodes; node++) {
      if (online[node] === 0) continue
      const delayMs = this.#core.draws.below(node, DISCOVER_MS)
      kernel.at(kernel.now + delayMs, this.#core.firstKind + GossipEvent.discover, node)
    }
  }

  /** Called when a refresh of the DHT has found a new peer. */
  onDiscover(node: number): void {
    if (this.#core.network.online[node] === 0 || this.#overlay.isFull(node)) return
    const peer = this.#pickPeer(node)
    if (peer >= 0) this.#open(node, peer)
  }

  #close(node: number, linkIndex: number): void {
    const peer = this.#overlay.peer[linkIndex] as number
    this.#core.listener.onDecision(node, () => `closes its connection to ${peer}`)
    const movedLink = this.#overlay.remove(node, linkIndex)
    const begin = node * this.#overlay.maxLinks
    this.#core.messages.moveLink(node, movedLink - begin, linkIndex - begin)
    this.#core.arm(node)
  }

  #respondsToPing(node: number, peer: number): boolean {
    const { network, counts } = this.#core
    for (let tries = 0; tries < PING_TRIES; tries++) {
      counts.controlBytes += 2 * GOSSIP_BYTES.ping
      const requestAtMs = network.deliver(node, peer, GOSSIP_BYTES.ping, 'control', true)
      const replyAtMs = network.deliver(peer, node, GOSSIP_BYTES.ping, 'control', true)
      if (requestAtMs >= 0 && replyAtMs >= 0) return true
    }
    return false
  }

  #msUntilPing(node: number): number {
    const { pingMs, pingTimeoutMs } = this.#core.options
    return this.#core.draws.below(node, pingMs) + pingTimeoutMs
  }

  /** Starts a handshake after a delay. Returns the time of one trip to the peer, or 0 if the dial is lost. */
  #open(node: number, peer: number, afterMs = 0): number {
    const { kernel } = this.#core.network
    const arrivalMs = this.#core.network.deliver(node, peer, GOSSIP_BYTES.subscription, 'control')
    if (arrivalMs < 0) return 0
    this.#pendingDials[node] = (this.#pendingDials[node] as number) + 1
    const tripMs = arrivalMs - kernel.now
    const readyMs = kernel.now + afterMs + tripMs * HANDSHAKE_TRIPS
    kernel.at(readyMs, this.#core.firstKind + GossipEvent.connected, node, peer)
    return tripMs
  }

  /** Like `outboundInflightQueue` in @libp2p/gossipsub, a node opens one stream at a time. */
  #openStreams(node: number, peer: number): void {
    const { kernel, latency } = this.#core.network
    const openAt = [node, peer].map((end) => {
      const startMs = Math.max(kernel.now, this.#streamsOpenAt[end] as number)
      return (this.#streamsOpenAt[end] = startMs + STREAM_TRIPS * latency.delayMs(node, peer))
    })
    kernel.at(Math.max(...openAt), this.#core.firstKind + GossipEvent.connected, node, peer, HAS_STREAMS)
  }

  #pickPeer(node: number): number {
    for (let tries = 0; tries < DIAL_TRIES; tries++) {
      const peer = this.#core.draws.below(node, this.#overlay.nodes)
      if (!this.#joining.has(peer) && this.#canConnectTo(node, peer)) return peer
    }
    return -1
  }

  #canConnectTo(node: number, peer: number): boolean {
    const { network } = this.#core
    if (peer === node || network.online[peer] === 0 || this.#overlay.isFull(peer)) return false
    return this.#overlay.find(node, peer) < 0 && network.canDial(node, peer)
  }

  /** Tells a connected peer that a node has subscribed to a topic. */
  announce(node: number, peer: number, topic: number): void {
    sendControl(this.#core, GossipEvent.subscription, node, peer, GOSSIP_BYTES.subscription, topic)
  }

  /** Called when a hung node resumes. Closes the connections that its peers have closed in the meantime. */
  recheck(node: number): void {
    const begin = node * this.#overlay.maxLinks
    for (let linkIndex = begin + (this.#overlay.degree[node] as number) - 1; linkIndex >= begin; linkIndex--) {
      if (this.#overlay.find(this.#overlay.peer[linkIndex] as number, node) < 0) this.#close(node, linkIndex)
    }
  }

  #announceTopics(node: number, linkIndex: number): void {
    const topics = this.#overlay.subscribed[node] as number
    for (let topic = 0; topic < MAX_TOPICS; topic++) {
      if ((topics & (1 << topic)) !== 0) this.announce(node, this.#overlay.peer[linkIndex] as number, topic)
    }
  }

  /** Called when a node learns that `from` has subscribed to a topic. */
  onSubscription(node: number, topic: number, from: number): void {
    const linkIndex = this.#overlay.find(node, from)
    if (linkIndex < 0 || this.#core.network.online[node] === 0 || !this.#overlay.isSubscribed(node, topic)) return
    this.#onSubscriber(node, linkIndex, topic)
    this.#core.arm(node)
  }
}

/**
 * A model of Kademlia in virtual time. Peers send and serve FIND_NODE requests. The state of all peers is stored in
 * flat arrays.
 *
 * Simplifications:
 * - Bucket refreshes cause no traffic. They sample random peers (see `RoutingTables.refill`).
 * - Dials take no extra round trips, unless `peerTimes` specifies their duration.
 * - A request that is lost or goes to an offline peer is a single event, at its timeout.
 */
import type { Kernel } from '../kernel.ts'
import { Connections } from './connections.ts'
import type { Latency } from '../net/latency.ts'
import { distanceOf } from './ids.ts'
import { LookupPool } from './lookup.ts'
import type { LookupResult } from './lookup-result.ts'
import { KAD_DHT, type KadOptions } from '../scenario/kad-options.ts'
import type { Stream } from '../math/random.ts'
import { type ConnectionTimes, drawMs, type PeerTimes } from '../scenario/peer-times.ts'
import { ModuleError } from '../scenario/module-error.ts'
import type { LookupRules } from '../scenario/modules.ts'
import { Peers } from './peers.ts'
import { RoutingTables } from './tables.ts'

/** The model's event kinds, as offsets from `firstKind`. */
const REQUEST = 0
const ANSWER = 1
const TIMEOUT = 2
/** The number of event kinds. */
export const KAD_KINDS = 3

/** Sends a message between two peers and counts its bytes. Returns its arrival time in ms, or -1 if it is lost. */
export type Send = (from: number, to: number, bytes: number, isReply: boolean) => number

/** Settings of a network. */
export interface KadNetworkOptions {
  kernel: Kernel
  /** Distinct ids in ascending order, or existing peers. */
  ids: Uint32Array | Peers
  firstKind: number
  kad?: Partial<KadOptions>
  /** Sends messages. Without it, `latency` and `loss` are used, and bytes are counted per peer. */
  send?: Send
  latency?: Latency
  /** Whether a message is lost. */
  loss?: () => boolean
  onLookup?: (result: LookupResult) => void
  /**
   * Produces an adversarial peer's forged response. Writes the returned peers to `into` and returns their count, or -1
   * if the peer is honest.
   */
  falseAnswer?: (peer: number, target: number, into: Int32Array) => number
  /** Whether a peer holds the record that the lookup with this tag is searching for. */
  holds?: (tag: number, peer: number) => boolean
  /** The random stream for peers' response times. Required with `peerTimes`. */
  stream?: Stream
  /** Custom rules that choose which peers a lookup queries. */
  rules?: LookupRules | undefined
  /** Maps a peer to its node, for `rules`. @default the peer itself */
  nodeOf?: (peer: number) => number
  /** Whether a peer stays online for the entire run. @default true for all peers */
  isSteady?: (peer: number) => boolean
}

/**
 * Overrides for custom rules: responses return the k closest peers (`asks: 'heard'`), and no built-in condition ends a
 * lookup early.
 */
const CUSTOM_RULES_OVERRIDES: Partial<KadOptions> = { asks: 'heard', resiliency: Infinity, disjointPaths: 1 }

/** A network of all peers. They are offline until `join`. */
export class KadNetwork {
  readonly options: Readonly<KadOptions>
  readonly peers: Peers
  readonly tables: RoutingTables
  /** The number of requests and responses sent. */
  messages = 0
  /** The bytes that each peer sent and received. Counted only without `send`. */
  readonly bytes: Float64Array
  /** Called at each response, with the tag of its lookup. */
  onResponse: ((tag: number, peer: number) => void) | undefined
  #kernel: Kernel
  #firstKind: number
  #send: Send
  /** The running lookups. Each has a slot, and refers to the peers that it has learned of by candidate number. */
  #lookups: LookupPool
  #onLookup: (result: LookupResult) => void
  #falseAnswer: ((peer: number, target: number, into: Int32Array) => number) | undefined
  /**
   * Whether to ignore returned peers that are no closer to the target than the responder. Honest peers never return
   * those in kad-dht's query mode (`asks: 'answered'`).
   */
  #acceptsOnlyCloser: boolean
  #responsePeers: Int32Array
  #distances: Int32Array
  #holds: KadNetworkOptions['holds']
  /** Per lookup: the time until the first response with the record, or -1. Used only with `holds`. */
  #firstRecordMs: number[] = []
  #times: PeerTimes | undefined
  #dialLimitMs: number
  #stream: Stream | undefined
  #isSteady: (peer: number) => boolean
  /** The one peer, if any, that tracks its connections and failed dials. */
  #trackingClient: { peer: number; connections: Connections } | undefined
  #rules: LookupRules | undefined
  #nodeOf: (peer: number) => number

  constructor({
    kernel,
    ids,
    firstKind,
    kad,
    send,
    latency,
    loss,
    onLookup = () => {},
    falseAnswer,
    holds,
    stream,
    isSteady = () => true,
    rules,
    nodeOf = (peer) => peer
  }: KadNetworkOptions) {
    this.options = { ...KAD_DHT, ...kad, ...(rules === undefined ? {} : CUSTOM_RULES_OVERRIDES) }
    this.peers = ids instanceof Peers ? ids : new Peers(ids)
    this.tables = new RoutingTables(this.peers, this.options.k, this.options.bucketPlaces)
    this.bytes = new Float64Array(send === undefined ? this.peers.count : 0)
    this.#kernel = kernel
    this.#firstKind = firstKind
    this.#send = send ?? this.#sendWithLatency(latency, loss)
    this.#lookups = new LookupPool(this.options)
    this.#onLookup = onLookup
    this.#falseAnswer = falseAnswer
    this.#holds = holds
    this.#times = this.options.peerTimes
    this.#dialLimitMs = this.options.dialLimitMs ?? Infinity
    this.#stream = stream
    this.#isSteady = isSteady
    this.#rules = rules
    this.#nodeOf = nodeOf
    this.#acceptsOnlyCloser = this.options.onlyCloser || (this.options.asks === 'answered' && falseAnswer !== undefined)
    this.#responsePeers = new Int32Array(this.tables.distances.length)
    this.#distances = this.tables.distances
  }

  /** 1 for each peer that is online. */
  get online(): Uint8Array {
    return this.peers.alive
  }

  /**
   * Makes one peer track its connections and failed dials, as a go-libp2p node does. Does nothing without `peerTimes`,
   * because dials then take no time.
   */
  trackConnections(peer: number, times: ConnectionTimes): void {
    if (this.#times === undefined) return
    const connections = new Connections(
      this.peers.count,
      { ...this.#times, ...times },
      this.#dialLimitMs,
      this.#stream as Stream
    )
    this.#trackingClient = { peer, connections }
  }

  /** How long a new dial to `peer` takes to fail, from the client that tracks its connections. */
  dialFailMs(peer: number): number {
    return this.#trackingClient?.connections.failMs(peer, this.#kernel.now) ?? 0
  }

  isSteady(peer: number): boolean {
    return this.#isSteady(peer)
  }

  /** Called when a peer comes online. It still has its old table. */
  join(peer: number): void {
    this.peers.set(peer, true, this.#kernel.now)
  }

  /** Called when a peer goes offline. It stops responding, and its lookups end. */
  leave(peer: number): void {
    this.peers.set(peer, false, this.#kernel.now)
  }

  /** Looks up the `k` peers closest to `target`. At the end `onLookup` is called, with `tag` in the result. */
  lookup(peer: number, target: number, tag = 0): void {
    const slot = this.#lookups.open(peer, target, tag, this.#kernel.now)
    if (this.#holds !== undefined) this.#firstRecordMs[slot] = -1
    const count = this.tables.closest(peer, target, this.options.k, this.#responsePeers)
    this.#lookups.begin(slot, this.#responsePeers, this.#distances, count)
    this.#proceed(slot)
  }

  /** Handles an event of the kernel that belongs to this model. */
  handle(kind: number, node: number, a: number, b: number): void {
    const relativeKind = kind - this.#firstKind
    if (relativeKind === REQUEST) this.#onRequest(node, a, b)
    else if (relativeKind === ANSWER) this.#onAnswer(node, a, b)
    else this.#onTimeout(node, a, b)
  }

  /** Sends as many requests as a lookup may have in flight. Ends it if no peer is left to query. */
  #proceed(slot: number): void {
    const { now } = this.#kernel
    // Cap the request's deadline at the lookup's, so that the request's timeout also ends an overdue lookup.
    const dueMs = Math.min(now + this.options.timeoutMs, this.#lookups.beganMs(slot) + this.options.lookupTimeoutMs)
    if (this.#rules !== undefined) {
      this.#followRules(this.#rules, slot, dueMs)
      return
    }
    for (let number = this.#lookups.next(slot, dueMs); number >= 0; number = this.#lookups.next(slot, dueMs))
      this.#sendRequest(slot, number, dueMs)
    if (this.#lookups.isDone(slot)) this.#finish(slot, true, false)
  }

  /**
   * Queries the peers that the custom rules choose. The lookup ends when they return `end`, or `wait` with no request
   * pending.
   */
  #followRules(rules: LookupRules, slot: number, dueMs: number): void {
    for (;;) {
      const view = this.#lookups.view(slot, this.#kernel.now, this.#nodeOf)
      const choice = rules.next(view)
      if (choice === 'end' || (choice === 'wait' && view.waiting === 0)) return this.#finish(slot, true, false)
      if (choice === 'wait') return
      if (view.candidates[choice]?.state !== 'new')
        throw new ModuleError(`the lookup module chose candidate ${choice}; choose one whose state is new, wait or end`)
      this.#sendRequest(slot, this.#lookups.choose(slot, choice, dueMs), dueMs)
    }
  }

  /** Sends a request to the candidate with this number. */
  #sendRequest(slot: number, number: number, dueMs: number): void {
    const owner = this.#lookups.owner(slot)
    const peer = this.#lookups.candidate(slot, number)
    const tag = this.#lookups.tag(slot, number)
    this.messages++
    const directArrivalMs = this.#send(owner, peer, this.options.requestBytes, false)
    const { now } = this.#kernel
    if (this.#times !== undefined) {
      this.#scheduleWithPeerTimes(this.#times, slot, tag, directArrivalMs)
      return
    }
    const arrivalMs = directArrivalMs < 0 ? directArrivalMs : now + (directArrivalMs - now) * this.options.requestTrips
    if (arrivalMs < 0 || arrivalMs > dueMs) this.#kernel.at(dueMs, this.#firstKind + TIMEOUT, owner, slot, tag)
    else this.#kernel.at(arrivalMs, this.#firstKind + REQUEST, peer, slot, tag)
  }

  /**
   * Schedules a request's arrival or failure, after a delay sampled from measured peer times. A response takes at least
   * one round trip.
   * @param directArrivalMs when the request would arrive over an open connection, or -1 if it is lost
   */
  #scheduleWithPeerTimes(times: PeerTimes, slot: number, tag: number, directArrivalMs: number): void {
    const { now } = this.#kernel
    const owner = this.#lookups.owner(slot)
    const peer = this.#lookups.candidate(slot, tag & 0xff)
    const deadlineMs = this.#lookups.dueMs(slot, tag)
    const stream = this.#stream as Stream
    const connections = this.#trackingClient?.peer === owner ? this.#trackingClient.connections : undefined
    const isSteady = this.#isSteady(peer)
    const isReachable = directArrivalMs >= 0 && this.peers.alive[peer] === 1
    const answerMs = !isReachable
      ? undefined
      : connections === undefined
        ? drawMs(isSteady ? times.steadyMs : times.answerMs, stream)
        : connections.answerMs(peer, isSteady, now)
    if (answerMs === undefined) {
      const failMs = connections?.failMs(peer, now) ?? Math.min(this.#dialLimitMs, drawMs(times.failMs, stream))
      this.#kernel.at(Math.min(deadlineMs, now + Math.max(1, failMs)), this.#firstKind + TIMEOUT, owner, slot, tag)
      return
    }
    const arrivalMs = Math.max(directArrivalMs, now + answerMs - (directArrivalMs - now))
    if (arrivalMs > deadlineMs) this.#kernel.at(deadlineMs, this.#firstKind + TIMEOUT, owner, slot, tag)
    else this.#kernel.at(arrivalMs, this.#firstKind + REQUEST, peer, slot, tag)
  }

  #onRequest(peer: number, slot: number, tag: number): void {
    if (!this.#lookups.isWaiting(slot, tag)) return
    const owner = this.#lookups.owner(slot)
    const { alive, client } = this.peers
    const dueMs = this.#lookups.dueMs(slot, tag)
    if (alive[peer] === 0) {
      this.#kernel.at(dueMs, this.#firstKind + TIMEOUT, owner, slot, tag)
      return
    }
    if (client[owner] === 0 && this.#learnsRequester(peer, owner)) this.tables.add(peer, owner)
    this.messages++
    const arrivalMs = this.#send(peer, owner, this.options.answerBytes, true)
    if (arrivalMs < 0 || arrivalMs > dueMs) this.#kernel.at(dueMs, this.#firstKind + TIMEOUT, owner, slot, tag)
    else this.#kernel.at(arrivalMs, this.#firstKind + ANSWER, owner, slot, tag)
  }

  /** Whether a peer adds a requester to its routing table. The result is deterministic for each pair of peers. */
  #learnsRequester(peer: number, owner: number): boolean {
    const { learnChance } = this.options
    if (learnChance === 1) return true
    const { ids } = this.peers
    const mixed = Math.imul((ids[peer] as number) ^ Math.imul(ids[owner] as number, 0x9e3779b1), 0x85ebca6b)
    return (mixed ^ (mixed >>> 15)) >>> 0 < learnChance * 4_294_967_296
  }

  #onAnswer(owner: number, slot: number, tag: number): void {
    if (!this.#lookups.isWaiting(slot, tag)) return
    if (this.#finishIfOver(owner, slot)) return
    const number = this.#lookups.answered(slot, tag)
    const peer = this.#lookups.candidate(slot, number)
    this.tables.add(owner, peer)
    this.onResponse?.(this.#lookups.purpose(slot), peer)
    if (this.#holds?.(this.#lookups.purpose(slot), peer) === true && this.#firstRecordMs[slot] === -1)
      this.#firstRecordMs[slot] = this.#kernel.now - this.#lookups.beganMs(slot)
    if (this.#lookups.isListening(slot)) {
      const returnedCount = this.#buildResponse(peer, this.#lookups.target(slot))
      const count = this.#acceptsOnlyCloser
        ? this.#keepCloser(peer, this.#lookups.target(slot), returnedCount)
        : returnedCount
      this.#lookups.learn(slot, number, this.#responsePeers, this.#distances, count)
    }
    this.#proceed(slot)
  }

  /**
   * Fills `#responsePeers` with the peers that `peer` returns for a target, and returns their count. Its table is read
   * when the response arrives, which is half a round trip too late.
   */
  #buildResponse(peer: number, target: number): number {
    const { asks, answerPeers: k = this.options.k } = this.options
    const falseCount = this.#falseAnswer === undefined ? -1 : this.#falseAnswer(peer, target, this.#responsePeers)
    if (falseCount < 0) {
      // The lookup uses only peers that are closer than the responder.
      if (asks === 'answered') return this.tables.closer(peer, target, k, this.#responsePeers)
      return this.tables.closest(peer, target, k, this.#responsePeers)
    }
    for (let i = 0; i < falseCount; i++)
      this.#distances[i] = distanceOf(this.peers.ids[this.#responsePeers[i] as number] as number, target)
    return falseCount
  }

  /**
   * Filters the first `returnedCount` peers in `#responsePeers` to those closer to the target than `peer`, and returns
   * their count.
   */
  #keepCloser(peer: number, target: number, returnedCount: number): number {
    const limit = distanceOf(this.peers.ids[peer] as number, target)
    let count = 0
    for (let i = 0; i < returnedCount; i++) {
      const distance = this.#distances[i] as number
      if (distance >= limit) continue
      this.#responsePeers[count] = this.#responsePeers[i] as number
      this.#distances[count++] = distance
    }
    return count
  }

  #onTimeout(owner: number, slot: number, tag: number): void {
    if (!this.#lookups.isWaiting(slot, tag)) return
    if (this.#finishIfOver(owner, slot)) return
    this.tables.remove(owner, this.#lookups.failed(slot, tag))
    this.#proceed(slot)
  }

  /** Ends a look-up if its node went offline or its time limit has passed. Returns whether it ended. */
  #finishIfOver(owner: number, slot: number): boolean {
    const beganMs = this.#lookups.beganMs(slot)
    const gone = this.peers.alive[owner] === 0 || (this.peers.since[owner] as number) > beganMs
    if (!gone && this.#kernel.now < beganMs + this.options.lookupTimeoutMs) return false
    this.#finish(slot, false, gone)
    return true
  }

  #finish(slot: number, complete: boolean, gone: boolean): void {
    const failed = this.#trackingClient?.peer === this.#lookups.owner(slot) ? this.#lookups.failedNear(slot) : undefined
    const result = this.#lookups.close(slot, this.#kernel.now, complete, gone, this.#firstRecordMs[slot] ?? -1)
    if (failed !== undefined)
      result.silentPeers = this.#trackingClient?.connections.lastFailed(failed, result.silent) ?? []
    this.#onLookup(result)
  }

  #sendWithLatency(latency: Latency | undefined, loss: (() => boolean) | undefined): Send {
    if (latency === undefined) throw new RangeError('a network needs `send` or `latency`')
    return (from, to, bytes) => {
      this.bytes[from] = (this.bytes[from] as number) + bytes
      if (loss?.() === true) return -1
      this.bytes[to] = (this.bytes[to] as number) + bytes
      return this.#kernel.now + latency.delayMs(from, to)
    }
  }
}

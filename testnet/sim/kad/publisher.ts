/**
 * Publishes DHT provider records to the k closest peers, republishes them while their provider is online, and looks
 * them up. Here, a "provider" is the node that publishes a record, and a "holder" is a peer that stores it.
 */
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import { Purpose, Stream } from '../math/random.ts'
import { drawMs, IPFS_2021_CONNECTIONS, type PeerTimes } from '../scenario/peer-times.ts'
import type { LookupResult } from './lookup-result.ts'
import { KAD_STREAM, type Members } from './members.ts'
import type { KadNetwork } from './network.ts'
import { RecordBook } from './records.ts'

/** The publisher's event kinds. */
const PUBLISH = 0
const STORE = 1
const STORED = 2
const PROBE = 3
const SEEK = 4
/** The number of event kinds. */
export const PUBLISHER_KINDS = 5
/** Number of records that are looked up in one probe. */
const LOOKUPS_PER_PROBE = 1_000
/** The maximum number of random draws to find a suitable node, after which any node is used. */
const MAX_DRAWS = 1_000
/**
 * With `workers`: the pause after each record before the next is published, as in cid-hoarder
 * (github.com/cortze/ipfs-cid-hoarder).
 */
const PAUSE_MS = 500
/** If a provider goes offline during its first publication, another one takes over after this time. */
const RETRY_MS = 60_000

/** Settings of a publisher. */
export interface PublisherOptions {
  world: World
  network: KadNetwork
  members: Members
  firstKind: number
  /** Whether a peer withholds its records, as adversaries do. */
  hides: (peer: number) => boolean
  /** Starts a lookup. When it ends, the caller must call `onPublicationLookup` or `onRecordLookup`. */
  seek: (peer: number, target: number, record: number, isPublication: boolean) => void
  keys: Uint32Array
}

/** The records of the workload and their publication. */
export class Publisher {
  readonly book: RecordBook
  /** Called after each publication, when all holders have responded or timed out. */
  onPublished: (record: number, ms: number, holders: number) => void = () => {}
  #world: World
  #kernel: Kernel
  #network: KadNetwork
  #members: Members
  #firstKind: number
  #hides: (peer: number) => boolean
  #seek: PublisherOptions['seek']
  #stream: Stream
  #validityMs: number
  #republishMs: number
  #probeEveryMs: number
  /**
   * Per record: its provider's node and identity, its pending and successful stores, and when its publication began.
   */
  #provider: Int32Array
  #identity: Int32Array
  #pendingStores: Int32Array
  #successfulStores: Int32Array
  #beganMs: Float64Array
  #closest: Int32Array
  #nextProbedRecord = 0
  /** If above 0, a single node publishes all records, this many at a time. */
  #workers: number
  /** With `workers`: the single node that publishes all records, and how many records it has started. */
  #publisherNode = -1
  #startedRecords = 0
  /** Pairs of duration and holder count, for publications that ended before the measured phase. */
  #earlyPublications: number[] = []

  constructor({ world, network, members, firstKind, hides, seek, keys }: PublisherOptions) {
    const records = world.scenario.workload.records ?? {
      count: 0,
      validityMs: 172_800_000,
      republishMs: Infinity,
      probeEveryMs: Infinity
    }
    this.#world = world
    this.#kernel = world.kernel
    this.#network = network
    this.#members = members
    this.#firstKind = firstKind
    this.#hides = hides
    this.#seek = seek
    this.#stream = new Stream(world.seed, Purpose.workload, KAD_STREAM)
    this.#validityMs = records.validityMs
    this.#republishMs = records.republishMs > 0 ? records.republishMs : Infinity
    this.#probeEveryMs = records.probeEveryMs > 0 ? records.probeEveryMs : Infinity
    const { k } = network.options
    this.book = new RecordBook({ keys, k, validityMs: this.#validityMs })
    this.#provider = new Int32Array(keys.length).fill(-1)
    this.#identity = new Int32Array(keys.length)
    this.#pendingStores = new Int32Array(keys.length)
    this.#successfulStores = new Int32Array(keys.length)
    this.#beganMs = new Float64Array(keys.length)
    this.#closest = new Int32Array(k)
    this.#workers = records.workers ?? 0
    if (this.#workers === 0) this.#schedule(records.count)
    else for (let worker = 0; worker < this.#workers; worker++) this.#publishNext(world.scenario.phases.initMs)
    const { initMs, transitionMs } = world.scenario.phases
    if (records.count > 0 && this.#probeEveryMs !== Infinity)
      this.#kernel.at(initMs + transitionMs + this.#probeEveryMs, this.#firstKind + PROBE)
  }

  /** Handles an event of one of its kinds. */
  handle(kind: number, peer: number, record: number, value: number): void {
    if (kind === PUBLISH) this.#publish(record)
    else if (kind === STORE) this.#onStoreRequest(peer, record, value)
    else if (kind === STORED) this.#onStoreResult(record, value)
    else if (kind === PROBE) this.#probe()
    else this.#lookUpFromRandomNode(record)
  }

  /** Publishes a record now, from an online node. Returns false if the record does not exist or is being published. */
  publishFrom(node: number, record: number): boolean {
    if (record >= this.book.count || this.#pendingStores[record] !== 0) return false
    this.#provider[record] = node
    this.#identity[record] = this.#world.identity[node] as number
    this.#publish(record)
    return true
  }

  /** Called when a publication's lookup ends. Sends the record to the peers that were found. */
  onPublicationLookup(record: number, result: LookupResult): void {
    const { kernel } = this.#world
    if (result.gone || result.found.length === 0) {
      if (this.book.publishedMs[record] !== -1) this.#publishLater(record)
      else {
        this.#provider[record] = -1
        kernel.after(RETRY_MS, this.#firstKind + PUBLISH, 0, record)
      }
      return
    }
    this.book.choose(record, result.found, kernel.now)
    this.#pendingStores[record] = result.found.length
    this.#successfulStores[record] = 0
    const provider = result.node
    const times = this.#network.options.peerTimes
    if (times !== undefined) this.#storeAtUnresponsive(times, record, result)
    for (const holder of result.found) {
      const directArrivalMs = this.#send(provider, holder, false)
      const arrivalMs =
        directArrivalMs < 0 || times === undefined
          ? directArrivalMs
          : directArrivalMs + drawMs(times.storeMs, this.#stream)
      if (arrivalMs < 0) kernel.after(this.#network.options.timeoutMs, this.#firstKind + STORED, provider, record, 0)
      else kernel.at(arrivalMs, this.#firstKind + STORE, holder, record, provider)
    }
  }

  /** Also tries to store the record at those of the k closest that did not respond, which takes time and fails. */
  #storeAtUnresponsive({ storeFailMs }: PeerTimes, record: number, { node, silent, silentPeers }: LookupResult): void {
    this.#pendingStores[record] = (this.#pendingStores[record] as number) + silent
    for (let i = 0; i < silent; i++) {
      const peer = silentPeers?.[i]
      const ms =
        peer === undefined
          ? Math.min(this.#network.options.dialLimitMs ?? Infinity, drawMs(storeFailMs, this.#stream))
          : this.#network.dialFailMs(peer)
      this.#kernel.after(Math.max(1, ms), this.#firstKind + STORED, node, record, 0)
    }
  }

  /** Called when a lookup that searches for a record ends. */
  onRecordLookup(record: number, { gone, found, firstRecordMs }: LookupResult): void {
    if (gone) return
    const { metrics } = this.#world
    metrics.count('record_probes')
    if (found.some((peer) => this.servesRecord(record, peer))) metrics.count('record_probes_found')
    if (firstRecordMs !== -1) metrics.sample('record_first_time', firstRecordMs)
  }

  /** Whether a peer would return a record if it were queried now. */
  servesRecord(record: number, peer: number): boolean {
    return !this.#hides(peer) && this.book.holds(record, peer, this.#kernel.now)
  }

  #schedule(count: number): void {
    const { initMs, transitionMs } = this.#world.scenario.phases
    for (let record = 0; record < count; record++) {
      const at = initMs + Math.floor(this.#stream.uniform() * transitionMs)
      this.#kernel.at(at, this.#firstKind + PUBLISH, 0, record)
    }
  }

  /** Schedules the next record, when a single node publishes all of them. */
  #publishNext(afterMs: number): void {
    if (this.#startedRecords < this.book.count)
      this.#kernel.after(afterMs, this.#firstKind + PUBLISH, 0, this.#startedRecords++)
  }

  /** Returns the node that publishes all records, preferring one that never leaves. */
  #solePublisher(): number {
    if (this.#publisherNode !== -1 && this.#world.online[this.#publisherNode] === 1) return this.#publisherNode
    const peerOf = (node: number): number => this.#members.peerOf[node] as number
    this.#publisherNode = this.#randomNode()
    for (let draws = 0; draws < MAX_DRAWS && !this.#network.isSteady(peerOf(this.#publisherNode)); draws++)
      this.#publisherNode = this.#randomNode()
    this.#network.trackConnections(peerOf(this.#publisherNode), IPFS_2021_CONNECTIONS)
    return this.#publisherNode
  }

  #publish(record: number): void {
    const { online, identity, kernel } = this.#world
    let node = this.#provider[record] as number
    if (node === -1) {
      node = this.#workers === 0 ? this.#randomNode() : this.#solePublisher()
      this.#provider[record] = node
      this.#identity[record] = identity[node] as number
    } else if (identity[node] !== this.#identity[record]) return
    if (online[node] === 0) {
      this.#publishLater(record)
      return
    }
    this.#beganMs[record] = kernel.now
    this.#seek(this.#members.peerOf[node] as number, this.book.keys[record] as number, record, true)
  }

  #publishLater(record: number): void {
    if (this.#republishMs !== Infinity) this.#kernel.after(this.#republishMs, this.#firstKind + PUBLISH, 0, record)
  }

  /** Called when a record arrives at a holder. */
  #onStoreRequest(holder: number, record: number, provider: number): void {
    const { now } = this.#kernel
    const { storeFailure, timeoutMs } = this.#network.options
    if (this.#network.peers.alive[holder] === 0) {
      this.#kernel.after(timeoutMs, this.#firstKind + STORED, provider, record, 0)
      return
    }
    const isAccepted = storeFailure === 0 || this.#stream.uniform() >= storeFailure
    if (isAccepted) this.book.markStored(record, holder, now)
    const arrivalMs = this.#send(holder, provider, true)
    if (arrivalMs < 0) this.#kernel.after(timeoutMs, this.#firstKind + STORED, provider, record, 0)
    else this.#kernel.at(arrivalMs, this.#firstKind + STORED, provider, record, isAccepted ? 1 : 0)
  }

  /** Called when a holder has responded or timed out. */
  #onStoreResult(record: number, acceptedCount: number): void {
    this.#successfulStores[record] = (this.#successfulStores[record] as number) + acceptedCount
    this.#pendingStores[record] = (this.#pendingStores[record] as number) - 1
    if (this.#pendingStores[record] !== 0) return
    const { kernel, measuring } = this.#world
    const ms = kernel.now - (this.#beganMs[record] as number)
    const holders = this.#successfulStores[record] as number
    this.onPublished(record, ms, holders)
    // Only a first publication frees a worker. Republishing does not use one.
    const isFirst = (this.book.publishedMs[record] as number) >= (this.#beganMs[record] as number)
    if (this.#workers > 0 && isFirst) this.#publishNext(PAUSE_MS)
    if (measuring) this.#recordMetrics(ms, holders)
    else this.#earlyPublications.push(ms, holders)
    this.#publishLater(record)
  }

  /**
   * Records the metrics of publications from before the measured phase, which also count. Call once at the end of the
   * run.
   */
  finish(): void {
    for (let i = 0; i < this.#earlyPublications.length; i += 2)
      this.#recordMetrics(this.#earlyPublications[i] as number, this.#earlyPublications[i + 1] as number)
  }

  #recordMetrics(ms: number, holders: number): void {
    const { metrics } = this.#world
    metrics.count('records_published')
    metrics.sample('record_holders', holders)
    metrics.sample('record_publish_time', ms)
  }

  /** Measures the current holders of all records, and schedules lookups for some of them before the next probe. */
  #probe(): void {
    const { metrics, kernel } = this.#world
    const { peers, options } = this.#network
    let published = 0
    let active = 0
    let totalLiveHolders = 0
    let inDegree = 0
    let available = 0
    for (let record = 0; record < this.book.count; record++) {
      if (this.book.publishedMs[record] === -1) continue
      published++
      active += this.book.active(record, peers.alive)
      const liveHolders = this.book.keeping(record, peers.alive, kernel.now, this.#hides)
      totalLiveHolders += liveHolders
      if (liveHolders > 0) available++
      const count = peers.closest(this.book.keys[record] as number, options.k, this.#closest)
      inDegree += this.book.inDegree(record, this.#closest, count)
    }
    if (published > 0) {
      metrics.series('record_holders_active', active / published)
      metrics.series('record_holders_keeping', totalLiveHolders / published)
      metrics.series('record_in_degree', inDegree / published)
      metrics.series('record_available', available / published)
    }
    for (let i = 0; i < Math.min(LOOKUPS_PER_PROBE, this.book.count); i++) {
      const wait = Math.floor(this.#stream.uniform() * this.#probeEveryMs)
      kernel.after(wait, this.#firstKind + SEEK, 0, this.#nextProbedRecord++ % this.book.count)
    }
    kernel.after(this.#probeEveryMs, this.#firstKind + PROBE)
  }

  #lookUpFromRandomNode(record: number): void {
    const node = this.#randomNode()
    if (this.book.publishedMs[record] === -1 || this.#world.online[node] === 0) return
    this.#seek(this.#members.peerOf[node] as number, this.book.keys[record] as number, record, false)
  }

  /** A random node that is online and honest, or any node if none is found. */
  #randomNode(): number {
    const { online, nodes } = this.#world
    let node = this.#stream.below(nodes)
    for (let draws = 0; draws < MAX_DRAWS; draws++, node = this.#stream.below(nodes))
      if (online[node] === 1 && !this.#hides(this.#members.peerOf[node] as number)) break
    return node
  }

  /** Sends a record to a holder, or the holder's response. */
  #send(from: number, to: number, isReply: boolean): number {
    const { requestBytes, storeBytes } = this.#network.options
    const { nodeOf } = this.#members
    const bytes = isReply ? requestBytes : storeBytes
    return this.#world.deliver(nodeOf[from] as number, nodeOf[to] as number, bytes, 'dht', isReply)
  }
}

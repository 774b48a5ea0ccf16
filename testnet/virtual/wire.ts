/**
 * The simulated network between real libp2p nodes in virtual time. Latency and access links come from the simulator's
 * models. Unlike in libp2p's memory transport, a write does not wait for earlier ones to arrive. Writes still arrive in
 * order, as with TCP.
 */
import { pause } from '../../node/core/waiting.ts'
import type { Latency } from '../sim/net/latency.ts'
import type { AccessLinks } from '../sim/net/links.ts'
import type { Stream } from '../sim/math/random.ts'

/** One end of a connection, with the callbacks that `Wire` invokes. */
export interface WireEnd {
  readonly node: number
  /** Bytes have arrived. */
  onWireBytes(bytes: Uint8Array): void
  /** The other end has closed the connection, abruptly if `reset` is true. */
  onWireClosed(reset: boolean): void
  /** Enough in-flight data has been delivered for the writer to resume. */
  onWireDrain(): void
}

/** Accepts a connection at a node, and returns the node's end. */
export type Accept = (from: number) => WireEnd

/** Options of `Wire`. */
export interface WireOptions {
  nodes: number
  latency: Latency
  links: AccessLinks
  /** `part` is the fraction of writes that are lost. A lost write resets its connection. */
  loss?: { part: number; stream: Stream }
  /** Whether a partition separates two nodes now. */
  isCut?: (from: number, to: number) => boolean
  /**
   * If true, a crash takes down the node's host too, so peers are not notified and dials get no response. By default
   * the host resets and refuses connections.
   */
  silent?: boolean
  /** Virtual time in ms. */
  now: () => number
}

/** A writer gets backpressure when it has more than this many bytes in flight. */
const WINDOW_BYTES = 1 << 20

interface Side {
  node: number
  /** Absent until the connection is accepted. */
  end?: WireEnd
  peer: Side
  /** The arrival time of the most recent write. */
  lastMs: number
  /** The writes that arrive at `lastMs`. Writes that arrive in the same ms are delivered together. */
  last: Uint8Array[] | undefined
  /** When `delayMs` was sampled. Simultaneous writes share one delay. */
  drawnAtMs: number
  delayMs: number
  bytesInFlight: number
  isFull: boolean
  /** Deliveries that wait until the connection is accepted or a hanging node resumes. */
  waiting: Array<() => void>
}

/** The simulated network. After a crash, a node is unreachable until `up` is called for it. */
export class Wire {
  /** Bytes that each node wrote. */
  readonly sent: Float64Array
  /** Bytes that each node received. */
  readonly received: Float64Array
  /** Number of deliveries. */
  arrivals = 0
  #options: WireOptions
  #listeners = new Map<number, Accept>()
  #sides = new Map<WireEnd, Side>()
  #hung = new Set<number>()
  #down = new Set<number>()
  #hashHigh = 0x811c9dc5
  #hashLow = 0x9e3779b9

  constructor(options: WireOptions) {
    this.#options = options
    this.sent = new Float64Array(options.nodes)
    this.received = new Float64Array(options.nodes)
  }

  /** Hash over all deliveries: time, sender, receiver and size. Equal runs have equal hashes. */
  get order(): string {
    return [this.#hashHigh, this.#hashLow].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('')
  }

  /** A node has started. It can dial, and after `listen` it can be dialled. */
  up(node: number): void {
    this.#down.delete(node)
  }

  listen(node: number, accept: Accept): void {
    this.#listeners.set(node, accept)
  }

  unlisten(node: number): void {
    this.#listeners.delete(node)
  }

  /**
   * Crashes a node, which then neither sends nor receives. Its host resets its connections, unless the `silent` option
   * is set.
   */
  crash(node: number): void {
    this.#down.add(node)
    this.#listeners.delete(node)
    this.#hung.delete(node)
    for (const [end, side] of this.#sides) {
      if (end.node !== node) continue
      if (this.#options.silent !== true) this.#notifyClosed(side.peer, true)
      this.#sides.delete(end)
    }
  }

  /** Hangs a node. Its connections stay open, and all its traffic is buffered until `resume`. */
  hang(node: number): void {
    this.#hung.add(node)
  }

  resume(node: number): void {
    this.#hung.delete(node)
    for (const side of this.#sides.values()) {
      if (side.node !== node) continue
      for (const run of side.waiting.splice(0)) run()
    }
  }

  /**
   * Connects two nodes, and resolves with the local end that `open` creates. Rejects if the remote node is not
   * listening, or if `signal` is aborted.
   */
  async dial<T extends WireEnd>(from: number, to: number, signal: AbortSignal, open: () => T): Promise<T> {
    const { latency } = this.#options
    signal.throwIfAborted()
    const outMs = latency.delayMs(from, to)
    const backMs = latency.delayMs(to, from)
    await pause(outMs, signal)
    const isLost = this.#isCut(from, to) || (this.#options.silent === true && this.#down.has(to))
    await pause(isLost ? 2 ** 31 - 1 : backMs, signal)
    const accept = this.#listeners.get(to)
    if (accept === undefined || this.#down.has(from))
      throw new Error(`connect ECONNREFUSED: node ${to} does not listen`)
    const end = open()
    const localSide: Side = { node: from, end, ...emptySide() }
    const remoteSide: Side = { node: to, ...emptySide(), peer: localSide }
    localSide.peer = remoteSide
    this.#sides.set(end, localSide)
    setTimeout(() => this.#accept(remoteSide, accept), outMs)
    return end
  }

  /** Writes bytes. Returns false if the writer should wait for `onWireDrain`. */
  write(end: WireEnd, bytes: Uint8Array): boolean {
    const side = this.#sides.get(end)
    if (side === undefined) return true
    const { loss } = this.#options
    if (loss !== undefined && loss.part > 0 && loss.stream.uniform() < loss.part) {
      for (const each of [side, side.peer]) this.#notifyClosed(each, true)
      return true
    }
    this.sent[end.node] = (this.sent[end.node] as number) + bytes.length
    side.bytesInFlight += bytes.length
    this.#send(side, bytes)
    side.isFull = side.bytesInFlight > WINDOW_BYTES
    return !side.isFull
  }

  /** Closes a connection after everything that was written has arrived, or resets it. */
  close(end: WireEnd, reset: boolean): void {
    const side = this.#sides.get(end)
    if (side === undefined) return
    this.#sides.delete(end)
    this.#notifyClosed(side.peer, reset)
  }

  #accept(remoteSide: Side, accept: Accept): void {
    if (this.#listeners.get(remoteSide.node) !== accept) return this.#notifyClosed(remoteSide.peer, true)
    remoteSide.end = accept(remoteSide.peer.node)
    this.#sides.set(remoteSide.end, remoteSide)
    for (const run of remoteSide.waiting.splice(0)) run()
  }

  /** Sends bytes, batching them with the previous write if both arrive in the same ms. */
  #send(side: Side, bytes: Uint8Array): void {
    if (this.#hung.has(side.node)) return void side.waiting.push(() => this.#send(side, bytes))
    const at = this.#arrivalMs(side, bytes.length)
    if (side.last !== undefined && at === side.lastMs) return void side.last.push(bytes)
    const batch = [bytes]
    side.last = batch
    side.lastMs = at
    setTimeout(() => {
      if (side.last === batch) side.last = undefined
      this.#arrive(side, () => this.#deliver(side, batch))
    }, at - this.#options.now())
  }

  /** Delivers a control event, such as a close, to the other side after all earlier writes. */
  #deliverNotice(side: Side, onArrival: () => void): void {
    if (this.#hung.has(side.node)) return void side.waiting.push(() => this.#deliverNotice(side, onArrival))
    side.lastMs = this.#arrivalMs(side, 0)
    side.last = undefined
    setTimeout(() => this.#arrive(side, onArrival), side.lastMs - this.#options.now())
  }

  #arrivalMs(side: Side, bytes: number): number {
    const { latency, links } = this.#options
    const from = side.node
    const to = side.peer.node
    const now = this.#options.now()
    // Simultaneous writes go in one packet, so they share one delay.
    if (side.drawnAtMs !== now) [side.drawnAtMs, side.delayMs] = [now, latency.delayMs(from, to)]
    return Math.max(side.lastMs, Math.ceil(links.send(from, to, bytes, now, side.delayMs)))
  }

  /**
   * Runs a delivery unless a partition blocks it. After one blocked delivery the connection never delivers again, like
   * TCP waiting for missing bytes.
   */
  #arrive(side: Side, onArrival: () => void): void {
    const { peer } = side
    const { end, node } = peer
    if (end !== undefined && !this.#sides.has(end)) return
    if (end !== undefined && this.#isCut(side.node, node)) return void this.#sides.delete(end)
    if (end === undefined || this.#hung.has(node)) return void peer.waiting.push(() => this.#arrive(side, onArrival))
    onArrival()
  }

  #deliver(side: Side, batch: Uint8Array[]): void {
    const { end, node } = side.peer
    const bytes = batch.length === 1 ? (batch[0] as Uint8Array) : Buffer.concat(batch)
    this.received[node] = (this.received[node] as number) + bytes.length
    this.arrivals++
    for (const value of [this.#options.now(), side.node, node, bytes.length]) this.#hash(value)
    side.bytesInFlight -= bytes.length
    end?.onWireBytes(bytes)
    if (!side.isFull || side.bytesInFlight > WINDOW_BYTES / 2) return
    side.isFull = false
    side.end?.onWireDrain()
  }

  /** Notifies a side that the other one has closed the connection. */
  #notifyClosed(side: Side, reset: boolean): void {
    this.#deliverNotice(side.peer, () => {
      const { end } = side
      if (end === undefined) return
      this.#sides.delete(end)
      end.onWireClosed(reset)
    })
  }

  #isCut(from: number, to: number): boolean {
    return this.#options.isCut?.(from, to) === true
  }

  #hash(value: number): void {
    this.#hashHigh = Math.imul(this.#hashHigh ^ value, 0x01000193)
    this.#hashLow = Math.imul(this.#hashLow ^ (value + (this.#hashHigh >>> 15)), 0x85ebca6b)
  }
}

function emptySide(): Omit<Side, 'node' | 'end'> {
  return {
    peer: undefined as unknown as Side,
    lastMs: 0,
    last: undefined,
    drawnAtMs: -1,
    delayMs: 0,
    bytesInFlight: 0,
    isFull: false,
    waiting: []
  }
}

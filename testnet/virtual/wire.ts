/**
 * The network between real libp2p nodes in virtual time. Delays and access lines are those of the simulator's models.
 * Writes do not wait for earlier ones to arrive, as they do in libp2p's memory transport, but they arrive in order, as
 * with TCP.
 */
import { pause } from '../../node/core/waiting.ts'
import type { Latency } from '../sim/net/latency.ts'
import type { AccessLinks } from '../sim/net/links.ts'
import type { Stream } from '../sim/math/random.ts'

/** One end of a connection, with the callbacks of the wire. */
export interface WireEnd {
  readonly node: number
  /** Bytes have arrived. */
  onWireBytes(bytes: Uint8Array): void
  /** The other end has closed the connection. With `reset`, it broke off. */
  onWireClosed(reset: boolean): void
  /** Enough of what was written has arrived, so the writer can go on. */
  onWireDrain(): void
}

/** Accepts a connection at a node, and returns the node's end. */
export type Accept = (from: number) => WireEnd

/** Options of `Wire`. */
export interface WireOptions {
  nodes: number
  latency: Latency
  links: AccessLinks
  /** Part of the writes that are lost, which resets their connection. */
  loss?: { part: number; stream: Stream }
  /** Whether a partition separates two nodes now. */
  isCut?: (from: number, to: number) => boolean
  /**
   * The host crashes with its node, so that peers are not notified and dials get no answer. Default: the host resets
   * and refuses connections.
   */
  silent?: boolean
  /** Virtual time in ms. */
  now: () => number
}

/** A writer has to wait if it has more bytes in flight. */
const WINDOW_BYTES = 1 << 20

interface Side {
  node: number
  /** Absent until the connection is accepted. */
  end?: WireEnd
  peer: Side
  /** When the last write arrives. */
  lastMs: number
  /** The writes that arrive then. Writes that arrive in the same ms are one delivery. */
  last: Uint8Array[] | undefined
  /** When the delay was drawn. All writes of one moment have the same. */
  drawnAtMs: number
  delayMs: number
  bytesInFlight: number
  isFull: boolean
  /** Deliveries that wait until the connection is accepted or a hanging node resumes. */
  waiting: Array<() => void>
}

/** The wire. Nodes are unreachable until `up` is called for them. */
export class Wire {
  /** Bytes that each node wrote. */
  readonly sent: Float64Array
  /** Bytes that each node received. */
  readonly received: Float64Array
  /** Number of deliveries. */
  arrivals = 0
  #options: WireOptions
  #accepts = new Map<number, Accept>()
  #sides = new Map<WireEnd, Side>()
  #hung = new Set<number>()
  #down = new Set<number>()
  #high = 0x811c9dc5
  #low = 0x9e3779b9

  constructor(options: WireOptions) {
    this.#options = options
    this.sent = new Float64Array(options.nodes)
    this.received = new Float64Array(options.nodes)
  }

  /** Hash over all deliveries: time, sender, receiver and size. Equal runs have equal hashes. */
  get order(): string {
    return [this.#high, this.#low].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('')
  }

  /** A node has started. It can dial, and after `listen` it can be dialled. */
  up(node: number): void {
    this.#down.delete(node)
  }

  listen(node: number, accept: Accept): void {
    this.#accepts.set(node, accept)
  }

  unlisten(node: number): void {
    this.#accepts.delete(node)
  }

  /**
   * A node is gone: nothing leaves or reaches it any more. Its host resets its connections, unless the option
   * `silent` is set.
   */
  crash(node: number): void {
    this.#down.add(node)
    this.#accepts.delete(node)
    this.#hung.delete(node)
    for (const [end, side] of this.#sides) {
      if (end.node !== node) continue
      if (this.#options.silent !== true) this.#notifyClosed(side.peer, true)
      this.#sides.delete(end)
    }
  }

  /** A node hangs: its connections stay, and everything that it sends or receives waits for `resume`. */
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
   * Connects two nodes, and resolves with the end that `open` makes. Rejects if the node does not listen, or if
   * `signal` is aborted.
   */
  async dial<T extends WireEnd>(from: number, to: number, signal: AbortSignal, open: () => T): Promise<T> {
    const { latency } = this.#options
    signal.throwIfAborted()
    const outMs = latency.delayMs(from, to)
    const backMs = latency.delayMs(to, from)
    await pause(outMs, signal)
    const isLost = this.#isCut(from, to) || (this.#options.silent === true && this.#down.has(to))
    await pause(isLost ? 2 ** 31 - 1 : backMs, signal)
    const accept = this.#accepts.get(to)
    if (accept === undefined || this.#down.has(from))
      throw new Error(`connect ECONNREFUSED: node ${to} does not listen`)
    const end = open()
    const near: Side = { node: from, end, ...emptySide() }
    const far: Side = { node: to, ...emptySide(), peer: near }
    near.peer = far
    this.#sides.set(end, near)
    setTimeout(() => this.#accept(far, accept), outMs)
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

  #accept(far: Side, accept: Accept): void {
    if (this.#accepts.get(far.node) !== accept) return this.#notifyClosed(far.peer, true)
    far.end = accept(far.peer.node)
    this.#sides.set(far.end, far)
    for (const run of far.waiting.splice(0)) run()
  }

  /** Sends bytes. They are joined to the last write if both arrive in the same ms. */
  #send(side: Side, bytes: Uint8Array): void {
    if (this.#hung.has(side.node)) return void side.waiting.push(() => this.#send(side, bytes))
    const at = this.#arrivalMs(side, bytes.length)
    if (side.last !== undefined && at === side.lastMs) return void side.last.push(bytes)
    const all = [bytes]
    side.last = all
    side.lastMs = at
    setTimeout(() => {
      if (side.last === all) side.last = undefined
      this.#arrive(side, () => this.#deliver(side, all))
    }, at - this.#options.now())
  }

  /** Delivers a notice to the other side, after everything that was sent before. */
  #deliverNotice(side: Side, arrive: () => void): void {
    if (this.#hung.has(side.node)) return void side.waiting.push(() => this.#deliverNotice(side, arrive))
    side.lastMs = this.#arrivalMs(side, 0)
    side.last = undefined
    setTimeout(() => this.#arrive(side, arrive), side.lastMs - this.#options.now())
  }

  #arrivalMs(side: Side, bytes: number): number {
    const { latency, links } = this.#options
    const from = side.node
    const to = side.peer.node
    const now = this.#options.now()
    // Writes of the same moment leave in one packet and have the same delay.
    if (side.drawnAtMs !== now) [side.drawnAtMs, side.delayMs] = [now, latency.delayMs(from, to)]
    return Math.max(side.lastMs, Math.ceil(links.send(from, to, bytes, now, side.delayMs)))
  }

  /**
   * Delivers something, unless a partition is in the way. A connection that lost something then never delivers again,
   * like TCP without the missing bytes.
   */
  #arrive(side: Side, arrive: () => void): void {
    const { peer } = side
    const { end, node } = peer
    if (end !== undefined && !this.#sides.has(end)) return
    if (end !== undefined && this.#isCut(side.node, node)) return void this.#sides.delete(end)
    if (end === undefined || this.#hung.has(node)) return void peer.waiting.push(() => this.#arrive(side, arrive))
    arrive()
  }

  #deliver(side: Side, all: Uint8Array[]): void {
    const { end, node } = side.peer
    const bytes = all.length === 1 ? (all[0] as Uint8Array) : Buffer.concat(all)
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
    this.#high = Math.imul(this.#high ^ value, 0x01000193)
    this.#low = Math.imul(this.#low ^ (value + (this.#high >>> 15)), 0x85ebca6b)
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

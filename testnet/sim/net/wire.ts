/**
 * Estimates the bytes that leave each Swarm node's network interface, for libp2p with TCP, Noise and yamux on Ethernet.
 * It only counts: no event, delay or random number depends on it.
 */
import type { Recorder } from '../metrics/recorder.ts'

/** The headers of Ethernet, IPv4, and TCP with timestamps. A bare ACK has this size. */
const PACKET_BYTES = 14 + 20 + 32
/** The TCP payload of a packet with an MTU of 1,500. */
const SEGMENT_BYTES = 1448
/** Noise's length and tag, and yamux's header. */
const FRAME_BYTES = 2 + 16 + 12
/** A packet with one yamux frame and no data: a window update, a ping or a FIN. */
const SIGNAL_BYTES = PACKET_BYTES + FRAME_BYTES
/** What multistream-select sends each way: its own name and the protocol's. */
const NEGOTIATION_BYTES = 20 + 18
/** A new connection takes 28 packets. The two messages that stand for it have 6. */
const HANDSHAKE_PACKETS_PER_SIDE = 11

/** Both ends of a connection send a yamux ping at this interval, answer the other's, and ACK the answer. */
const KEEP_ALIVE_MS = 30_000
const KEEP_ALIVE_BYTES = 2 * SIGNAL_BYTES + PACKET_BYTES
/** As in the public profile. Nodes keep their connections until they have this many. */
const MAX_CONNECTIONS = 300

/** What a requester and a provider exchange during a lease, besides the protocol's messages. */
const LEASE_TRAFFIC = [
  // One ping between two heartbeats, see `node/network/p2p/connections/pulse.ts`.
  { everyMs: 2000, streamMs: 10_000, requestBytes: 32, replyBytes: 32 },
  // The usage feed.
  { everyMs: 5000, streamMs: Infinity, requestBytes: 0, replyBytes: 260 },
  // The long poll for changes of the backup.
  { everyMs: 15_000, streamMs: 15_000, requestBytes: 90, replyBytes: 30 }
]

export class WireBytes {
  #online: Uint8Array
  #nowMs: () => number
  #sent: Float64Array
  /** Up to when each node's keep-alives have been counted. */
  #countedMs: Float64Array
  #measuredFromMs = Infinity

  constructor(online: Uint8Array, nowMs: () => number) {
    this.#online = online
    this.#nowMs = nowMs
    this.#sent = new Float64Array(online.length)
    this.#countedMs = new Float64Array(online.length)
  }

  /** Begins the measured phase, and discards what was counted before. */
  measure(): void {
    this.#measuredFromMs = this.#nowMs()
    this.#sent.fill(0)
  }

  /** A message on an open stream. The receiver ACKs every second segment, and yamux answers with a window update. */
  message(from: number, to: number, bytes: number, isReceived: boolean, times = 1): void {
    const segments = Math.ceil((bytes + FRAME_BYTES) / SEGMENT_BYTES)
    this.#add(from, times * (bytes + FRAME_BYTES + segments * PACKET_BYTES))
    if (!isReceived) return
    this.#add(to, times * (SIGNAL_BYTES + Math.floor(segments / 2) * PACKET_BYTES))
    // The ACK of the window update.
    this.#add(from, times * PACKET_BYTES)
  }

  /** Opening and closing a stream: each side sends its SYN or ACK frame, negotiates, and sends a FIN. */
  stream(from: number, to: number, times = 1): void {
    const bytes = FRAME_BYTES + (SIGNAL_BYTES + NEGOTIATION_BYTES) + SIGNAL_BYTES + PACKET_BYTES
    this.#add(from, times * bytes)
    this.#add(to, times * bytes)
  }

  /** The further packets of a handshake whose bytes were counted as one message each way. */
  handshake(node: number, peer: number): void {
    this.#add(node, HANDSHAKE_PACKETS_PER_SIDE * PACKET_BYTES)
    this.#add(peer, HANDSHAKE_PACKETS_PER_SIDE * PACKET_BYTES)
  }

  /** Counts the traffic of a lease from `sinceMs` until now. */
  lease(provider: number, requester: number, sinceMs: number): void {
    const ms = this.#measuredSince(sinceMs)
    if (provider === requester) return
    for (const { everyMs, streamMs, requestBytes, replyBytes } of LEASE_TRAFFIC) {
      this.stream(requester, provider, ms / streamMs)
      if (requestBytes > 0) this.message(requester, provider, requestBytes, true, ms / everyMs)
      this.message(provider, requester, replyBytes, true, ms / everyMs)
    }
  }

  /** Counts a node's keep-alives until now. Call it before the node goes online or offline. */
  keepAlive(node: number): void {
    const ms = this.#measuredSince(this.#countedMs[node] as number)
    const connections = Math.min(this.#online.length - 1, MAX_CONNECTIONS)
    if (this.#online[node] === 1) this.#add(node, (connections * KEEP_ALIVE_BYTES * ms) / KEEP_ALIVE_MS)
    this.#countedMs[node] = this.#nowMs()
  }

  record(metrics: Recorder): void {
    for (let node = 0; node < this.#sent.length; node++) {
      this.keepAlive(node)
      metrics.sample('wire_bytes_sent', Math.round(this.#sent[node] as number))
    }
  }

  #measuredSince(sinceMs: number): number {
    return Math.max(0, this.#nowMs() - Math.max(sinceMs, this.#measuredFromMs))
  }

  #add(node: number, bytes: number): void {
    this.#sent[node] = (this.#sent[node] as number) + bytes
  }
}

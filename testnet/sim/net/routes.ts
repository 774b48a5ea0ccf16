/**
 * Routing to nodes behind NAT: direct where hole punching works, and through a relay otherwise. Whether two members of
 * a job can connect follows the same rule as in real nodes (`canMesh`).
 */
import { canMesh } from '../../../protocol/fit/udp.ts'
import { UdpReach } from '../../../protocol/messages/messages.ts'
import { AccessLinks } from './links.ts'
import type { Latency } from './latency.ts'
import { Relays } from './relays.ts'
import type { Traffic } from './traffic.ts'

/**
 * The kinds of UDP reachability: a public address (`open`), a NAT that is easy or hard to hole punch, or no UDP
 * (`none`). `World.udp` holds each node's index into this list.
 */
export const UDP_REACHES = [UdpReach.open, UdpReach.easy, UdpReach.hard, UdpReach.none] as const

/** The maximum fraction of a relay's bandwidth that one pair can use (`node/network/p2p/relay/relay-rate.ts`). */
const PAIR_SHARE = 0.5

/** A tunnel between two members of a job. */
export interface Tunnel {
  isRelayed: boolean
  /** The one-way delay. */
  delayMs: number
}

export interface RoutesOptions {
  /** Each node's index into `UDP_REACHES`. */
  udp: Uint8Array
  /** Each node's relay bandwidth in bytes per ms, or 0 if it is not a relay. */
  relayBytesPerMs: Float64Array
  online: Uint8Array
  latency: Latency
  seed: number
  isCut: (a: number, b: number) => boolean
}

/** The routes between all nodes of a run in which some nodes are behind NAT. */
export class Routes {
  #options: RoutesOptions
  #relays: Relays
  /** The relays' forwarding queues, which serve one message at a time. */
  #forwardingLinks: AccessLinks
  #canConnectByReach: boolean[]

  constructor(options: RoutesOptions) {
    this.#options = options
    const { udp, relayBytesPerMs, online, seed } = options
    const relays = Int32Array.from(udp.keys()).filter((node) => udp[node] === 0 && (relayBytesPerMs[node] ?? 0) > 0)
    this.#relays = new Relays(relays, online, seed)
    this.#forwardingLinks = new AccessLinks(new Float64Array(udp.length).fill(Infinity), relayBytesPerMs)
    this.#canConnectByReach = UDP_REACHES.flatMap((a) => UDP_REACHES.map((b) => canMesh({ udp: a }, { udp: b })))
  }

  /** Whether a node can open a connection to another one that is online. */
  canDial(from: number, to: number, nowMs: number): boolean {
    return this.#isPublic(to) || this.#firstUsableRelay(from, to, to, nowMs) !== undefined
  }

  /**
   * The relay that a message goes through: -1 if it needs none, or undefined if none is available.
   * @param isReply whether the message reuses a connection that the receiver opened
   */
  relayFor(from: number, to: number, traffic: Traffic, isReply: boolean, nowMs: number): number | undefined {
    if (this.#isPublic(to) || (isReply && this.#isPublic(from))) return -1
    if (traffic === 'data' && !this.#isPublic(from) && this.#canConnectDirectly(from, to)) return -1
    const relay =
      this.#firstUsableRelay(from, to, to, nowMs) ??
      (isReply ? this.#firstUsableRelay(from, to, from, nowMs) : undefined)
    return relay === from ? -1 : relay
  }

  /**
   * The delays from now until a message reaches the relay (`arrivedMs`) and until the relay has forwarded it
   * (`passedMs`).
   */
  forwardingDelays(relay: number, from: number, bytes: number, nowMs: number): { arrivedMs: number; passedMs: number } {
    const arrivedMs = this.#options.latency.delayMs(from, relay)
    const passedMs = this.#forwardingLinks.send(from, relay, bytes, nowMs, arrivedMs) - nowMs
    const pairMs = bytes / ((this.#options.relayBytesPerMs[relay] as number) * PAIR_SHARE)
    return { arrivedMs, passedMs: Math.max(passedMs, arrivedMs + pairMs) }
  }

  /** The tunnel between two members of a job, or undefined if they cannot connect. */
  tunnel(a: number, b: number, nowMs: number): Tunnel | undefined {
    const { udp, latency } = this.#options
    if (this.#canConnectDirectly(a, b)) return { isRelayed: false, delayMs: latency.delayMs(a, b) }
    const relays = new Set([a, b].flatMap((node) => this.#usableRelays(a, b, node, nowMs)))
    const udpReports = [a, b].map((node) => ({
      udp: UDP_REACHES[udp[node] as number] as UdpReach,
      relays: relays.size
    }))
    if (!canMesh(udpReports[0] as (typeof udpReports)[number], udpReports[1] as (typeof udpReports)[number]))
      return undefined
    const delays = [...relays].map((relay) => latency.delayMs(a, relay) + latency.delayMs(relay, b))
    return { isRelayed: true, delayMs: Math.min(...delays) }
  }

  #isPublic(node: number): boolean {
    return this.#options.udp[node] === 0
  }

  #canConnectDirectly(a: number, b: number): boolean {
    const { udp } = this.#options
    return this.#canConnectByReach[(udp[a] as number) * UDP_REACHES.length + (udp[b] as number)] as boolean
  }

  /** The first relay on which `relayClient` has a reservation, and which both ends can reach. */
  #firstUsableRelay(from: number, to: number, relayClient: number, nowMs: number): number | undefined {
    return this.#usableRelays(from, to, relayClient, nowMs)[0]
  }

  #usableRelays(from: number, to: number, relayClient: number, nowMs: number): number[] {
    const { isCut } = this.#options
    return this.#relays.of(relayClient, nowMs).filter((relay) => !isCut(from, relay) && !isCut(relay, to))
  }
}

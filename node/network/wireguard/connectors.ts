/**
 * How the device of this member reaches another one. `JobMesh` has a way for each peer: `PathWay` if the peer answers
 * pings, `AddressWay` if it is of an older version, which does not.
 */
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import type { TunnelPeer } from '../../machine/privileged/verbs.ts'
import type { JobPaths } from '../paths/job-paths.ts'
import { SAFE_TUNNEL_MTU } from '../paths/path-mtu.ts'
import { endpointKey } from '../paths/prober.ts'
import type { PairView } from '../paths/view.ts'
import { kindOf } from './endpoints.ts'

export interface Connector {
  /** What the device has to know, besides the peer's keys. Undefined if there is no address to send to. */
  device: () => Pick<TunnelPeer, 'endpoint' | 'path' | 'handshake'> | undefined
  /**
   * Called again and again while no packet has come from the peer. Tries something else if it is time.
   * @returns whether the device has to be told
   */
  retry: (now: number) => boolean
  /** When the last attempt began. Soon after it, an answer is likely. */
  readonly triedAt: number
  /** What people are told. */
  view: (isUp: boolean) => Omit<PairView, 'peer' | 'state'>
}

/** How long a handshake may take before something else is tried, ms. WireGuard itself repeats one only after 5 s. */
const HANDSHAKE_MS = 1_000

/**
 * How long the other side waits for the initiator before it initiates too, ms. By then a handshake to the first address
 * is over, and the next one to the second address has begun.
 */
const RESPONDER_MS = 1_500

/**
 * The peer's addresses are tried with one handshake after the other. The side that waits learns the initiator's endpoint
 * from the first authenticated packet. If none arrives, it initiates too: a router in front of it lets only its own
 * packets out.
 */
export class LegacyConnector implements Connector {
  readonly #candidates: readonly Endpoint[]
  /** Whether this side initiates handshakes now. */
  #isInitiating: boolean
  /** How many addresses did not answer. */
  #tried = 0
  triedAt = performance.now()

  /** @param candidates the peer's addresses that may be tried */
  constructor(candidates: readonly Endpoint[], initiate: boolean) {
    this.#candidates = candidates
    this.#isInitiating = initiate
  }

  device(): { endpoint?: Endpoint } {
    const endpoint = this.#isInitiating ? this.#candidates[this.#tried % this.#candidates.length] : undefined
    return endpoint === undefined ? {} : { endpoint }
  }

  retry(now: number): boolean {
    const isLate = now - this.triedAt > (this.#isInitiating ? HANDSHAKE_MS : RESPONDER_MS)
    if (!isLate || this.#candidates.length <= (this.#isInitiating ? 1 : 0)) return false
    if (this.#isInitiating) this.#tried++
    this.#isInitiating = true
    this.triedAt = now
    return true
  }

  view(isUp: boolean): Omit<PairView, 'peer' | 'state'> {
    const candidates = this.#candidates.map((endpoint) => ({ kind: kindOf(endpoint.address), ...endpoint }))
    const used = isUp && candidates.length > 0 ? { used: this.#tried % candidates.length } : {}
    return { mtu: SAFE_TUNNEL_MTU, ...used, why: 'an older version, which does not answer pings', candidates }
  }
}

/** How long a handshake over a path that has answered may take, besides two round trips, ms. */
const PATH_HANDSHAKE_MS = 150

/** Pings find the path, and this side's part is to start the handshake on it. */
export class ProbingConnector implements Connector {
  readonly #paths: JobPaths
  readonly #peer: string
  readonly #initiate: boolean
  #handshakes = 0
  /** Where the last handshake went, and when another one is due. */
  #handshakeTo = ''
  #retryAt = Infinity
  triedAt = performance.now()

  /** @param paths where the pings to the peer have begun */
  constructor(paths: JobPaths, peer: string, initiate: boolean) {
    this.#paths = paths
    this.#peer = peer
    this.#initiate = initiate
    // The first handshake does not wait for an answer to the pings, which mostly comes from the same address.
    if (initiate) this.#startHandshake(this.triedAt)
  }

  device(): Pick<TunnelPeer, 'path' | 'handshake'> | undefined {
    const path = this.#paths.pathOf(this.#peer)
    return path && { path, ...(this.#initiate ? { handshake: this.#handshakes } : {}) }
  }

  /** Another path is in use. */
  onChoice(): void {
    const now = performance.now()
    this.triedAt = now
    // The handshake that went there may have been lost, because the other side's router was not open yet.
    const graceMs = PATH_HANDSHAKE_MS + 2 * (this.#paths.pair(this.#peer)?.rttMs ?? 0)
    this.#retryAt = this.#address === this.#handshakeTo ? now + graceMs : now
  }

  retry(now: number): boolean {
    if (!this.#initiate || now < this.#retryAt) return false
    this.#startHandshake(now)
    return true
  }

  view(): Omit<PairView, 'peer' | 'state'> {
    return this.#paths.pair(this.#peer)?.view() ?? { mtu: 0, why: '', candidates: [] }
  }

  #startHandshake(now: number): void {
    this.#handshakes++
    this.#handshakeTo = this.#address
    this.#retryAt = now + HANDSHAKE_MS
    this.triedAt = now
  }

  get #address(): string {
    const to = this.#paths.pathOf(this.#peer)?.to
    return to === undefined ? '' : endpointKey(to)
  }
}

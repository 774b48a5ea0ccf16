/**
 * Chooses a peer's endpoint and times its WireGuard handshakes. `JobMesh` uses a `ProbingConnector` for each peer, or a
 * `SequentialConnector` if either side could not open its socket for path probes.
 */
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import type { TunnelPeer } from '../../machine/privileged/verbs.ts'
import type { JobPaths } from '../paths/job-paths.ts'
import { SAFE_TUNNEL_MTU } from '../paths/path-mtu.ts'
import { endpointKey } from '../paths/prober.ts'
import type { PairView } from '../paths/view.ts'
import { kindOf } from './endpoints.ts'

export interface Connector {
  /** The peer's WireGuard configuration, apart from its keys. Undefined if there is no endpoint to send to. */
  device: () => Pick<TunnelPeer, 'endpoint' | 'path' | 'handshake'> | undefined
  /**
   * Polled until the peer's first packet arrives. Starts another attempt if one is due.
   * @returns whether the device must be reconfigured
   */
  retry: (now: number) => boolean
  /** When the last attempt began. A response is most likely soon after it. */
  readonly triedAt: number
  /** The status for display. */
  view: (isUp: boolean) => Omit<PairView, 'peer' | 'state'>
}

/** The handshake timeout. WireGuard itself would retry only after 5 s. */
const HANDSHAKE_TIMEOUT_MS = 1_000

/**
 * How long the responder waits before it initiates too. This falls between the initiator's second and third attempts.
 */
const RESPONDER_WAIT_MS = 1_500

/**
 * Tries the peer's endpoints in sequence, with one handshake each. The responder learns the initiator's endpoint from
 * the first authenticated packet. If none arrives, it initiates too, because its NAT may block inbound packets.
 */
export class SequentialConnector implements Connector {
  readonly #candidates: readonly Endpoint[]
  /** Whether this side initiates handshakes now. */
  #isInitiating: boolean
  /** The number of attempts that got no response. */
  #failedAttempts = 0
  triedAt = performance.now()

  /** @param candidates the peer's addresses that may be tried */
  constructor(candidates: readonly Endpoint[], initiate: boolean) {
    this.#candidates = candidates
    this.#isInitiating = initiate
  }

  device(): { endpoint?: Endpoint } {
    const endpoint = this.#isInitiating ? this.#candidates[this.#failedAttempts % this.#candidates.length] : undefined
    return endpoint === undefined ? {} : { endpoint }
  }

  retry(now: number): boolean {
    const isLate = now - this.triedAt > (this.#isInitiating ? HANDSHAKE_TIMEOUT_MS : RESPONDER_WAIT_MS)
    if (!isLate || this.#candidates.length <= (this.#isInitiating ? 1 : 0)) return false
    if (this.#isInitiating) this.#failedAttempts++
    this.#isInitiating = true
    this.triedAt = now
    return true
  }

  view(isUp: boolean): Omit<PairView, 'peer' | 'state'> {
    const candidates = this.#candidates.map((endpoint) => ({ kind: kindOf(endpoint.address), ...endpoint }))
    const used = isUp && candidates.length > 0 ? { used: this.#failedAttempts % candidates.length } : {}
    return { mtu: SAFE_TUNNEL_MTU, ...used, why: 'one of the two cannot probe paths', candidates }
  }
}

/** The handshake timeout on a path that answers pings, in addition to two RTTs. */
const PATH_HANDSHAKE_MS = 150

/** Starts handshakes on the path that `JobPaths` selects. */
export class ProbingConnector implements Connector {
  readonly #paths: JobPaths
  readonly #peer: string
  readonly #initiate: boolean
  #handshakes = 0
  /** The endpoint of the last handshake, and when the next one is due. */
  #handshakeTo = ''
  #retryAt = Infinity
  triedAt = performance.now()

  /** @param paths must already have this peer open */
  constructor(paths: JobPaths, peer: string, initiate: boolean) {
    this.#paths = paths
    this.#peer = peer
    this.#initiate = initiate
    // Do not wait for a pong: the first candidate is usually the one that answers.
    if (initiate) this.#startHandshake(this.triedAt)
  }

  device(): Pick<TunnelPeer, 'path' | 'handshake'> | undefined {
    const path = this.#paths.pathOf(this.#peer)
    return path && { path, ...(this.#initiate ? { handshake: this.#handshakes } : {}) }
  }

  /** Called when the active path changes. */
  onChoice(): void {
    const now = performance.now()
    this.triedAt = now
    // An earlier handshake to this endpoint may have been dropped before the peer's NAT was open.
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
    this.#retryAt = now + HANDSHAKE_TIMEOUT_MS
    this.triedAt = now
  }

  get #address(): string {
    const to = this.#paths.pathOf(this.#peer)?.to
    return to === undefined ? '' : endpointKey(to)
  }
}

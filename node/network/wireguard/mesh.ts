/**
 * Manages the WireGuard tunnels from this member to the other members of a job. Each peer's allowed IPs are derived
 * from the signed member list, never from the peer's own claims. Only one side of a pair initiates, because
 * simultaneous handshakes get lost.
 *
 * Pings discover and select the best path (`node/network/paths/`). If either side has no socket for them, the
 * peer's endpoints are tried in sequence.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { errorsWith } from '../../../protocol/errors.ts'
import type { PathHints } from '../../../protocol/messages/messages.ts'
import { JobPaths, type JobPathsOptions } from '../paths/job-paths.ts'
import { SAFE_TUNNEL_MTU } from '../paths/path-mtu.ts'
import type { PairView } from '../paths/view.ts'
import type { ConnectionDiagnostics } from '../paths/why-apart.ts'
import { requireAbility } from '../../machine/privileged/abilities.ts'
import type { Privileged, TunnelPeer } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { ProbingConnector, SequentialConnector, type Connector } from './connectors.ts'
import { type Endpoint, kindOf, vetEndpoints, type EndpointRules } from './endpoints.ts'
import { pollMs, Sessions } from './sessions.ts'
import { Queue } from '../../core/queues.ts'

/** The virtual IP of the Ray head in every job. It is routed to whichever member runs the head. */
export const HEAD_ADDRESS = '100.64.255.1'

/** A peer whose paths are probed is reported as unreachable if there is no WireGuard session after this time. */
const UNREACHABLE_MS = 7_000

/** A longer gap between polls means that this process stalled. The excess does not count toward the timeout. */
const MAX_POLL_GAP_MS = 1_000

/** A member's addresses in the job's mesh. */
export interface MemberAddresses {
  ipv4: string
  ipv6: string
}

/** Another member of the job, with the negotiated tunnel parameters. */
export interface MeshPeer extends MemberAddresses, PathHints {
  peer: string
  publicKey: Uint8Array
  presharedKey?: Uint8Array
  /** The endpoints that the peer advertised, not yet validated. `JobMesh` validates them. */
  endpoints: Endpoint[]
  /** Whether this side initiates the handshake. */
  initiate: boolean
  /** Whether the peer runs Ray's head. */
  isHead: boolean
}

export interface MeshOptions {
  privileged: Privileged
  name: JobName
  /** The rules for validating peers' endpoints. */
  vetting: EndpointRules
  /**
   * Called once for each tunnel, when the peer's first authenticated packet has arrived. `ms` is the time since `open`.
   */
  onUp: (peer: string, ms: number) => void
  /** Called if the device fails before the first packet has arrived. */
  onFailed: (peer: string, error: Error) => void
  /** Called if a peer is unreachable, with the likely cause. */
  onApart?: (peer: string, reason: string) => void
  /** Diagnoses why a peer is unreachable. */
  explain?: (facts: Omit<ConnectionDiagnostics, 'view'>) => Promise<string>
  /** Called when the result of `pairs` changes, such as a tunnel's state or path. */
  onChange?: () => void
}

export interface PathOptions extends Pick<JobPathsOptions, 'port' | 'isPublic' | 'relays' | 'askOwnAddress'> {
  /** Whether the host has an IPv6 route, not just an IPv6 address. */
  hasIpv6: boolean
}

/** Thrown if this node can use none of a peer's addresses. */
export class MeshError extends errorsWith('MeshError', 'ERR_MESH_NO_PATH') {}

interface Tunnel {
  spec: MeshPeer
  connector: Connector
  state: PairView['state']
  /** Why the peer is unreachable. */
  problem?: string
  stop: AbortController
}

/**
 * The mesh of one job. Methods may be called concurrently: updates of the WireGuard device are batched and serialized.
 */
export class JobMesh {
  readonly #options: MeshOptions
  readonly #tunnels = new Map<string, Tunnel>()
  readonly #sessions: Sessions
  readonly #updateQueue = new Queue()
  #pendingUpdate: Promise<void> | undefined
  #paths: JobPaths | undefined
  #mtu = SAFE_TUNNEL_MTU

  constructor(options: MeshOptions) {
    this.#options = options
    this.#sessions = new Sessions(options.privileged, options.name)
  }

  /** Enables path discovery for peers that answer pings. Call it before the first `open`. */
  usePaths(options: PathOptions): void {
    const vetting = { ...this.#options.vetting, hasIpv6: options.hasIpv6 }
    this.#paths = new JobPaths({
      ...options,
      mayUse: (endpoint) => vetEndpoints([endpoint], vetting).length === 1,
      kindOf: ({ address }) => kindOf(address),
      apply: (peer) => this.#applyPath(peer),
      onChoice: (peer) => this.#onChoice(peer),
      onMeasured: () => this.#options.onChange?.(),
      onMtu: () => void this.#setMtu().catch(() => {})
    })
  }

  /** Discovers the tunnel's NAT-mapped endpoint, and includes it in future pings. */
  async findOwnAddress(): Promise<Endpoint | undefined> {
    return await this.#paths?.findOwnAddress()
  }

  /** Assigns this member's addresses to the device. The member that runs Ray's head also gets the head's address. */
  join(self: MemberAddresses, isHead: boolean): Promise<void> {
    return this.#options.privileged.assignAddresses(this.#options.name, ownCidrs(self, isHead))
  }

  /**
   * Adds or replaces a peer. Resolves once the device knows it, so that the peer may start its handshake; `onUp`
   * follows later. Rejects with a `MeshError` if this side initiates and none of the peer's addresses can be used.
   */
  async open(spec: MeshPeer): Promise<void> {
    const candidates = vetEndpoints(spec.endpoints, this.#options.vetting)
    const { peer, presharedKey = new Uint8Array(0), initiate } = spec
    // Pings are authenticated with the preshared key.
    const paths = presharedKey.length > 0 && (spec.paths ?? 0) > 0 ? this.#paths : undefined
    if (initiate && candidates.length === 0 && paths === undefined) {
      const advertised = spec.endpoints.map(({ address, port }) => `${address} ${port}`).join(', ')
      throw new MeshError(
        `none of the addresses of ${peer} can be used from here: ${advertised === '' ? 'it gave none' : advertised}`
      )
    }
    this.#tunnels.get(peer)?.stop.abort()
    if (spec.isHead) this.#revokeHeadAddress()
    // The device update runs asynchronously, so it sees the tunnel that is added below.
    const applied = paths?.open({ ...spec, presharedKey, endpoints: candidates }) ?? this.#apply()
    const connector =
      paths === undefined ? new SequentialConnector(candidates, initiate) : new ProbingConnector(paths, peer, initiate)
    const tunnel: Tunnel = { spec, connector, state: 'searching', stop: new AbortController() }
    this.#tunnels.set(peer, tunnel)
    const openedAt = performance.now()
    await applied
    void this.#watch(tunnel, openedAt)
  }

  /** Removes a peer from the device. */
  async close(peer: string): Promise<void> {
    const tunnel = this.#tunnels.get(peer)
    if (tunnel === undefined) return
    tunnel.stop.abort()
    this.#tunnels.delete(peer)
    this.#paths?.close(peer)
    await this.#apply()
  }

  /** Removes the head's address from all peers, because only the latest head may have it. */
  #revokeHeadAddress(): void {
    for (const tunnel of this.#tunnels.values()) tunnel.spec = { ...tunnel.spec, isHead: false }
  }

  /** The status of each tunnel. */
  pairs(): PairView[] {
    return [...this.#tunnels.values()].map(({ spec: { peer }, connector, state, problem }) => {
      return { peer, state, ...connector.view(state === 'up'), ...(problem === undefined ? {} : { why: problem }) }
    })
  }

  /** The number of bytes received from a peer. Rejects if there is no tunnel to it. */
  async receivedBytes(peer: string): Promise<number> {
    const key = Buffer.from(this.#tunnels.get(peer)?.spec.publicKey ?? [])
    const all = await requireAbility(this.#options.privileged, 'tunnels').peerStats(this.#options.name)
    const stats = all.find(({ publicKey }) => key.equals(publicKey))
    if (stats === undefined) throw new MeshError(`there is no tunnel to ${peer}`)
    return stats.rxBytes
  }

  /** Stops waiting for peers. The network itself is removed by the job's `destroy`. */
  stop(): void {
    for (const { stop } of this.#tunnels.values()) stop.abort()
    this.#tunnels.clear()
    this.#paths?.stop()
  }

  /**
   * Applies the current peers to the device, one update at a time. Calls made during an update are batched into the
   * next one.
   */
  #apply(): Promise<void> {
    this.#pendingUpdate ??= this.#updateQueue.run(async () => {
      this.#pendingUpdate = undefined
      const { privileged, name } = this.#options
      await requireAbility(privileged, 'tunnels').setPeers(name, [...this.#tunnels.values()].flatMap(tunnelPeer))
    })
    return this.#pendingUpdate
  }

  /** Applies a peer's current path, without interrupting an established tunnel. */
  #applyPath(peer: string): Promise<void> {
    const { privileged, name } = this.#options
    const { state, spec } = this.#tunnels.get(peer) ?? {}
    if (state !== 'up' || spec === undefined) return this.#apply()
    return this.#updateQueue.run(async () => {
      const path = this.#paths?.pathOf(peer)
      if (path !== undefined) await requireAbility(privileged, 'tunnels').switchPath(name, spec.publicKey, path)
    })
  }

  /** Polls for a peer's first packet, and retries the handshake until it arrives. */
  async #watch(tunnel: Tunnel, openedAt: number): Promise<void> {
    const { signal } = tunnel.stop
    const { connector, spec } = tunnel
    let polledAt = openedAt
    let waitedMs = 0
    let isOverdue = false
    try {
      while (!signal.aborted) {
        const isUp = await this.#sessions.has(spec.publicKey)
        const now = performance.now()
        waitedMs += Math.min(now - polledAt, MAX_POLL_GAP_MS)
        polledAt = now
        if (signal.aborted) return
        if (isUp) {
          this.#setState(tunnel, 'up')
          return this.#options.onUp(spec.peer, now - openedAt)
        }
        if (connector instanceof ProbingConnector && waitedMs > UNREACHABLE_MS && !isOverdue) {
          isOverdue = true
          if (await this.#tryMarkFailed(tunnel)) return
        }
        if (connector.retry(now)) await this.#apply()
        await delay(pollMs(now - connector.triedAt))
      }
    } catch (error) {
      if (!signal.aborted) this.#options.onFailed(spec.peer, error as Error)
    }
  }

  /** The device has one MTU, so use the minimum over all peers. One that is not probed gets the safe MTU. */
  async #setMtu(): Promise<void> {
    const tunnels = [...this.#tunnels.values()]
    const mtus = tunnels.map(({ spec }) => this.#paths?.pair(spec.peer)?.mtu ?? SAFE_TUNNEL_MTU)
    const mtu = Math.min(...mtus)
    if (mtu === this.#mtu || tunnels.length === 0) return
    this.#mtu = mtu
    await requireAbility(this.#options.privileged, 'tunnels').setMtu(this.#options.name, mtu)
    this.#options.onChange?.()
  }

  #setState(tunnel: Tunnel, state: PairView['state']): void {
    tunnel.state = state
    this.#options.onChange?.()
  }

  /** Handles a change of the active path. If the tunnel is not up yet, the handshake moves to the new path. */
  #onChoice(peer: string): void {
    const tunnel = this.#tunnels.get(peer)
    if (!(tunnel?.connector instanceof ProbingConnector)) return
    void this.#setMtu().catch(() => {})
    if (tunnel.state !== 'searching') return this.#options.onChange?.()
    tunnel.connector.onChoice()
    if (!tunnel.connector.retry(performance.now())) return
    this.#apply().catch((error: unknown) => this.#options.onFailed(peer, error as Error))
  }

  /**
   * Marks a tunnel as failed, and returns whether it did. A responder that finds no local cause keeps waiting instead,
   * and leaves the decision to the initiator or the protocol's deadline.
   */
  async #tryMarkFailed(tunnel: Tunnel): Promise<boolean> {
    const { onApart, explain } = this.#options
    const { peer, initiate: isInitiator } = tunnel.spec
    const { shortlist = [], refusals = [] } = this.#paths?.relays(peer) ?? {}
    const isFound = this.#paths?.pair(peer)?.used !== undefined
    const problem = (await explain?.({ isFound, isInitiator, relays: shortlist.length, refusals })) ?? ''
    if (tunnel.stop.signal.aborted || (problem === '' && !isInitiator)) return false
    tunnel.problem = problem
    this.#setState(tunnel, 'failed')
    onApart?.(peer, problem)
    return true
  }
}

/** The addresses of a member's own device. Their prefixes cover the whole job. */
export function ownCidrs(self: MemberAddresses, isHead: boolean): string[] {
  return [`${self.ipv4}/16`, `${self.ipv6}/64`, ...(isHead ? [`${HEAD_ADDRESS}/32`] : [])]
}

/** The addresses from which packets of a peer are accepted: exactly its own, and the head's if it runs the head. */
export function allowedIps(peer: MemberAddresses, isHead: boolean): string[] {
  return [`${peer.ipv4}/32`, `${peer.ipv6}/128`, ...(isHead ? [`${HEAD_ADDRESS}/32`] : [])]
}

/** A peer's WireGuard configuration. Empty while it has no usable endpoint. */
function tunnelPeer({ spec, connector }: Tunnel): TunnelPeer[] {
  const { publicKey, presharedKey, isHead } = spec
  const device = connector.device()
  if (device === undefined) return []
  return [
    {
      publicKey,
      ...(presharedKey === undefined ? {} : { presharedKey }),
      allowedIps: allowedIps(spec, isHead),
      ...device
    }
  ]
}

/**
 * Path discovery between this member of a job and the others, similar to Tailscale's disco. This member and one other
 * form a pair, with one WireGuard tunnel. Pings find and measure candidate endpoints. `pathOf` returns the endpoint to
 * send a peer's tunnel traffic to, and those to accept it from.
 *
 * An endpoint belongs to one peer at a time, because tunnel traffic is attributed by source address. A peer that
 * answers pings there wins over one that only claims it.
 */
import type { Endpoint, PeerId, RelayPoint } from '../../../protocol/messages/messages.ts'
import type { TunnelPath } from '../../machine/privileged/verbs.ts'
import { type Candidate, Pair } from './pair.ts'
import type { DatagramPort } from './datagram-port.ts'
import { type JoinRelay, PairRelays } from './pair-relays.ts'
import { endpointKey, Prober } from './prober.ts'
import { probeKeys } from './probe-wire.ts'
import type { CandidateKind } from './view.ts'

/** In larger jobs, each pair is pinged less often, so that a member's total ping rate stays constant. */
const FULL_RATE_MEMBERS = 16

/** Minimum interval between recovery attempts for an unresponsive path. */
const RECOVERY_INTERVAL_MS = 2_000

/** A placeholder for validating a relay's address before the relay has allocated a port. */
const PLACEHOLDER_RELAY_PORT = 51_820

/** Another member, with the endpoints and relays that it advertised. */
export interface PathPeer {
  peer: PeerId
  presharedKey: Uint8Array
  /** Whether this side initiates the tunnel. */
  initiate: boolean
  endpoints: Endpoint[]
  relays?: RelayPoint[]
}

/** The relays that this member can use. */
export interface RelayOptions {
  self: PeerId
  /** The relays that this member advertised to the others. */
  own: RelayPoint[]
  /** Returns the currently available relays. */
  find: () => RelayPoint[]
  join: JoinRelay
  /** Whether this member is behind a hard (symmetric) NAT. */
  isHard: boolean
}

export interface JobPathsOptions {
  /** A socket that shares the tunnel's port. */
  port: DatagramPort
  /** Whether this member has a public address of its own. */
  isPublic: boolean
  /** Whether tunnel traffic may be sent to an endpoint. */
  mayUse: (endpoint: Endpoint) => boolean
  kindOf: (endpoint: Endpoint) => CandidateKind
  /** Reconfigures a peer's tunnel with the current result of `pathOf`. */
  apply: (peer: PeerId) => Promise<void>
  /** Called when a peer's active path is first selected or changes. */
  onChoice?: (peer: PeerId) => void
  /** Called when new path measurements are available. */
  onMeasured?: () => void
  /** Absent if no relays can be used. */
  relays?: RelayOptions
  /** Discovers the tunnel's NAT-mapped endpoint over STUN. Undefined if there is no reply. */
  askOwnAddress?: () => Promise<Endpoint | undefined>
  /** Called when a pair's MTU may have changed. */
  onMtu?: () => void
}

interface PeerPaths {
  pair: Pair
  /** The source of the peer's first ping. */
  heard?: Candidate
  /** The last path passed to the tunnel, as JSON. `applied` resolves once it is in effect. */
  path: string
  applied: Promise<void>
  /** The source endpoints that the tunnel currently accepts for this peer. */
  accepted: Set<string>
  relays: PairRelays | undefined
  /** The earliest time of the next recovery attempt. */
  recoverAt: number
}

export class JobPaths {
  readonly #options: JobPathsOptions
  readonly #prober: Prober
  readonly #remotes = new Map<PeerId, PeerPaths>()
  /** The peer that owns each endpoint. */
  readonly #owners = new Map<string, PeerPaths>()
  #nextStunAt = 0

  constructor(options: JobPathsOptions) {
    this.#options = options
    this.#prober = new Prober(options.port, options.isPublic)
  }

  /** Starts pinging a peer's endpoints and answering its pings. Resolves once the tunnel is configured for the peer. */
  async open(spec: PathPeer): Promise<void> {
    const { peer, presharedKey, initiate, endpoints } = spec
    this.close(peer)
    const pair = new Pair({
      peer,
      ping: (to, onPong, bytes) => this.#prober.ping(peer, to, onPong, bytes),
      onAnswer: ({ key }) => {
        this.#claim(remote, key, true)
        this.#apply(remote).catch(() => {})
      },
      onChoice: () => {
        this.#apply(remote).catch(() => {})
        this.#options.onChoice?.(peer)
      },
      onDropped: ({ key }) => {
        if (this.#owners.get(key) === remote) this.#owners.delete(key)
      },
      onMtu: () => this.#options.onMtu?.(),
      onUnresponsive: () => void this.#onUnresponsive(remote),
      intervalFactor: () => Math.max(1, this.#remotes.size / FULL_RATE_MEMBERS)
    })
    const remote: PeerPaths = {
      pair,
      path: '',
      applied: Promise.resolve(),
      accepted: new Set(),
      relays: this.#createPairRelays(pair, spec),
      recoverAt: performance.now() + RECOVERY_INTERVAL_MS
    }
    this.#remotes.set(peer, remote)
    this.#prober.add(
      peer,
      probeKeys(presharedKey, initiate),
      (from, reportedEndpoint) => this.#onPing(remote, from, reportedEndpoint),
      (advertised) => remote.relays?.onPeerRelays(this.#usableRelays(advertised))
    )
    const { isPublic, relays, kindOf, mayUse } = this.#options
    const usable = endpoints.filter(mayUse)
    for (const endpoint of usable) {
      pair.add(endpoint, kindOf(endpoint))
      this.#claim(remote, endpointKey(endpoint), false)
    }
    const isDirectUnlikely =
      !isPublic && (relays?.isHard === true || usable.every((endpoint) => kindOf(endpoint) === 'lan'))
    remote.relays?.start(!isDirectUnlikely)
    await this.#apply(remote)
  }

  /** Discovers the tunnel's NAT-mapped endpoint, and includes it in future pings. */
  async findOwnAddress(): Promise<Endpoint | undefined> {
    const mappedEndpoint = await this.#options.askOwnAddress?.()
    if (mappedEndpoint !== undefined) this.#prober.own = mappedEndpoint
    return mappedEndpoint
  }

  close(peer: PeerId): void {
    const remote = this.#remotes.get(peer)
    if (remote === undefined) return
    remote.pair.stop()
    remote.relays?.close()
    this.#prober.remove(peer)
    this.#remotes.delete(peer)
    for (const [key, owner] of this.#owners) if (owner === remote) this.#owners.delete(key)
  }

  stop(): void {
    for (const peer of [...this.#remotes.keys()]) this.close(peer)
    this.#prober.close()
  }

  pair(peer: PeerId): Pair | undefined {
    return this.#remotes.get(peer)?.pair
  }

  /** The relays between this member and a peer. */
  relays(peer: PeerId): PairRelays | undefined {
    return this.#remotes.get(peer)?.relays
  }

  /**
   * A peer's destination endpoint and accepted source endpoints. Until a pong arrives, the destination is the source of
   * its first ping, or else its first advertised endpoint. Undefined if other peers own all its endpoints.
   */
  pathOf(peer: PeerId): TunnelPath | undefined {
    const remote = this.#remotes.get(peer)
    if (remote === undefined) return undefined
    const { pair, heard } = remote
    const ownedCandidates = pair.candidates.filter(({ key }) => this.#owners.get(key) === remote)
    const to =
      [pair.used, heard, ownedCandidates[0]].find((one) => one !== undefined && ownedCandidates.includes(one)) ??
      pair.used
    return to && { to: toEndpoint(to), candidates: ownedCandidates.map(toEndpoint) }
  }

  /**
   * Handles a ping. A pong signals that the tunnel accepts this endpoint, so it is delayed until the tunnel is
   * reconfigured.
   */
  #onPing(remote: PeerPaths, from: Endpoint, reportedEndpoint: Endpoint | undefined): Promise<void> | undefined {
    const { pair, accepted } = remote
    // With NAT on both sides, a ping from a new endpoint is filtered. A relayed ping can still report that endpoint.
    if (reportedEndpoint !== undefined && !pair.has(reportedEndpoint) && this.#options.mayUse(reportedEndpoint))
      pair.learn(reportedEndpoint, this.#options.kindOf(reportedEndpoint))
    const key = endpointKey(from)
    if (accepted.has(key) && (pair.used ?? remote.heard) !== undefined) return undefined
    if (!this.#options.mayUse(from)) throw new Error(`no tunnel may go to ${key}`)
    const candidate = pair.learn(from, this.#options.kindOf(from))
    // If another peer owns the endpoint, this peer must first answer a ping there. Its next ping then gets a pong.
    if (candidate === undefined || !this.#claim(remote, key, false)) throw new Error(`${key} is not used`)
    if (remote.heard === undefined) pair.onFirstPing()
    remote.heard ??= candidate
    return this.#apply(remote)
  }

  #createPairRelays(pair: Pair, { peer, relays: advertised = [] }: PathPeer): PairRelays | undefined {
    const { relays, port, isPublic, onMeasured } = this.#options
    if (relays === undefined) return undefined
    return new PairRelays({
      ...relays,
      theirs: this.#usableRelays(advertised),
      pair,
      port,
      isPublic,
      onJoined: (allocation, label) => void pair.add(allocation, 'relay', label),
      onReview: (ownRelays) => {
        if (pair.used !== undefined) this.#prober.sendRelays(peer, pair.used, ownRelays)
        onMeasured?.()
      }
    })
  }

  /**
   * Filters out relays with a forbidden address. They are validated like endpoints, or a peer could direct datagrams to
   * any host.
   */
  #usableRelays(advertised: readonly RelayPoint[]): RelayPoint[] {
    return advertised.filter(({ address }) => this.#options.mayUse({ address, port: PLACEHOLDER_RELAY_PORT }))
  }

  /**
   * Tries to recover when no path responds. A relay may have died or the NAT's address may have changed, so this joins
   * another relay, rebinds the others, and rediscovers the mapped endpoint.
   */
  async #onUnresponsive(remote: PeerPaths): Promise<void> {
    const { relays } = remote
    const now = performance.now()
    if (now < remote.recoverAt) return
    remote.recoverAt = now + RECOVERY_INTERVAL_MS
    relays?.onUnresponsive()
    if (now < this.#nextStunAt) return
    this.#nextStunAt = now + RECOVERY_INTERVAL_MS
    await this.findOwnAddress()
  }

  /** Assigns an endpoint to a peer. Taking it from another peer requires a pong from that endpoint. */
  #claim(remote: PeerPaths, key: string, hasPong: boolean): boolean {
    const owner = this.#owners.get(key)
    if (owner !== undefined && owner !== remote) {
      if (!hasPong) return false
      owner.accepted.delete(key)
    }
    this.#owners.set(key, remote)
    return true
  }

  /** Resolves once the tunnel uses the peer's current path. */
  #apply(remote: PeerPaths): Promise<void> {
    const path = this.pathOf(remote.pair.peer)
    const text = JSON.stringify(path)
    if (path === undefined || text === remote.path) return remote.applied
    remote.path = text
    remote.applied = this.#options.apply(remote.pair.peer).then(
      () => {
        remote.accepted = new Set(path.candidates.map(endpointKey))
      },
      (error: unknown) => {
        remote.path = ''
        throw error
      }
    )
    return remote.applied
  }
}

function toEndpoint({ address, port }: Endpoint): Endpoint {
  return { address, port }
}

/**
 * The ways from this member of a job to the others. Pings find and measure them, and `pathOf` says where the tunnel's
 * datagrams to a peer go and from where its datagrams may come.
 *
 * An address belongs to one peer at a time, because WireGuard tells peers apart by their addresses. A peer that answers
 * at an address takes it from one that only claims it.
 */
import type { Endpoint, PeerId, RelayPoint } from '../../../protocol/messages/messages.ts'
import type { TunnelPath } from '../../machine/privileged/verbs.ts'
import { type Candidate, Pair } from './pair.ts'
import type { DatagramPort } from './datagram-port.ts'
import { type JoinRelay, PairRelays } from './pair-relays.ts'
import { endpointKey, Prober } from './prober.ts'
import { probeKeys } from './probe-wire.ts'
import type { CandidateKind } from './view.ts'

/** With more members than this, each pair is pinged less often, so that a member sends as many pings as before. */
const FULL_RATE_MEMBERS = 16

/** How often something is done about a silent path, ms. */
const RECOVERY_INTERVAL_MS = 2_000

/** Stands for the port that a relay will choose when its address is checked. */
const RELAY_PORT = 51_820

/** Another member, and what it says of itself. */
export interface PathPeer {
  peer: PeerId
  presharedKey: Uint8Array
  /** Whether this side initiates the tunnel. */
  initiate: boolean
  /** Its addresses. */
  endpoints: Endpoint[]
  /** Relays that it can use. */
  relays?: RelayPoint[]
}

/** The relays that this member can use. */
export interface RelayOptions {
  self: PeerId
  /** The relays that this member has named to the others. */
  own: RelayPoint[]
  /** Those that it can use by now. */
  find: () => RelayPoint[]
  join: JoinRelay
  /** Whether the router here shows each peer another port. */
  isHard: boolean
}

/** Options of `JobPaths`. */
export interface JobPathsOptions {
  /** A socket that shares the tunnel's port. */
  port: DatagramPort
  /** Whether this member has a public address of its own. */
  isPublic: boolean
  /** Whether a tunnel may go to an address. */
  mayUse: (endpoint: Endpoint) => boolean
  /** What kind of address it is. */
  kindOf: (endpoint: Endpoint) => CandidateKind
  /** Brings the tunnel to a peer up to date with `pathOf`. */
  apply: (peer: PeerId) => Promise<void>
  /** Another path is in use, or the first one. */
  onChoice?: (peer: PeerId) => void
  /** There are new figures of the paths to a peer. */
  onMeasured?: () => void
  /** Absent if no relays can be used. */
  relays?: RelayOptions
  /** Asks at which address others see this member's tunnel. Undefined if nobody answers. */
  askOwnAddress?: () => Promise<Endpoint | undefined>
  /** The MTU of a pair may have changed. */
  onMtu?: () => void
}

/** One peer, and what the tunnel knows of it. */
interface PeerPaths {
  pair: Pair
  /** The address from which it was heard first. */
  heard?: Candidate
  /** The path that the tunnel has or is getting, as text, and when it has it. */
  path: string
  applied: Promise<void>
  /** Addresses from which the tunnel accepts its datagrams by now. */
  accepted: Set<string>
  relays: PairRelays | undefined
  /** When the next thing is done about a silent path. */
  recoverAt: number
}

/** The ways from this member to the others. */
export class JobPaths {
  readonly #options: JobPathsOptions
  readonly #prober: Prober
  readonly #remotes = new Map<PeerId, PeerPaths>()
  /** Whose an address is. */
  readonly #owners = new Map<string, PeerPaths>()
  #askAgainAt = 0

  constructor(options: JobPathsOptions) {
    this.#options = options
    this.#prober = new Prober(options.port, options.isPublic)
  }

  /** Begins to ping a peer's addresses, and answers its pings. Resolves once the tunnel knows the peer. */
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
      relays: this.#relaysTo(pair, spec),
      recoverAt: performance.now() + RECOVERY_INTERVAL_MS
    }
    this.#remotes.set(peer, remote)
    this.#prober.add(
      peer,
      probeKeys(presharedKey, initiate),
      (from, own) => this.#onPing(remote, from, own),
      (named) => remote.relays?.onTold(this.#usable(named))
    )
    const { isPublic, relays, kindOf, mayUse } = this.#options
    const usable = endpoints.filter(mayUse)
    for (const endpoint of usable) {
      pair.add(endpoint, kindOf(endpoint))
      this.#claim(remote, endpointKey(endpoint), false)
    }
    const isDirectUnlikely =
      !isPublic && (relays?.isHard === true || usable.every((endpoint) => kindOf(endpoint) === 'lan'))
    remote.relays?.begin(!isDirectUnlikely)
    await this.#apply(remote)
  }

  /** Asks at which address others see this member's tunnel. From then on the pings tell it. */
  async findOwnAddress(): Promise<Endpoint | undefined> {
    const own = await this.#options.askOwnAddress?.()
    if (own !== undefined) this.#prober.own = own
    return own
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
   * Where the datagrams to a peer go, and from where its datagrams may come. As long as nothing has answered, they go to
   * the address from which it was heard, or to the first that it names. Undefined if other peers have all its addresses.
   */
  pathOf(peer: PeerId): TunnelPath | undefined {
    const remote = this.#remotes.get(peer)
    if (remote === undefined) return undefined
    const { pair, heard } = remote
    const own = pair.candidates.filter(({ key }) => this.#owners.get(key) === remote)
    const to = [pair.used, heard, own[0]].find((one) => one !== undefined && own.includes(one)) ?? pair.used
    return to && { to: plain(to), candidates: own.map(plain) }
  }

  /** The pong tells the peer that the tunnel works from this address and back, so it waits until that is true. */
  #onPing(remote: PeerPaths, from: Endpoint, own: Endpoint | undefined): Promise<void> | undefined {
    const { pair, accepted } = remote
    // Two routers that let only answers in never hear each other's new address, but over a relay they can be told.
    if (own !== undefined && !pair.has(own) && this.#options.mayUse(own)) pair.learn(own, this.#options.kindOf(own))
    const key = endpointKey(from)
    if (accepted.has(key) && (pair.used ?? remote.heard) !== undefined) return undefined
    if (!this.#options.mayUse(from)) throw new Error(`no tunnel may go to ${key}`)
    const candidate = pair.learn(from, this.#options.kindOf(from))
    // An address of another peer changes hands if this one also answers there. Then its next ping gets a pong.
    if (candidate === undefined || !this.#claim(remote, key, false)) throw new Error(`${key} is not used`)
    if (remote.heard === undefined) pair.onHeard()
    remote.heard ??= candidate
    return this.#apply(remote)
  }

  #relaysTo(pair: Pair, { peer, relays: named = [] }: PathPeer): PairRelays | undefined {
    const { relays, port, isPublic, onMeasured } = this.#options
    if (relays === undefined) return undefined
    return new PairRelays({
      ...relays,
      theirs: this.#usable(named),
      pair,
      port,
      isPublic,
      onJoined: (allocation, label) => void pair.add(allocation, 'relay', label),
      onReview: (own) => {
        if (pair.used !== undefined) this.#prober.tellRelays(peer, pair.used, own)
        onMeasured?.()
      }
    })
  }

  /** Datagrams go to relays too, to a port that they choose. So a peer cannot name just any address as a relay's. */
  #usable(named: readonly RelayPoint[]): RelayPoint[] {
    return named.filter(({ address }) => this.#options.mayUse({ address, port: RELAY_PORT }))
  }

  /**
   * The path in use is silent, or none was found. Besides a cut line, that can be a relay that has died, or a router that
   * has got another address. Then relays and peers have to know this member's new one.
   */
  async #onUnresponsive(remote: PeerPaths): Promise<void> {
    const { relays } = remote
    const now = performance.now()
    if (now < remote.recoverAt) return
    remote.recoverAt = now + RECOVERY_INTERVAL_MS
    relays?.onSilence()
    if (now < this.#askAgainAt) return
    this.#askAgainAt = now + RECOVERY_INTERVAL_MS
    await this.findOwnAddress()
  }

  /** Gives an address to a peer, unless another one has more right to it. */
  #claim(remote: PeerPaths, key: string, hasAnswered: boolean): boolean {
    const owner = this.#owners.get(key)
    if (owner !== undefined && owner !== remote) {
      if (!hasAnswered) return false
      owner.accepted.delete(key)
    }
    this.#owners.set(key, remote)
    return true
  }

  /** Resolves once the tunnel has the peer's present path. */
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

function plain({ address, port }: Endpoint): Endpoint {
  return { address, port }
}

/**
 * Tracks this node's reachability, and requests port mappings if it is behind NAT. Once the status is stable, reports
 * it to the user in one line.
 */
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../core/given.ts'
import type { Config } from '../../core/config/index.ts'
import { CONFIG_TABLE } from '../../core/config/table.ts'
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { PublicDht } from '../../network/p2p/public-dht/public-dht.ts'
import type { PortMapper, PortMappingView } from '../../network/p2p/port-mapping/port-mapper.ts'
import { describeReach, type ReachView } from '../../network/reach.ts'
import { ReachKind } from '../../network/reach-kind.ts'

const POLL_MS = 1000
/** A status is stable after this many consecutive polls. */
const SETTLED_POLLS = 3
/**
 * The polls needed for statuses that are often transient after startup, while address and relay discovery still run.
 */
const TRANSIENT_POLLS = 15
/** The factor by which polling slows down once the status is stable. */
const SETTLED_SLOWDOWN = 10
const TRANSIENT_KINDS: readonly ReachKind[] = [ReachKind.unknown, ReachKind.local, ReachKind.unreached]

export interface ReachWatchOptions {
  config: Pick<Config, 'bootstrap' | 'listen' | 'mapPorts' | 'meshPorts' | 'network' | 'offer' | 'profile'>
  /** Whether the network is private, so that an address alone is not enough to join. */
  isClosed?: boolean
  p2p: Pick<P2p, 'reach' | 'peers' | 'joinAddresses' | 'forwarded'>
  /** Announces this node as a bootstrap node while it is publicly reachable. */
  publicDht?: Pick<PublicDht, 'announce' | 'view'> | undefined
  /** The file that records the port mappings. */
  file: string
  emit: (event: SwarmEvent) => void
  /** @default 1000 */
  pollMs?: number
}

export class ReachWatch {
  #options: ReachWatchOptions
  #timer: NodeJS.Timeout | undefined
  #mapper: PortMapper | undefined
  #hasRequestedMeshPort = false
  #mapperLoading: Promise<PortMapper> | undefined
  /** The public address at the last mapping request. */
  #lastPublicAddress: string | undefined
  /** The mapped address that was announced to peers. */
  #announcedAddress = ''
  #reported: { kind: ReachKind | undefined; joinLine: string } = { kind: undefined, joinLine: '' }
  #statusStreak: { kind: ReachKind; polls: number } = { kind: ReachKind.unknown, polls: 0 }

  constructor(options: ReachWatchOptions) {
    this.#options = options
  }

  start(): void {
    // Startup prints the initial status itself.
    this.#reported = { kind: this.view().kind, joinLine: this.joinLine() }
    this.#pollIn(this.#options.pollMs ?? POLL_MS)
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer)
    await (await this.#mapperLoading)?.stop()
  }

  view(): ReachView {
    const reach = this.#options.p2p.reach()
    const connectedPeers = this.#options.p2p.peers().filter(({ connected }) => connected).length
    const facts = {
      ...reach,
      connectedPeers,
      ...omitUndefined({ forwardedPort: this.#forwardedEndpoint()?.port, publicDht: this.#options.publicDht?.view() })
    }
    return { ...reach, ...describeReach(facts), ...omitUndefined({ router: this.#mappingStatus() }) }
  }

  /**
   * The port mapping status. If peers observe an address other than the router's external one, this is a double NAT.
   */
  #mappingStatus(): PortMappingView | undefined {
    const view = this.#mapper?.view
    const { seenAs } = this.#options.p2p.reach()
    const isDoubleNat = view?.state === 'works' && seenAs !== undefined && seenAs !== view.externalAddress
    return isDoubleNat ? { ...view, state: 'behind-another' } : view
  }

  /** The public address that the router forwards to this node. */
  #forwardedEndpoint(): Endpoint | undefined {
    const port = this.#tcpPort()
    const isUseless = port === undefined || this.#mappingStatus()?.state === 'behind-another'
    return isUseless ? undefined : this.#mapper?.endpoint('tcp', port)
  }

  /**
   * The command with which others join the network. Empty if the network is private, or no dialable address is known.
   */
  joinLine(): string {
    const { config, p2p, isClosed = false } = this.#options
    if (isClosed) return ''
    // Until it has connected to a peer, a node behind NAT knows only its private address.
    if (config.bootstrap.length > 0 && this.view().kind === ReachKind.unknown) return ''
    const network = config.network === CONFIG_TABLE.network.default ? '' : `SWARM_NETWORK=${config.network} `
    const addresses = p2p.joinAddresses()
    return addresses.length === 0 ? '' : `${network}SWARM_BOOTSTRAP=${addresses.join(',')} ${SUGGESTED_COMMANDS.start}`
  }

  /** Maps a tunnel's UDP port until `closeUdp`. Resolves within a second, with the public endpoint or undefined. */
  async openUdp(port: number): Promise<Endpoint | undefined> {
    if (this.#mapper === undefined || this.#mappingStatus()?.state !== 'works') return undefined
    const opened = this.#mapper.open('udp', port)
    // Ports are allocated in order, so map the next one now: the router can take a second to respond.
    const { first, last } = this.#options.config.meshPorts
    if (first !== last) void this.#mapper.open('udp', port === last ? first : port + 1)
    return await opened
  }

  closeUdp(port: number): void {
    void this.#mapper?.close('udp', port)
  }

  #pollIn(ms: number): void {
    this.#timer = setTimeout(() => this.#poll(), ms).unref()
  }

  #poll(): void {
    const view = this.view()
    if (view.seenAs !== undefined && !view.isPublic) this.#startMapping()
    this.#requestMeshPortMapping()
    this.#announce(view.seenAs)
    this.#announceOnDht(view.isPublic)
    this.#statusStreak = {
      kind: view.kind,
      polls: this.#statusStreak.kind === view.kind ? this.#statusStreak.polls + 1 : 1
    }
    const requiredPolls = TRANSIENT_KINDS.includes(view.kind) ? TRANSIENT_POLLS : SETTLED_POLLS
    const isUndetermined = view.kind === ReachKind.unknown || view.router?.state === 'asking'
    const isSettled = this.#statusStreak.polls >= requiredPolls && !isUndetermined
    this.#pollIn((this.#options.pollMs ?? POLL_MS) * (isSettled ? SETTLED_SLOWDOWN : 1))
    if (
      this.#statusStreak.polls !== requiredPolls ||
      view.kind === this.#reported.kind ||
      view.kind === ReachKind.unknown
    )
      return
    const joinLine = this.joinLine()
    const join = joinLine === this.#reported.joinLine ? {} : { joinLine }
    this.#reported = { kind: view.kind, joinLine }
    this.#options.emit({ event: 'node:reach', kind: view.kind, text: view.text, ...join })
  }

  /**
   * Announces the mapped port. Renews the mapping if the public address has changed, or if the mapping expired while
   * the machine slept.
   */
  #announce(seenAs: string | undefined): void {
    if (this.#mapper === undefined) return
    const endpoint = this.#forwardedEndpoint()
    const address = endpoint === undefined ? '' : `${endpoint.address}:${endpoint.port}`
    const hasNewAddress = seenAs !== undefined && seenAs !== this.#lastPublicAddress
    const hasSlept = address === '' && this.#announcedAddress !== ''
    this.#lastPublicAddress = seenAs ?? this.#lastPublicAddress
    if (hasNewAddress || hasSlept) void this.#mapper.renew()
    if (address === this.#announcedAddress) return
    this.#announcedAddress = address
    this.#options.p2p.forwarded(endpoint)
  }

  /** Testnet nodes always announce themselves: all are reachable, and the first has no peer to confirm that. */
  #announceOnDht(isPublic: boolean): void {
    const { config, p2p, publicDht } = this.#options
    const shouldAnnounce = isPublic || config.profile === 'testnet'
    const port = shouldAnnounce
      ? /^\/(?:ip4|dns4?)\/[^/]+\/tcp\/(\d+)(?:\/p2p\/|$)/.exec(p2p.joinAddresses()[0] ?? '')?.[1]
      : undefined
    publicDht?.announce(port === undefined ? undefined : Number(port))
  }

  /** Runs once. The mapper renews its mappings by itself. */
  #startMapping(): void {
    const port = this.#tcpPort()
    const { config, file, p2p } = this.#options
    if (this.#mapperLoading !== undefined || port === undefined || !config.mapPorts || config.profile !== 'public')
      return
    this.#lastPublicAddress = p2p.reach().seenAs
    this.#mapperLoading = import('../../network/p2p/port-mapping/port-mapper.ts').then(({ PortMapper }) => {
      this.#mapper = new PortMapper({ file })
      void this.#mapper.open('tcp', port)
      // Peers use this UDP port to learn their mapped address (`node/network/paths/stun-client.ts`).
      void this.#mapper.open('udp', port)
      this.#requestMeshPortMapping()
      return this.#mapper
    })
  }

  /**
   * Maps the first of the UDP ports that job tunnels use (`meshPorts`). Runs once, when the machine is first offered,
   * which can be long after startup.
   */
  #requestMeshPortMapping(): void {
    const { config } = this.#options
    if (this.#hasRequestedMeshPort || this.#mapper === undefined || !config.offer) return
    this.#hasRequestedMeshPort = true
    void this.#mapper.open('udp', config.meshPorts.first)
  }

  /** The fixed TCP listen port. Undefined for an ephemeral port, since such a node is not meant to be dialed. */
  #tcpPort(): number | undefined {
    const ports = this.#options.config.listen.map((address) =>
      Number(/^\/ip4\/[^/]+\/tcp\/(\d+)(?:\/p2p\/|$)/.exec(address)?.[1])
    )
    return ports.find((port) => port > 0)
  }
}

/**
 * The network of a lease on this host: its namespace and device, this member's addresses, and a connection to each
 * other member. Together the members form the job's mesh. A connection is a WireGuard tunnel, or libp2p streams as a
 * fallback. The Commit is the requester's signed message that lists the members.
 */
import { BlockList, isIPv6 } from 'node:net'
import type { Effect } from '../../../../protocol/effects.ts'
import {
  type Endpoint,
  type PathHints,
  type PeerId,
  type RelayPoint,
  UdpReach
} from '../../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../../core/shared-work.ts'
import { settleWithin } from '../../../core/waiting.ts'
import { bindUdp } from '../../../network/paths/datagram-port.ts'
import { queryMappedAddress, classifyNat } from '../../../network/paths/stun-client.ts'
import type { JoinRelay } from '../../../network/paths/pair-relays.ts'
import { openProbeSocket, type ProbeSocket } from '../../../network/paths/probe-socket.ts'
import { PATHS_VERSION } from '../../../network/paths/probe-wire.ts'
import type { PairView } from '../../../network/paths/view.ts'
import { type ConnectionDiagnostics, explainNoConnection } from '../../../network/paths/why-apart.ts'
import { PrivilegedError } from '../../../machine/privileged/error.ts'
import type { JobActivity } from '../../../machine/privileged/host/activity.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { type MeshMode, type Side, streamHint, whyStreams } from '../../../network/streams/choice.ts'
import type { Traffic } from '../../../network/streams/framed.ts'
import { StreamMesh } from '../../../network/streams/mesh.ts'
import type { Sessions } from '../../../network/streams/sessions.ts'
import type { OwnAddresses } from '../../../network/wireguard/endpoints.ts'
import { generateWireguardKeys } from '../../../network/wireguard/keys.ts'
import { HEAD_ADDRESS, JobMesh, type MeshOptions } from '../../../network/wireguard/mesh.ts'
import { ownEndpoints } from '../../../network/wireguard/own-endpoints.ts'
import type { MeshPorts } from '../../../network/wireguard/ports.ts'
import type { LeaseContext } from './context.ts'
import { memberAddresses, overlayPrefix } from '../names.ts'
import { byRank } from '../../../../protocol/messages/roster.ts'

type JoinMesh = Extract<Effect, { type: 'joinMesh' }>
type OpenTunnel = Extract<Effect, { type: 'openTunnel' }>

/** NAT traversal services for a job's members, provided by `P2p`. */
export interface NatTraversal {
  /** UDP addresses of public nodes that report a socket's mapped address, like STUN servers. */
  stunServers: () => Endpoint[]
  /** Public nodes that relay tunnels. */
  tunnelRelays: () => RelayPoint[]
  /** This host's UDP reachability. Empty if it is unknown. */
  udp?: () => UdpReach | ''
  /** Returns a function that joins relays, with the signed Commit as proof of membership. */
  relayJoiner?: (commit: Uint8Array) => JoinRelay
  /** Asks the router for a UDP port mapping, which lasts until `returnPort`. */
  forwardPort?: (port: number) => Promise<Endpoint | undefined>
  returnPort?: (port: number) => void
  /** Carries streams over libp2p. */
  sessions?: Sessions
}

export interface LeaseNetworkOptions extends Pick<LeaseContext, 'self' | 'job' | 'name' | 'signal'> {
  privileged: Privileged
  ports: MeshPorts
  meshAddresses: () => OwnAddresses
  /** Absent in tests without NAT traversal. */
  natTraversal?: NatTraversal
  /** Whether members may be added. Default false. */
  mayGrow?: () => boolean
  /** Default: WireGuard alone. */
  meshMode?: MeshMode
  info?: LeaseContext['info']
  onUp: (peer: PeerId) => void
  /** Called when WireGuard found no path to a peer, and streams are tried instead. */
  onReopened?: (peer: PeerId) => void
  /** Called when a peer is unreachable on every path. */
  onApart: (peer: PeerId, reason: string) => void
  /** Called when the path to another member changes. */
  onPairs?: () => void
  onFailed: (error: Error) => void
}

/** The network of one lease. `make` is called once, and the other methods wait for it. */
export class LeaseNetwork {
  #options: LeaseNetworkOptions
  /** Resolves once the device exists. The member list can arrive earlier. */
  #deviceReady = Promise.withResolvers<void>()
  #creating: Promise<number> | undefined
  #mesh: JobMesh
  #meshOptions: MeshOptions & Pick<LeaseNetworkOptions, 'onUp'>
  #mode: MeshMode
  #streams: StreamMesh | undefined
  /** The endpoints and transports that this member has announced. */
  #announced: Side = { endpoints: [] }
  #port: number | undefined
  /** Without WireGuard, this keeps other nodes of the machine from choosing the same port. */
  #reservation: { close: () => void } | undefined
  #probes: ProbeSocket | undefined
  /** The relays that this member has announced. */
  #relays: RelayPoint[] = []
  #joinEffect: JoinMesh | undefined
  /** Members that joined after this one, each with the Commit that authorizes the pair at a relay. */
  #lateMembers = new Map<PeerId, Uint8Array | undefined>()
  #connectedPeers = new Set<PeerId>()
  #connected = Promise.withResolvers<void>()

  constructor(options: LeaseNetworkOptions) {
    this.#options = options
    this.#deviceReady.promise.catch(() => {})
    const { privileged, name, job, meshAddresses, onUp, onApart } = options
    const { onLoopback, hasIpv6 } = meshAddresses()
    this.#mode = options.meshMode ?? { hasWireguard: true, streams: 'never' }
    this.#meshOptions = {
      privileged,
      name,
      vetting: { allowLoopback: onLoopback, hasIpv6, overlay: [overlayPrefix(job)] },
      onUp: (peer: PeerId) => {
        this.#connectedPeers.add(peer)
        this.#checkConnected()
        onUp(peer)
      },
      onApart,
      explain: async (facts) => await this.#whyUnreachable(facts),
      onChange: () => options.onPairs?.(),
      onFailed: (peer, error) => this.failed(peer, new Error(`no tunnel to ${peer}: ${error.message}`))
    }
    this.#mesh = new JobMesh({ ...this.#meshOptions, onApart: (peer, reason) => this.#fallBack(peer, reason) })
  }

  #fallBack(peer: PeerId, reason: string): void {
    if (this.#streams?.has(peer) !== true) return this.#options.onApart(peer, reason)
    this.#options.onReopened?.(peer)
    this.#streams.start(peer)
  }

  /** This member's entry in the signed list, once that is known. */
  get own(): { index: number; name: string } | undefined {
    return this.#joinEffect?.members.find(({ peer }) => peer === this.#options.self)
  }

  /** The latest member of each rank, with their addresses in the mesh. Empty until the list is known. */
  get members(): Array<{ peer: PeerId; name: string; rank: number; address: string }> {
    const { job } = this.#options
    const members = byRank(this.#joinEffect?.members ?? [])
    return members.map(({ peer, index, name }, rank) => {
      const address = memberAddresses(job, peer, index).ipv4
      return { peer, name, rank, address }
    })
  }

  /** Whether this is the attempt's only member, now and later. */
  get isAlone(): boolean {
    return this.members.length === 1 && this.#options.mayGrow?.() !== true
  }

  indexOf(peer: PeerId): number {
    return this.#joinEffect?.members.find((member) => member.peer === peer)?.index ?? 0
  }

  /** The member that has this address in the mesh. */
  peerAt(address: string): PeerId | undefined {
    if (address === HEAD_ADDRESS) return this.#joinEffect?.head
    return this.members.find((member) => member.address === address)?.peer
  }

  /** The members at the other ends of the job's sockets and of all streams so far, with the ports that are known. */
  connections(sockets: JobActivity['sockets']): Array<{ peer: PeerId; ports: number[] }> {
    return (this.#joinEffect?.members ?? []).flatMap(({ peer, index }) => {
      const { ipv4, ipv6 } = memberAddresses(this.#options.job, peer, index)
      const addresses = new BlockList()
      addresses.addAddress(ipv4)
      addresses.addAddress(ipv6, 'ipv6')
      if (peer === this.#joinEffect?.head) addresses.addAddress(HEAD_ADDRESS)
      const own = sockets.filter(({ remoteAddress: at }) => addresses.check(at, isIPv6(at) ? 'ipv6' : 'ipv4'))
      return [
        ...own.map(({ localPort, remotePort }) => ({ peer, ports: [localPort, remotePort] })),
        ...[...(this.#streams?.ports.get(peer) ?? [])].map((port) => ({ peer, ports: [port] }))
      ]
    })
  }

  /** How this member reaches the others. */
  pairs(): PairView[] {
    return [...this.#mesh.pairs(), ...(this.#streams?.pairs() ?? [])]
  }

  /** The traffic carried over streams. Undefined until a connection uses them. */
  get streamed(): Traffic | undefined {
    return this.#streams?.traffic
  }

  async receivedBytes(peer: PeerId): Promise<number> {
    return this.#streams?.receivedBytes(peer) ?? (await this.#mesh.receivedBytes(peer))
  }

  /** Creates the namespace and device. Returns what the other members need for their tunnels. */
  async make(): Promise<{ publicKey: Uint8Array; endpoints: Endpoint[] } & PathHints> {
    const { privateKey, publicKey } = generateWireguardKeys()
    this.#creating = this.#create(privateKey)
    this.#creating.then(() => this.#deviceReady.resolve(), this.#deviceReady.reject)
    const listenPort = await this.#creating
    const { meshAddresses, natTraversal } = this.#options
    const own = meshAddresses()
    // A mapped port comes first, because it is reachable even behind a symmetric NAT.
    const natEndpoints =
      this.#mayBeBehindNat && this.#mode.hasWireguard
        ? [natTraversal?.forwardPort?.(listenPort), this.#mesh.findOwnAddress()]
        : []
    const endpoints = await ownEndpoints({ listenPort, own, routed: natEndpoints })
    const hints = this.#probes === undefined ? {} : { paths: PATHS_VERSION, relays: this.#relays }
    this.#announced = { endpoints, ...streamHint(this.#mode, natTraversal?.udp?.()) }
    return { publicKey, ...this.#announced, ...hints }
  }

  /** Makes the network, and returns its port. */
  async #create(privateKey: Uint8Array): Promise<number> {
    const { privileged, name, ports, signal } = this.#options
    return await ports.claim(async (listenPort) => {
      signal.throwIfAborted()
      if (!this.#mode.hasWireguard) {
        this.#reservation = (await bindUdp(listenPort))?.on('error', () => {})
        if (this.#reservation === undefined)
          throw new PrivilegedError('port-in-use', `port ${listenPort} is in use: widen --mesh-ports`)
      }
      await privileged.createNetwork({ name, privateKey, listenPort })
      this.#port = listenPort
      if (this.#mode.hasWireguard) await this.#openProbes()
    })
  }

  /** Opens a socket for path probes on the tunnel's port. Without it, tunnels are opened without probing. */
  async #openProbes(): Promise<void> {
    const { self, privileged, name, meshAddresses, natTraversal, signal } = this.#options
    const { isPublic = false } = meshAddresses()
    const probes = await openProbeSocket(privileged, name)
    if (probes === undefined) return
    const { port, hasIpv6 } = probes
    this.#probes = probes
    this.#relays = natTraversal?.tunnelRelays() ?? []
    this.#mesh.usePaths({
      port,
      hasIpv6,
      isPublic,
      relays: {
        self,
        own: this.#relays,
        find: () => natTraversal?.tunnelRelays() ?? [],
        isHard: this.#hasSymmetricNat,
        join: async (...pair) => await this.#joinRelay(...pair)
      },
      askOwnAddress: async () => {
        // A symmetric NAT maps each destination to another port, so the mapped address is useless to peers.
        const stunServers = this.#mayBeBehindNat && !this.#hasSymmetricNat ? (natTraversal?.stunServers() ?? []) : []
        return await queryMappedAddress(port, stunServers, { signal })
      }
    })
  }

  get #mayBeBehindNat(): boolean {
    const { isPublic = false, onLoopback } = this.#options.meshAddresses()
    return !isPublic && !onLoopback
  }

  /** Whether this host is behind a symmetric (hard) NAT. */
  get #hasSymmetricNat(): boolean {
    return this.#options.natTraversal?.udp?.() === UdpReach.hard
  }

  async #joinRelay(...pair: Parameters<JoinRelay>): ReturnType<JoinRelay> {
    const { relayJoiner } = this.#options.natTraversal ?? {}
    const commit = this.#lateMembers.get(pair[1]) ?? this.#joinEffect?.commit
    if (relayJoiner === undefined || commit === undefined) throw new Error('there is no Commit to show')
    return await relayJoiner(commit)(...pair)
  }

  async #whyUnreachable(facts: Omit<ConnectionDiagnostics, 'view'>): Promise<string> {
    const stunServers = this.#options.natTraversal?.stunServers() ?? []
    const port = this.#probes?.port
    const view =
      port === undefined || stunServers.length === 0 || facts.isFound ? undefined : await classifyNat(port, stunServers)
    return explainNoConnection({ ...facts, view })
  }

  /** Sets this member's addresses in the mesh. */
  async join(effect: JoinMesh): Promise<void> {
    this.#joinEffect = effect
    this.#checkConnected()
    await this.#deviceReady.promise
    const { self, job, natTraversal: { sessions } = {}, signal } = this.#options
    if (this.own === undefined) return
    const own = { ...memberAddresses(job, self, this.own.index), isHead: effect.head === self }
    const assigned = this.#mesh.join(own, own.isHead)
    const onStart = async (peer: PeerId): Promise<void> => void (await Promise.all([assigned, this.#mesh.close(peer)]))
    if (this.#mode.streams !== 'never' && sessions !== undefined && !signal.aborted)
      this.#streams ??= new StreamMesh({
        ...this.#meshOptions,
        self,
        sessions,
        own,
        onStart,
        port: this.#port ?? 0,
        ridesOutOutages: this.#options.info?.()?.ridesOutOutages
      })
    await assigned
  }

  /** Returns the new members. A provider that joins again has a new index. */
  change({ members, commit }: Extract<Effect, { type: 'changeMembers' }>): LeaseNetwork['members'] {
    if (this.#joinEffect === undefined) return []
    const added = members.filter(({ peer, index }) => index !== this.indexOf(peer)).map(({ peer }) => peer)
    for (const peer of added) this.#lateMembers.set(peer, commit)
    this.#joinEffect = { ...this.#joinEffect, members }
    return this.members.filter(({ peer }) => added.includes(peer))
  }

  /**
   * Handles a failed tunnel. One to a replacement member must not end this lease, since the replacement gives up by
   * itself.
   */
  failed(peer: PeerId, error: Error): void {
    if (this.#lateMembers.has(peer)) this.#options.onApart(peer, error.message)
    else this.#options.onFailed(error)
  }

  /** Opens a tunnel or streams. Resolves once the peer may send. */
  async open({ peer: spec }: OpenTunnel): Promise<void> {
    await this.#deviceReady.promise
    const other = { ...spec, ...memberAddresses(this.#options.job, spec.peer, spec.index) }
    const streams = spec.streams === undefined ? undefined : this.#streams
    const why = streams && whyStreams(this.#announced, spec)
    streams?.add(other, why ?? 'WireGuard found no path')
    if (why !== undefined) {
      await streams?.route(spec.peer)
      if (spec.initiate) streams?.start(spec.peer)
    } else if (this.#mode.hasWireguard) await this.#mesh.open(other)
    else this.#options.onApart(spec.peer, 'there is no WireGuard here, and one of the two has no streams')
  }

  async close(peer: PeerId): Promise<void> {
    await this.#deviceReady.promise
    await Promise.all([this.#streams?.close(peer), this.#mesh.close(peer)])
  }

  /** Resolves when a packet has arrived from every other member, or after `timeoutMs`. */
  async connected(timeoutMs: number): Promise<void> {
    await settleWithin(timeoutMs, unlessAborted(this.#connected.promise, this.#options.signal))
  }

  #checkConnected(): void {
    const others = this.#joinEffect?.members.filter(({ peer }) => peer !== this.#options.self)
    if (others?.every(({ peer }) => this.#connectedPeers.has(peer)) === true) this.#connected.resolve()
  }

  /**
   * Stops waiting for peers, and waits for any network creation in progress. The job's `destroy` removes the network.
   */
  async stop(): Promise<void> {
    this.#mesh.stop()
    this.#streams?.stop()
    await this.#creating?.catch(() => {})
    this.#deviceReady.reject(new Error('the lease is over'))
  }

  /** Releases the port. Call it once the device is gone. */
  release(): void {
    if (this.#port !== undefined) {
      this.#options.ports.release(this.#port)
      this.#options.natTraversal?.returnPort?.(this.#port)
    }
    this.#port = undefined
    this.#reservation?.close()
    this.#reservation = undefined
    this.#probes?.close()
    this.#probes = undefined
  }
}

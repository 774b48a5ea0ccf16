/**
 * The network as the rest of the node sees it: envelopes (signed messages), offers by gossip, adverts (providers'
 * signed resource descriptions) in the DHT, and streams. `create-p2p.ts` implements it.
 */
import type * as z from 'zod'
import type { Stream } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { MismatchCount } from '../../../protocol/fit/advert.ts'
import type { Endpoint, RelayPoint } from '../../../protocol/messages/common.ts'
import type { PeerId, Requirements, ResourceAdvert, Signed } from '../../../protocol/messages/messages.ts'
import type { JoiningSchema, PeerSchema, ReachabilitySchema, NatStatusSchema } from '../schema.ts'

/**
 * Each channel has its own protocol, `/swarm/market/1.0.0` or `/swarm/mesh/1.0.0`, and one outbound stream for each
 * peer.
 */
export type Channel = 'market' | 'mesh'

/** The result of checking a received envelope. Gossip validation and bans depend on it. */
export type Verdict = 'accept' | 'ignore' | 'reject'

/** A provider that a lookup has found, with its verified advert. */
export interface Candidate {
  peer: PeerId
  advert: Signed<ResourceAdvert>
}

/** A lookup's candidates, with statistics that explain why a job finds no provider. */
export interface LookupResult {
  candidates: Candidate[]
  /** How many providers the queried DHT nodes knew. If enough match, only those under the job's keys are counted. */
  seen: number
  matched: number
  /** Why the others do not match. Empty if enough do. */
  unfit: MismatchCount[]
  /** The providers whose adverts do not match. Absent if they were not fetched. */
  misfits?: PeerId[]
  /** One error message per DHT node or key that could not be queried. */
  failed: string[]
}

/** A known peer. */
export type PeerView = z.infer<typeof PeerSchema>

/** Whether other nodes can connect to this one, with the supporting observations. */
export type Reachability = z.infer<typeof ReachabilitySchema>

/** The state of bootstrapping. Both fields are absent right after the start. */
export type JoiningView = z.infer<typeof JoiningSchema>

/** This node's NAT status, as far as it is known. */
export type Reach = z.infer<typeof NatStatusSchema>

/** Serves a stream that a peer has opened. */
export type StreamHandler = (stream: Stream, from: PeerId) => Promise<void>

export interface P2p {
  readonly self: PeerId
  /** This node's multiaddrs with `/p2p/<id>`, best first. An invitation also gets a WebSocket address of a relay. */
  addrs(purpose?: 'invitation'): string[]
  /** Public IPv4 addresses of this node's internet connection: its own, or those of its router. */
  publicAddresses(): string[]
  start(): Promise<void>
  stop(): Promise<void>
  /** Sends an envelope. Rejects with `UnreachableError`. */
  send(to: PeerId, channel: Channel, envelope: Uint8Array): Promise<void>
  /** Publishes to all topics with subscribers. Resolves with the number of peers that got it. */
  publish(topics: string[], envelope: Uint8Array): Promise<number>
  /** The connected peers that are subscribed to a topic. */
  subscribers(topic: string): PeerId[]
  /** Replaces the offer topics that this node is subscribed to. */
  subscribe(topics: string[]): void
  /**
   * Sets the handler for envelopes. They have passed the limits for rate and size, but are not opened yet. With `via`
   * gossip, `from` only forwarded the envelope.
   */
  onEnvelope(handler: (envelope: Uint8Array, from: PeerId, via: 'gossip' | 'direct') => Verdict): void
  onPeerDown(handler: (peer: PeerId) => void): void
  /** Calls `handler` when a peer's node has died: it closed its connection, and refuses a new one. */
  onPeerGone(handler: (peer: PeerId) => void): void
  /** Calls `handler` every second for a peer whose messages are overdue, although it or its kernel still responds. */
  onPeerSlow(handler: (peer: PeerId) => void): void
  /**
   * Publishes a signed advert, replacing the previous one. Resolves with the number of nodes that stored it.
   * @param audience the only peers that get it. Without one, it is stored in the DHT
   */
  advertise(advert: Uint8Array, audience?: readonly PeerId[]): Promise<number>
  /**
   * Finds matching providers in the DHT, among remembered ones and among contacts, and verifies their adverts.
   * @param asked providers to leave out of `unfit`, because they are asked directly and give their own reasons
   * @param byPrice whether to return the cheapest instead of a random sample
   */
  lookup(
    needs: Requirements,
    limit: number,
    signal: AbortSignal,
    asked?: readonly PeerId[],
    byPrice?: boolean
  ): Promise<LookupResult>
  /** Remembers addresses of a peer, from a message that it signed. */
  learn(peer: PeerId, addrs: string[]): void
  /** The remembered addresses of a peer. */
  addrsOf(peer: PeerId): Promise<string[]>
  /** Connects to whichever node has this address. */
  dial(address: string, signal: AbortSignal): Promise<PeerId>
  /** Rejects with `UnreachableError`. */
  connect(to: PeerId, signal: AbortSignal): Promise<void>
  /** Estimated number of nodes in the network. */
  networkNodes(): number
  peers(): PeerView[]
  /** The connected peers that need an update, with their versions. */
  readonly outdated: ReadonlyMap<PeerId, string>
  /** A connected peer's subnet, such as `203.0.113.0/24`. Empty if unknown. */
  originOf(peer: PeerId): string
  reachability(): Reachability
  reach(): Reach
  /** Sets the handler that is called when `addrs` or `reach` may have changed. */
  onReach(handler: () => void): void
  /**
   * Announces the public endpoint of a port mapping, or withdraws it if undefined. A router that maps the TCP port also
   * maps the tunnels' UDP ports, so UDP then counts as open.
   */
  forwarded(endpoint: Endpoint | undefined): void
  /** Addresses for others to join through: this node's own if it is public, else those of up to three public nodes. */
  joinAddresses(): string[]
  /** Endpoints of the connected public nodes that report a UDP socket's mapped address. */
  stunServers(): Endpoint[]
  /** Connected public nodes that relay tunnels, the nearest first, with the measured round trip. At most 16. */
  tunnelRelays(): RelayPoint[]
  /** Bootstraps that could not be reached, with the reason. */
  joinFailures(): Array<{ address: string; reason: string }>
  joining(): JoiningView
  /** Opens a stream of `/swarm/job/1.0.0`. */
  openStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
  handleStream(handler: StreamHandler): void
  /** Opens a stream of `/swarm/blob/1.0.0`. */
  openBlobStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
  handleBlobStream(handler: StreamHandler): void
  /** Opens a stream of `/swarm/relay/1.0.0`. */
  openRelayStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
  /** Sets the handler of relay streams. From then on, this node advertises that it relays tunnels. */
  handleRelayStream(handler: StreamHandler): void
  /** Opens a stream of `/swarm/streams/1.0.0`, and returns it with its connection's remote address. */
  openMemberStream(to: PeerId, signal: AbortSignal): Promise<{ stream: Stream; address: Multiaddr | undefined }>
  /** Call it before `start`. */
  handleMemberStream(handler: StreamHandler): void
}

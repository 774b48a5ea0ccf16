/**
 * The network as the rest of the node sees it: envelopes, offers by gossip, adverts in the DHT, and streams.
 * `create-p2p.ts` implements it.
 */
import type { Stream } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { MismatchCount } from '../../../protocol/fit/advert.ts'
import type { Endpoint, RelayPoint, UdpReach } from '../../../protocol/messages/common.ts'
import type { PeerId, Requirements, ResourceAdvert, Signed } from '../../../protocol/messages/messages.ts'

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

/** The result of a lookup, for the plan, and for the explanation if a job finds no provider. */
export interface LookupResult {
  candidates: Candidate[]
  /** Number of providers that any holder knew, and of those that match. If enough match, only under the job's keys. */
  seen: number
  matched: number
  /** Why the others do not match. Empty if enough do. */
  unfit: MismatchCount[]
  /** The providers whose adverts do not match. Absent if they were not fetched. */
  misfits?: PeerId[]
  /** One sentence for each holder or key that could not be asked. */
  failed: string[]
}

/** A peer, as shown to people. Times are wall clock in ms. */
export interface PeerView {
  peer: PeerId
  addrs: string[]
  connected: boolean
  direction?: 'inbound' | 'outbound'
  rttMs?: number
  agent?: string
  lastSeenAt?: number
}

/** Whether other nodes can connect to this one, with the observations that say so. */
export interface Reachability {
  reachable: 'yes' | 'no' | 'unknown'
  evidence: string[]
}

/** How this node got into its network, or how long it has been alone. Both are absent right after the start. */
export interface JoiningView {
  /** The first peer since the node was alone, and the source of its address. Empty: the peer has come to this node. */
  through?: { peer: PeerId; source: string }
  /** No peer is connected. `unanswered` is how many addresses were tried in vain. */
  alone?: { forMs: number; unanswered: number }
}

/** How this node is reached, as far as it is known. */
export interface Reach {
  /** What UDP can do here. Empty until mirrors were asked. */
  udp: UdpReach | ''
  /** The public address that others see, if there is a router in between. */
  seenAs?: string
  /** Whether others can open connections to this node without a relay. */
  isPublic: boolean
  /** Peers through which others connect to this node. */
  relays: PeerId[]
}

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
  /** Replaces the offer topics that this node is subscribed to. */
  subscribe(topics: string[]): void
  /**
   * Sets the handler for envelopes. They have passed the limits for rate and size, but are not opened yet. With `via`
   * gossip, `from` only forwarded the envelope.
   */
  onEnvelope(handler: (envelope: Uint8Array, from: PeerId, via: 'gossip' | 'direct') => Verdict): void
  onPeerDown(handler: (peer: PeerId) => void): void
  /** Calls `handler` every second for a peer whose messages are missing although it or its host still answers. */
  onPeerSlow(handler: (peer: PeerId) => void): void
  /**
   * Stores a signed advert with its holders, in the place of the one before. Resolves with the number of holders that
   * took it.
   */
  advertise(advert: Uint8Array): Promise<number>
  /**
   * Asks the eight closest holders of each key and remembered providers. Checks their adverts again.
   * @param asked providers that are left out of `unfit`, because they are asked themselves and give their own reasons
   */
  lookup(needs: Requirements, limit: number, signal: AbortSignal, asked?: readonly PeerId[]): Promise<LookupResult>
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
  /** The network that a connected peer is in, such as `203.0.113.0/24`. Empty: not known. */
  originOf(peer: PeerId): string
  reachability(): Reachability
  reach(): Reach
  /** Sets a function that is called when `addrs` or `reach` may say something new. */
  onReach(handler: () => void): void
  /**
   * Announces the public address that a router forwards to this node's TCP port, or no longer if there is none. Such a
   * router also forwards the UDP ports of tunnels, so UDP is open here.
   */
  forwarded(endpoint: Endpoint | undefined): void
  /** Addresses for others to join through: this node's own if it is public, else those of up to three public nodes. */
  joinAddresses(): string[]
  /** UDP addresses of connected public nodes that tell a socket its mapped address (`node/network/paths/mirror.ts`). */
  mirrors(): Endpoint[]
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
  /** Sets the handler of relay streams. From then on, peers are told that this node relays tunnels. */
  handleRelayStream(handler: StreamHandler): void
  /** Opens a stream of `/swarm/streams/1.0.0`, and tells the address of its connection. */
  openMemberStream(to: PeerId, signal: AbortSignal): Promise<{ stream: Stream; address: Multiaddr | undefined }>
  /** Call it before `start`. */
  handleMemberStream(handler: StreamHandler): void
}

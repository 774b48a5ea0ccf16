/** The options of `createP2p`. */
import type { Registry } from 'prom-client'
import type { PeerId, ResourceAdvert, Signed } from '../../../protocol/messages/messages.ts'
import type { Identity } from './identity.ts'
import type { ResolveTxt } from './names.ts'
import type { PeerSource } from './peer-source.ts'
import type { Profile, ProfileName } from './profile.ts'
import type { UdpProbe } from './reach/reach.ts'
import type { Datastore, SwarmLibp2p, TransportFactory } from './swarm-libp2p.ts'
import type { WebSocketOptions } from './websocket/transport.ts'

export interface P2pOptions {
  /** The network's name. Handshakes with peers of other networks fail. */
  network: string
  /** The pre-shared key of a private network (`network-key.ts`). */
  secret?: Uint8Array | undefined
  /** The ID of a managed network, for mDNS. `MemberGate` decides who may connect. */
  managedId?: string | undefined
  identity: Identity
  /** @default 'public' */
  profile?: ProfileName
  /** Extra CIDR ranges to treat as local. A Kubernetes pod's interface may have only a /32. */
  localNetworks?: readonly string[] | undefined
  /**
   * Multiaddrs to listen on. With an empty list the node only dials.
   * @default ['/ip4/0.0.0.0/tcp/0']
   */
  listen?: string[]
  /** Additional addresses of this node, such as forwarded ports. They are announced first. */
  announce?: string[]
  webSockets?: WebSocketOptions
  /** Multiaddrs of peers to join through, with or without `/p2p/<id>`. */
  bootstrap?: string[]
  /** Other addresses from the settings. They may be dialled even if they are private. */
  trusted?: string[]
  /** Discovery mechanisms in addition to bootstrap nodes, the peer store and mDNS. */
  sources?: PeerSource[]
  /**
   * Folder of the peer store, or a datastore that the caller opens and closes.
   * @default memory
   */
  datastore?: string | Datastore
  /** Called if the peer store cannot be written, for example because the disk is full. */
  onUnwritten?: (reason: string) => void
  /** Called with other errors of the peer store, such as a record that cannot be read. The node keeps running. */
  onStoreError?: (reason: string) => void
  mdns?: boolean
  /** @default the profile's limit */
  maxConnections?: number
  /** Registry for the metrics of libp2p and GossipSub. Each node needs its own. */
  registry?: Registry
  /** This node's version, for the agent string. */
  version?: string
  wallMs?: () => number
  /** The relay bandwidth limit of a public node. 0 disables relaying. @default 20 */
  relayMbps?: number
  /** Whether it may relay now. Default: yes. */
  mayRelay?: () => boolean
  /** Whether this node connects to a peer. Default: yes. */
  mayDial?: (peer: PeerId) => boolean
  /** The machines of this node's owner and of friends. Lookups ask them for adverts that are not in the DHT. */
  contacts?: () => readonly PeerId[]
  /** Called with an advert that is signed with this node's key, but was not published by this node. */
  onForeignAdvert?: (advert: Signed<ResourceAdvert>) => void
  /** Detects this host's NAT behavior for UDP, and provides the same service to peers. */
  udp?: UdpProbe
  /** For tests: resolves `/dnsaddr` bootstrap addresses. */
  resolveTxt?: ResolveTxt
  /** Overrides values of the profile. */
  numbers?: Partial<Profile>
  /** Replaces TCP, for simulated networks that run in virtual time. They have no relays. */
  transport?: TransportFactory
  /** Called with the libp2p node before it starts, so that listeners can be attached. */
  onComposed?: (node: SwarmLibp2p) => void
}

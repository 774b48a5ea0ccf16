/** What a node's network is made with. */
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
  /** Name of the network. The handshake with peers of another one fails. */
  network: string
  /** Of a closed network (`network-key.ts`). Only those who have it get in. */
  secret?: Uint8Array | undefined
  identity: Identity
  /** @default 'public' */
  profile?: ProfileName
  /** CIDR ranges that count like the networks of this host's interfaces. A pod's interface may have only a /32. */
  localNetworks?: readonly string[] | undefined
  /**
   * Multiaddrs to listen on. With an empty list the node only dials.
   * @default ['/ip4/0.0.0.0/tcp/0']
   */
  listen?: string[]
  /** More addresses that lead to this node, such as forwarded ports. They are announced first. */
  announce?: string[]
  webSockets?: WebSocketOptions
  /** Multiaddrs of peers to join through, with or without `/p2p/<id>`. */
  bootstrap?: string[]
  /** Other addresses from the settings. They may be dialled even if they are private. */
  trusted?: string[]
  /** More places to learn addresses from, besides bootstraps, remembered peers and the local network. */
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
  /**
   * Most connections at the same time.
   * @default the profile's number
   */
  maxConnections?: number
  /** Registry for the metrics of libp2p and GossipSub. Each node needs its own. */
  registry?: Registry
  /** This node's version, for the agent string. */
  version?: string
  wallMs?: () => number
  /**
   * Most Mbit/s that this node passes on between others if it is public. With 0 it relays for nobody.
   * @default 20
   */
  relayMbps?: number
  /** Whether it may relay now. Default: yes. */
  mayRelay?: () => boolean
  /** Whether this node connects to a peer. Default: yes. */
  mayDial?: (peer: PeerId) => boolean
  /** Called with an advert under this node's own key that this node has not written. */
  onForeignAdvert?: (advert: Signed<ResourceAdvert>) => void
  /** Learns what UDP can do here, and tells others. */
  udp?: UdpProbe
  /** For tests: looks up the lists that `/dnsaddr` bootstraps stand for. */
  resolveTxt?: ResolveTxt
  /** Replaces numbers of the profile. */
  numbers?: Partial<Profile>
  /** Replaces TCP, for networks in virtual time. They have no relays. */
  transport?: TransportFactory
  /** Called with the libp2p node before anything starts, for whoever observes it. */
  onComposed?: (node: SwarmLibp2p) => void
}

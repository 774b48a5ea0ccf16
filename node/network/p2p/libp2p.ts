/** Configures libp2p's transports, services and limits. */
import { identify, identifyPush } from '@libp2p/identify'
import type { Libp2p } from '@libp2p/interface'
import { kadDHT } from '@libp2p/kad-dht'
import { noise } from '@libp2p/noise'
import { peerIdFromString } from '@libp2p/peer-id'
import { ping } from '@libp2p/ping'
import { yamux } from '@libp2p/yamux'
import type { Multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2pOptions } from 'libp2p'
import type { Registry } from 'prom-client'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { usesWebSocket } from '../../core/text/websocket-address.ts'
import { type AddressRules, dialRank, isRelayed, isWebSocketOnly } from './addresses.ts'
import type { Bans } from './peers/bans.ts'
import { WINDOW_BYTES } from './frames.ts'
import { type GossipMetrics, gossipService } from './gossip/gossip.ts'
import type { Identity } from './identity.ts'
import { discoveryKeysOf, localTagOf, type NetworkKey, prologueOf } from './network-key.ts'
import { coalescingTcp } from './connections/packed-tcp.ts'
import { withLoginRelay } from './connections/tunneled-tcp.ts'
import { cachePeers } from './peers/cache.ts'
import { createStoreErrors } from './peers/store-errors.ts'
import type { Profile } from './profile.ts'
import { noiseCrypto } from './connections/noise-crypto.ts'
import { RELAYED_LISTEN_ADDRESS } from './relay/relay-transport.ts'
import {
  type Datastore,
  KAD_PROTOCOL,
  PROTOCOL_PREFIX,
  type SwarmLibp2p,
  type TransportFactory
} from './swarm-libp2p.ts'

/** See `P2pOptions` for the settings. */
export interface CompositionOptions {
  network: NetworkKey
  managedId?: string | undefined
  identity: Identity
  profile: Profile
  rules: AddressRules
  bans: Bans
  mayDial?: ((peer: PeerId) => boolean) | undefined
  listen: string[]
  announce: readonly Multiaddr[]
  datastore: Datastore | undefined
  onStoreError?: ((reason: string) => void) | undefined
  mdns: boolean
  registry: Registry | undefined
  version: string
  /** Replaces TCP. */
  transport?: TransportFactory | undefined
  webSocketTransport?: TransportFactory | undefined
  /** The environment that proxy variables are read from. */
  env?: NodeJS.ProcessEnv | undefined
  isProxied?: boolean
  /** Connections through relays (`relay-transport.ts`). */
  relayTransport?: TransportFactory | undefined
}

/** Connection limit per relay. A malicious relay could otherwise create any number of fake peers. */
const MAX_CONNECTIONS_PER_RELAY = 128
/** A rank bonus that is larger than any `dialRank`, to move an address to the front. */
const AHEAD_OF_ALL = 10
/**
 * The network's name and secret form the Noise prologue, so handshakes across networks fail. The DHT starts in server
 * mode and uses Swarm's address filter: with kad-dht's defaults, routing tables on a private network would stay empty.
 */
export async function composeLibp2p(options: CompositionOptions): Promise<SwarmLibp2p> {
  const { profile, rules, bans, identity, network, relayTransport } = options
  const countRelayedVia = (relay: string): number =>
    node.getConnections().filter(({ remoteAddr }) => isRelayed(remoteAddr) && remoteAddr.toString().includes(relay))
      .length
  /** The dial order. Circuits through connected relays come before those through other relays, which may be gone. */
  const dialOrder = (address: Multiaddr): number => {
    const relay = isRelayed(address) ? address.getComponents().find(({ name }) => name === 'p2p')?.value : undefined
    const isRelayConnected = relay !== undefined && node.getConnections(peerIdFromString(relay)).length > 0
    const rank = dialRank(address) - (isRelayConnected ? 0.5 : 0)
    if (!usesWebSocket(address) && !isRelayConnected) return rank
    // If a firewall drops plain TCP, each TCP address would use up most of the dial timeout.
    const connections = node.getConnections()
    const isTcpBlocked = connections.length === 0 ? options.isProxied === true : isWebSocketOnly(connections)
    if (isTcpBlocked) return rank - AHEAD_OF_ALL
    return usesWebSocket(address) ? rank + 0.25 : rank
  }
  const node: Libp2p = await createLibp2p({
    start: false,
    privateKey: identity.privateKey,
    nodeInfo: { name: 'swarm', version: options.version },
    addresses: {
      listen: [...options.listen, ...(relayTransport === undefined ? [] : [RELAYED_LISTEN_ADDRESS])],
      appendAnnounce: options.announce.map(String),
      announceFilter: rules.announce
    },
    ...(options.datastore === undefined ? {} : { datastore: options.datastore }),
    // `joining/memory.ts` handles eviction. libp2p expires addresses by first-seen time, so it would drop peers that
    // are seen daily, and all peers after a clock jump.
    peerStore: { maxAddressAge: Infinity, maxPeerAge: Infinity },
    transports: [
      options.transport ??
        withLoginRelay(coalescingTcp({ backlog: 511, maxConnections: profile.maxConnections * 2 }), options.env ?? {}),
      ...[options.webSocketTransport, relayTransport].filter((transport) => transport !== undefined)
    ],
    connectionEncrypters: [noise({ prologueBytes: prologueOf(network), crypto: noiseCrypto })],
    streamMuxers: [
      yamux({
        maxInboundStreams: 256,
        streamOptions: { maxStreamWindowSize: WINDOW_BYTES, maxWriteBufferLength: 4 << 20 }
      })
    ],
    connectionManager: {
      maxConnections: profile.maxConnections,
      inboundConnectionThreshold: profile.inboundConnectionThreshold,
      maxIncomingPendingConnections: profile.maxIncomingPendingConnections,
      addressSorter: (a, b) => Math.sign(dialOrder(a.multiaddr) - dialOrder(b.multiaddr)) as -1 | 0 | 1,
      dialTimeout: 10_000,
      addressDialTimeout: 6000,
      inboundUpgradeTimeout: 10_000
    },
    connectionMonitor: {
      // Only for simulated transports; on real ones `pulse.ts` detects dead connections. This monitor opens a stream
      // per ping, which cost half of an idle node's CPU time.
      enabled: relayTransport === undefined,
      pingInterval: profile.pingIntervalMs,
      pingTimeout: { minTimeout: profile.pingTimeoutMs },
      protocolPrefix: PROTOCOL_PREFIX
    },
    connectionGater: {
      denyDialPeer: (peer) => bans.isBanned(peer.toString()) || options.mayDial?.(peer.toString()) === false,
      denyDialMultiaddr: (address) => !rules.mayDial(address),
      denyInboundEncryptedConnection: (peer) => bans.isBanned(peer.toString()),
      denyInboundRelayedConnection: (relay, peer) =>
        bans.isBanned(peer.toString()) || countRelayedVia(relay.toString()) >= MAX_CONNECTIONS_PER_RELAY,
      filterMultiaddrForPeer: (_, address) => rules.mayStore(address)
    },
    ...(await metricsOf(options.registry)),
    ...(options.mdns
      ? { peerDiscovery: await Promise.all(discoveryKeysOf(network, options.managedId).map(localDiscovery)) }
      : {}),
    services: {
      identify: identify({ timeout: 5000, protocolPrefix: PROTOCOL_PREFIX }),
      identifyPush: identifyPush({ protocolPrefix: PROTOCOL_PREFIX }),
      ping: ping({ maxInboundStreams: 8, maxOutboundStreams: 8, protocolPrefix: PROTOCOL_PREFIX }),
      dht: kadDHT({
        protocol: KAD_PROTOCOL,
        clientMode: false,
        peerInfoMapper: (peer) => ({ ...peer, multiaddrs: peer.multiaddrs.filter(rules.mayDial) }),
        kBucketSize: profile.kBucketSize,
        alpha: 3,
        disjointPaths: 2,
        initialQuerySelfInterval: profile.initialQuerySelfIntervalMs,
        maxInboundStreams: 32,
        maxOutboundStreams: 64
      }),
      pubsub: gossipService(profile, bans, await gossipMetricsOf(options.registry)),
      upgrader: ({ upgrader }) => upgrader,
      noise: (components) => ({
        withPrologue: (prologueBytes: Uint8Array) => noise({ prologueBytes, crypto: noiseCrypto })(components)
      }),
      transports: ({ transportManager }) => ({
        dial: (address: Multiaddr, signal: AbortSignal) => transportManager.dial(address, { signal })
      }),
      storeErrors: () =>
        createStoreErrors((reason) => {
          // The store may be closed under calls that are still pending.
          if (node.status !== 'stopped') options.onStoreError?.(reason)
        })
    }
  })
  cachePeers(node.peerStore)
  return node as unknown as SwarmLibp2p
}

/** Optional parts are only imported by nodes that use them, so that an idle node is small and starts quickly. */
async function metricsOf(registry: Registry | undefined): Promise<Pick<Libp2pOptions, 'metrics'>> {
  if (registry === undefined) return {}
  const { prometheusMetrics } = await import('@libp2p/prometheus-metrics')
  return { metrics: prometheusMetrics({ registry, preserveExistingMetrics: true }) }
}

async function gossipMetricsOf(registry: Registry | undefined): Promise<GossipMetrics | undefined> {
  if (registry === undefined) return undefined
  const { gossipMetrics } = await import('./gossip/gossip-metrics.ts')
  return (isSubscribed) => gossipMetrics(registry, isSubscribed)
}

async function localDiscovery(network: NetworkKey): Promise<NonNullable<Libp2pOptions['peerDiscovery']>[number]> {
  const { mdns } = await import('@libp2p/mdns')
  return mdns({ serviceTag: localTagOf(network), interval: 20_000 })
}

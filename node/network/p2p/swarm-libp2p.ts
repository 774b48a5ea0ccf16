/** Shared types and protocol IDs of the libp2p node that `libp2p.ts` creates. */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import type { Identify, IdentifyPush } from '@libp2p/identify'
import type { Connection, ConnectionEncrypter, Libp2p, Upgrader } from '@libp2p/interface'
import type { Ping } from '@libp2p/ping'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Libp2pOptions } from 'libp2p'
import type { RoutedDht } from './closest.ts'

/** Logs non-fatal peer store errors: `peerStore.get(peer).catch(storeErrors.log)`. */
export interface StoreErrors {
  log: (error: unknown) => undefined
}

export type Services = {
  identify: Identify
  identifyPush: IdentifyPush
  ping: Ping
  dht: RoutedDht
  pubsub: GossipSub
  /** Exposed for hole-punched connections, which do not come from a libp2p transport (`direct/`). */
  upgrader: Upgrader
  /** For the handshake of a managed network, which wraps Noise (`members/`). */
  noise: { withPrologue: (prologue: Uint8Array) => ConnectionEncrypter }
  /** Dials exactly one address. */
  transports: { dial: (address: Multiaddr, signal: AbortSignal) => Promise<Connection> }
  storeErrors: StoreErrors
}
export type SwarmLibp2p = Libp2p<Services>
/** The store behind libp2p's peer store. */
export type Datastore = NonNullable<Libp2pOptions['datastore']>
export type TransportFactory = NonNullable<Libp2pOptions['transports']>[number]

export const KAD_PROTOCOL = '/swarm/kad/1.0.0'
/** Prefix for the protocols of identify, ping and the connection monitor, which must agree. */
export const PROTOCOL_PREFIX = 'swarm'
export const PING_PROTOCOL = `/${PROTOCOL_PREFIX}/ping/1.0.0`

/** The types and protocol names of a node's libp2p, for all that work with it. `libp2p.ts` makes it. */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import type { Identify, IdentifyPush } from '@libp2p/identify'
import type { Libp2p, Upgrader } from '@libp2p/interface'
import type { Ping } from '@libp2p/ping'
import type { Libp2pOptions } from 'libp2p'
import type { RoutedDht } from './closest.ts'

/** Takes the errors of peer store calls that the node can do without: `peerStore.get(peer).catch(storeErrors.log)`. */
export interface StoreErrors {
  log: (error: unknown) => undefined
}

/** The services of a node by the names under which libp2p has them. */
export type Services = {
  identify: Identify
  identifyPush: IdentifyPush
  ping: Ping
  dht: RoutedDht
  pubsub: GossipSub
  /** libp2p's own, for connections that no transport makes (`direct/`). */
  upgrader: Upgrader
  storeErrors: StoreErrors
}
/** The libp2p of a node, with the services that Swarm uses. */
export type SwarmLibp2p = Libp2p<Services>
/** The store behind libp2p's peer store. */
export type Datastore = NonNullable<Libp2pOptions['datastore']>
/** Creates a transport. */
export type TransportFactory = NonNullable<Libp2pOptions['transports']>[number]

export const KAD_PROTOCOL = '/swarm/kad/1.0.0'
/** Prefix for the protocols of identify, ping and the connection monitor, which must agree. */
export const PROTOCOL_PREFIX = 'swarm'
export const PING_PROTOCOL = `/${PROTOCOL_PREFIX}/ping/1.0.0`

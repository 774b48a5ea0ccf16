/** Bare libp2p nodes that reach each other only through a relay, for tests. */
import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { identify } from '@libp2p/identify'
import type { Connection, Libp2p, PeerId, Upgrader } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { chunks, sendAll } from '../frames.ts'
import { createDirect, type Direct } from './direct.ts'

/** Each node sends back what arrives on these streams. */
export const ECHO_PROTOCOL = '/test/echo'

/** A node that can connect directly. */
export interface DirectNode {
  node: Libp2p
  direct: Direct
  stop: () => Promise<void>
}

const common = {
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  connectionMonitor: { enabled: false },
  // All nodes of a test have the same address.
  connectionManager: { inboundConnectionThreshold: 1000, maxIncomingPendingConnections: 1000 }
}

/** A relay without limits. */
export async function startRelay(listen = '/ip4/127.0.0.1/tcp/0'): Promise<Libp2p> {
  return await createLibp2p({
    ...common,
    addresses: { listen: [listen] },
    transports: [tcp()],
    services: { identify: identify(), relay: circuitRelayServer({ reservations: { applyDefaultLimit: false } }) }
  })
}

/** A node that listens only at the relay. */
export async function startBehind(relay: string, stunServers: Endpoint[] = []): Promise<DirectNode> {
  const node = await createLibp2p({
    ...common,
    addresses: { listen: [`${relay}/p2p-circuit`] },
    transports: [tcp(), circuitRelayTransport()],
    connectionGater: { denyDialMultiaddr: () => false },
    services: { identify: identify(), upgrader: ({ upgrader }: { upgrader: Upgrader }) => upgrader }
  })
  const direct = createDirect(node, { upgrader: node.services.upgrader, stunServers: () => stunServers })
  await direct.start()
  await node.handle(ECHO_PROTOCOL, async (stream) => {
    for await (const chunk of chunks(stream)) await sendAll(stream, chunk)
    await stream.close()
  })
  return {
    node,
    direct,
    stop: async () => {
      await direct.stop()
      await node.stop()
    }
  }
}

/** Connects two such nodes through their relay. */
export async function connectThrough(relay: string, from: Libp2p, to: PeerId): Promise<Connection> {
  return await from.dial(multiaddr(`${relay}/p2p-circuit/p2p/${to.toString()}`))
}

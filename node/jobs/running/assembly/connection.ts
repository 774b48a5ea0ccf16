/** Assembles a node's networking: libp2p, reachability detection and the tunnel relay. */
import { contactPeers } from '../../../../protocol/requester/audience.ts'
import { join } from 'node:path'
import { multiaddr } from '@multiformats/multiaddr'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import { proves } from '../../../../protocol/reputation/proof.ts'
import { type ClosedNetwork, peersFolder } from '../../../core/networks/networks.ts'
import type { PeerSource } from '../../../network/p2p/peer-source.ts'
import { udpProbe } from '../../../network/paths/stun-probe.ts'
import { Maintainers } from '../../../network/maintainers/maintainers.ts'
import { createP2p } from '../../../network/p2p/create-p2p.ts'
import { ManagedNetwork } from '../../members/managed-network.ts'
import { onlyWithAccess } from '../../members/roles.ts'
import { discoveryKeysOf, rendezvousKeysOf } from '../../../network/p2p/network-key.ts'
import { type Outside, withDhtNodes } from '../../../network/p2p/outside.ts'
import { createPublicDht } from '../../../network/p2p/public-dht/public-dht.ts'
import { relayJoiner } from '../../../network/relay/client.ts'
import { Sessions } from '../../../network/streams/sessions.ts'
import { ReachWatch } from '../reach-watch.ts'
import { createTunnelRelays } from '../tunnel-relays.ts'
import { DuplicateIdentityDetector } from '../../../network/twin.ts'
import type { NatTraversal } from '../../../lease/work/parts/network.ts'
import type { Foundation, InterpreterLink } from './foundation.ts'
import { addOwnNetworks } from '../../../machine/egress/own-networks.ts'

/**
 * Creates the networking components. Nothing listens yet when this returns. `closedNetwork` is set for a private
 * network, and `outside` determines which third-party hosts the node may contact.
 */
export async function connect(
  foundation: Foundation & { outside: Outside },
  link: Pick<InterpreterLink, 'report' | 'stateOf'>,
  version: string,
  cleanup: AsyncDisposableStack
) {
  const { config, closedNetwork, clock, identity, verify, events, metrics, traffic, host, outside } = foundation
  /** Detects whether another machine uses this node's key. */
  const twins = new DuplicateIdentityDetector(clock)
  const maintainers = new Maintainers({
    network: config.network,
    networkFile: config.networkFile,
    folder: config.dataDir,
    verify,
    clock,
    outside,
    onUnwritten: foundation.onUnwritten,
    verifyProof: (peer, proof) => proves(peer, proof, { network: config.network, verify }),
    isWelcome: (peer) => {
      const { allow = [], friends = [] } = link.stateOf().provider.live.settings ?? {}
      return allow.includes(peer) || friends.includes(peer)
    }
  })
  const managed: ManagedNetwork = new ManagedNetwork({
    ...foundation,
    now: () => clock.wallMs(),
    connect: async (peer, signal) => await p2p.connect(peer, signal)
  })
  const discoveryKeys = discoveryKeysOf({ name: config.network, secret: closedNetwork?.secret }, closedNetwork?.id)
  const keys = (): Uint8Array[] =>
    discoveryKeys.flatMap((each) => rendezvousKeysOf({ ...each, isOpen: maintainers.isOpen }, clock.wallMs()))
  /** Peer discovery through the public DHT. Undefined if it is disabled, or the network must not be discoverable. */
  const publicDht =
    config.publicDht && keys().length > 0
      ? createPublicDht({
          keys,
          isPrivate: closedNetwork !== undefined,
          outside: withDhtNodes(outside, config.dhtNodes)
        })
      : undefined
  cleanup.defer(async () => await publicDht?.close())
  const bootstrapSources = maintainers.sources(publicDht, () => p2p.reach().isPublic)
  const p2p = await createP2p({
    mayDial: (peer) => maintainers.mayDial(peer),
    onComposed: (node) => {
      maintainers.attach(node)
      managed.attach(node)
    },
    contacts: () => contactPeers(link.stateOf().requester.contacts),
    onForeignAdvert: (advert) => {
      link.report({ type: 'advertSeen', seq: advert.body.seq, ended: advert.body.ttlMs === 0 })
      twins.recordAdvert(advert, { name: link.stateOf().provider.live.settings?.name ?? '', addrs: p2p.addrs() })
    },
    network: config.network,
    secret: closedNetwork?.secret,
    managedId: closedNetwork?.id,
    sources: [
      ...bootstrapSources,
      ...[closedNetwork && invitationSource(closedNetwork), publicDht?.source].filter((one) => one !== undefined)
    ],
    identity,
    profile: config.profile,
    localNetworks: config.localNetworks,
    listen: config.listen,
    announce: config.announce,
    webSockets: { env: process.env, tlsCert: config.tlsCert, tlsKey: config.tlsKey },
    bootstrap: config.bootstrap,
    trusted: config.poolNode,
    datastore: peersFolder(config.dataDir, config.network),
    onUnwritten: (reason) =>
      foundation.onUnwritten(`the peer store cannot be written: ${reason.replace(/^Error: /, '')}`),
    onStoreError: (reason) => events.emit({ event: 'peer-store:error', reason }),
    mdns: config.mdns,
    maxConnections: config.maxConnections,
    relayMbps: config.relayMbps,
    mayRelay: () => !traffic.isUsedUp,
    udp: udpProbe(config.listen),
    ...(metrics.registry === undefined ? {} : { registry: metrics.registry }),
    version
  })
  cleanup.defer(async () => await p2p.stop())
  cleanup.defer(async () => await maintainers.stop())
  cleanup.defer(() => managed.stop())
  const reach = new ReachWatch({
    config,
    isClosed: closedNetwork !== undefined,
    p2p,
    publicDht,
    file: join(config.dataDir, 'forwarded-ports.json'),
    emit: (event) => events.emit(event)
  })
  cleanup.defer(async () => await reach.stop())
  cleanup.defer(
    addOwnNetworks(() => [
      ...p2p.publicAddresses(),
      reach.view().router?.externalAddress ?? '',
      ...config.localNetworks
    ])
  )
  /** Relays other peers' tunnels. Undefined if relaying is disabled. */
  const relays =
    config.relayMbps > 0
      ? createTunnelRelays(config, reach, {
          verify,
          privileged: hasAbility(host.privileged, 'tunnels') ? host.privileged : undefined,
          mayRelay: () => !traffic.isUsedUp
        })
      : undefined
  if (relays !== undefined) {
    cleanup.defer(async () => await relays.stop())
    p2p.handleRelayStream(onlyWithAccess(managed, async (stream, from) => await relays.serve(stream, from)))
  }
  /** NAT traversal services for the members of a job. */
  const natTraversal: NatTraversal = {
    sessions: new Sessions(p2p),
    stunServers: () => p2p.stunServers(),
    tunnelRelays: () => p2p.tunnelRelays(),
    udp: () => p2p.reach().udp,
    relayJoiner: (commit) => relayJoiner(p2p, commit),
    forwardPort: async (port) => await reach.openUdp(port),
    returnPort: (port) => reach.closeUdp(port)
  }
  return { p2p, maintainers, managed, reach, relays, publicDht, twins, natTraversal }
}

export type Connection = Awaited<ReturnType<typeof connect>>

/** The bootstrap addresses in the invitation to this private network. */
function invitationSource({ addresses }: ClosedNetwork): PeerSource {
  return { name: 'the invitation', find: async (found) => addresses.forEach((address) => found(multiaddr(address))) }
}

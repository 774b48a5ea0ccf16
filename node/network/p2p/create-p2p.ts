/** Assembles a node's networking: libp2p, gossip, direct channels, adverts, discovery and NAT traversal. */
import { POOL_OF_NOTE } from '../../../protocol/pool/types.ts'
import { OLDEST_RELEASE } from '../../core/release.ts'
import type { Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { createAdvertStore } from '../../../protocol/advert/store.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { createAddressRules, parseAddress, publicInterfaceAddresses, originOf, withoutPeer } from './addresses.ts'
import { createAdvertHolder, createAdvertReader } from './adverts/advert-holder.ts'
import { ADVERT_PROTOCOL } from './adverts/advert-wire.ts'
import { createAdverts } from './adverts/adverts.ts'
import { createAdvertClient } from './adverts/advert-client.ts'
import { RESTRICTED_ADVERT_PROTOCOL, RestrictedAdverts } from './adverts/restricted.ts'
import { createBans } from './peers/bans.ts'
import { createChannels } from './channels.ts'
import { createClosestFinder } from './closest.ts'
import { createOpenStream, preferDirect } from './dial.ts'
import { createDirect } from './direct/direct.ts'
import { listenError } from './errors.ts'
import { createGossip, type Gossip } from './gossip/gossip.ts'
import { createVerify } from './identity.ts'
import { createJoiner } from './joining/joiner.ts'
import { createAdmission } from './joining/admission.ts'
import { createJoinerMemory } from './joining/memory.ts'
import { composeLibp2p } from './libp2p.ts'
import type { P2pOptions } from './options.ts'
import type { Datastore } from './swarm-libp2p.ts'
import { createLimiter } from './limiter.ts'
import { createPublicAddresses } from './reach/public-addresses.ts'
import { createGossipRepair } from './gossip/gossip-repair.ts'
import type { P2p, StreamHandler, Verdict } from './p2p.ts'
import { loginRelayIn } from '../../core/login-relay-url.ts'
import { usesWebSocket } from '../../core/text/websocket-address.ts'
import { settleWithin } from '../../core/waiting.ts'
import { createOwnAddresses } from './reach/own-addresses.ts'
import { createPeerMemory } from './peers/memory.ts'
import { createPeerStore } from './peers/store.ts'
import { createPeerViews } from './peers/views.ts'
import { PROFILES } from './profile.ts'
import { watchDepartures } from './connections/departures.ts'
import { createPulse } from './connections/pulse.ts'
import { createPublicPeers, TUNNEL_RELAY_PROTOCOL } from './relay/public-peers.ts'
import { createReach } from './reach/reach.ts'
import { createRelayTransport } from './relay/relay-transport.ts'
import { createTableRefresh } from './table-refresh.ts'
import { createTopicPeering } from './gossip/topic-peering.ts'
import { createWebSockets } from './websocket/transport.ts'
import { trackOutdatedPeers } from './peers/outdated.ts'

/** Shutdown timeouts for the services on top of libp2p, and for libp2p itself. */
const STOP_SERVICES_MS = 6000
const STOP_NODE_MS = 4000
/** Carries a job's environment variables, live logs and dashboard. */
export const JOB_PROTOCOL = '/swarm/job/1.0.0'
/** Streams for archives, outputs and data sets. */
const BLOB_PROTOCOL = '/swarm/blob/1.0.0'
/** Carries the TCP connections between two members of a job. */
const MEMBER_PROTOCOL = '/swarm/streams/1.0.0'

/**
 * Nothing listens or dials until `start`. Throws `AddressError` for invalid configured addresses; `start` throws it if
 * it cannot listen.
 */
export async function createP2p(options: P2pOptions): Promise<P2p> {
  const { identity, network, wallMs = Date.now } = options
  const profileName = options.profile ?? 'public'
  const { maxConnections = PROFILES[profileName].maxConnections } = options
  const profile = { ...PROFILES[profileName], maxConnections, ...options.numbers }
  const bootstrap = (options.bootstrap ?? []).map((text) => parseAddress(text, 'bootstrap'))
  const announce = (options.announce ?? []).map((text) => parseAddress(text, 'announce'))
  const listen = options.listen ?? ['/ip4/0.0.0.0/tcp/0']
  const listening = listen.map((text) => parseAddress(text, 'listen'))
  const publicInterfaceAddrs = publicInterfaceAddresses(listening)

  const limiter = createLimiter()
  const verify = createVerify()
  const trusted = (options.trusted ?? []).map((text) => parseAddress(text, 'address'))
  const rules = createAddressRules(profileName, [...bootstrap, ...trusted], announce, undefined, options.localNetworks)
  const ownAddresses = createOwnAddresses(identity.peer, rules, announce, publicInterfaceAddrs)
  const hangUp = (peer: PeerId): void => void node.hangUp(peerIdFromString(peer)).catch(() => undefined)
  const bans = createBans({ onBan: hangUp })
  const relayTransport = options.transport === undefined ? createRelayTransport() : undefined
  const webSockets = await createWebSockets(options.webSockets ?? {}, {
    listen: listening,
    announce,
    maxSockets: maxConnections * 2
  })
  // libp2p dials a peer's addresses in sequence, and behind a proxy the plain TCP ones only time out.
  if (webSockets.isProxied) bootstrap.sort((a, b) => Number(usesWebSocket(b)) - Number(usesWebSocket(a)))
  const peerStore =
    typeof options.datastore === 'string'
      ? createPeerStore(options.datastore, options.onUnwritten, options.onStoreError)
      : undefined
  const node = await composeLibp2p({
    network: { name: network, secret: options.secret },
    managedId: options.managedId,
    identity,
    profile,
    rules: { ...rules, announce: ownAddresses.announce },
    bans,
    mayDial: options.mayDial,
    listen,
    announce: [...announce, ...publicInterfaceAddrs],
    datastore: peerStore?.datastore ?? (options.datastore as Datastore | undefined),
    onStoreError: options.onStoreError,
    mdns: options.mdns ?? false,
    registry: options.registry,
    version: options.version ?? OLDEST_RELEASE,
    transport: options.transport,
    webSocketTransport: relayTransport && webSockets.transport,
    env: options.webSockets?.env,
    isProxied: webSockets.isProxied,
    relayTransport: relayTransport?.transport
  })
  options.onComposed?.(node)

  const handlers = {
    envelope: (_envelope: Uint8Array, _from: PeerId, _via: 'gossip' | 'direct'): Verdict => 'ignore',
    peerDown: (_peer: PeerId): void => undefined,
    peerGone: (_peer: PeerId): void => undefined,
    peerSlow: (_peer: PeerId): void => undefined,
    reachChanged: (): void => undefined,
    stream: async (stream: Stream, _from: PeerId): Promise<void> => stream.abort(new Error('this node serves no jobs')),
    blobStream: async (stream: Stream, _from: PeerId): Promise<void> =>
      stream.abort(new Error('this node serves no blobs')),
    memberStream: undefined as StreamHandler | undefined,
    relayStream: undefined as StreamHandler | undefined
  }
  /** @param maxStreams per connection and direction */
  const serve = async (protocol: string, handler: StreamHandler, maxStreams: number): Promise<void> =>
    await node.handle(protocol, (stream, connection) => handler(stream, connection.remotePeer.toString()), {
      maxInboundStreams: maxStreams,
      maxOutboundStreams: maxStreams
    })
  /** Only nodes that relay tunnels register this protocol, because peers discover relays through identify. */
  const serveRelayStreams = async (): Promise<void> => {
    if (handlers.relayStream === undefined || node.getProtocols().includes(TUNNEL_RELAY_PROTOCOL)) return
    await serve(TUNNEL_RELAY_PROTOCOL, handlers.relayStream, 32)
  }
  /** Triggers an identify push with this node's current addresses. */
  const pushAddresses = (): void =>
    void node.peerStore.patch(node.peerId, { multiaddrs: node.getMultiaddrs() }).catch(node.services.storeErrors.log)
  const peerMemory = createPeerMemory(node, rules)
  const publicPeers = createPublicPeers(node, profileName)
  const openStream = createOpenStream(node, peerMemory, publicPeers.relays)
  const direct = createDirect(node, { upgrader: node.services.upgrader, stunServers: publicPeers.stunServers })
  const openBulkStream = preferDirect(openStream, direct)
  const views = createPeerViews(node, wallMs)
  const closest = createClosestFinder(identity.peer, node.services.dht)
  const reach = createReach(node, {
    profileName,
    profile,
    bans,
    closest,
    publicPeers,
    announced: ownAddresses.promised,
    localNetworks: options.localNetworks,
    listen: listening,
    reservations: relayTransport?.reservations,
    relayMbps: options.relayMbps ?? 20,
    mayRelay: options.mayRelay ?? (() => true),
    udp: options.udp,
    isTunneled: () => loginRelayIn(options.webSockets?.env ?? {}) !== undefined,
    onDialBack: (open, all) => {
      ownAddresses.tried(open, all)
      pushAddresses()
    },
    onEvaluated: () => handlers.reachChanged()
  })
  const publicAddresses = createPublicAddresses()
  const gossip: Gossip = createGossip(node.services.pubsub, {
    limiter,
    bans,
    handle: (envelope, from) => handlers.envelope(envelope, from, 'gossip')
  })
  const watched = {
    protocols: [JOB_PROTOCOL, BLOB_PROTOCOL],
    relays: () => relayTransport?.reservations.relays() ?? []
  }
  const livenessMonitor = createPulse(node, watched, (peer) => handlers.peerSlow(peer))
  const noteHeard =
    relayTransport && watchDepartures(node, { mayDial: rules.mayDial, onGone: (peer) => handlers.peerGone(peer) })
  const channels = createChannels(node, {
    limiter,
    bans,
    openStream,
    handle: (envelope, from) => {
      livenessMonitor.heard(from)
      noteHeard?.(from)
      return handlers.envelope(envelope, from, 'direct')
    }
  })
  const advertReader = createAdvertReader({ network, verify, wallMs })
  const advertHolder = createAdvertHolder({ store: createAdvertStore(), reader: advertReader, limiter, bans, wallMs })
  const restrictedAdverts = new RestrictedAdverts({
    self: identity.peer,
    onForeign: options.onForeignAdvert,
    reader: advertReader,
    limiter,
    bans,
    wallMs,
    openStream,
    contacts: options.contacts ?? (() => [])
  })
  const adverts = createAdverts({
    restricted: restrictedAdverts,
    self: identity.peer,
    onForeign: options.onForeignAdvert,
    closest,
    reader: advertReader,
    wallMs,
    ask: createAdvertClient(identity.peer, advertHolder, openStream),
    remembered: () => peerMemory.providers().filter((peer) => !bans.isBanned(peer)),
    remember: (advert) => {
      peerMemory.learn(advert.from, advert.body.addrs)
      // Pool providers are short-lived, and would evict long-lived ones from the list.
      if (advert.body.notes[POOL_OF_NOTE] === undefined) peerMemory.rememberProvider(advert.from)
    },
    strike: (peer, reason) => void bans.strike(peer, reason)
  })
  const topicPeering = createTopicPeering(node, gossip, adverts.providersUnder)
  const joinerMemory = createJoinerMemory(node, { bans, preferred: peerMemory.providers })
  const joiner = createJoiner(node, {
    bootstrap,
    profile,
    memory: joinerMemory,
    mayDial: rules.mayDial,
    sources: options.sources,
    onResolved: rules.trust,
    resolveTxt: options.resolveTxt
  })
  const admission = createAdmission(node, { maxConnections, publicPeers, joiner, needsRelay: reach.needsRelay })
  const tableRefresh = createTableRefresh(node, profile.refreshTableMs)
  const gossipRepair = createGossipRepair(node, gossip, profile)

  node.addEventListener('peer:connect', ({ detail: peer }) => {
    views.seen(peer.toString())
    adverts.repair()
    restrictedAdverts.onConnected(peer.toString())
  })
  // A new peer can hold adverts only after identify and a ping, which on a slow link is seconds after it connects.
  node.services.dht.routingTable.addEventListener('peer:add', adverts.repair)
  node.addEventListener('peer:disconnect', ({ detail: peer }) => {
    channels.forget(peer.toString())
    livenessMonitor.forget(peer.toString())
    restrictedAdverts.onDisconnected(peer.toString())
    closest.reset()
    handlers.peerDown(peer.toString())
  })
  node.addEventListener('connection:close', ({ detail: connection }) => publicAddresses.closed(connection))
  node.addEventListener('peer:identify', ({ detail }) => {
    views.identified(detail.peerId.toString(), detail.agentVersion)
    if (detail.observedAddr === undefined) return
    publicAddresses.observed(detail.connection, detail.observedAddr)
  })

  return {
    self: identity.peer,
    addrs: (purpose) => (purpose === 'invitation' ? reach.invitationAddresses() : node.getMultiaddrs().map(String)),
    publicAddresses: () => publicAddresses.list(node.getMultiaddrs()),
    start: async () => {
      await peerStore?.open()
      await admission.start()
      try {
        await node.start()
      } catch (cause) {
        await peerStore?.close()
        throw listenError(listen, cause)
      }
      await peerMemory.load()
      await joinerMemory.start()
      await channels.start()
      await serve(ADVERT_PROTOCOL, advertHolder.serve, 16)
      await serve(RESTRICTED_ADVERT_PROTOCOL, (stream, from) => restrictedAdverts.serve(stream, from), 16)
      // The limit is high because each browser connection to a job takes one stream.
      await serve(JOB_PROTOCOL, (stream, from) => handlers.stream(stream, from), 192)
      await serve(BLOB_PROTOCOL, (stream, from) => handlers.blobStream(stream, from), 32)
      if (handlers.memberStream !== undefined) await serve(MEMBER_PROTOCOL, handlers.memberStream, 128)
      await serveRelayStreams()
      await direct.start()
      if (relayTransport !== undefined) livenessMonitor.start()
      tableRefresh.start()
      gossipRepair.start()
      joiner.start()
      topicPeering.wake()
      await reach.start()
    },
    stop: async () => {
      livenessMonitor.stop()
      joinerMemory.stop()
      admission.stop()
      restrictedAdverts.stop()
      tableRefresh.stop()
      const stopServices = async (): Promise<void> => {
        await Promise.all([gossipRepair.stop(), topicPeering.stop(), reach.stop(), joiner.stop(), adverts.stop()])
        await channels.stop()
        await peerMemory.stop()
        await direct.stop()
      }
      // Unresponsive peers must not block shutdown.
      await settleWithin(STOP_SERVICES_MS, stopServices())
      await settleWithin(STOP_NODE_MS, Promise.resolve(node.stop()))
      tableRefresh.stop()
      await peerStore?.close()
    },
    send: (to, channel, envelope) => {
      livenessMonitor.sent(to)
      return channels.send(to, channel, envelope)
    },
    publish: (topics, envelope) => gossip.publish(topics, envelope),
    subscribers: gossip.subscribers,
    subscribe: (topics) => {
      const previousTopics = gossip.topics()
      gossip.subscribe(topics)
      // Every settings change resubscribes. Only a new topic may restart the timer of the search for subscribers, or
      // that search would keep being postponed.
      if (topics.some((topic) => !previousTopics.includes(topic))) topicPeering.wake()
    },
    onEnvelope: (handler) => {
      handlers.envelope = handler
    },
    onPeerDown: (handler) => {
      handlers.peerDown = handler
    },
    onPeerGone: (handler) => {
      handlers.peerGone = handler
    },
    onPeerSlow: (handler) => {
      handlers.peerSlow = handler
    },
    advertise: (advert, audience) =>
      audience === undefined ? adverts.advertise(advert) : restrictedAdverts.advertise(advert, audience),
    lookup: adverts.lookup,
    learn: (peer, addrs) => peerMemory.learn(peer, addrs),
    addrsOf: (peer) => peerMemory.addrsOf(peer),
    dial: async (address, signal) =>
      (await node.dial(parseAddress(address, 'address'), { signal })).remotePeer.toString(),
    connect: async (to, signal) => (await openStream(to, JOB_PROTOCOL, signal)).abort(new Error('not needed')),
    networkNodes: () => closest.networkNodes(),
    peers: () => views.list(),
    outdated: trackOutdatedPeers(node),
    originOf: (peer) => originOf(node.getConnections().filter(({ remotePeer }) => remotePeer.toString() === peer)),
    reachability: () => reach.report(),
    onReach: (handler) => {
      handlers.reachChanged = handler
    },
    reach: () => {
      const view = reach.view()
      return ownAddresses.isForwarded() && view.udp !== 'none' ? { ...view, udp: 'open' } : view
    },
    forwarded: (endpoint) => {
      ownAddresses.forward(endpoint)
      reach.wake()
      pushAddresses()
    },
    joinAddresses: () => reach.joinAddresses(),
    stunServers: () => publicPeers.stunServers(),
    tunnelRelays: () => publicPeers.tunnelRelays(),
    joinFailures: () => {
      // Addresses from invitations are not bootstrap nodes, but an isolated node must still report their proxy errors.
      const all = [...joiner.failures(), ...(node.getPeers().length === 0 ? webSockets.failures() : [])]
      return [...new Map(all.map((failure) => [withoutPeer(failure.address), failure])).values()]
    },
    joining: () => joiner.view(),
    openStream: (to, signal) => openBulkStream(to, JOB_PROTOCOL, signal),
    handleStream: (handler) => {
      handlers.stream = handler
    },
    openBlobStream: (to, signal) => openBulkStream(to, BLOB_PROTOCOL, signal),
    handleBlobStream: (handler) => {
      handlers.blobStream = handler
    },
    openMemberStream: async (to, signal) => {
      const stream = await openBulkStream(to, MEMBER_PROTOCOL, signal)
      return { stream, address: node.getConnections().find(({ streams }) => streams.includes(stream))?.remoteAddr }
    },
    handleMemberStream: (handler) => {
      handlers.memberStream = handler
    },
    openRelayStream: (to, signal) => openStream(to, TUNNEL_RELAY_PROTOCOL, signal),
    handleRelayStream: (handler) => {
      handlers.relayStream = handler
      if (node.status === 'started') void serveRelayStreams().catch(() => undefined)
    }
  }
}

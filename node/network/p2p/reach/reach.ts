/**
 * Sets a node's role from its NAT status. A public node is a circuit relay and a DHT server. A node behind NAT holds
 * relay reservations and is a DHT client. This module also probes the NAT's behavior for UDP.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { usesWebSocket, withWebSocketSecond } from '../../../core/text/websocket-address.ts'
import { Queue } from '../../../core/queues.ts'
import type { Endpoint, PeerId, UdpReach } from '../../../../protocol/messages/common.ts'
import { addressKind, hostOf, isRelayed, isWebSocket, isWebSocketOnly, localSubnetTest } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import type { ClosestFinder } from '../closest.ts'
import { createDialBack, DIAL_BACK_PROTOCOL } from './dial-back.ts'
import { createLanShortcut } from './lan-shortcut.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { Reach } from '../p2p.ts'
import type { Profile, ProfileName } from '../profile.ts'
import { addressOf, type PublicPeers } from '../relay/public-peers.ts'
import { createReachability } from './reachability.ts'
import { createRelayManager, createRelaySearch } from '../relay/relay-manager.ts'
import { createRelayRate } from '../relay/relay-rate.ts'
import { createRelayServer } from '../relay/relay-server.ts'
import type { Reservations } from '../relay/relay-transport.ts'

/** Connection events come in bursts, so reachability is evaluated this long after the first one. */
const DEBOUNCE_MS = 100
/**
 * UDP probes and dial-backs are repeated because NAT behavior can change. Those without a response are retried sooner.
 */
const PROBE_INTERVAL_MS = 300_000
const PROBE_RETRY_MS = 20_000
/** How many peers are asked to connect to this node. It is reachable if one of them can. */
const MAX_DIAL_BACKS = 2
/** The share of a public node's connection limit that relay reservations may take. */
const RESERVED_SHARE = 2 / 3
/** How many addresses a join command lists, so that it still works when one or two nodes are gone. */
const MAX_JOIN_ADDRESSES = 3

/** NAT detection with the STUN servers of nodes (`node/network/paths/stun-probe.ts`). */
export interface UdpProbe {
  /** Runs a STUN server on a port. Undefined if the port is in use. */
  serve: (port: number) => Promise<{ stop: () => void } | undefined>
  /** Queries STUN servers to classify this host's NAT. */
  ask: (stunServers: readonly Endpoint[], signal: AbortSignal) => Promise<{ udp: UdpReach }>
}

export interface ReachOptions {
  profileName: ProfileName
  profile: Profile
  bans: Bans
  closest: ClosestFinder
  publicPeers: PublicPeers
  /** Configured addresses, forwarded ports, and public addresses of this host's own interfaces. */
  announced: () => readonly Multiaddr[]
  listen: readonly Multiaddr[]
  localNetworks?: readonly string[] | undefined
  /** Undefined in simulated networks, which disables this module. */
  reservations: Reservations | undefined
  relayMbps: number
  mayRelay: () => boolean
  udp: UdpProbe | undefined
  /** Whether outbound traffic goes through a cluster's login node. */
  isTunneled: () => boolean
  /**
   * Called with dial-back results. They can reveal a new address, such as a manually forwarded port, or show that a
   * firewall blocks a known one.
   */
  onDialBack: (open: Endpoint[], tried: Endpoint[]) => void
  /** Called after each evaluation, when the relays, addresses or NAT type may have changed. */
  onEvaluated: () => void
}

export function createReach(node: SwarmLibp2p, options: ReachOptions) {
  const { profile, profileName, announced, listen, publicPeers, reservations, udp, relayMbps, isTunneled } = options
  // Whether only outbound WebSockets work, as behind a proxy. Unrelated to confined (rootless) nodes.
  const isConfined = (): boolean => !listen.some(isWebSocket) && isWebSocketOnly(node.getConnections())
  const evidence = createReachability({
    localNetworks: options.localNetworks,
    profile: profileName,
    announced,
    isConfined,
    isTunneled,
    isListening: listen.length > 0
  })
  const stopped = new AbortController()
  const server = createRelayServer(node, {
    maxReservations: Math.floor(profile.maxConnections * RESERVED_SHARE),
    maxPerHost: profile.reservationsPerHost,
    bans: options.bans,
    newPace: createRelayRate(relayMbps)
  })
  const relayManager =
    reservations &&
    createRelayManager({
      reservations,
      peers: publicPeers.all,
      search: createRelaySearch(node, options.closest)
    })
  const dialBack = createDialBack(node)
  const isOnLan = localSubnetTest(undefined, options.localNetworks)
  const stunServers: Array<{ stop: () => void }> = []
  let debounceTimer: NodeJS.Timeout | undefined
  let timer: NodeJS.Timeout | undefined
  const roleQueue = new Queue()
  let pendingUdpProbe: Promise<void> | undefined
  let udpReach: UdpReach | '' = ''
  let pendingDialBacks: Promise<void> | undefined
  let nextDialBackAt = 0
  let addressAtLastDialBack: string | undefined
  let isFirstFailure = false
  let addressAtLastProbe: string | undefined
  let nextProbeAt = 0

  const applyRole = async (): Promise<void> => {
    if (stopped.signal.aborted) return
    const natStatus = evidence.natStatus()
    relayManager?.want(natStatus === 'private')
    relayManager?.wake()
    await node.services.dht.setMode(natStatus === 'private' ? 'client' : 'server')
    await (natStatus === 'public' && relayMbps > 0 && options.mayRelay() ? server.start() : server.stop())
  }
  const probeUdp = async (): Promise<void> => {
    const servers = publicPeers.stunServers()
    const seenAs = evidence.seenAs()
    if (udp === undefined || servers.length === 0 || (performance.now() < nextProbeAt && seenAs === addressAtLastProbe))
      return
    addressAtLastProbe = seenAs
    nextProbeAt = performance.now() + PROBE_INTERVAL_MS
    const view = await udp.ask(servers, stopped.signal)
    if (stopped.signal.aborted) return
    udpReach = view.udp
    // Retry soon: the cause may be packet loss.
    if (udpReach === 'none') nextProbeAt = performance.now() + PROBE_RETRY_MS
  }
  /** An open inbound connection from outside proves reachability, so no dial-back is needed. */
  const isProvenReachable = (): boolean =>
    node.getConnections().some(({ direction, remoteAddr }) => {
      const host = isRelayed(remoteAddr) ? undefined : hostOf(remoteAddr)?.host
      return direction === 'inbound' && host !== undefined && evidence.isOutside(host)
    })
  /** Runs when the first suitable peer connects, when the observed address changes, and periodically. */
  const requestDialBacks = async (): Promise<void> => {
    const seenAs = evidence.seenAs()
    // A closed TCP port says nothing about a node that is reached through its WebSocket address.
    if (announced().some(isWebSocket)) return
    if (
      listen.length === 0 ||
      isProvenReachable() ||
      (performance.now() < nextDialBackAt && seenAs === addressAtLastDialBack)
    )
      return
    const dialers = publicPeers
      .list()
      .filter(({ address, protocols }) => protocols.includes(DIAL_BACK_PROTOCOL) && !isOnLan(address))
      .slice(0, MAX_DIAL_BACKS)
    if (dialers.length === 0) return
    addressAtLastDialBack = seenAs
    nextDialBackAt = performance.now() + PROBE_RETRY_MS
    // Each peer dials one port, starting with the announced ones.
    const announcedPorts = announced().map((address) => hostOf(address)?.port ?? 0)
    const portsToTest = [...new Set([...announcedPorts, ...ports()])].filter((port) => port !== 0)
    if (portsToTest.length === 0) return
    const requests = dialers.map(({ peer }, i) =>
      dialBack.ask(peer, portsToTest[i % portsToTest.length] as number, stopped.signal)
    )
    const ownIps = evidence.ownAddresses()
    // A peer may lie, so accept only this host's own addresses and the one that most peers observe.
    const results = (await Promise.all(requests)).filter((one) => one !== undefined)
    const validResults = results.filter(({ host }) => host === seenAs || ownIps.has(host))
    if (stopped.signal.aborted || validResults.length === 0) return
    const open = validResults.filter(({ isOpen }) => isOpen)
    isFirstFailure = open.length === 0 && evidence.natStatus() === 'public' && !isFirstFailure
    // Others may rely on a node that was reachable, so it takes two failures to demote it. A node that was not proven
    // reachable is demoted immediately, because it needs relays.
    if (isFirstFailure && evidence.wasReached()) return
    if (!isFirstFailure) nextDialBackAt = performance.now() + PROBE_INTERVAL_MS
    options.onDialBack(
      open.map(({ host, port }) => ({ address: host, port })),
      validResults.map(({ host, port }) => ({ address: host, port }))
    )
    evidence.tried(open.length > 0)
    wake()
  }
  const evaluate = (): void => {
    debounceTimer = undefined
    pendingDialBacks ??= requestDialBacks()
      .catch(() => undefined)
      .finally(() => (pendingDialBacks = undefined))
    roleQueue
      .run(applyRole)
      .then(options.onEvaluated)
      .catch(() => undefined)
    pendingUdpProbe ??= probeUdp()
      .then(options.onEvaluated)
      .catch(() => undefined)
      .finally(() => (pendingUdpProbe = undefined))
  }
  const wake = (): void => {
    if (!stopped.signal.aborted && timer !== undefined) debounceTimer ??= setTimeout(evaluate, DEBOUNCE_MS).unref()
  }

  if (reservations !== undefined) {
    const tryLanShortcut = createLanShortcut(node, isOnLan)
    reservations.onChange(wake)
    node.addEventListener('connection:open', ({ detail: connection }) => {
      if (connection.direction !== 'inbound') return
      evidence.inbound(connection)
      wake()
    })
    node.addEventListener('connection:close', ({ detail: connection }) => {
      evidence.closed(connection)
      wake()
    })
    node.addEventListener('peer:identify', ({ detail }) => {
      if (detail.observedAddr !== undefined) evidence.observed(detail.connection, detail.observedAddr)
      tryLanShortcut(detail)
      wake()
    })
  }

  /** The plain TCP listen ports. */
  const ports = (): number[] => {
    const localAddresses = node
      .getMultiaddrs()
      .filter((address) => !isRelayed(address) && addressKind(address) !== 'public')
    return [
      ...new Set(
        [...listen, ...localAddresses]
          .filter((address) => !isWebSocket(address))
          .map((address) => hostOf(address)?.port ?? 0)
      )
    ].filter((port) => port !== 0)
  }

  return {
    /** Schedules a new evaluation. */
    wake,
    view: (): Reach => {
      const seenAs = evidence.seenAs()
      const isPublic = evidence.natStatus() === 'public'
      const relays = reservations?.relays() ?? []
      // Hole punching is impossible without a STUN server.
      const hasNoUdp = udpReach === '' && isConfined() && publicPeers.stunServers().length === 0
      return { udp: hasNoUdp ? 'none' : udpReach, ...(seenAs === undefined ? {} : { seenAs }), isPublic, relays }
    },
    report: () => evidence.report(reservations?.relays() ?? []),
    /** Whether this node is private and has no relay other than that peer. */
    needsRelay: (peer: PeerId) =>
      evidence.natStatus() === 'private' && (reservations?.relays() ?? []).every((relay) => relay === peer),
    invitationAddresses: (): string[] => {
      const relayed = publicPeers
        .withWebSocket()
        .filter(({ peer }) => reservations?.relays().includes(peer))
        .map(({ multiaddr }) => `${multiaddr.toString()}/p2p-circuit/p2p/${node.peerId.toString()}`)
      return withWebSocketSecond([...new Set([...node.getMultiaddrs().map(String), ...relayed])])
    },
    joinAddresses: (): string[] => {
      const all = node.getMultiaddrs()
      const webSocketAddresses = [
        ...all.filter(isWebSocket),
        ...publicPeers.withWebSocket().map(({ multiaddr }) => multiaddr)
      ].slice(0, 1)
      const defaultAddresses = [
        ...all.filter((address) => !usesWebSocket(address)).slice(0, 1),
        ...webSocketAddresses
      ].map(String)
      if (evidence.natStatus() !== 'private') return defaultAddresses
      const relays = new Set(reservations?.relays())
      const others = publicPeers.list().sort((a, b) => Number(relays.has(b.peer)) - Number(relays.has(a.peer)))
      return others.length === 0
        ? defaultAddresses
        : [...others.slice(0, MAX_JOIN_ADDRESSES).map(addressOf), ...webSocketAddresses].map(String)
    },
    start: async (): Promise<void> => {
      if (reservations === undefined) return
      timer = setInterval(evaluate, PROBE_RETRY_MS).unref()
      await dialBack.start()
      evaluate()
      if (udp === undefined) return
      const served = await Promise.all(ports().map(udp.serve))
      stunServers.push(...served.filter((stunServer) => stunServer !== undefined))
    },
    stop: async (): Promise<void> => {
      stopped.abort(new Error('this node is stopping'))
      clearTimeout(debounceTimer)
      clearInterval(timer)
      for (const stunServer of stunServers) stunServer.stop()
      await Promise.all([roleQueue.idle(), pendingUdpProbe, pendingDialBacks, relayManager?.stop()])
      await server.stop()
    }
  }
}

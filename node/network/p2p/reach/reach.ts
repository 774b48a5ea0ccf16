/**
 * Sets a node's role from its NAT status. A public node is a circuit relay and a DHT server. A node behind NAT holds
 * relay reservations and is a DHT client. This module also probes the NAT's behavior for UDP.
 */
import { peerIdFromString } from '@libp2p/peer-id'
import type { Multiaddr } from '@multiformats/multiaddr'
import { usesWebSocket, withWebSocketSecond } from '../../../core/text/websocket-address.ts'
import { Queue } from '../../../core/queues.ts'
import type { Endpoint, PeerId, UdpReach } from '../../../../protocol/messages/common.ts'
import { addressKind, hostOf, isRelayed, isWebSocket, isWebSocketOnly, nearby } from '../addresses.ts'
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
/** UDP probes and dial-backs are repeated because NAT behavior can change, and sooner if they got no answer. */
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
      ping: (peer, signal) => node.services.ping.ping(peerIdFromString(peer), { signal }),
      hangUp: (peer) => void node.hangUp(peerIdFromString(peer)).catch(() => undefined),
      search: createRelaySearch(node, options.closest)
    })
  const dialBack = createDialBack(node)
  const isNear = nearby(undefined, options.localNetworks)
  const stunServers: Array<{ stop: () => void }> = []
  let settling: NodeJS.Timeout | undefined
  let timer: NodeJS.Timeout | undefined
  const applying = new Queue()
  let asking: Promise<void> | undefined
  let udpReach: UdpReach | '' = ''
  let trying: Promise<void> | undefined
  let tryAt = 0
  let triedAs: string | undefined
  let isFirstFailure = false
  let askedAs: string | undefined
  let askAt = 0

  const apply = async (): Promise<void> => {
    if (stopped.signal.aborted) return
    const natStatus = evidence.natStatus()
    relayManager?.want(natStatus === 'private')
    relayManager?.wake()
    await node.services.dht.setMode(natStatus === 'private' ? 'client' : 'server')
    await (natStatus === 'public' && relayMbps > 0 && options.mayRelay() ? server.start() : server.stop())
  }
  const ask = async (): Promise<void> => {
    const known = publicPeers.stunServers()
    const seenAs = evidence.seenAs()
    if (udp === undefined || known.length === 0 || (performance.now() < askAt && seenAs === askedAs)) return
    askedAs = seenAs
    askAt = performance.now() + PROBE_INTERVAL_MS
    const view = await udp.ask(known, stopped.signal)
    if (stopped.signal.aborted) return
    udpReach = view.udp
    // Retry soon: the silence may be packet loss, or STUN servers of an older release.
    if (udpReach === 'none') askAt = performance.now() + PROBE_RETRY_MS
  }
  /** An open inbound connection from outside proves reachability, so no dial-back is needed. */
  const isProven = (): boolean =>
    node.getConnections().some(({ direction, remoteAddr }) => {
      const host = isRelayed(remoteAddr) ? undefined : hostOf(remoteAddr)?.host
      return direction === 'inbound' && host !== undefined && evidence.isOutside(host)
    })
  /** Runs when the first suitable peer connects, when the observed address changes, and periodically. */
  const requestDialBacks = async (): Promise<void> => {
    const seenAs = evidence.seenAs()
    // A closed TCP port says nothing about a node that is reached through its WebSocket address.
    if (announced().some(isWebSocket)) return
    if (listen.length === 0 || isProven() || (performance.now() < tryAt && seenAs === triedAs)) return
    const dialers = publicPeers
      .list()
      .filter(({ address, protocols }) => protocols.includes(DIAL_BACK_PROTOCOL) && !isNear(address))
      .slice(0, MAX_DIAL_BACKS)
    if (dialers.length === 0) return
    triedAs = seenAs
    tryAt = performance.now() + PROBE_RETRY_MS
    // Each peer dials one port, starting with the announced ones.
    const announcedPorts = announced().map((address) => hostOf(address)?.port ?? 0)
    const wanted = [...new Set([...announcedPorts, ...ports()])].filter((port) => port !== 0)
    if (wanted.length === 0) return
    const requests = dialers.map(({ peer }, i) =>
      dialBack.ask(peer, wanted[i % wanted.length] as number, stopped.signal)
    )
    const own = evidence.ownAddresses()
    // A peer may lie, so accept only this host's own addresses and the one that most peers observe.
    const answers = (await Promise.all(requests)).filter((one) => one !== undefined)
    const tried = answers.filter(({ host }) => host === seenAs || own.has(host))
    if (stopped.signal.aborted || tried.length === 0) return
    const open = tried.filter(({ isOpen }) => isOpen)
    isFirstFailure = open.length === 0 && evidence.natStatus() === 'public' && !isFirstFailure
    // Others may rely on a node that was reachable, so it takes two failures to demote it. Any other needs relays now.
    if (isFirstFailure && evidence.wasReached()) return
    if (!isFirstFailure) tryAt = performance.now() + PROBE_INTERVAL_MS
    options.onDialBack(
      open.map(({ host, port }) => ({ address: host, port })),
      tried.map(({ host, port }) => ({ address: host, port }))
    )
    evidence.tried(open.length > 0)
    wake()
  }
  const run = (): void => {
    settling = undefined
    trying ??= requestDialBacks()
      .catch(() => undefined)
      .finally(() => (trying = undefined))
    applying
      .run(apply)
      .then(options.onEvaluated)
      .catch(() => undefined)
    asking ??= ask()
      .then(options.onEvaluated)
      .catch(() => undefined)
      .finally(() => (asking = undefined))
  }
  const wake = (): void => {
    if (!stopped.signal.aborted && timer !== undefined) settling ??= setTimeout(run, DEBOUNCE_MS).unref()
  }

  if (reservations !== undefined) {
    const tryLanShortcut = createLanShortcut(node, isNear)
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
    const own = node.getMultiaddrs().filter((address) => !isRelayed(address) && addressKind(address) !== 'public')
    return [
      ...new Set(
        [...listen, ...own].filter((address) => !isWebSocket(address)).map((address) => hostOf(address)?.port ?? 0)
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
      const web = [...all.filter(isWebSocket), ...publicPeers.withWebSocket().map(({ multiaddr }) => multiaddr)].slice(
        0,
        1
      )
      const own = [...all.filter((address) => !usesWebSocket(address)).slice(0, 1), ...web].map(String)
      if (evidence.natStatus() !== 'private') return own
      const relays = new Set(reservations?.relays())
      const others = publicPeers.list().sort((a, b) => Number(relays.has(b.peer)) - Number(relays.has(a.peer)))
      return others.length === 0 ? own : [...others.slice(0, MAX_JOIN_ADDRESSES).map(addressOf), ...web].map(String)
    },
    start: async (): Promise<void> => {
      if (reservations === undefined) return
      timer = setInterval(run, PROBE_RETRY_MS).unref()
      await dialBack.start()
      run()
      if (udp === undefined) return
      const served = await Promise.all(ports().map(udp.serve))
      stunServers.push(...served.filter((stunServer) => stunServer !== undefined))
    },
    stop: async (): Promise<void> => {
      stopped.abort(new Error('this node is stopping'))
      clearTimeout(settling)
      clearInterval(timer)
      for (const stunServer of stunServers) stunServer.stop()
      await Promise.all([applying.idle(), asking, trying, relayManager?.stop()])
      await server.stop()
    }
  }
}

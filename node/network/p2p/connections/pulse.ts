/**
 * Detects and aborts dead connections. When a NAT's address changes, a relay stops or a laptop sleeps, no FIN or RST
 * arrives. TCP takes minutes to notice and libp2p's connection monitor up to 40 s, but a job drops a member after 10 s.
 *
 * To keep a node with hundreds of peers quiet, only connections with active transfers, such as job logs, are probed
 * continuously. Others are probed briefly when the peer stops replying or reconnects, or this host wakes from suspend.
 *
 * It also distinguishes slow peers from dead ones: a slow peer sends no messages, but it or its kernel still responds.
 * A peer whose relay died counts as slow too. It may well be alive, and on a busy machine switching relays takes longer
 * than a job would wait.
 */
import type { Connection, MultiaddrConnection, StreamMuxer } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { LOST_ALL_MS } from '../../../../protocol/limits.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { isRelayed } from '../addresses.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import { createPing } from './ping.ts'
import { isAcknowledging, retransmissionsTo } from './retransmissions.ts'

const CHECK_INTERVAL_MS = 1000
/** The minimum ping timeout. A watched connection is pinged after being idle for `CHECK_INTERVAL_MS`. */
const PING_TIMEOUT_MS = 3000
/** The timeout grows to this multiple of the last response time, to allow for a congested link or a busy peer. */
const TIMEOUT_FACTOR = 4
/**
 * The ping timeout of a recently busy connection. On a slow link, a ping queues behind a megabyte or more in the socket
 * buffers. The timeout restarts whenever the send buffer drains.
 */
const BUSY_PING_TIMEOUT_MS = 15_000
/**
 * This many consecutive TCP retransmissions mean a dead link, not a congested one. They take 3 s on a fast link, which
 * leaves time to reconnect before a job drops the member at 10 s.
 */
const DEAD_RETRANSMISSIONS = 4
/** A connection is busy if it received more than this within `BUSY_PING_TIMEOUT_MS`, or had backpressure. */
const BUSY_BYTES = 128 << 10
/** yamux pings every 30 s, so a healthy connection is never silent this long. */
const IDLE_MS = 45_000
/** Nobody reaches this node through a dead relay, so its relays are pinged sooner. */
const RELAY_IDLE_MS = 4000
/** A peer's messages are overdue after this time. Members of a running job send heartbeats every second. */
const OVERDUE_MS = 2500
/** How long a suspect connection is probed. */
const WATCH_MS = 10_000
/**
 * A check that runs this late means that the local host was suspended or stalled, so a lack of traffic proves nothing.
 */
const LATE_MS = 2000

/** The recent activity of one connection. Times are monotonic, in ms. */
interface Activity {
  /** When the last byte was received. */
  heardAt: number
  /** When the last ping was sent. */
  askedAt: number
  /** When the oldest unanswered ping was sent. Unlike `askedAt`, it is not reset after a local stall. */
  unansweredSince: number | undefined
  /** The time from the last ping to the next received byte. */
  answerMs: number
  /** When the send buffer last drained. */
  drainedAt: number
  /** When the peer's kernel was last seen to ACK a ping that the peer has not answered. */
  acknowledgedAt: number
  /** When the bytes received since `countedFrom` last exceeded `BUSY_BYTES`. */
  busyAt: number
  countedFrom: number
  bytes: number
  watchedUntil: number
}

/** Private parts of libp2p's connection. Its version is pinned. */
interface ConnectionParts {
  maConn: MultiaddrConnection
  muxer?: StreamMuxer
}

/** A relayed connection of a peer that sent messages. */
interface Circuit {
  peer: PeerId
  /** When the peer's last message came while this connection was open. */
  messageAt: number
  /** The connections to the relay. */
  carriers: Connection[]
}

export interface Watched {
  /** Connections with a stream of one of these protocols are always watched. */
  protocols: readonly string[]
  /** The relays at which this node has a reservation. */
  relays: () => PeerId[]
}

/**
 * Creates the connection liveness monitor.
 * @param onSlow called every second for a peer whose messages are overdue, if it still responds or its relay is down
 */
export function createPulse(
  node: Pick<SwarmLibp2p, 'getConnections' | 'addEventListener'>,
  { protocols, relays }: Watched,
  onSlow: (peer: PeerId) => void,
  monoMs = (): number => performance.now(),
  kernel = { retransmissionsTo, isAcknowledging }
) {
  const ping = createPing(BUSY_PING_TIMEOUT_MS)
  const activities = new WeakMap<Connection, Activity>()
  /** When each peer last sent a message, and when it last sent one or was probed. */
  const peers = new Map<PeerId, { messageAt: number; checkedAt: number }>()
  /** Closed circuits are kept until the peer sends again or times out. */
  const circuits = new Map<Connection, Circuit>()
  let timer: NodeJS.Timeout | undefined
  let tickedAt = 0

  const activityOf = (connection: Connection): Activity => {
    const existing = activities.get(connection)
    if (existing !== undefined) return existing
    const never = -Infinity
    const activity: Activity = {
      heardAt: monoMs(),
      askedAt: never,
      unansweredSince: undefined,
      answerMs: 0,
      watchedUntil: never,
      drainedAt: never,
      acknowledgedAt: never,
      busyAt: never,
      countedFrom: never,
      bytes: 0
    }
    activities.set(connection, activity)
    // Any received byte proves liveness, because a ping reply can queue for seconds behind a transfer.
    const { maConn } = connection as unknown as ConnectionParts
    maConn.addEventListener('message', ({ data }) => {
      const now = monoMs()
      if (activity.askedAt > activity.heardAt) activity.answerMs = now - activity.askedAt
      activity.heardAt = now
      activity.unansweredSince = undefined
      if (now - activity.countedFrom > BUSY_PING_TIMEOUT_MS) Object.assign(activity, { countedFrom: now, bytes: 0 })
      activity.bytes += data.byteLength
      if (activity.bytes > BUSY_BYTES) activity.busyAt = now
    })
    maConn.addEventListener('drain', () => (activity.drainedAt = monoMs()))
    return activity
  }
  const watchAll = (connections: readonly Connection[]): void => {
    for (const connection of connections) activityOf(connection).watchedUntil = monoMs() + WATCH_MS
  }
  /** On a relayed connection, TCP ACKs come from the relay and prove nothing about the peer. */
  const isHostAlive = ({ remoteAddr }: Connection): boolean =>
    !isRelayed(remoteAddr) && kernel.isAcknowledging(remoteAddr)
  const check = (connection: Connection, minTimeoutMs = PING_TIMEOUT_MS): void => {
    const now = monoMs()
    const activity = activityOf(connection)
    const { heardAt, askedAt, answerMs, drainedAt, busyAt } = activity
    const peer = connection.remotePeer.toString()
    const sinceMessageMs = now - (peers.get(peer)?.messageAt ?? -Infinity)
    const isOverdue = sinceMessageMs >= OVERDUE_MS && sinceMessageMs < LOST_ALL_MS
    if (isOverdue && askedAt > heardAt && now - askedAt >= PING_TIMEOUT_MS && isHostAlive(connection))
      activity.acknowledgedAt = now
    const sinceResponseMs = now - Math.max(heardAt, activity.acknowledgedAt)
    if (isOverdue && sinceResponseMs < OVERDUE_MS) onSlow(peer)
    if (askedAt <= heardAt) {
      if (now - heardAt < CHECK_INTERVAL_MS) return
      activity.askedAt = now
      activity.unansweredSince ??= now
      void ping(connection).catch(() => undefined)
      return
    }
    const wasBusy = Math.max(drainedAt, busyAt) > askedAt - BUSY_PING_TIMEOUT_MS
    const waitedMs = now - Math.max(askedAt, drainedAt, activity.acknowledgedAt)
    const timeoutMs = wasBusy
      ? BUSY_PING_TIMEOUT_MS
      : Math.min(Math.max(minTimeoutMs, TIMEOUT_FACTOR * answerMs), BUSY_PING_TIMEOUT_MS)
    const isDead = (): boolean =>
      now - askedAt >= PING_TIMEOUT_MS && kernel.retransmissionsTo(connection.remoteAddr) >= DEAD_RETRANSMISSIONS
    if (waitedMs >= timeoutMs || isDead())
      connection.abort(new Error(`no data received for ${Math.round((now - heardAt) / 1000)} s`))
  }
  /** The relay connections that carry these circuits. They are watched too, because a circuit dies with them. */
  const carriersOf = (connections: readonly Connection[]): Connection[] => {
    const relayed = connections.filter(({ remoteAddr }) => isRelayed(remoteAddr))
    const used = new Set(relayed.map(({ remoteAddr }) => relayOf(remoteAddr)))
    return used.size === 0 ? [] : node.getConnections().filter(({ remotePeer }) => used.has(remotePeer.toString()))
  }
  const rememberCircuits = (openConnections: readonly Connection[], now: number): void => {
    for (const connection of openConnections.filter(({ remoteAddr }) => isRelayed(remoteAddr))) {
      const peer = connection.remotePeer.toString()
      const messageAt = peers.get(peer)?.messageAt ?? -Infinity
      if (now - messageAt >= LOST_ALL_MS) continue
      const carriers = circuits.get(connection)?.carriers ?? carriersOf([connection])
      if (carriers.length > 0) circuits.set(connection, { peer, messageAt, carriers })
    }
  }
  const reportLostRelays = (now: number): void => {
    const isUnresponsive = (carrier: Connection): boolean =>
      carrier.status !== 'open' || now - (activityOf(carrier).unansweredSince ?? now) >= CHECK_INTERVAL_MS
    for (const [connection, { peer, messageAt, carriers }] of circuits) {
      const hasResumed = (peers.get(peer)?.messageAt ?? -Infinity) - messageAt >= OVERDUE_MS
      if (hasResumed || now - messageAt >= LOST_ALL_MS) circuits.delete(connection)
      else if (now - messageAt >= OVERDUE_MS && carriers.every(isUnresponsive)) onSlow(peer)
    }
  }
  const tick = (): void => {
    const now = monoMs()
    for (const connection of node.getConnections().filter(isHalfClosed))
      connection.abort(new Error('the connection takes no more streams'))
    const openConnections = node.getConnections().filter(({ status }) => status === 'open')
    if (now - tickedAt > CHECK_INTERVAL_MS + LATE_MS) {
      for (const connection of openConnections)
        Object.assign(activityOf(connection), { heardAt: now, askedAt: -Infinity })
      watchAll(openConnections)
    }
    tickedAt = now
    rememberCircuits(openConnections, now)
    reportLostRelays(now)
    const isSilentFor = (connection: Connection, idleMs: number): boolean => {
      const { askedAt, heardAt } = activityOf(connection)
      return askedAt > heardAt || now - heardAt > idleMs
    }
    const toRelays = relays().flatMap((relay) => node.getConnections(peerIdFromString(relay)))
    const watched = openConnections.filter(
      (connection) =>
        activityOf(connection).watchedUntil > now ||
        connection.streams.some(({ protocol }) => protocols.includes(protocol)) ||
        (isSilentFor(connection, IDLE_MS) && !toRelays.includes(connection))
    )
    const urgent = new Set([...watched, ...carriersOf(watched)])
    for (const connection of urgent) check(connection)
    // No job waits for these, and a relay that is only busy would take all its circuits with it.
    for (const connection of toRelays)
      if (!urgent.has(connection) && isSilentFor(connection, RELAY_IDLE_MS)) check(connection, BUSY_PING_TIMEOUT_MS)
  }

  node.addEventListener('connection:open', ({ detail: connection }) => {
    activityOf(connection)
    // A reconnect suggests that the peer's older connections are dead.
    const olderConnections = node.getConnections(connection.remotePeer).filter((other) => other !== connection)
    if (timer !== undefined) watchAll(olderConnections)
  })

  return {
    /** Records a message from a peer, and starts tracking its idle time. */
    heard: (peer: PeerId) => void peers.set(peer, { messageAt: monoMs(), checkedAt: monoMs() }),
    /** Records a message to a peer. If the peer's own messages are overdue, its connections are probed. */
    sent: (peer: PeerId): void => {
      const now = monoMs()
      const peerState = peers.get(peer)
      if (timer === undefined || peerState === undefined || now - peerState.checkedAt < OVERDUE_MS) return
      peerState.checkedAt = now
      const connections = node.getConnections(peerIdFromString(peer))
      watchAll(connections)
      // Do not wait for the next check: the peer is already overdue.
      for (const connection of new Set([...connections, ...carriersOf(connections)])) check(connection)
    },
    forget: (peer: PeerId) => void peers.delete(peer),
    /** Checks the connections that are watched. `start` does it every second. */
    tick,
    start: (): void => {
      tickedAt = monoMs()
      timer ??= setInterval(tick, CHECK_INTERVAL_MS).unref()
    },
    stop: (): void => {
      clearInterval(timer)
      timer = undefined
    }
  }
}

/**
 * libp2p leaves a connection open when only its muxer has closed, for example on a peer's GoAway. It would then answer
 * every dial with that connection, on which no stream opens.
 */
function isHalfClosed(connection: Connection): boolean {
  return connection.status === 'open' && (connection as unknown as ConnectionParts).muxer?.status === 'closed'
}

function relayOf(address: Connection['remoteAddr']): string | undefined {
  return address.getComponents().find(({ name }) => name === 'p2p')?.value
}

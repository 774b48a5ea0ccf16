/**
 * Ends connections that have died without a word. When a router gets another address, a relay stops or a laptop sleeps,
 * nobody closes anything. TCP gives up after many minutes, and libp2p's connection monitor would need up to 40 s, while a job
 * gives up a member after ten.
 *
 * Only connections from which somebody reads, such as the log of a job, are watched all the time, so that a node with
 * hundreds of others stays quiet. The others are watched for a while after something has raised doubt: a peer that is
 * silent although messages go to it, one that connects anew, or this host's own sleep.
 *
 * It also tells a slow peer from one that is gone: a slow one sends no messages, but it or its host still answers. A peer
 * whose relay has gone counts as slow too: its silence says nothing about it, and on a busy machine a connection through
 * another relay takes longer than a job would wait.
 */
import type { Connection, MultiaddrConnection } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { LOST_ALL_MS } from '../../../../protocol/limits.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { isRelayed } from '../addresses.ts'
import { PING_PROTOCOL, type SwarmLibp2p } from '../swarm-libp2p.ts'
import { isAcknowledging, retransmissionsTo } from './retransmissions.ts'

const LOOK_EVERY_MS = 1000
/** A connection is asked for a sign of life after `LOOK_EVERY_MS` without one, and has this long to give it. */
const ANSWER_MS = 3000
/**
 * Transfers on other connections fill the same line, and a busy machine answers late too. So an answer may take this many
 * times as long as the one before.
 */
const SLOWER = 4
/**
 * On a slow line the question and its answer wait behind the data of a transfer, a megabyte or more of which the systems on
 * both sides hold. So a connection that was busy lately has this long, and the time begins anew whenever the line has taken
 * something.
 */
const BUSY_ANSWER_MS = 15_000
/**
 * If the kernel has sent data again this often without an answer, the line is dead and not busy. That takes 3 s on a quick
 * line. A job gives up a member after ten, and the next connection needs a moment.
 */
const DEAD_RETRANSMISSIONS = 4
/** A connection is busy if more than this came on it within `BUSY_ANSWER_MS`, or if data waited to be sent. */
const BUSY_BYTES = 128 << 10
/** yamux pings each connection every 30 s. If nothing comes for longer, something is wrong. */
const IDLE_MS = 45_000
/** The members of a running job hear each other every second. */
const SILENT_MS = 2500
/** How long a connection is watched after something has raised doubt. */
const WATCH_MS = 10_000
/** If a look comes this late, the host has slept or was too busy to hear anything. */
const LATE_MS = 2000

export type Pulse = ReturnType<typeof createPulse>

/** Monotonic ms of what was seen of a connection. */
interface Signs {
  heardAt: number
  askedAt: number
  /** When the first question left that nothing has followed. Unlike `askedAt`, it outlasts a late look. */
  unansweredSince: number | undefined
  /** How long the last question waited for a sign of life. */
  answerMs: number
  /** When the line last took data that had waited for it. */
  drainedAt: number
  /** When the peer's host was last seen to acknowledge a question that the peer has not answered. */
  acknowledgedAt: number
  /** When so much had come that the connection was busy, and what came since `countedFrom`. */
  busyAt: number
  countedFrom: number
  bytes: number
  watchedUntil: number
}

/** A relayed connection of a peer that sent messages. */
interface Circuit {
  peer: PeerId
  /** When the peer's last message came while this connection was open. */
  messageAt: number
  /** The connections to the relay. */
  carriers: Connection[]
}

/**
 * @param protocols connections with a stream of one of these are watched
 * @param onSlow called every second for a peer whose messages are missing although it is there, or because its relay is not
 */
export function createPulse(
  node: Pick<SwarmLibp2p, 'getConnections' | 'addEventListener'>,
  protocols: readonly string[],
  onSlow: (peer: PeerId) => void,
  monoMs = (): number => performance.now(),
  kernel = { retransmissionsTo, isAcknowledging }
) {
  const signs = new WeakMap<Connection, Signs>()
  /** When each peer's last message came, and when it was last heard or doubted. */
  const peers = new Map<PeerId, { messageAt: number; checkedAt: number }>()
  /** They are remembered after they have closed, until the peer is heard again or given up. */
  const circuits = new Map<Connection, Circuit>()
  let timer: NodeJS.Timeout | undefined
  let lookedAt = 0

  const signsOf = (connection: Connection): Signs => {
    const known = signs.get(connection)
    if (known !== undefined) return known
    const never = -Infinity
    const fresh: Signs = {
      ...{ heardAt: monoMs(), askedAt: never, unansweredSince: undefined, answerMs: 0, watchedUntil: never },
      ...{ drainedAt: never, acknowledgedAt: never, busyAt: never, countedFrom: never, bytes: 0 }
    }
    signs.set(connection, fresh)
    // A private part of libp2p's connection, whose version is pinned. Every byte counts, because an answer can wait for
    // seconds behind the data of a transfer.
    const { maConn } = connection as unknown as { maConn: MultiaddrConnection }
    maConn.addEventListener('message', ({ data }) => {
      const now = monoMs()
      if (fresh.askedAt > fresh.heardAt) fresh.answerMs = now - fresh.askedAt
      fresh.heardAt = now
      fresh.unansweredSince = undefined
      if (now - fresh.countedFrom > BUSY_ANSWER_MS) Object.assign(fresh, { countedFrom: now, bytes: 0 })
      fresh.bytes += data.byteLength
      if (fresh.bytes > BUSY_BYTES) fresh.busyAt = now
    })
    maConn.addEventListener('drain', () => (fresh.drainedAt = monoMs()))
    return fresh
  }
  const watchAll = (connections: readonly Connection[]): void => {
    for (const connection of connections) signsOf(connection).watchedUntil = monoMs() + WATCH_MS
  }
  /** Any answer will do, also a refusal. */
  const ask = async (connection: Connection): Promise<void> => {
    const signal = AbortSignal.timeout(BUSY_ANSWER_MS)
    const stream = await connection.newStream(PING_PROTOCOL, { signal, runOnLimitedConnection: true })
    await stream.close({ signal }).catch((error: Error) => stream.abort(error))
  }
  /** On a relayed connection it is the relay that acknowledges. */
  const isHostThere = ({ remoteAddr }: Connection): boolean =>
    !isRelayed(remoteAddr) && kernel.isAcknowledging(remoteAddr)
  const check = (connection: Connection): void => {
    const now = monoMs()
    const sign = signsOf(connection)
    const { heardAt, askedAt, answerMs, drainedAt, busyAt } = sign
    const peer = connection.remotePeer.toString()
    const silentMs = now - (peers.get(peer)?.messageAt ?? -Infinity)
    const isMissed = silentMs >= SILENT_MS && silentMs < LOST_ALL_MS
    if (isMissed && askedAt > heardAt && now - askedAt >= ANSWER_MS && isHostThere(connection))
      sign.acknowledgedAt = now
    const answeredMs = now - Math.max(heardAt, sign.acknowledgedAt)
    if (isMissed && answeredMs < SILENT_MS) onSlow(peer)
    if (askedAt <= heardAt) {
      if (now - heardAt < LOOK_EVERY_MS) return
      sign.askedAt = now
      sign.unansweredSince ??= now
      void ask(connection).catch(() => undefined)
      return
    }
    const wasBusy = Math.max(drainedAt, busyAt) > askedAt - BUSY_ANSWER_MS
    const waitedMs = now - Math.max(askedAt, drainedAt, sign.acknowledgedAt)
    const patienceMs = wasBusy ? BUSY_ANSWER_MS : Math.min(Math.max(ANSWER_MS, SLOWER * answerMs), BUSY_ANSWER_MS)
    const isDead = (): boolean =>
      now - askedAt >= ANSWER_MS && kernel.retransmissionsTo(connection.remoteAddr) >= DEAD_RETRANSMISSIONS
    if (waitedMs >= patienceMs || isDead())
      connection.abort(new Error(`no data received for ${Math.round((now - heardAt) / 1000)} s`))
  }
  /** A relayed connection is as good as the one to its relay, so that one is watched too. */
  const carriersOf = (connections: readonly Connection[]): Connection[] => {
    const relayed = connections.filter(({ remoteAddr }) => isRelayed(remoteAddr))
    const relays = new Set(relayed.map(({ remoteAddr }) => relayOf(remoteAddr)))
    return relays.size === 0 ? [] : node.getConnections().filter(({ remotePeer }) => relays.has(remotePeer.toString()))
  }
  const rememberCircuits = (open: readonly Connection[], now: number): void => {
    for (const connection of open.filter(({ remoteAddr }) => isRelayed(remoteAddr))) {
      const peer = connection.remotePeer.toString()
      const messageAt = peers.get(peer)?.messageAt ?? -Infinity
      if (now - messageAt >= LOST_ALL_MS) continue
      const carriers = circuits.get(connection)?.carriers ?? carriersOf([connection])
      if (carriers.length > 0) circuits.set(connection, { peer, messageAt, carriers })
    }
  }
  const reportLostRelays = (now: number): void => {
    const isSilent = (carrier: Connection): boolean =>
      carrier.status !== 'open' || now - (signsOf(carrier).unansweredSince ?? now) >= LOOK_EVERY_MS
    for (const [connection, { peer, messageAt, carriers }] of circuits) {
      const isBack = (peers.get(peer)?.messageAt ?? -Infinity) - messageAt >= SILENT_MS
      if (isBack || now - messageAt >= LOST_ALL_MS) circuits.delete(connection)
      else if (now - messageAt >= SILENT_MS && carriers.every(isSilent)) onSlow(peer)
    }
  }
  const look = (): void => {
    const now = monoMs()
    const open = node.getConnections().filter(({ status }) => status === 'open')
    if (now - lookedAt > LOOK_EVERY_MS + LATE_MS) {
      for (const connection of open) Object.assign(signsOf(connection), { heardAt: now, askedAt: -Infinity })
      watchAll(open)
    }
    lookedAt = now
    rememberCircuits(open, now)
    reportLostRelays(now)
    const watched = open.filter((connection) => {
      const { watchedUntil, askedAt, heardAt } = signsOf(connection)
      const isInDoubt = watchedUntil > now || askedAt > heardAt || now - heardAt > IDLE_MS
      return isInDoubt || connection.streams.some(({ protocol }) => protocols.includes(protocol))
    })
    for (const connection of new Set([...watched, ...carriersOf(watched)])) check(connection)
  }

  node.addEventListener('connection:open', ({ detail: connection }) => {
    signsOf(connection)
    // A peer that connects again may have lost its other connections without a word.
    const others = node.getConnections(connection.remotePeer).filter((other) => other !== connection)
    if (timer !== undefined) watchAll(others)
  })

  return {
    /** A message has come from a peer. From now on its silence counts. */
    heard: (peer: PeerId) => void peers.set(peer, { messageAt: monoMs(), checkedAt: monoMs() }),
    /** A message goes to a peer. If it has been silent for long, its connections are watched. */
    sent: (peer: PeerId): void => {
      const now = monoMs()
      const known = peers.get(peer)
      if (timer === undefined || known === undefined || now - known.checkedAt < SILENT_MS) return
      known.checkedAt = now
      const connections = node.getConnections(peerIdFromString(peer))
      watchAll(connections)
      // The question leaves at once, since the silence is old.
      for (const connection of new Set([...connections, ...carriersOf(connections)])) check(connection)
    },
    forget: (peer: PeerId) => void peers.delete(peer),
    /** Checks the connections that are watched. `start` does it every second. */
    look,
    start: (): void => {
      lookedAt = monoMs()
      timer ??= setInterval(look, LOOK_EVERY_MS).unref()
    },
    stop: (): void => {
      clearInterval(timer)
      timer = undefined
    }
  }
}

function relayOf(address: Connection['remoteAddr']): string | undefined {
  return address.getComponents().find(({ name }) => name === 'p2p')?.value
}

/**
 * Upgrades relayed connections to direct ones by UDP hole punching, because relays limit bandwidth.
 *
 * The first bulk transfer over a relayed connection starts an attempt in the background:
 * - The peers exchange candidate endpoints over the relay (`hello.ts`).
 * - Both send to these endpoints simultaneously, which opens their NATs (`punch.ts`).
 * - A reliable udx stream on that path becomes a libp2p connection (`connection.ts`). libp2p prefers it for new
 *   streams, and running transfers migrate to it (`isOutdated`).
 */
import type { Connection, Libp2p, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { PeerId } from '../../../../protocol/messages/common.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { isRelayed } from '../addresses.ts'
import { DirectError } from './hello.ts'
import { DIRECT_PROTOCOL, DirectTransport, type TransportOptions } from './transport.ts'

/** Timeout for one hole punching attempt. */
const ATTEMPT_MS = 15_000
/** How long a transfer waits for the candidate exchange. */
const SIGNALING_WAIT_MS = 500
/** Backoff between attempts. It doubles with each consecutive failure. */
const RETRY_MS = 60_000
const MAX_RETRY_MS = 3_600_000
/** Limits on inbound attempts: how many run concurrently, and the minimum interval per peer. */
const MAX_INBOUND_ATTEMPTS = 8
const INBOUND_INTERVAL_MS = 10_000
/** How many peers' attempt histories are kept. */
const MAX_REMEMBERED = 512
/** A connection is closed after `IDLE_CHECKS` consecutive checks without a stream. */
const IDLE_CHECK_MS = 30_000
const IDLE_CHECKS = 6

/** Relayed streams to peers that now have a direct connection. */
const outdated = new WeakSet<Stream>()

/** Whether a new stream to the same peer would be faster, since there is a direct connection now. */
export function isOutdated(stream: Stream): boolean {
  return outdated.has(stream)
}

export type Direct = ReturnType<typeof createDirect>

/** The hole punching history with one peer. Times come from `performance.now()`. */
interface History {
  /** Whose attempt is running. */
  running: 'ours' | 'theirs' | undefined
  /** Resolves when the candidate exchange of our attempt is over. */
  agreed: Promise<void>
  failures: number
  /** The earliest time for this node's next attempt. */
  nextOursAtMs: number
  /** The earliest time at which the peer's next attempt is accepted. */
  nextTheirsAtMs: number
}

export function createDirect(node: Libp2p, options: Omit<TransportOptions, 'log'>) {
  const self = node.peerId.toString()
  const log = node.logger.forComponent('swarm:direct')
  const transport = new DirectTransport({ ...options, log })
  const stopped = new AbortController()
  const histories = new RecentMap<PeerId, History>(MAX_REMEMBERED)
  const attempts = new Set<Promise<void>>()
  let inboundCount = 0

  const connectionsTo = (peer: PeerId): Connection[] =>
    node.getConnections(peerIdFromString(peer)).filter(({ status }) => status === 'open')
  const isDirect = ({ remoteAddr }: Connection): boolean => !isRelayed(remoteAddr)

  const historyOf = (peer: PeerId): History => {
    const history = histories.get(peer) ?? {
      running: undefined,
      agreed: Promise.resolve(),
      failures: 0,
      nextOursAtMs: 0,
      nextTheirsAtMs: 0
    }
    histories.set(peer, history)
    return history
  }
  const track = (attempt: Promise<void>): void => {
    attempts.add(attempt)
    void attempt.finally(() => attempts.delete(attempt))
  }
  const attemptSignal = (): AbortSignal => AbortSignal.any([stopped.signal, AbortSignal.timeout(ATTEMPT_MS)])

  const onConnected = (peer: PeerId, history: History): void => {
    history.failures = 0
    history.nextOursAtMs = performance.now() + RETRY_MS
    for (const connection of connectionsTo(peer).filter((each) => !isDirect(each)))
      for (const stream of connection.streams) outdated.add(stream)
  }

  const connect = async (peer: PeerId, relayed: Connection, history: History): Promise<void> => {
    const signalingDone = Promise.withResolvers<void>()
    const signalingTimer = setTimeout(signalingDone.resolve, SIGNALING_WAIT_MS)
    history.running = 'ours'
    history.agreed = signalingDone.promise
    try {
      closeWhenIdle(await transport.connect(relayed, signalingDone.resolve, attemptSignal()))
      onConnected(peer, history)
      log('connected directly to %s', peer)
    } catch (error) {
      const pauseMs = Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** history.failures)
      history.failures += 1
      history.nextOursAtMs = performance.now() + pauseMs
      log('no direct connection to %s, next attempt in %d s - %e', peer, pauseMs / 1000, error)
    } finally {
      clearTimeout(signalingTimer)
      signalingDone.resolve()
      if (history.running === 'ours') history.running = undefined
    }
  }

  const serve = async (stream: Stream, relayed: Connection): Promise<void> => {
    const peer = relayed.remotePeer.toString()
    const history = historyOf(peer)
    const nowMs = performance.now()
    // If both sides initiate at once, the lower peer ID wins.
    const winsTieBreak = history.running === 'ours' && self < peer
    if (isDirect(relayed) || winsTieBreak || inboundCount >= MAX_INBOUND_ATTEMPTS || nowMs < history.nextTheirsAtMs) {
      stream.abort(new DirectError('not now'))
      return
    }
    inboundCount += 1
    history.running = 'theirs'
    history.nextTheirsAtMs = nowMs + INBOUND_INTERVAL_MS
    try {
      await transport.accept(stream, relayed, attemptSignal())
      onConnected(peer, history)
    } catch (error) {
      stream.abort(error as Error)
      log('no direct connection from %s - %e', peer, error)
    } finally {
      inboundCount -= 1
      history.running = undefined
    }
  }

  return {
    start: async () =>
      await node.handle(DIRECT_PROTOCOL, (stream, connection) => track(serve(stream, connection)), {
        maxInboundStreams: 1,
        maxOutboundStreams: 1
      }),
    /** Closes all direct connections. Takes two seconds at most. */
    stop: async (): Promise<void> => {
      stopped.abort(new DirectError('this node is stopping'))
      await node.unhandle(DIRECT_PROTOCOL)
      await Promise.all(attempts)
      await transport.close()
    },
    /**
     * Starts hole punching in the background if the peer is only connected through relays and no backoff applies.
     * Resolves after the candidate exchange, or after `SIGNALING_WAIT_MS`. Await it before a transfer, whose data would
     * otherwise delay the exchange by seconds.
     */
    want: async (peer: PeerId): Promise<void> => {
      const connections = connectionsTo(peer)
      const [relayed] = connections
      if (relayed === undefined || connections.some(isDirect) || stopped.signal.aborted) return
      const history = historyOf(peer)
      if (history.running === undefined && performance.now() >= history.nextOursAtMs)
        track(connect(peer, relayed, history))
      await history.agreed
    }
  }
}

function closeWhenIdle(connection: Connection): void {
  let idleChecks = 0
  const timer = setInterval(() => {
    idleChecks = connection.streams.length === 0 ? idleChecks + 1 : 0
    if (idleChecks >= IDLE_CHECKS) void connection.close().catch((error: Error) => connection.abort(error))
  }, IDLE_CHECK_MS).unref()
  connection.addEventListener('close', () => clearInterval(timer))
}

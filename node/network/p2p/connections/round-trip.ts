/**
 * Round-trip times from yamux's keep-alive pings. libp2p's public `connection.rtt` needs its connection monitor, which opens a
 * stream for each ping and took half of an idle node's CPU time.
 */
import type { Connection } from '@libp2p/interface'

/** The lowest known RTT of these connections. yamux pings on connect and then every 30 s. */
export function roundTripOf(connections: readonly Connection[]): { rttMs?: number } {
  const rtts = connections.map((connection) => muxerOf(connection).getRTT()).filter((ms) => ms >= 0)
  return rtts.length === 0 ? {} : { rttMs: Math.min(...rtts) }
}

/** Measures the round trip of a connection now. yamux's first ping may have waited for the end of the handshake. */
export function measureRoundTrip(connection: Connection): void {
  muxerOf(connection)
    .ping()
    .catch(() => undefined)
}

/** `muxer` is private, so libp2p's version is pinned. `getRTT` returns -1 until the first pong. */
function muxerOf(connection: Connection): { getRTT: () => number; ping: () => Promise<number> } {
  return (connection as unknown as { muxer: ReturnType<typeof muxerOf> }).muxer
}

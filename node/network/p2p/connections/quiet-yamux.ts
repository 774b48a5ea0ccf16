/**
 * libp2p's streams, with fewer packets. By itself yamux tells the sender after each piece how much more it may send. In a
 * conversation of short messages each of them then caused a second packet, which woke the other side for nothing.
 */
import type { Connection } from '@libp2p/interface'
import { yamux, type YamuxMuxerInit } from '@libp2p/yamux'
import { StreamState, type YamuxStream } from '@libp2p/yamux/stream'

export function quietYamux(init: YamuxMuxerInit): ReturnType<typeof yamux> {
  const create = yamux(init)
  return () => {
    const factory = create()
    const { createStreamMuxer } = factory
    factory.createStreamMuxer = (connection) => {
      const muxer = createStreamMuxer.call(factory, connection)
      // It makes the streams of both sides. Listeners would come too late for some.
      const inner = muxer as unknown as Record<'_newStream', (...how: unknown[]) => YamuxStream>
      const make = inner['_newStream'].bind(muxer)
      inner['_newStream'] = (...how) => quiet(make(...how))
      return muxer
    }
    return factory
  }
}

/** The shortest round trip of some connections in ms, if one is known. yamux pings when it begins, and then every 30 s. */
export function roundTripOf(connections: readonly Connection[]): { rttMs?: number } {
  const known = connections.map((connection) => muxerOf(connection).getRTT()).filter((ms) => ms >= 0)
  return known.length === 0 ? {} : { rttMs: Math.min(...known) }
}

/** Measures the round trip of a connection now. yamux's first ping may have waited for the end of the handshake. */
export function measureRoundTrip(connection: Connection): void {
  muxerOf(connection)
    .ping()
    .catch(() => undefined)
}

/** A private part of libp2p's connection, whose version is pinned. `getRTT` is -1 until a ping was answered. */
function muxerOf(connection: Connection): { getRTT: () => number; ping: () => Promise<number> } {
  return (connection as unknown as { muxer: ReturnType<typeof muxerOf> }).muxer
}

/** What yamux keeps to itself. */
interface InnerStream {
  /** The most that may be on its way to this side. */
  recvWindow: number
  /** How much of it the sender has not used yet. */
  recvWindowCapacity: number
}

/** Lets the sender use half of what it may send before it hears that it may send more, as yamux in Go does. */
function quiet(stream: YamuxStream): YamuxStream {
  const update = stream.sendWindowUpdate.bind(stream)
  stream.sendWindowUpdate = () => {
    const { recvWindow, recvWindowCapacity } = stream as unknown as InnerStream
    // Before that, an update also opens the stream. While it is paused, yamux sends none by itself.
    if (stream.state !== StreamState.Established || recvWindowCapacity <= recvWindow / 2) update()
  }
  return stream
}

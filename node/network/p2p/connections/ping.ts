/** Makes a peer send something on a connection. The caller watches for any received byte, so no reply is checked. */
import type { Connection, Stream } from '@libp2p/interface'
import { PING_PROTOCOL } from '../swarm-libp2p.ts'

/** The payload size of libp2p's ping protocol. */
const PING_BYTES = 32
/** libp2p resets a ping stream after 10 s, so it is closed before. */
const STREAM_MS = 9000

/**
 * The first ping opens a stream, and its negotiation is the response. The next ones reuse that stream, which takes half
 * as many packets.
 * @param timeoutMs for opening a stream, and for closing it
 */
export function createPing(timeoutMs: number): (connection: Connection) => Promise<void> {
  const streams = new WeakMap<Connection, Stream>()
  const close = (stream: Stream): Promise<void> =>
    stream.close({ signal: AbortSignal.timeout(timeoutMs) }).catch((error: Error) => stream.abort(error))

  return async (connection) => {
    const existing = streams.get(connection)
    if (existing?.writeStatus === 'writable') return void existing.send(new Uint8Array(PING_BYTES))
    const signal = AbortSignal.timeout(timeoutMs)
    const stream = await connection.newStream(PING_PROTOCOL, { signal, runOnLimitedConnection: true })
    // Without a listener, the echoes would pile up in the read buffer.
    stream.addEventListener('message', () => undefined)
    streams.set(connection, stream)
    setTimeout(() => void close(stream), STREAM_MS).unref()
  }
}

/** The host's end of the connection to a deputy's process. Nothing that comes from there is trusted. */
import { addAbortListener } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from 'node:http2'
import type { Duplex } from 'node:stream'
import { encodeJsonLine, readOneLine } from '../../jobs/peer-requests/one-line.ts'
import type { ConnectionHandler } from '../../jobs/peer-requests/request.ts'
import { CONNECTION_WINDOW_BYTES, CONTROL_OPTIONS, ControlPath, HOST_TARGET, TARGET_HEADER } from '../control.ts'
import { MAX_LINE_CHARS } from '../wire.ts'
import type { Gateway } from './gateway.ts'

/** A report must fit into a response to the user. */
const MAX_RESPONSE_CHARS = MAX_LINE_CHARS / 2
const MAX_ERROR_CHARS = 500
/** Bounds the streams that a deputy never closes. */
const MAX_TUNNEL_STREAMS = 1024

export class Channel {
  readonly closed: Promise<void>
  readonly #session: ClientHttp2Session
  readonly #gateway: Pick<Gateway, 'serve'>
  readonly #onRequest: ConnectionHandler
  #tunnelStreams = 0

  /** @param onRequest answers a `DeputyRequest` */
  constructor(connection: Duplex, gateway: Pick<Gateway, 'serve'>, onRequest: ConnectionHandler) {
    this.#gateway = gateway
    this.#onRequest = onRequest
    const settings = { ...CONTROL_OPTIONS.settings, enablePush: false }
    const session = connect('http://deputy', { ...CONTROL_OPTIONS, settings, createConnection: () => connection })
    this.#session = session
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(CONNECTION_WINDOW_BYTES))
    // Each open request gets the error too.
    session.on('error', () => {})
    connection.on('error', () => this.close()).once('end', () => this.close())
    this.closed = new Promise((resolve) => session.once('close', resolve))
    this.#offerTunnel()
  }

  /** @throws Error if the deputy fails, or does not respond in time */
  async call(path: string, argument: object, timeoutMs: number): Promise<unknown> {
    const stream = this.open(path)
    const signal = AbortSignal.timeout(timeoutMs)
    using _ = addAbortListener(signal, () => stream.destroy(new Error('it does not respond')))
    try {
      stream.end(encodeJsonLine(argument))
      const { result, error } = Object(await readOneLine(stream, signal, MAX_RESPONSE_CHARS)) as Record<string, unknown>
      if (typeof error === 'string') throw new Error(error.slice(0, MAX_ERROR_CHARS))
      return result
    } finally {
      stream.destroy()
    }
  }

  /** @throws Error if the channel is closed */
  open(path: string, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream {
    return this.#session.request({ ...headers, ':method': 'POST', ':path': path }).on('error', () => {})
  }

  close(): void {
    this.#session.destroy()
  }

  #offerTunnel(): void {
    if (this.#session.closed || this.#session.destroyed || ++this.#tunnelStreams > MAX_TUNNEL_STREAMS)
      return this.close()
    const stream = this.open(ControlPath.tunnel).once('close', () => this.#tunnelStreams--)
    stream.once('response', (headers) => {
      this.#offerTunnel()
      const target = String(headers[TARGET_HEADER])
      if (target === HOST_TARGET) this.#onRequest(stream)
      else void this.#gateway.serve(target, stream)
    })
  }
}

/** One connection to the node that manages the work, which carries all requests of a command. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { type Duplex, PassThrough, pipeline, type Readable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { NodeAnswerError } from '../http/client.ts'
import type { ErrorBody } from '../schema/errors.ts'
import { type Greeting, SESSION_OPTIONS, WINDOW_BYTES } from './wire.ts'

export interface HostResponse {
  status: number
  headers: IncomingHttpHeaders
  body: Readable
}

export class HostLink implements Disposable {
  readonly host: string
  /** The host's directory for uploaded files and results. */
  readonly root: string
  readonly machine: string | undefined
  /** Only a deputy deletes results, and so must hear which have been downloaded. */
  isDeputy = false
  readonly #session: ClientHttp2Session
  readonly #end: () => void

  constructor(host: string, { root, machine }: Greeting, connection: Duplex, end: () => void) {
    this.host = host
    this.root = root
    this.machine = machine
    this.#end = end
    this.#session = connect('http://localhost', { ...SESSION_OPTIONS, createConnection: () => connection })
    this.#session.once('connect', () => this.#session.setLocalWindowSize(WINDOW_BYTES))
    // Safe to ignore, because each open request gets the error too.
    this.#session.on('error', () => {})
    connection.once('end', () => this.#session.destroy(new Error('the connection has ended')))
  }

  get isBroken(): boolean {
    return this.#session.destroyed || this.#session.closed
  }

  async send(
    method: string,
    path: string,
    content: string | Readable = '',
    signal?: AbortSignal
  ): Promise<HostResponse> {
    const head = { ':method': method, ':path': path }
    const stream = this.#session.request(head, { endStream: false, ...(signal && { signal }) })
    if (typeof content === 'string') stream.end(content)
    else content.on('error', (error) => stream.destroy(error)).pipe(stream)
    // Node.js reports a premature close if reading begins only after the whole response has arrived.
    const body = pipeline(stream, new PassThrough(), () => {})
    return await new Promise((resolve, reject) => {
      stream.on('response', (headers) => resolve({ status: headers[':status'] ?? 500, headers, body }))
      stream.on('error', reject)
      stream.on('close', () => reject(new Error(`${this.host} did not respond`)))
    })
  }

  /** The body of a successful response. @throws NodeAnswerError */
  async read(method: string, path: string, content?: string | Readable): Promise<Readable> {
    const { status, body } = await this.send(method, path, content)
    if (status >= 400) throw new NodeAnswerError(status, (await json(body)) as ErrorBody)
    return body
  }

  async call<T>(method: string, path: string, content?: string | Readable): Promise<T> {
    return (await json(await this.read(method, path, content))) as T
  }

  [Symbol.dispose](): void {
    this.#session.destroy()
    this.#end()
  }
}

/**
 * Sends HTTP requests to the job API servers of a job's other members. The connections start inside the job's network
 * namespace and go over its mesh, the private network between the members.
 */
import { Agent, type IncomingMessage, request } from 'node:http'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'

/** The port of every member's job API at its mesh address. */
export const MESH_JOB_API_PORT = 20081
const MAX_SOCKETS = 16
/** The default idle timeout of a request. */
const IDLE_TIMEOUT_MS = 20_000

/** A request to another member. */
export interface MeshRequest {
  method: string
  /** The encoded path with its query. */
  path: string
  headers?: Record<string, string>
  body?: Buffer | Readable
  signal?: AbortSignal
  /** The idle timeout. Default 20 s. */
  silenceMs?: number
}

/** Sends requests to members by their mesh address, with the bearer token of the job's current attempt. */
export class MeshAgent {
  readonly #agent: Agent
  readonly #bearer: () => string | undefined

  constructor(privileged: Privileged, name: JobName, bearer: () => string | undefined) {
    this.#agent = new Agent({ keepAlive: true, maxSockets: MAX_SOCKETS })
    this.#bearer = bearer
    // Open connections from inside the job's network namespace.
    this.#agent.createConnection = ({ host, port }, done) => {
      privileged.connect(name, Number(port), host ?? '').then(
        // The HTTP client does not resume a paused socket.
        (socket) => done?.(null, socket.resume()),
        (error: Error) => done?.(error, undefined as never)
      )
      return undefined
    }
  }

  /**
   * Sends a request, and resolves with the response once its headers have arrived. The caller has to read or destroy
   * its body.
   */
  async ask(address: string, options: MeshRequest): Promise<IncomingMessage> {
    const { method, path, body, signal, headers = {}, silenceMs = IDLE_TIMEOUT_MS } = options
    const outgoing = request({
      agent: this.#agent,
      host: address,
      port: MESH_JOB_API_PORT,
      method,
      path,
      headers: { ...headers, ...contentLengthHeader(body), authorization: `Bearer ${this.#bearer() ?? ''}` },
      ...(signal === undefined ? {} : { signal })
    })
    outgoing.setTimeout(silenceMs, () =>
      outgoing.destroy(new Error(`${address} sent nothing for ${silenceMs / 1000} s`))
    )
    const response = new Promise<IncomingMessage>((resolve, reject) => {
      outgoing.once('response', resolve)
      outgoing.on('error', reject)
    })
    response.catch(() => {})
    if (body === undefined || Buffer.isBuffer(body)) outgoing.end(body)
    // A member can reject the body before all of it is sent. In that case use its response, not the broken pipe error.
    else await Promise.race([pipeline(body, outgoing).catch(() => {}), response])
    return await response
  }

  /** Closes all connections. */
  close(): void {
    this.#agent.destroy()
  }
}

/** Whether a request failed because the member's host is reachable but its job API is closed. */
export function isConnectionRefused(error: unknown): boolean {
  const { code, cause } = error as { code?: unknown; cause?: { code?: unknown } }
  return [code, cause?.code].includes('ECONNREFUSED')
}

function contentLengthHeader(body: MeshRequest['body']): Record<string, string> {
  return Buffer.isBuffer(body) ? { 'content-length': String(body.length) } : {}
}

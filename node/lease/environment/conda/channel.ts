/**
 * A read-only proxy for conda-forge in the job API, the HTTP API that a provider serves to its sandboxes. The job
 * requests files by path, and never sees or chooses the upstream URL.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { JobApiRefusal, type JobApiRoute, pathOf, sendPart } from '../../../files/job-api/route.ts'
import { ownWebOptions } from '../../../files/web/own-options.ts'
import { release, WebClient } from '../../../files/web/web-client.ts'
import type { CondaAccess } from './consent.ts'

const CHANNEL_FILE_PATH =
  /^\/conda-forge(\/(?:noarch|linux-64|linux-aarch64)\/(?:repodata\.json(?:\.zst|\.bz2)?|(?:shards\/)?\w+\.msgpack\.zst|\w[\w.+!=-]*\.(?:conda|tar\.bz2)))$/

export class CondaChannel implements JobApiRoute {
  readonly prefix = '/conda-forge'
  /** rattler, the conda installer, sends up to 100 requests at a time. */
  readonly maxRequests = 128
  downloadedBytes = 0
  /** Why a request failed, if the fault is this provider's and not the job's. */
  problem: string | undefined
  readonly #access: CondaAccess & { url: string }
  readonly #web: WebClient
  readonly #closed = new AbortController()

  constructor(access: CondaAccess & { url: string }) {
    this.#access = access
    this.#web = new WebClient('conda-forge', { chosen: new URL(access.url).host, ...ownWebOptions(process.env) })
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method } = request
    if (method !== 'GET' && method !== 'HEAD') throw new JobApiRefusal(405, 'the channel is read-only')
    if (this.#closed.signal.aborted) throw new JobApiRefusal(403, 'the conda environment is already installed')
    const [, path] = CHANNEL_FILE_PATH.exec(pathOf(request)) ?? []
    if (path === undefined) throw new JobApiRefusal(404, 'the channel has no such file')
    try {
      await this.#forward(method, path, response)
    } catch (error) {
      if (response.destroyed) return
      const { message, code = 'invalid response' } = error as NodeJS.ErrnoException
      this.problem = error instanceof JobApiRefusal ? message : `this provider cannot read conda-forge (${code})`
      throw error instanceof JobApiRefusal ? error : new JobApiRefusal(502, this.problem)
    }
  }

  async #forward(method: 'GET' | 'HEAD', path: string, response: ServerResponse): Promise<void> {
    this.#chargeBytes(0)
    const disconnected = new AbortController()
    response.once('close', () => response.writableFinished || disconnected.abort())
    // Disable the socket timeout: a request can queue behind large downloads, and the web client has its own idle
    // timeout.
    response.setTimeout(0)
    const signal = AbortSignal.any([disconnected.signal, this.#closed.signal])
    const { status, body } = await this.#web.get(`${this.#access.url}${path}`, { method, signal })
    try {
      // A channel may lack some formats of its index, and buckets respond with 403 for a missing file.
      if ([403, 404].includes(status) && /\.(zst|json\.bz2)$/.test(path)) return void response.writeHead(404).end()
      if (status !== 200) throw new JobApiRefusal(424, `conda-forge answers this provider with ${status} for ${path}`)
      const length = body.headers['content-length']
      response.writeHead(200, length === undefined ? {} : { 'content-length': length })
      for await (const chunk of body as AsyncIterable<Buffer>) {
        this.#chargeBytes(chunk.length)
        await sendPart(response, chunk)
      }
      response.end()
    } finally {
      release(body)
    }
  }

  #chargeBytes(bytes: number): void {
    const { maxBytes } = this.#access
    this.downloadedBytes += bytes
    if (this.downloadedBytes > maxBytes)
      throw new JobApiRefusal(403, `this provider lets a job download at most ${maxBytes} bytes from conda-forge`)
  }

  close(): void {
    this.#closed.abort()
    this.#web.close()
  }
}

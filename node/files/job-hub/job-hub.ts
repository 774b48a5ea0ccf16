/** `/hub` of the job API: a read-only model hub, which Hugging Face's clients find through `HF_ENDPOINT`. */
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { fieldsIn } from '../../core/text/json.ts'
import { parseRange } from '../job-api/range.ts'
import { bodyOf, type JobApiRoute, queryOf, reply, replyRows, sendPart } from '../job-api/route.ts'
import { type HubClient, Repository } from '../models/hub-client.ts'
import { Catalog, type CatalogOptions } from './catalog.ts'
import { Contents, type WantedFile } from './contents.ts'
import { explain, HubFailure, refusalCode } from './failure.ts'
import { checkTraffic, LargeFiles, type LargeFilesOptions } from './large-files.ts'
import { entriesOf, siblingsOf } from './listings.ts'
import { HUB_PREFIX, type HubRequest, parseHubRequest } from './request.ts'
import type { Snapshot } from './snapshot.ts'

/** A hub that limits its rate is waited for, up to ten minutes. */
const ASK_MS = 30 * 60_000
const IDLE_MS = 120_000
const MAX_BODY_BYTES = 2 ** 20
const MAX_NOTES = 20
/** Failed Dependency. Clients would repeat a 5xx, which this node has done already. */
const HUB_FAILED = 424
const READ_ONLY =
  'this job can only download models and datasets: add `--egress internet` for uploads, logins and other requests to the hub'

export interface JobHubOptions extends Omit<CatalogOptions & LargeFilesOptions, 'repository'> {
  /** The owner's hub, without a token. Undefined if the owner allows none. */
  client: HubClient | undefined
  /** Has to end the attempt. */
  onFailed: (error: Error) => void
}

export class JobHub implements JobApiRoute {
  readonly prefix = HUB_PREFIX
  readonly maxRequests = 256
  readonly large: LargeFiles
  readonly #options: JobHubOptions
  readonly #catalog: Catalog
  readonly #contents: Contents
  readonly #notes = new Set<string>()

  constructor(options: JobHubOptions) {
    const shared = { ...options, repository: (name: string) => this.#repository(name) }
    this.#options = options
    this.#catalog = new Catalog({ ...shared, onNote: async (text) => await this.#note(text) })
    this.large = new LargeFiles(shared)
    this.#contents = new Contents(shared, this.#catalog, this.large)
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const asked = parseHubRequest(request.method ?? '', request.url ?? '')
    if (asked === undefined) return refuse(response, 405, READ_ONLY)
    const paths = asked.verb === 'paths-info' ? await pathsIn(request) : undefined
    // Waiting for the hub is not the client's silence.
    response.setTimeout(0)
    const snapshot = await this.#resolve(asked, response)
    if (snapshot === undefined) return
    response.setTimeout(IDLE_MS).setHeader('x-repo-commit', snapshot.commit)
    if (paths !== undefined)
      return await replyRows(
        response,
        entriesOf(snapshot, (path) => paths.has(path))
      )
    if (asked.verb === 'revision') return await sendInfo(response, asked, snapshot)
    if (asked.verb === 'tree') return await sendTree(response, asked, snapshot)
    const file = snapshot.files.find(({ path }) => path === asked.path)
    if (file === undefined) return refuseAbsent(response)
    await this.#sendFile(response, { repository: asked.repository, commit: snapshot.commit, file }).catch(
      async (error: unknown) => await this.#fail(response, asked, error)
    )
  }

  #repository(name: string): Repository {
    const { client, signal, trafficLeftBytes } = this.#options
    if (client === undefined)
      throw new HubFailure(`this provider allows no hub: add \`--data NAME=hf:${name}\` to get one that does`)
    checkTraffic(1, trafficLeftBytes())
    return new Repository(client, name, AbortSignal.any([signal, AbortSignal.timeout(ASK_MS)]))
  }

  async #note(text: string): Promise<void> {
    if (this.#notes.has(text) || this.#notes.size >= MAX_NOTES || this.#options.signal.aborted) return
    this.#notes.add(text)
    await this.#options.onNote(text)
  }

  /** Undefined if the request was refused. */
  async #resolve({ repository, revision }: HubRequest, response: ServerResponse): Promise<Snapshot | undefined> {
    try {
      return await this.#catalog.resolve(repository, revision)
    } catch (error) {
      const text = `cannot load hf:${repository}: ${explain(error, repository)}`
      // Libraries replace the server's message with their own.
      await this.#note(text)
      const code = refusalCode(error)
      refuse(response, code === undefined ? HUB_FAILED : code === 'RevisionNotFound' ? 404 : 401, text, code)
      return undefined
    }
  }

  async #sendFile(response: ServerResponse, wanted: WantedFile): Promise<void> {
    const { method, headers } = response.setTimeout(0).req
    const { sizeBytes, etag } = await this.#contents.describe(wanted)
    const asked = method === 'GET' ? parseRange(headers.range, sizeBytes) : undefined
    if (asked === 'beyond') return reply(response.setHeader('content-range', `bytes */${sizeBytes}`), 416)
    const isPart = typeof asked === 'object'
    const range = isPart ? asked : { start: 0, end: sizeBytes }
    const begin = (): ServerResponse =>
      response.setTimeout(IDLE_MS).writeHead(isPart ? 206 : 200, {
        etag: `"${etag}"`,
        'accept-ranges': 'bytes',
        'content-type': 'application/octet-stream',
        'content-length': range.end - range.start,
        ...(isPart ? { 'content-range': `bytes ${range.start}-${range.end - 1}/${sizeBytes}` } : {})
      })
    if (method === 'HEAD' || sizeBytes === 0) return void begin().end()
    await this.#contents.use(wanted, async (open) => {
      begin()
      for await (const part of open(range)) {
        if (response.destroyed) return
        await sendPart(response, part as Buffer)
      }
      response.end()
    })
  }

  /**
   * Libraries take any error for an optional file, such as `generation_config.json`, to mean that it is absent, and go on
   * with defaults. So the client gets no answer for a file that exists, and the attempt ends.
   */
  async #fail(response: ServerResponse, { repository, path }: HubRequest, error: unknown): Promise<void> {
    const { signal, onFailed } = this.#options
    onFailed(new Error(`cannot download hf:${repository}/${path}: ${explain(error, repository)}`))
    if (!response.destroyed) await once(response, 'close', { signal }).catch(() => response.destroy())
  }
}

async function sendInfo(response: ServerResponse, { repository }: HubRequest, snapshot: Snapshot): Promise<void> {
  const info = JSON.stringify({ id: repository.replace(/^datasets\//, ''), ...snapshot.info, sha: snapshot.commit })
  await replyRows(response, siblingsOf(snapshot), [`${info.slice(0, -1)},"siblings":[`, ']}'])
}

async function sendTree(response: ServerResponse, asked: HubRequest, snapshot: Snapshot): Promise<void> {
  const folder = asked.path === '' || asked.path.endsWith('/') ? asked.path : `${asked.path}/`
  if (folder !== '' && !snapshot.files.some(({ path }) => path.startsWith(folder))) return refuseAbsent(response)
  const isRecursive = /^(true|1)$/i.test(queryOf(response.req).get('recursive') ?? '')
  const isBelow = (path: string): boolean =>
    path.startsWith(folder) && (isRecursive || !path.includes('/', folder.length))
  await replyRows(response, entriesOf(snapshot, isBelow))
}

/** The Python client sends a form, and the JavaScript client JSON. */
async function pathsIn(request: IncomingMessage): Promise<Set<unknown>> {
  const body = (await bodyOf(request, MAX_BODY_BYTES)).toString()
  return new Set([fieldsIn(body)?.['paths'] ?? new URLSearchParams(body).getAll('paths')].flat())
}

function refuseAbsent(response: ServerResponse): void {
  refuse(response, 404, 'the repository has no such file or directory', 'EntryNotFound')
}

function refuse(response: ServerResponse, status: number, error: string, code?: string): void {
  if (code !== undefined) response.setHeader('x-error-code', code)
  response.setHeader('x-error-message', error.replace(/[^ -~]/g, '?'))
  reply(response, status, { error })
}

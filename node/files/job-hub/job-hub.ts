/** `/hub` of the job API: a read-only model hub proxy, which Hugging Face's clients find through `HF_ENDPOINT`. */
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { parseRange } from '../job-api/range.ts'
import { bodyOf, type JobApiRoute, queryOf, reply, replyRows, sendPart } from '../job-api/route.ts'
import { Repository } from '../models/hub-client.ts'
import { HubAnswers, type HubAnswersOptions } from './answers.ts'
import { Catalog, type CatalogOptions } from './catalog.ts'
import { HubFileContents, type WantedFile } from './contents.ts'
import { explainHubError, HubFailure, refusalCode } from './failure.ts'
import { checkTraffic, LargeFiles, type LargeFilesOptions } from './large-files.ts'
import { entriesOf, siblingsOf } from './listings.ts'
import { HUB_PREFIX, type HubRequest, parseHubRequest } from './request.ts'
import type { Snapshot } from './snapshot.ts'

/** The timeout for requests to the hub. It is long, because a rate-limited request waits for up to ten minutes. */
const HUB_TIMEOUT_MS = 30 * 60_000
const IDLE_TIMEOUT_MS = 120_000
const MAX_BODY_BYTES = 2 ** 20
/** The maximum number of distinct messages written to the job's log. */
const MAX_NOTES = 20
/** HTTP Failed Dependency. Clients would retry a 5xx, but this node has already retried. */
const STATUS_FAILED_DEPENDENCY = 424
const READ_ONLY_MESSAGE =
  'this job can only download models and datasets: add `--egress internet` for uploads, logins and other requests to the hub'

export interface JobHubOptions
  extends Omit<CatalogOptions & LargeFilesOptions, 'repository' | 'answers'>,
    HubAnswersOptions {
  /** Called when a download fails. It must end the job's attempt. */
  onFailed: (error: Error) => void
}

export class JobHub implements JobApiRoute {
  readonly prefix = HUB_PREFIX
  readonly maxRequests = 256
  /** The downloader of large files, which also serves them to the other members. */
  readonly large: LargeFiles
  readonly #options: JobHubOptions
  readonly #catalog: Catalog
  readonly #contents: HubFileContents
  readonly #notes = new Set<string>()
  #downloads = 0

  constructor(options: JobHubOptions) {
    const sharedOptions = {
      ...options,
      answers: new HubAnswers(options),
      repository: (name: string) => this.#repository(name)
    }
    this.#options = options
    this.#catalog = new Catalog({ ...sharedOptions, onNote: async (text) => await this.#logOnce(text) })
    this.large = new LargeFiles(sharedOptions)
    this.#contents = new HubFileContents(sharedOptions, this.#catalog, this.large)
  }

  /** Whether the program is downloading a file. */
  get isDownloading(): boolean {
    return this.#downloads > 0
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const hubRequest = parseHubRequest(request.method ?? '', request.url ?? '')
    if (hubRequest === undefined) return sendError(response, 405, READ_ONLY_MESSAGE)
    const paths = hubRequest.verb === 'paths-info' ? await readRequestedPaths(request) : undefined
    // Suspend the idle timeout while waiting for the hub.
    response.setTimeout(0)
    const snapshot = await this.#resolve(hubRequest, response)
    if (snapshot === undefined) return
    response.setTimeout(IDLE_TIMEOUT_MS).setHeader('x-repo-commit', snapshot.commit)
    if (paths !== undefined)
      return await replyRows(
        response,
        entriesOf(snapshot, (path) => paths.has(path))
      )
    if (hubRequest.verb === 'revision') return await sendInfo(response, hubRequest, snapshot)
    if (hubRequest.verb === 'tree') return await sendTree(response, hubRequest, snapshot)
    const file = snapshot.files.find(({ path }) => path === hubRequest.path)
    if (file === undefined) return sendNotFound(response)
    this.#downloads++
    await this.#sendFile(response, { repository: hubRequest.repository, commit: snapshot.commit, file })
      .finally(() => this.#downloads--)
      .catch(async (error: unknown) => await this.#fail(response, hubRequest, error))
  }

  #repository(name: string): Repository {
    const { client, signal, trafficLeftBytes } = this.#options
    if (client === undefined)
      throw new HubFailure(`this provider allows no hub: add \`--data NAME=hf:${name}\` to get one that does`)
    checkTraffic(1, trafficLeftBytes())
    return new Repository(client, name, AbortSignal.any([signal, AbortSignal.timeout(HUB_TIMEOUT_MS)]))
  }

  async #logOnce(text: string): Promise<void> {
    if (this.#notes.has(text) || this.#notes.size >= MAX_NOTES || this.#options.signal.aborted) return
    this.#notes.add(text)
    await this.#options.onNote(text)
  }

  /** On failure, sends the error response and returns undefined. */
  async #resolve({ repository, revision }: HubRequest, response: ServerResponse): Promise<Snapshot | undefined> {
    try {
      return await this.#catalog.resolve(repository, revision)
    } catch (error) {
      const text = `cannot load hf:${repository}: ${explainHubError(error, repository)}`
      // Also write it to the job's log, because libraries replace the server's message with their own.
      await this.#logOnce(text)
      const code = refusalCode(error)
      sendError(
        response,
        code === undefined ? STATUS_FAILED_DEPENDENCY : code === 'RevisionNotFound' ? 404 : 401,
        text,
        code
      )
      return undefined
    }
  }

  async #sendFile(response: ServerResponse, wanted: WantedFile): Promise<void> {
    const { method, headers } = response.setTimeout(0).req
    const { sizeBytes, etag } = await this.#contents.describe(wanted)
    const requestedRange = method === 'GET' ? parseRange(headers.range, sizeBytes) : undefined
    if (requestedRange === 'beyond') return reply(response.setHeader('content-range', `bytes */${sizeBytes}`), 416)
    const isPartial = typeof requestedRange === 'object'
    const range = isPartial ? requestedRange : { start: 0, end: sizeBytes }
    const writeHeaders = (): ServerResponse =>
      response.setTimeout(IDLE_TIMEOUT_MS).writeHead(isPartial ? 206 : 200, {
        etag: `"${etag}"`,
        'accept-ranges': 'bytes',
        'content-type': 'application/octet-stream',
        'content-length': range.end - range.start,
        ...(isPartial ? { 'content-range': `bytes ${range.start}-${range.end - 1}/${sizeBytes}` } : {})
      })
    if (method === 'HEAD' || sizeBytes === 0) return void writeHeaders().end()
    await this.#contents.use(wanted, async (open) => {
      writeHeaders()
      for await (const part of open(range)) {
        if (response.destroyed) return
        await sendPart(response, part as Buffer)
      }
      response.end()
    })
  }

  /**
   * Ends the attempt without responding. Libraries treat any error for an optional file, such as
   * `generation_config.json`, as "absent" and continue with defaults, so a file that exists must never get an error
   * response.
   */
  async #fail(response: ServerResponse, { repository, path }: HubRequest, error: unknown): Promise<void> {
    const { signal, onFailed } = this.#options
    onFailed(new Error(`cannot download hf:${repository}/${path}: ${explainHubError(error, repository)}`))
    if (!response.destroyed) await once(response, 'close', { signal }).catch(() => response.destroy())
  }
}

async function sendInfo(response: ServerResponse, { repository }: HubRequest, snapshot: Snapshot): Promise<void> {
  const info = JSON.stringify({ id: repository.replace(/^datasets\//, ''), ...snapshot.info, sha: snapshot.commit })
  await replyRows(response, siblingsOf(snapshot), [`${info.slice(0, -1)},"siblings":[`, ']}'])
}

async function sendTree(response: ServerResponse, hubRequest: HubRequest, snapshot: Snapshot): Promise<void> {
  const folder = hubRequest.path === '' || hubRequest.path.endsWith('/') ? hubRequest.path : `${hubRequest.path}/`
  if (folder !== '' && !snapshot.files.some(({ path }) => path.startsWith(folder))) return sendNotFound(response)
  const isRecursive = /^(true|1)$/i.test(queryOf(response.req).get('recursive') ?? '')
  const isBelow = (path: string): boolean =>
    path.startsWith(folder) && (isRecursive || !path.includes('/', folder.length))
  await replyRows(response, entriesOf(snapshot, isBelow))
}

/** The Python client sends a form, and the JavaScript client JSON. */
async function readRequestedPaths(request: IncomingMessage): Promise<Set<unknown>> {
  const body = (await bodyOf(request, MAX_BODY_BYTES)).toString()
  return new Set([tryParseJsonObject(body)?.['paths'] ?? new URLSearchParams(body).getAll('paths')].flat())
}

function sendNotFound(response: ServerResponse): void {
  sendError(response, 404, 'the repository has no such file or directory', 'EntryNotFound')
}

function sendError(response: ServerResponse, status: number, error: string, code?: string): void {
  if (code !== undefined) response.setHeader('x-error-code', code)
  response.setHeader('x-error-message', error.replace(/[^ -~]/g, '?'))
  reply(response, status, { error })
}

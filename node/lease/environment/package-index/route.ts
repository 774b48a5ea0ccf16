/**
 * A read-only package index for pip and uv inside a job, served by the job API (the provider's HTTP API for its
 * sandboxes). It merges the indexes that the provider's owner has configured, and serves only the files that they list.
 * The job requests projects and files by name, and never sees or chooses an upstream URL.
 */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { parseRange } from '../../../files/job-api/range.ts'
import { JobApiRefusal, type JobApiRoute, pathOf, sendPart } from '../../../files/job-api/route.ts'
import { release, STALLED } from '../../../files/web/web-client.ts'
import { Semaphore } from '../../../core/semaphore.ts'
import { hasIndexLogin, PRIVATE_INDEX_REFUSAL } from '../packages/indexes.ts'
import type { PipSettings } from '../packages/pip-settings.ts'
import { normalName } from '../packages/requirements.ts'
import { htmlPage, SIMPLE_JSON_TYPE, jsonPage, type ListedFile } from './pages.ts'
import { statusError, type Upstream, upstreamsOf } from './upstream.ts'

const PAGE_PATH = /^\/pypi\/simple\/([A-Za-z0-9][\w.-]{0,199})\/?$/
const FILE_PATH = /^(\/pypi\/files\/([a-z0-9][a-z0-9-]{0,199})\/\w+\/[^/]+?)(\.metadata)?$/
/** Cached listings use the node's memory, outside the job's limit. Each listed file takes about 1 KB. */
const MAX_CACHED_FILES = 50_000
const MAX_PAGES_AT_ONCE = 8
const PAGE_WAIT_MS = 100_000
const FORWARDED_HEADERS = ['content-length', 'content-range', 'accept-ranges']

/** The index settings and download limit that the owner grants a job. */
export interface IndexAccess {
  settings: () => Promise<PipSettings>
  /** How many bytes the job may download from the web. */
  maxBytes: number
}

export interface PackageIndexOptions {
  /** Undefined if the owner allows no environments, or the index has closed. */
  access: () => IndexAccess | undefined
  /** A stranger's job gets nothing from an index that needs the owner's login. */
  isStranger?: () => boolean
  /** Closes the index. */
  signal: AbortSignal
  /** Receives error details that the job must not see, since they can contain URLs. */
  onError: (reason: string) => void
}

/** A project's files, keyed by their path in the job API. */
type Listing = Map<string, { file: ListedFile; upstream: Upstream }>

/** The package index of one lease. */
export class PackageIndex implements JobApiRoute {
  readonly prefix = '/pypi'
  /** uv sends 50 requests at a time. */
  readonly maxRequests = 64
  readonly #options: PackageIndexOptions
  readonly #listings = new Map<string, Listing>()
  readonly #pageSlots = new Semaphore(MAX_PAGES_AT_ONCE)
  #upstreams: Upstream[] | undefined
  #downloadedBytes = 0

  constructor(options: PackageIndexOptions) {
    this.#options = options
    options.signal.addEventListener('abort', () => {
      for (const upstream of this.#upstreams ?? []) upstream.close()
      this.#listings.clear()
    })
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method !== 'GET' && request.method !== 'HEAD')
      throw new JobApiRefusal(405, 'the package index is read-only')
    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())
    const signal = AbortSignal.any([disconnected.signal, this.#options.signal])
    try {
      const [, name] = PAGE_PATH.exec(pathOf(request)) ?? []
      if (name === undefined) await this.#sendFile(request, response, signal)
      else await this.#sendPage(normalName(name), response, signal)
    } catch (error) {
      if (error instanceof JobApiRefusal) throw error
      const { message, code = 'invalid response' } = error as NodeJS.ErrnoException
      if (!signal.aborted) this.#options.onError(message.replaceAll(/\/\/\S*@/g, '//'))
      throw new JobApiRefusal(502, `this provider cannot read its package index (${code})`)
    }
  }

  #access(): IndexAccess {
    const access = this.#options.access()
    if (access === undefined)
      throw new JobApiRefusal(
        403,
        'the package index is only open for --setup and task files, on providers that build environments'
      )
    if (this.#downloadedBytes > access.maxBytes)
      throw new JobApiRefusal(403, `this provider lets a job download at most ${access.maxBytes} bytes of packages`)
    return access
  }

  async #list(project: string, signal: AbortSignal): Promise<Listing> {
    const { settings } = this.#access()
    const cached = this.#listings.get(project)
    if (cached !== undefined) return cached
    if (this.#upstreams === undefined) {
      const { env } = await settings()
      if (this.#options.isStranger?.() === true && hasIndexLogin({ env }))
        throw new JobApiRefusal(403, PRIVATE_INDEX_REFUSAL)
      this.#upstreams ??= upstreamsOf(env)
    }
    if (!(await this.#pageSlots.acquire(1, PAGE_WAIT_MS, signal)))
      throw new JobApiRefusal(503, 'the package index is busy')
    const listing = await merge(this.#upstreams, project, signal).finally(() => this.#pageSlots.release())
    this.#listings.set(project, listing)
    let count = [...this.#listings.values()].reduce((sum, { size }) => sum + size, 0)
    for (const [name, { size }] of this.#listings) {
      if (count <= MAX_CACHED_FILES) break
      this.#listings.delete(name)
      count -= size
    }
    return listing
  }

  async #sendPage(project: string, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const listing = await this.#list(project, signal)
    const files = [...listing].map(([path, { file }]) => ({ ...file, url: path.replaceAll('+', '%2B') }))
    const isJson = response.req.headers.accept?.includes(SIMPLE_JSON_TYPE) === true
    response.writeHead(200, { 'content-type': isJson ? SIMPLE_JSON_TYPE : 'text/html; charset=utf-8' })
    await sendPart(response, isJson ? jsonPage(project, files) : htmlPage(files))
    response.end()
  }

  async #sendFile(request: IncomingMessage, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const [, path = '', project, suffix = ''] = FILE_PATH.exec(pathOf(request)) ?? []
    const listing = project === undefined ? undefined : await this.#list(project, signal)
    // A lock names each file by its digest, also if this index lists none.
    const found = listing?.get(path) ?? listing?.get(path.replace(/\w+(?=\/[^/]+$)/, 'any'))
    if (found === undefined || (suffix !== '' && !found.file['core-metadata']))
      throw new JobApiRefusal(404, 'the package index lists no such file; projects are at /pypi/simple/NAME/')
    const url = new URL(found.file.url)
    url.pathname += suffix
    response.setHeader('content-type', 'application/octet-stream')
    if (url.protocol === 'file:') return await sendLocal(url, response, signal)
    const { range = '' } = request.headers
    const headers: Record<string, string> = /^bytes=\d{0,19}-\d{0,19}$/.test(range) ? { range } : {}
    const { status, body } = await found.upstream.get(url, { method: request.method as 'GET', headers, signal })
    try {
      if (status === 416) throw new JobApiRefusal(416, 'the file has no such range')
      if (status !== 200 && status !== 206) throw statusError(status)
      const forwarded = Object.entries(body.headers).filter(([name]) => FORWARDED_HEADERS.includes(name))
      response.writeHead(status, Object.fromEntries(forwarded))
      const { maxBytes } = this.#access()
      for await (const part of body as AsyncIterable<Buffer>) {
        this.#downloadedBytes += part.length
        if (this.#downloadedBytes > maxBytes) throw new Error('a job has reached the limit for its downloads')
        await sendPart(response, part)
      }
      response.end()
    } finally {
      release(body)
    }
  }
}

/**
 * Whether an index is likely to recover from this error soon. The request then fails, because without that index's
 * files the job could get other versions.
 */
function isTemporary({ code = '' }: NodeJS.ErrnoException): boolean {
  return /^HTTP (5|429)/.test(code) || ['ECONNRESET', STALLED].includes(code)
}

/**
 * Merges a project's listings from all indexes. As in pip, a dead index does not hide the others' files. But its
 * failure is never reported as a missing project.
 */
async function merge(upstreams: readonly Upstream[], project: string, signal: AbortSignal): Promise<Listing> {
  const results = await Promise.allSettled(upstreams.map(async (each) => await each.list(project, signal)))
  signal.throwIfAborted()
  for (const result of results) if (result.status === 'rejected' && isTemporary(result.reason)) throw result.reason
  const listing: Listing = new Map()
  const names = new Set<string>()
  for (const [at, result] of results.entries()) {
    for (const file of result.status === 'fulfilled' ? result.value : []) {
      // Two indexes can have different files with the same name, and a lock chooses among them by hash.
      const [digest] = /^\w+$/.exec(file.hashes['sha256'] ?? '') ?? []
      const path = `/pypi/files/${project}/${digest?.slice(0, 16) ?? 'any'}/${file.filename}`
      if (listing.has(path) || (digest === undefined && names.has(file.filename))) continue
      names.add(file.filename)
      listing.set(path, { file, upstream: upstreams[at]! })
    }
  }
  if (listing.size > 0) return listing
  const failed = results.find((result) => result.status === 'rejected')
  throw failed?.reason ?? new JobApiRefusal(404, `this provider's package index has no ${project}`)
}

async function sendLocal(url: URL, response: ServerResponse, signal: AbortSignal): Promise<void> {
  const { size } = await stat(url)
  const range = parseRange(response.req.headers.range, size)
  if (typeof range === 'string') throw new JobApiRefusal(416, 'the file has no such range')
  const { start, end } = range ?? { start: 0, end: size }
  if (range !== undefined) response.setHeader('content-range', `bytes ${start}-${end - 1}/${size}`)
  response.writeHead(range === undefined ? 200 : 206, { 'content-length': end - start, 'accept-ranges': 'bytes' })
  if (response.req.method === 'GET' && end > start)
    for await (const part of createReadStream(url, { start, end: end - 1, signal })) await sendPart(response, part)
  response.end()
}

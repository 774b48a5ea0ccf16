/**
 * `/data` of the job API: serves the job's datasets over HTTP on loopback, for fsspec, pyarrow and anything else that
 * reads URLs. Missing bytes are fetched on demand and streamed as they arrive, so that no reader waits for a whole
 * file.
 *
 * `/data/` lists the datasets, and `/data/NAME/` (or `?list`) the files of one. `/data/NAME/path` is a file, and
 * supports HEAD, and GET with a range. HEAD with `?whole` long-polls: it returns 200 once the file (or the whole
 * dataset) is complete in `$SWARM_DATA/NAME`, or 202 after a timeout, in which case the client retries.
 */
import type { ServerResponse } from 'node:http'
import { chunksOf, type Manifest } from '../blob/manifest.ts'
import { withResponseMemory } from '../job-api/body-memory.ts'
import { type JobApiRoute, JobApiRefusal, pathOf, queryOf, reply, replyRows, sendPart } from '../job-api/route.ts'
import { parseRange } from '../job-api/range.ts'
import { within } from '../../core/waiting.ts'

/** The read-ahead, large enough that a 1 Gbit/s reader does not stall between chunks. */
const READ_AHEAD_BYTES = 8 * 1024 * 1024
/** How long a `?whole` request waits before it returns 202. The job API closes connections that are idle for longer. */
const LONG_POLL_MS = 30_000
/** Maximum concurrent requests. Most are only waiting for bytes, and the job API limits the memory of the others. */
const MAX_REQUESTS = 256

/** A data set in a lease. If it cannot be fetched, all its promises reject with the reason. */
export interface ServedSet {
  readonly name: string
  readonly sizeBytes: number
  /** Resolves with the manifest once it has arrived. */
  manifest(): Promise<Manifest>
  /** Resolves when bytes [start, end) of a file are downloaded. They take priority over background downloads. */
  ensure(file: number, start: number, end: number): Promise<void>
  /** Bytes [start, end) of a chunk, after `ensure`. */
  read(index: number, start: number, end: number): Promise<Uint8Array>
  /** Resolves when a file is complete in the sandbox's folder; without a file, when the whole set is. */
  whenComplete(file?: number): Promise<void>
  isComplete(file: number): boolean
  /** The number of downloaded and verified bytes. */
  haveBytes(): number
}

/** The route for one lease's datasets. `sets` is called for each request, since datasets may be added later. */
export function dataRoute(sets: () => readonly ServedSet[]): JobApiRoute {
  return {
    prefix: '/data',
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      if (request.method !== 'GET' && request.method !== 'HEAD')
        throw new JobApiRefusal(405, 'datasets are read-only: use GET or HEAD')
      const [, , name = '', ...rest] = pathOf(request).split('/')
      if (name === '') return listSets(response, sets())
      const set = sets().find((each) => each.name === name)
      if (set === undefined) throw new JobApiRefusal(404, unknownDatasetMessage(name, sets()))
      const manifest = await withoutIdleTimeout(response, set.manifest()).catch((error: unknown) =>
        throwDownloadError(response, error)
      )
      const path = rest.join('/')
      if (path === '') return await listFiles(response, set, manifest)
      const file = manifest.files.findIndex((each) => each.path === path)
      if (file < 0) throw new JobApiRefusal(404, `no file ${path} in the dataset ${name}`)
      await sendFile(response, { set, manifest, file })
    }
  }
}

function listSets(response: ServerResponse, sets: readonly ServedSet[]): void {
  reply(response, 200, {
    sets: sets.map((set) => ({ name: set.name, sizeBytes: set.sizeBytes, haveBytes: set.haveBytes() }))
  })
}

/** Each row has an absolute URL as well as a path, because fsspec discovers files through the links in a listing. */
async function listFiles(response: ServerResponse, set: ServedSet, manifest: Manifest): Promise<void> {
  const request = response.req
  if (request.method === 'HEAD' && queryOf(request).has('whole'))
    return void response.writeHead((await isCompleteSoon(response, set)) ? 200 : 202, { 'content-length': 0 }).end()
  const base = `http://${request.headers.host ?? '127.0.0.1'}/data/${encodeURIComponent(set.name)}`
  const summary = { name: set.name, sizeBytes: set.sizeBytes, haveBytes: set.haveBytes() }
  const head = `${JSON.stringify(summary).slice(0, -1)},"files":[`
  await replyRows(response, rowsOf(set, manifest, base), [head, ']}'])
}

function* rowsOf(set: ServedSet, { files }: Manifest, base: string): Generator<object> {
  for (const [file, { path, sizeBytes }] of files.entries()) {
    const url = `${base}/${path.split('/').map(encodeURIComponent).join('/')}`
    yield { path, sizeBytes, complete: set.isComplete(file), url }
  }
}

interface FileRef {
  set: ServedSet
  manifest: Manifest
  file: number
}

async function sendFile(response: ServerResponse, fileRef: FileRef): Promise<void> {
  const request = response.req
  const sizeBytes = fileRef.manifest.files[fileRef.file]?.sizeBytes ?? 0
  const requested = request.method === 'GET' ? parseRange(request.headers.range, sizeBytes) : undefined
  const range = requested === 'reversed' ? undefined : requested
  const isLongPoll = request.method === 'HEAD' && queryOf(request).has('whole')
  const isReady = !isLongPoll || (await isCompleteSoon(response, fileRef.set, fileRef.file))
  response.setHeader('accept-ranges', 'bytes')
  response.setHeader('content-type', 'application/octet-stream')
  response.setHeader('etag', `"${fileRef.manifest.digest.slice(0, 32)}-${fileRef.file}"`)
  if (range === 'beyond') {
    response.writeHead(416, { 'content-range': `bytes */${sizeBytes}`, 'content-length': 0 }).end()
    return
  }
  const { start, end } = range ?? { start: 0, end: sizeBytes }
  const { at = 0, length = 0 } =
    fileRef.manifest.chunks[chunksOf(fileRef.manifest, fileRef.file, start, end).first] ?? {}
  // Wait for the first chunk before sending the status, so that a failed download gives the reader an error status
  // instead of a truncated response.
  if (request.method === 'GET' && end > start)
    await withoutIdleTimeout(response, fileRef.set.ensure(fileRef.file, start, Math.min(end, at + length))).catch(
      (error: unknown) => throwDownloadError(response, error)
    )
  response.writeHead(isReady ? (range === undefined ? 200 : 206) : 202, {
    'content-length': end - start,
    ...(range === undefined ? {} : { 'content-range': `bytes ${start}-${end - 1}/${sizeBytes}` })
  })
  if (request.method === 'GET') await sendBytes(response, fileRef, start, end)
  response.end()
}

async function sendBytes(response: ServerResponse, fileRef: FileRef, start: number, end: number): Promise<void> {
  const { set, manifest, file } = fileRef
  const { first, count } = chunksOf(manifest, file, start, end)
  for (let index = first; index < first + count; index++) {
    const { at = 0, length = 0 } = manifest.chunks[index] ?? {}
    const from = Math.max(start, at)
    const to = Math.min(end, at + length)
    await withoutIdleTimeout(response, set.ensure(file, from, to))
    // Prefetch the bytes after this chunk. Later iterations await them in order.
    set.ensure(file, to, Math.min(end, to + READ_AHEAD_BYTES)).catch(() => {})
    await withResponseMemory(response.req, length, async () => {
      const bytes = await set.read(index, from - at, to - at)
      if (!response.destroyed) await sendPart(response, bytes)
    })
    if (response.destroyed) return
  }
}

/** Suspends the socket's idle timeout while waiting for a download, since the delay is not the client's fault. */
async function withoutIdleTimeout<T>({ socket }: ServerResponse, download: Promise<T>): Promise<T> {
  const idleMs = socket?.timeout ?? 0
  socket?.setTimeout(0)
  try {
    return await download
  } finally {
    socket?.setTimeout(idleMs)
  }
}

function unknownDatasetMessage(name: string, sets: readonly ServedSet[]): string {
  const names = sets.map((set) => set.name).join(', ')
  return names === ''
    ? `this job has no datasets: add one with --data ${name}=PATH`
    : `no dataset ${name}; this job has ${names}`
}

/** Whether a file, or without one the whole set, is complete now or within `LONG_POLL_MS`. */
async function isCompleteSoon(response: ServerResponse, set: ServedSet, file?: number): Promise<boolean> {
  const complete = set.whenComplete(file).then(() => true)
  return (await within(LONG_POLL_MS, complete).catch((error: unknown) => throwDownloadError(response, error))) ?? false
}

/** Fails the request with the download error. HEAD responses have no body, so the reason is also sent in a header. */
function throwDownloadError(response: ServerResponse, error: unknown): never {
  const { message } = error as Error
  response.setHeader('x-swarm-error', encodeURIComponent(message.slice(0, 1000)))
  throw new JobApiRefusal(502, message)
}

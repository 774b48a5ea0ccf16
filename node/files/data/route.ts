/**
 * `/data` of the job API: the job's data sets over HTTP on loopback, for fsspec, pyarrow and anything else that reads
 * URLs. Missing bytes are fetched on demand and sent as they arrive, so that no reader waits for a whole file.
 *
 * `/data/` lists the sets, and `/data/NAME/` (or `?list`) the files of one. `/data/NAME/path` is a file: HEAD, or GET
 * with a range. HEAD with `?whole` answers 200 once the file (or the whole set) is complete in `$SWARM_DATA/NAME`. If
 * it still is not after a while, the answer is 202 and the client asks again.
 */
import type { ServerResponse } from 'node:http'
import { chunksOf, type Manifest } from '../blob/manifest.ts'
import { withResponseMemory } from '../job-api/body-memory.ts'
import { type JobApiRoute, JobApiRefusal, pathOf, queryOf, reply, replyRows, sendPart } from '../job-api/route.ts'
import { parseRange } from '../job-api/range.ts'
import { within } from '../../core/waiting.ts'

/** How far ahead of the reader bytes are requested, so that one with 1 Gbit/s need not stop between chunks. */
const READ_AHEAD_BYTES = 8 * 1024 * 1024
/** Longest wait for a whole file before the answer 202. The job API closes connections that are silent for longer. */
const WAIT_MS = 30_000
/** Most requests at one time. Most of them only wait for bytes; the memory of the others is limited by the job API. */
const MAX_REQUESTS = 256

/** A data set in a lease. If it cannot be fetched, all its promises reject with the reason. */
export interface ServedSet {
  readonly name: string
  readonly sizeBytes: number
  /** The list of its files and chunks, once it has arrived. */
  manifest(): Promise<Manifest>
  /** Resolves when bytes [start, end) of a file are here. They are fetched before everything that nobody waits for. */
  ensure(file: number, start: number, end: number): Promise<void>
  /** Bytes [start, end) of a chunk, after `ensure`. */
  read(index: number, start: number, end: number): Promise<Uint8Array>
  /** Resolves when a file is complete in the sandbox's folder; without a file, when the whole set is. */
  whenComplete(file?: number): Promise<void>
  isComplete(file: number): boolean
  /** Verified bytes that are here. */
  haveBytes(): number
}

/** The route for the sets of one lease. `sets` is called for each request, since they may become known later. */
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
      if (set === undefined) throw new JobApiRefusal(404, unknownSet(name, sets()))
      const manifest = await withoutIdleLimit(response, set.manifest()).catch((error: unknown) =>
        refuse(response, error)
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

/** Rows have absolute URLs beside the paths, since fsspec finds files by the links in a listing. */
async function listFiles(response: ServerResponse, set: ServedSet, manifest: Manifest): Promise<void> {
  const request = response.req
  if (request.method === 'HEAD' && queryOf(request).has('whole'))
    return void response.writeHead((await isCompleteSoon(response, set)) ? 200 : 202, { 'content-length': 0 }).end()
  const base = `http://${request.headers.host ?? '127.0.0.1'}/data/${encodeURIComponent(set.name)}`
  const about = { name: set.name, sizeBytes: set.sizeBytes, haveBytes: set.haveBytes() }
  const head = `${JSON.stringify(about).slice(0, -1)},"files":[`
  await replyRows(response, rowsOf(set, manifest, base), [head, ']}'])
}

function* rowsOf(set: ServedSet, { files }: Manifest, base: string): Generator<object> {
  for (const [file, { path, sizeBytes }] of files.entries()) {
    const url = `${base}/${path.split('/').map(encodeURIComponent).join('/')}`
    yield { path, sizeBytes, complete: set.isComplete(file), url }
  }
}

interface OneFile {
  set: ServedSet
  manifest: Manifest
  file: number
}

async function sendFile(response: ServerResponse, one: OneFile): Promise<void> {
  const request = response.req
  const sizeBytes = one.manifest.files[one.file]?.sizeBytes ?? 0
  const requested = request.method === 'GET' ? parseRange(request.headers.range, sizeBytes) : undefined
  const range = requested === 'reversed' ? undefined : requested
  const waits = request.method === 'HEAD' && queryOf(request).has('whole')
  const isThere = !waits || (await isCompleteSoon(response, one.set, one.file))
  response.setHeader('accept-ranges', 'bytes')
  response.setHeader('content-type', 'application/octet-stream')
  response.setHeader('etag', `"${one.manifest.digest.slice(0, 32)}-${one.file}"`)
  if (range === 'beyond') {
    response.writeHead(416, { 'content-range': `bytes */${sizeBytes}`, 'content-length': 0 }).end()
    return
  }
  const { start, end } = range ?? { start: 0, end: sizeBytes }
  const { at = 0, length = 0 } = one.manifest.chunks[chunksOf(one.manifest, one.file, start, end).first] ?? {}
  // The first chunk is awaited before the status is sent: if the set cannot be fetched, the reader gets an error
  // status and not a broken answer.
  if (request.method === 'GET' && end > start)
    await withoutIdleLimit(response, one.set.ensure(one.file, start, Math.min(end, at + length))).catch(
      (error: unknown) => refuse(response, error)
    )
  response.writeHead(isThere ? (range === undefined ? 200 : 206) : 202, {
    'content-length': end - start,
    ...(range === undefined ? {} : { 'content-range': `bytes ${start}-${end - 1}/${sizeBytes}` })
  })
  if (request.method === 'GET') await sendBytes(response, one, start, end)
  response.end()
}

async function sendBytes(response: ServerResponse, one: OneFile, start: number, end: number): Promise<void> {
  const { set, manifest, file } = one
  const { first, count } = chunksOf(manifest, file, start, end)
  for (let index = first; index < first + count; index++) {
    const { at = 0, length = 0 } = manifest.chunks[index] ?? {}
    const from = Math.max(start, at)
    const to = Math.min(end, at + length)
    await withoutIdleLimit(response, set.ensure(file, from, to))
    // Bytes behind this chunk are requested now and awaited in order.
    set.ensure(file, to, Math.min(end, to + READ_AHEAD_BYTES)).catch(() => {})
    await withResponseMemory(response.req, length, async () => {
      const bytes = await set.read(index, from - at, to - at)
      if (!response.destroyed) await sendPart(response, bytes)
    })
    if (response.destroyed) return
  }
}

/**
 * Waits for bytes that are on their way. The job API closes idle connections, but this silence is not the reader's
 * fault.
 */
async function withoutIdleLimit<T>({ socket }: ServerResponse, arriving: Promise<T>): Promise<T> {
  const idleMs = socket?.timeout ?? 0
  socket?.setTimeout(0)
  try {
    return await arriving
  } finally {
    socket?.setTimeout(idleMs)
  }
}

function unknownSet(name: string, sets: readonly ServedSet[]): string {
  const names = sets.map((set) => set.name).join(', ')
  return names === ''
    ? `this job has no datasets: add one with --data ${name}=PATH`
    : `no dataset ${name}; this job has ${names}`
}

/** Whether a file, or without one the whole set, is complete now or within `WAIT_MS`. */
async function isCompleteSoon(response: ServerResponse, set: ServedSet, file?: number): Promise<boolean> {
  const complete = set.whenComplete(file).then(() => true)
  return (await within(WAIT_MS, complete).catch((error: unknown) => refuse(response, error))) ?? false
}

/** Refuses with the reason why a set cannot be fetched. HEAD has no body, so the reason stands in a header too. */
function refuse(response: ServerResponse, error: unknown): never {
  const { message } = error as Error
  response.setHeader('x-swarm-error', encodeURIComponent(message.slice(0, 1000)))
  throw new JobApiRefusal(502, message)
}

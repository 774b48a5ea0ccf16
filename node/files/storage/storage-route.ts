/**
 * `/storage` and `/saved` of the job API, where all members of a job see the same files. `/storage` is for the
 * program's checkpoints, and `/saved` for the automatic backup of its other files. One member, the head, serves them,
 * and the others forward to it. PUT responds once the change is committed, and creates a folder if the path ends in
 * `/`. GET supports a single range. HEAD returns metadata. `?list` lists a folder (recursively with `&deep`). DELETE
 * removes a path (recursively with `?deep`).
 */
import { createReadStream } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { PassThrough } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import type { MeshAgent } from '../job-api/mesh-agent.ts'
import { parseRange } from '../job-api/range.ts'
import { JobApiRefusal, type JobApiRoute, lengthOf, pathOf, queryOf, reply, replyRows } from '../job-api/route.ts'
import { checkKey } from './entry.ts'
import type { PrimaryStorage } from './primary.ts'
import { PROGRAM_STORAGE } from './room.ts'
import type { RequesterCopyStatus } from './service.ts'
import type { StorageListingRow } from './listing.ts'
import { unlessAborted } from '../../core/shared-work.ts'

/** Maximum concurrent requests. Each holds an open file, or a connection to the head member if it is forwarded. */
const MAX_REQUESTS = 64

/**
 * The route on the head member.
 * @param open returns the storage, opening it on the first request
 * @param copyStatus returns the status of the requester's copy, which `?copied` responds with
 */
export function storageRoute(
  open: () => Promise<PrimaryStorage>,
  prefix = PROGRAM_STORAGE.path,
  copyStatus: () => RequesterCopyStatus | undefined = () => undefined
): JobApiRoute {
  return {
    prefix,
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      const storage = await open()
      const path = pathOf(request).slice(prefix.length).replace(/^\/+/, '')
      const query = queryOf(request)
      switch (request.method) {
        case 'GET':
          if (query.has('copied')) return reply(response, 200, copyStatus() ?? {})
          if (query.has('list')) return await sendList(storage, path, query.has('deep'), response)
          return await sendObject(storage, checkKey(path), response)
        case 'HEAD':
          return await sendHead(storage, path === '' ? '' : checkKey(path), response)
        case 'PUT': {
          const key = checkKey(path)
          const copies = key.endsWith('/')
            ? await storage.makeFolder(key)
            : await storage.put(key, request, lengthOf(request))
          return reply(response, 201, { copies, changes: storage.changes })
        }
        case 'DELETE': {
          const existed = await storage.remove(checkKey(path), query.has('deep'))
          if (!existed) throw new JobApiRefusal(404, `there is nothing at ${path}`)
          return reply(response, 204)
        }
        default:
          throw new JobApiRefusal(405, 'use GET, HEAD, PUT or DELETE')
      }
    }
  }
}

async function sendList(storage: PrimaryStorage, path: string, deep: boolean, response: ServerResponse): Promise<void> {
  const key = path === '' ? '' : checkKey(path)
  const info = await storage.stat(key)
  if (info?.type !== 'directory') throw new JobApiRefusal(404, `there is no directory at ${path}`)
  await replyRows(response, await storage.list(key, deep))
}

async function sendHead(storage: PrimaryStorage, key: string, response: ServerResponse): Promise<void> {
  const info = await storage.stat(key)
  if (info === undefined) response.writeHead(404)
  else response.writeHead(200, metadataHeaders(info))
  response.end()
}

function metadataHeaders({ type, size, mtime }: StorageListingRow): Record<string, string> {
  return {
    'content-length': String(size),
    'x-swarm-type': type,
    'accept-ranges': 'bytes',
    ...(mtime === 0 ? {} : { 'last-modified': new Date(mtime).toUTCString(), 'x-swarm-mtime': String(mtime) })
  }
}

async function sendObject(storage: PrimaryStorage, key: string, response: ServerResponse): Promise<void> {
  const entry = await storage.get(key)
  if (entry === undefined || entry.sha256 === '') throw new JobApiRefusal(404, `there is no file at ${key}`)
  const range = parseRange(response.req.headers.range, entry.sizeBytes)
  if (range === 'beyond' || range === 'reversed') throw new JobApiRefusal(416, `the file has ${entry.sizeBytes} bytes`)
  const { start, end } = range ?? { start: 0, end: entry.sizeBytes }
  response.writeHead(range === undefined ? 200 : 206, {
    'content-length': String(end - start),
    'content-type': 'application/octet-stream',
    'accept-ranges': 'bytes',
    etag: `"${entry.sha256}"`,
    ...(range === undefined ? {} : { 'content-range': `bytes ${start}-${end - 1}/${entry.sizeBytes}` })
  })
  if (end === start) return void response.end()
  // The file is opened before the next change can delete it, and an open file stays readable.
  await pipeline(createReadStream(storage.path(entry), { start, end: end - 1 }), response).catch(() => {})
}

/**
 * The idle timeout for the head member. It may be waiting for the files of an earlier attempt, in which case the client
 * retries. While it processes a received body, it sends keep-alives more often than this.
 */
const FORWARD_IDLE_TIMEOUT_MS = 90_000
const FORWARDED_HEADERS = ['content-length', 'content-type', 'range', 'transfer-encoding'] as const

/**
 * The route on every other member, which proxies requests to the head member.
 * @param headChanged aborts when another member becomes the head
 */
export function forwardRoute(
  agent: Pick<MeshAgent, 'ask'>,
  headAddress: () => string | undefined,
  prefix = PROGRAM_STORAGE.path,
  headChanged = new AbortController().signal
): JobApiRoute {
  return {
    prefix,
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      const address = headAddress()
      if (address === undefined) throw new JobApiRefusal(503, "the job's head node is not known yet; try again")
      const hasBody = request.method === 'PUT'
      const clientGone = new AbortController()
      response.once('close', () => clientGone.abort())
      const forwarded = agent.ask(address, {
        method: request.method ?? 'GET',
        path: request.url ?? '/',
        headers: forwardedHeaders(request),
        silenceMs: FORWARD_IDLE_TIMEOUT_MS,
        signal: clientGone.signal,
        // Pipe the body through a separate stream, so that ending the forwarded request does not close the client's
        // connection.
        ...(hasBody ? { body: request.pipe(new PassThrough()) } : {})
      })
      const upstreamResponse = await unlessAborted(forwarded, headChanged).catch((error: unknown) => {
        throw new JobApiRefusal(503, `the head node is not responding: ${(error as Error).message}`)
      })
      response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers)
      await pipeline(upstreamResponse, response).catch(() => {})
    }
  }
}

/**
 * Wraps a route so that reads work but writes are discarded. For a replacement member, whose script is at a different
 * training step than the rest of the job.
 */
export function withoutWrites(route: JobApiRoute): JobApiRoute {
  return {
    ...route,
    async handle(request, response) {
      if (request.method === 'DELETE') return reply(response, 204)
      if (request.method !== 'PUT') return await route.handle(request, response)
      await finished(request.resume())
      reply(response, 201, { copies: 0, changes: 0 })
    }
  }
}

function forwardedHeaders({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    FORWARDED_HEADERS.flatMap((name) => (headers[name] === undefined ? [] : [[name, headers[name]]]))
  )
}

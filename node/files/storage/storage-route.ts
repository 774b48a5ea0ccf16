/**
 * `/storage` and `/saved` of a job API server: all members of a job see the same files there. The head's member serves
 * them, the others forward to it. PUT answers once the change counts, and creates a folder if the path ends in `/`. GET
 * takes one range. HEAD tells what is there. `?list` lists a folder (with `&deep` everything below it). DELETE (with
 * `?deep`) removes.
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
import { PROGRAM_ROOM } from './room.ts'
import type { RequesterHas } from './service.ts'
import type { Listed } from './listing.ts'
import { unlessAborted } from '../../core/shared-work.ts'

/** Most requests at one time. Each has a file open, and a connection to the head's member where it is forwarded. */
const MAX_REQUESTS = 64

/**
 * The route on the head's member.
 * @param open gives the storage; the first request may open it
 * @param copied what the requester has of it; `?copied` answers with that
 */
export function storageRoute(
  open: () => Promise<PrimaryStorage>,
  prefix = PROGRAM_ROOM.path,
  copied: () => RequesterHas | undefined = () => undefined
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
          if (query.has('copied')) return reply(response, 200, copied() ?? {})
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
          const wasThere = await storage.remove(checkKey(path), query.has('deep'))
          if (!wasThere) throw new JobApiRefusal(404, `there is nothing at ${path}`)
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
  const at = await storage.stat(key)
  if (at?.type !== 'directory') throw new JobApiRefusal(404, `there is no directory at ${path}`)
  await replyRows(response, await storage.list(key, deep))
}

async function sendHead(storage: PrimaryStorage, key: string, response: ServerResponse): Promise<void> {
  const at = await storage.stat(key)
  if (at === undefined) response.writeHead(404)
  else response.writeHead(200, headOf(at))
  response.end()
}

function headOf({ type, size, mtime }: Listed): Record<string, string> {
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
 * Longest silence of the head's member. It may be waiting for the files of an earlier attempt; the client then asks
 * again. While it works on a body that has arrived, it says so more often than this.
 */
const FORWARD_SILENCE_MS = 90_000
const FORWARDED_HEADERS = ['content-length', 'content-type', 'range', 'transfer-encoding'] as const

/** The route on every other member: forwards requests to the head's member, and its answers back. */
export function forwardRoute(
  agent: Pick<MeshAgent, 'ask'>,
  headAddress: () => string | undefined,
  prefix = PROGRAM_ROOM.path,
  moved = new AbortController().signal
): JobApiRoute {
  return {
    prefix,
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      const address = headAddress()
      if (address === undefined) throw new JobApiRefusal(503, "the job's head node is not known yet; try again")
      const hasBody = request.method === 'PUT'
      const gone = new AbortController()
      response.once('close', () => gone.abort())
      const asked = agent.ask(address, {
        method: request.method ?? 'GET',
        path: request.url ?? '/',
        headers: headersOf(request),
        silenceMs: FORWARD_SILENCE_MS,
        signal: gone.signal,
        // The request is piped through a stream of its own. That one ends with the forwarded request, and the
        // client's connection stays.
        ...(hasBody ? { body: request.pipe(new PassThrough()) } : {})
      })
      const answer = await unlessAborted(asked, moved).catch((error: unknown) => {
        throw new JobApiRefusal(503, `the head node is not responding: ${(error as Error).message}`)
      })
      response.writeHead(answer.statusCode ?? 502, answer.headers)
      await pipeline(answer, response).catch(() => {})
    }
  }
}

/** For a replacement, whose script is at another step than the job: it reads as usual, and its changes are dropped. */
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

function headersOf({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    FORWARDED_HEADERS.flatMap((name) => (headers[name] === undefined ? [] : [[name, headers[name]]]))
  )
}

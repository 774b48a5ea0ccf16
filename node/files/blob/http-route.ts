/**
 * Serves a member's blobs to the others over the job's mesh: `GET /blob/ADDRESS/manifest`, `/have`, and
 * `/chunks?ranges=0-3,8` with the chunks in the format of `wire.ts`. The tunnel encrypts and only members can reach it,
 * so this needs neither encryption nor rights of its own.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { withResponseMemory } from '../job-api/body-memory.ts'
import { JobApiRefusal } from '../job-api/refusal.ts'
import { reply, sendPart } from '../job-api/route.ts'
import { BlobError, BlobErrorCode, unreadable } from './errors.ts'
import type { Holding } from './source.ts'
import { returnBuffer } from './buffer-pool.ts'
import { isDigest, readRanges, sendChunks, sentLength } from './wire.ts'

const STATUS: Partial<Record<BlobErrorCode, number>> = {
  refused: 403,
  gone: 404,
  malformed: 400,
  changed: 409,
  busy: 503
}

/** Gives the blob at an address if members of the job may have it. */
type Find = (address: Digest) => Promise<Holding | undefined>

/** A handler for `node:http`, for paths that begin with `/blob/`. Never rejects. */
export function blobRoute(find: Find): (request: IncomingMessage, response: ServerResponse) => Promise<void> {
  return async (request, response) => {
    try {
      await answer(find, request, response)
    } catch (cause) {
      const isBusy = cause instanceof JobApiRefusal
      const error = isBusy ? new BlobError(BlobErrorCode.busy, cause.message, { cause }) : unreadable(cause)
      if (response.headersSent) return void response.destroy()
      reply(response, STATUS[error.code] ?? 500, { code: error.code, message: error.message })
    }
  }
}

async function answer(find: Find, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://member')
  const [, root, address = '', what] = url.pathname.split('/')
  if (request.method !== 'GET' || root !== 'blob' || !isDigest(address))
    throw new BlobError(
      BlobErrorCode.malformed,
      `${url.pathname.slice(0, 100)}: GET /blob/ADDRESS/manifest, have or chunks`
    )
  const holding = await find(address)
  if (holding === undefined) throw new BlobError(BlobErrorCode.gone, `${address} is not here`)
  switch (what) {
    case 'manifest':
      return sendAll(response, (await holding.manifest()).bytes)
    case 'have':
      return sendAll(response, (await holding.bitfield()).bytes)
    case 'chunks': {
      const chunks = readRanges(url.searchParams.get('ranges') ?? '')
      const { chunks: all } = await holding.manifest()
      // One chunk is read while the one before it is sent.
      const bytes = 2 * Math.max(0, ...chunks.map((index) => all[index]?.length ?? 0))
      return await withResponseMemory(request, bytes, async () => await stream(holding, chunks, response))
    }
    default:
      throw new BlobError(BlobErrorCode.malformed, `${what}: use manifest, have or chunks`)
  }
}

/** Sets the length, which Node leaves out for HTTP/1.0; it would close the connection instead. */
function sendAll(response: ServerResponse, bytes: Uint8Array): void {
  response.setHeader('content-length', bytes.length)
  response.end(bytes)
}

async function stream(holding: Holding, chunks: readonly number[], response: ServerResponse): Promise<void> {
  const sizeBytes = await sizeOf(holding, chunks)
  if (sizeBytes !== undefined) response.setHeader('content-length', sizeBytes)
  let sentBytes = 0
  for await (const bytes of sendChunks(holding, chunks)) {
    await sendPart(response, bytes)
    if (response.destroyed) return
    // The kernel has taken all of it: only what is smaller than any buffer of the pool can still wait.
    returnBuffer(bytes)
    sentBytes += bytes.length
  }
  response.end()
  // A chunk could not be read after all, so the body is shorter than announced.
  if (sizeBytes !== undefined && sentBytes !== sizeBytes) response.socket?.destroySoon()
}

/** Length of the answer; undefined if some of the chunks are not here. */
async function sizeOf(holding: Holding, chunks: readonly number[]): Promise<number | undefined> {
  const have = await holding.bitfield()
  const manifest = await holding.manifest()
  if (!chunks.every((index) => have.has(index))) return undefined
  return chunks.reduce((sum, index) => sum + sentLength(manifest.chunks[index]?.length ?? 0), 0)
}

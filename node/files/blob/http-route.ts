/**
 * Serves a member's blobs to the other members over the job's mesh: `GET /blob/ADDRESS/manifest`, `/have` (the chunk
 * bitfield), and `/chunks?ranges=0-3,8` (in the format of `wire.ts`). The tunnel is encrypted and only members can
 * reach it, so this needs no encryption or authorization of its own.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { withResponseMemory } from '../job-api/body-memory.ts'
import { JobApiRefusal } from '../job-api/refusal.ts'
import { reply, sendPart } from '../job-api/route.ts'
import { BlobError, BlobErrorCode, blobReadError } from './errors.ts'
import type { ServedBlob } from './source.ts'
import { returnBuffer } from './buffer-pool.ts'
import { isDigest, readRanges, sendChunks, sentLength } from './wire.ts'

const HTTP_STATUS_BY_CODE: Partial<Record<BlobErrorCode, number>> = {
  refused: 403,
  gone: 404,
  malformed: 400,
  changed: 409,
  busy: 503
}

/** Returns the blob at an address if the job's members may access it. */
type FindBlob = (address: Digest) => Promise<ServedBlob | undefined>

/** A handler for `node:http`, for paths that begin with `/blob/`. Never rejects. */
export function blobRoute(find: FindBlob): (request: IncomingMessage, response: ServerResponse) => Promise<void> {
  return async (request, response) => {
    try {
      await handleRequest(find, request, response)
    } catch (cause) {
      const isBusy = cause instanceof JobApiRefusal
      const error = isBusy ? new BlobError(BlobErrorCode.busy, cause.message, { cause }) : blobReadError(cause)
      if (response.headersSent) return void response.destroy()
      reply(response, HTTP_STATUS_BY_CODE[error.code] ?? 500, { code: error.code, message: error.message })
    }
  }
}

async function handleRequest(find: FindBlob, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://member')
  const [, root, address = '', resource] = url.pathname.split('/')
  if (request.method !== 'GET' || root !== 'blob' || !isDigest(address))
    throw new BlobError(
      BlobErrorCode.malformed,
      `${url.pathname.slice(0, 100)}: GET /blob/ADDRESS/manifest, have or chunks`
    )
  const holding = await find(address)
  if (holding === undefined) throw new BlobError(BlobErrorCode.gone, `${address} is not here`)
  switch (resource) {
    case 'manifest':
      return sendAll(response, (await holding.manifest()).bytes)
    case 'have':
      return sendAll(response, (await holding.bitfield()).bytes)
    case 'chunks': {
      const chunks = readRanges(url.searchParams.get('ranges') ?? '')
      const { chunks: allChunks } = await holding.manifest()
      // Reserve memory for two chunks: one is read while the previous one is sent.
      const bytes = 2 * Math.max(0, ...chunks.map((index) => allChunks[index]?.length ?? 0))
      return await withResponseMemory(request, bytes, async () => await streamChunks(holding, chunks, response))
    }
    default:
      throw new BlobError(BlobErrorCode.malformed, `${resource}: use manifest, have or chunks`)
  }
}

/** Sets Content-Length explicitly. For HTTP/1.0, Node would omit it and close the connection instead. */
function sendAll(response: ServerResponse, bytes: Uint8Array): void {
  response.setHeader('content-length', bytes.length)
  response.end(bytes)
}

async function streamChunks(holding: ServedBlob, chunks: readonly number[], response: ServerResponse): Promise<void> {
  const sizeBytes = await responseLength(holding, chunks)
  if (sizeBytes !== undefined) response.setHeader('content-length', sizeBytes)
  let sentBytes = 0
  for await (const bytes of sendChunks(holding, chunks)) {
    await sendPart(response, bytes)
    if (response.destroyed) return
    // The buffer is safe to reuse: any data not yet flushed to the kernel is smaller than a pooled buffer.
    returnBuffer(bytes)
    sentBytes += bytes.length
  }
  response.end()
  // A chunk could not be read, so the body is shorter than its Content-Length.
  if (sizeBytes !== undefined && sentBytes !== sizeBytes) response.socket?.destroySoon()
}

/** The length of the response body, or undefined if some chunks are missing. */
async function responseLength(holding: ServedBlob, chunks: readonly number[]): Promise<number | undefined> {
  const have = await holding.bitfield()
  const manifest = await holding.manifest()
  if (!chunks.every((index) => have.has(index))) return undefined
  return chunks.reduce((sum, index) => sum + sentLength(manifest.chunks[index]?.length ?? 0), 0)
}

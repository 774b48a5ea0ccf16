/**
 * The process at one end of a measured transfer. It gets one `EndpointRequest` at a time over IPC, and answers with an
 * `EndpointReply`. Blobs are sent from a cache on disk to a cache on disk, as between the members of a job, and chunks
 * are verified before they are written.
 */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { connect, createServer as createTcpServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { join } from 'node:path'
import { BlobCache } from '../../../node/files/blob/cache.ts'
import { fetchBlob } from '../../../node/files/blob/fetch.ts'
import { blobRoute } from '../../../node/files/blob/http-route.ts'
import { HttpSource } from '../../../node/files/blob/http-source.ts'
import { LocalSource } from '../../../node/files/blob/source.ts'
import { type Manifest, decodeBlobManifest } from '../../../node/files/blob/manifest.ts'
import { InPlaceSet } from '../../../node/files/data/in-place.ts'

const CACHE_BYTES = 8 * 1024 ** 3
const ZERO_CHUNK = Buffer.alloc(256 * 1024)

/** A request to an endpoint. */
export type EndpointRequest =
  /** Serves the file over HTTP from a cache in the folder. The reply has the `port`. */
  | { do: 'serve'; address: string; manifest: string; file: string; folder: string }
  /**
   * Fetches into an empty cache in the folder. The reply has the time in `ms`, from the first request to the last
   * written chunk.
   */
  | { do: 'fetch'; manifest: string; folder: string; from: Array<{ address: string; port: number }> }
  /** Sends `bytes` bytes over plain TCP to each client that connects. The reply has the `port`. */
  | { do: 'serveRaw'; address: string; bytes: number }
  /** Connects and reads everything. The reply has the time in `ms`. */
  | { do: 'fetchRaw'; address: string; port: number }

/** The reply of an endpoint. */
export interface EndpointReply {
  port?: number
  ms?: number
  error?: string
}

async function serve({ address, manifest, file, folder }: EndpointRequest & { do: 'serve' }): Promise<EndpointReply> {
  const parsedManifest = decodeBlobManifest(await readFile(manifest))
  const cache = new BlobCache({ dir: join(folder, 'cache'), maxBytes: CACHE_BYTES })
  await cache.open()
  const into = await cache.hold(parsedManifest, 'bench')
  const localFiles = new InPlaceSet(file, parsedManifest, [{ file }])
  await fetchBlob({ manifest: parsedManifest, into, sources: [new LocalSource('own', async () => localFiles, true)] })
    .done
  const route = blobRoute(async () => into)
  const server = createServer((request, response) => void route(request, response)).listen(0, address)
  await once(server, 'listening')
  return { port: (server.address() as AddressInfo).port }
}

async function fetch({ manifest, folder, from }: EndpointRequest & { do: 'fetch' }): Promise<EndpointReply> {
  const parsedManifest: Manifest = decodeBlobManifest(await readFile(manifest))
  const cache = new BlobCache({ dir: join(folder, 'fetched'), maxBytes: CACHE_BYTES })
  await cache.open()
  const into = await cache.hold(parsedManifest, 'bench')
  const sources = from.map(
    ({ address, port }) =>
      new HttpSource({
        id: `${address}:${port}`,
        isComplete: true,
        connect: async () => await openSocket(address, port)
      })
  )
  const startMs = performance.now()
  await fetchBlob({ manifest: parsedManifest, into, sources }).done
  const ms = performance.now() - startMs
  for (const source of sources) source.close()
  await cache.release('bench')
  await cache.remove(parsedManifest.digest)
  return { ms }
}

async function openSocket(address: string, port: number): Promise<Socket> {
  const socket = connect(port, address)
  await once(socket, 'connect')
  return socket
}

async function serveRaw({ address, bytes }: EndpointRequest & { do: 'serveRaw' }): Promise<EndpointReply> {
  const server = createTcpServer((socket) => {
    socket.on('error', () => {})
    let bytesLeft = bytes
    const push = (): void => {
      while (bytesLeft > 0) {
        const chunk = ZERO_CHUNK.subarray(0, bytesLeft)
        bytesLeft -= chunk.length
        if (!socket.write(chunk)) return void socket.once('drain', push)
      }
      socket.end()
    }
    push()
  }).listen(0, address)
  await once(server, 'listening')
  return { port: (server.address() as AddressInfo).port }
}

async function fetchRaw({ address, port }: EndpointRequest & { do: 'fetchRaw' }): Promise<EndpointReply> {
  const startMs = performance.now()
  const socket = await openSocket(address, port)
  socket.resume()
  await once(socket, 'end')
  socket.destroy()
  return { ms: performance.now() - startMs }
}

async function handleRequest(request: EndpointRequest): Promise<EndpointReply> {
  switch (request.do) {
    case 'serve':
      return await serve(request)
    case 'fetch':
      return await fetch(request)
    case 'serveRaw':
      return await serveRaw(request)
    case 'fetchRaw':
      return await fetchRaw(request)
  }
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (request: EndpointRequest) => {
    void handleRequest(request)
      .catch((error: Error): EndpointReply => ({ error: error.message }))
      .then((reply) => process.send?.(reply))
  })
}

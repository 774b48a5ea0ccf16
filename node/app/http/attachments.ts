/** Attaches the CLI to running jobs, and to the deputy. An HTTP request on the node's socket is upgraded to a raw byte stream. */
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { withSingleSlashes } from '../../core/text/single-slashes.ts'
import { join } from '../../files/transfer/bridge.ts'
import type { Guard } from './api-token.ts'
import type { ApiContext } from './context.ts'
import { ApiError, describeError } from '../schema/errors.ts'
import { ATTACH_PROTOCOL, DEPUTY_SESSION_PATH, PROVIDER_HEADER } from '../schema/attach.ts'
import { check } from './validate.ts'

const ATTACH_PATH = /^\/v1\/jobs\/([^/]+)\/attach$/

/** Other Upgrade headers are ignored: `curl --http2` sends one with every request. */
export function isAttachRequest({ headers }: IncomingMessage): boolean {
  return headers.upgrade === ATTACH_PROTOCOL
}

/**
 * Returns a function that closes all attached connections, which the HTTP server stops tracking once they are upgraded.
 */
export function serveAttachments(
  server: Server,
  { node, deputy, onFault }: Pick<ApiContext, 'node' | 'deputy' | 'onFault'>,
  guard?: Guard
): () => void {
  const openSockets = new Set<Duplex>()

  const serve = async (request: IncomingMessage, socket: Duplex): Promise<void> => {
    const refusal = guard?.(request)
    if (refusal !== undefined) throw refusal
    const { pathname, searchParams } = new URL(`http://localhost${request.url ?? '/'}`)
    if (pathname === DEPUTY_SESSION_PATH) return await switchProtocols(socket, await deputy.openSession(), '')
    const [, id] = ATTACH_PATH.exec(withSingleSlashes(pathname)) ?? []
    if (id === undefined)
      throw new ApiError(404, 'ERR_NO_ROUTE', `no such operation: ${request.method} ${pathname}`, 'see /openapi.json')
    const disconnected = new AbortController()
    socket.once('close', () => disconnected.abort())
    // Schemas are loaded lazily by the first request, as in the rest of the API.
    const [{ JobParam }, { AttachQuery }] = await Promise.all([
      import('../schema/common.ts'),
      import('../schema/jobs.ts')
    ])
    const { job } = check(JobParam, { job: id })
    const query = check(AttachQuery, Object.fromEntries(searchParams))
    const { connection, provider } = await node.attach(job, { ...query, signal: disconnected.signal })
    await switchProtocols(socket, connection, provider)
  }

  server.on('upgrade', (request, socket, head) => {
    openSockets.add(socket)
    socket.on('error', () => {}).once('close', () => openSockets.delete(socket))
    if (head.length > 0) socket.unshift(head)
    serve(request, socket).catch((error: unknown) => {
      const { status, body } = describeError(error)
      if (status >= 500 && !socket.destroyed) onFault(error)
      const text = JSON.stringify(body)
      socket.end(
        `HTTP/1.1 ${status} Error\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`
      )
    })
  })
  return () => {
    for (const socket of openSockets) socket.destroy()
  }
}

async function switchProtocols(socket: Duplex, connection: Duplex, provider: string): Promise<void> {
  if (socket.destroyed) return void connection.destroy()
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: ${ATTACH_PROTOCOL}\r\n${PROVIDER_HEADER}: ${encodeURIComponent(provider)}\r\n\r\n`
  )
  // After the upgrade, errors must not be sent as HTTP responses: the CLI would treat them as program output.
  await join(socket, connection).catch(() => socket.destroy())
}

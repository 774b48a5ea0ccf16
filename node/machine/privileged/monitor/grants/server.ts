/**
 * Serves requests to grant host paths to a confined node. They come from commands that run as root: one JSON request
 * and one JSON response per connection.
 */
import { once } from 'node:events'
import { chown, open, rm } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { type GrantResponse, type GrantRequest, SOCKET_NAME } from './grant.ts'
import { type GrantOptions, GrantTable } from './table.ts'

const SWEEP_INTERVAL_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
/**
 * The socket's owner. Grants are ID-mapped mounts, and this UID is never mapped. So another node cannot reach the
 * socket, even if it is granted a directory above it.
 */
const SOCKET_UID = 0x7ffffffe

/** Restores the saved grants, and then listens. The mounts end with the node's namespace. */
export async function serveGrants(options: GrantOptions): Promise<{ close: () => Promise<void> }> {
  const table = new GrantTable(options)
  await table.restore()
  await table.adoptEarlier()
  let queue: Promise<unknown> = Promise.resolve()
  const enqueue = <T>(work: () => Promise<T>): Promise<T> => {
    const done = queue.then(work)
    queue = done.catch(() => {})
    return done
  }
  const sockets = new Set<Socket>()
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let text = ''
    sockets.add(socket)
    socket.setEncoding('utf8').setTimeout(REQUEST_TIMEOUT_MS, () => socket.destroy())
    socket.on('error', () => {}).on('close', () => sockets.delete(socket))
    socket.on('data', (chunk: string) => {
      text += chunk
    })
    socket.on('end', () => {
      socket.setTimeout(0)
      void enqueue(async () => ({ grants: await table.handle(JSON.parse(text) as GrantRequest) }))
        .catch((error: Error) => ({ problem: error.message }))
        .then((response: GrantResponse) => socket.end(JSON.stringify(response)))
    })
  })
  // The directory's own path may be too long for a socket.
  const folder = await open(options.stateDir)
  const path = `/proc/self/fd/${folder.fd}/${SOCKET_NAME}`
  // Slow sweeps must not pile up in front of a request.
  const sweeper: NodeJS.Timeout = setTimeout(() => {
    void enqueue(async () => await table.sweep().finally(() => sweeper.refresh())).catch(() => {})
  }, SWEEP_INTERVAL_MS).unref()
  const close = async (): Promise<void> => {
    clearTimeout(sweeper)
    table.close()
    server.close()
    for (const socket of sockets) socket.destroy()
    await queue
    await folder.close()
  }
  try {
    await rm(path, { force: true })
    // Binding is synchronous, so there is no moment in which other users could connect.
    const mask = process.umask(0o077)
    server.listen(path)
    process.umask(mask)
    await once(server, 'listening')
    await chown(path, SOCKET_UID, SOCKET_UID)
  } catch (error) {
    await close()
    throw error
  }
  return { close }
}

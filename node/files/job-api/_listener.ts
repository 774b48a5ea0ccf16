/**
 * For tests: job API servers that listen on this host and not in a job's namespace, and clients that send unusual
 * requests.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import type { ExecutionContext } from 'ava'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import { JobApiServer, type JobApiOptions } from './server.ts'

/** Listens on an address of this host, by default on a free port. */
export async function listenOn(host: string, port = 0): Promise<Server> {
  const server = createServer()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  server.once('error', reject).listen(port, host, resolve)
  await promise
  return server
}

/** Opens a job API server on a free port. */
export async function openJobApi(
  t: ExecutionContext,
  options: JobApiOptions = {}
): Promise<{ jobApi: JobApiServer; url: string }> {
  const jobApi = new JobApiServer(options)
  const listener = await listenOn('127.0.0.1')
  jobApi.serve(listener)
  t.teardown(() => jobApi.close())
  return { jobApi, url: `http://127.0.0.1:${(listener.address() as AddressInfo).port}` }
}

/**
 * A double of the privileged verbs `connect` and `listen` that uses this host. Each member of a test has its own
 * address in 127.0.0.0/8.
 */
export const hostNetwork = {
  level: 'full',
  connect: async (_: string, port: number, host = '127.0.0.1') => {
    const socket = connect(port, host)
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    socket.once('connect', resolve).once('error', reject)
    await promise
    return socket
  },
  listen: async (_: string, host: string, port: number) => await listenOn(host, port)
} as unknown as Privileged

/** Sends bytes as they are, and reads everything that comes back. */
export async function sendRaw(url: string, bytes: string): Promise<string> {
  const { hostname, port } = new URL(url)
  const socket = connect(Number(port), hostname)
  socket.write(bytes)
  let text = ''
  try {
    for await (const chunk of socket) text += String(chunk)
  } catch {}
  return text
}

/**
 * Sends a PUT with `bytes` spaces. Like most clients, reads the response only after everything is sent. Rejects if the
 * connection is cut.
 */
export async function sendThenRead(url: string, bytes: number): Promise<string> {
  const { hostname, port, pathname } = new URL(url)
  const socket = connect(Number(port), hostname)
  const { promise: sent, resolve, reject } = Promise.withResolvers<void>()
  socket.once('error', reject)
  socket.write(`PUT ${pathname} HTTP/1.1\r\nhost: x\r\ncontent-length: ${bytes}\r\n\r\n`)
  socket.write(Buffer.alloc(bytes, ' '), () => resolve())
  try {
    await sent
    const [answer] = (await once(socket, 'data')) as [Buffer]
    return answer.toString()
  } finally {
    socket.destroy()
  }
}

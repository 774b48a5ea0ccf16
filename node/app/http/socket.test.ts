import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { rmdir } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { createNodeDouble } from './_node-double.ts'
import { JOB } from './_samples.ts'
import { responseJson, apiClient, responseBytes, NodeAnswerError, serverEvents } from './client.ts'
import { serveApi } from './server.ts'
import { isAlive, SocketTakenError, socketPath } from './socket.ts'
import { NodeUnreachableError } from './unix-fetch.ts'

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-socket-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

async function serve(t: ExecutionContext, socket: string) {
  const node = createNodeDouble()
  const server = await serveApi(node, {
    socket,
    version: '99.0.0',
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => t.log(error)
  })
  t.teardown(server.close)
  return { node, server, client: apiClient(socket) }
}

test('only its owner can use the socket, and closing the server removes it', async (t) => {
  const socket = socketPath(folder(t))
  const { server, client } = await serve(t, socket)
  t.is(statSync(socket).mode & 0o777, 0o600)
  t.is((await responseJson(client.status.$get())).name, 'alice')
  await server.close()
  t.false(await isAlive(socket))
  await t.throwsAsync(responseJson(client.status.$get()), { instanceOf: NodeUnreachableError, message: /swarm start/ })
})

test('the socket of a dead node is replaced, that of a running one is not', async (t) => {
  const socket = socketPath(folder(t))
  writeFileSync(socket, '')
  const { client } = await serve(t, socket)
  t.is((await responseJson(client.status.$get())).name, 'alice')
  await t.throwsAsync(serve(t, socket), { instanceOf: SocketTakenError })
  t.is((await responseJson(client.status.$get())).name, 'alice')
})

test('if the path of the socket would be too long, it lies in a private temporary folder', async (t) => {
  const dir = join(folder(t), 'x'.repeat(100))
  const socket = socketPath(dir)
  t.true(Buffer.byteLength(`${socket}.1234567`) <= 103)
  t.not(socketPath(`${dir}y`), socket)
  const { server, client } = await serve(t, socket)
  t.is((await responseJson(client.status.$get())).name, 'alice')
  t.is(statSync(dirname(socket)).mode & 0o077, 0)
  await server.close()
  // Fails if another node of this user still has a socket there.
  await rmdir(dirname(socket)).catch(() => {})
})

test('an error of the node is thrown with its code and status', async (t) => {
  const { client } = await serve(t, socketPath(folder(t)))
  const error = await t.throwsAsync<NodeAnswerError>(responseJson(client.jobs[':job'].$get({ param: { job: JOB } })), {
    instanceOf: NodeAnswerError
  })
  t.like(error, { code: 'ERR_JOB_UNKNOWN', status: 404 })
})

test('logs and events are streamed, and leaving a stream ends it at the node too', async (t) => {
  const { node, client } = await serve(t, socketPath(folder(t)))
  node.change({ phase: 'running' })
  node.appendLog('one\n')
  const param = { job: JOB }
  const left = new AbortController()
  const log = responseBytes(
    client.jobs[':job'].logs.$get({ param, query: { follow: 'true' } }, { init: { signal: left.signal } })
  )
  t.is(String(Buffer.from((await log.next()).value ?? [])), 'one\n')
  node.appendLog('two\n')
  t.is(String(Buffer.from((await log.next()).value ?? [])), 'two\n')
  left.abort()
  await t.throwsAsync(log.next())
  const events = serverEvents<{ event: string; text: string }>(
    client.events.$get({ query: { job: JOB, sinceAt: '0' } })
  )
  node.push({ event: 'job:bid', text: 'line\nbreak\n\nand é' })
  t.like((await events.next()).value, { event: 'job:bid', text: 'line\nbreak\n\nand é' })
  await events.return(undefined)
})

test('a wait that the client aborts ends at the node too', async (t) => {
  const { node, client } = await serve(t, socketPath(folder(t)))
  node.change({ phase: 'running' })
  const asked = Promise.withResolvers<void>()
  const aborted = Promise.withResolvers<void>()
  node.wait = (_job, { signal } = {}) => {
    asked.resolve()
    return new Promise((_, reject) => {
      signal?.addEventListener('abort', () => {
        aborted.resolve()
        reject(new Error('left'))
      })
    })
  }
  const left = new AbortController()
  const waiting = responseJson(
    client.jobs[':job'].wait.$get({ param: { job: JOB }, query: {} }, { init: { signal: left.signal } })
  )
  await asked.promise
  left.abort()
  await t.throwsAsync(waiting)
  await aborted.promise
  t.pass()
})

test('another program at the socket’s path that closes each connection counts as no node', async (t) => {
  const path = join(folder(t), 'other.sock')
  const server = createServer((socket) => socket.destroy())
  await new Promise<void>((resolve) => server.listen(path, resolve))
  t.teardown(() => void server.close())
  await t.throwsAsync(responseJson(apiClient(path).status.$get()), { instanceOf: NodeUnreachableError })
})

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { createNodeDouble } from './_node-double.ts'
import { JOB } from './_samples.ts'
import { attach } from './attach-client.ts'
import { serveApi } from './server.ts'
import { unixFetch } from './unix-fetch.ts'

async function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-attach-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const node = createNodeDouble()
  node.state.status.dataDir = dir
  const faults: unknown[] = []
  const socket = join(dir, 'api.sock')
  const server = await serveApi(node, {
    socket,
    version: '99.0.0',
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => faults.push(error)
  })
  t.teardown(server.close)
  return { node, socket, server, faults }
}

test('bytes pass both ways, and each side can end its own direction', async (t) => {
  const { node, socket } = await setUp(t)
  node.onAttach = (far, { program, rank }) => {
    far.write(`${program} ${rank}:`)
    void text(far).then((sent) => far.end(sent.toUpperCase()))
  }
  const { socket: connection, provider } = await attach(socket, JOB, { program: 'ssh', rank: '1' })
  t.is(provider, 'amber-newt')
  connection.end('hello')
  t.is(await text(connection), 'ssh 1:HELLO')
})

test('a refusal, a wrong request and a missing header have their reasons', async (t) => {
  const { socket, faults } = await setUp(t)
  await t.throwsAsync(attach(socket, JOB, { program: 'shell' }), {
    name: 'NodeAnswerError',
    code: 'ERR_NOT_ATTACHED',
    message: 'amber-newt lets nobody in'
  })
  await t.throwsAsync(attach(socket, JOB, { program: 'shell', rank: '-1' }), {
    code: 'ERR_BAD_REQUEST',
    message: /rank/
  })
  await t.throwsAsync(attach(socket, 'x', { program: 'shell' }), { code: 'ERR_BAD_REQUEST' })
  await t.throwsAsync(attach(join(socket, 'gone'), JOB, { program: 'shell' }), { code: 'ERR_NODE_UNREACHABLE' })
  const plain = await unixFetch(socket)(`http://localhost/v1/jobs/${JOB}/attach?program=shell`)
  t.is(plain.status, 426)
  t.deepEqual(faults, [])
})

test('an offer to upgrade to anything else is ignored', async (t) => {
  const { socket } = await setUp(t)
  const headers = { connection: 'Upgrade', upgrade: 'h2c' }
  const asked = request({ socketPath: socket, path: '/v1/status', headers, agent: false }).end()
  const [response] = (await once(asked, 'response')) as [IncomingMessage]
  t.is(response.statusCode, 200)
  t.regex(await text(response), /^\{/)
})

test('a connection ends with the server, and the job hears when the command line is gone', async (t) => {
  const { node, socket, server } = await setUp(t)
  const closed = Promise.withResolvers<void>()
  const end = (): void => closed.resolve()
  node.onAttach = (far) => void far.on('error', end).once('end', end).once('close', end).resume()
  const first = await attach(socket, JOB, { program: 'shell' })
  first.socket.destroy()
  await closed.promise
  const second = await attach(socket, JOB, { program: 'shell' })
  const ended = text(second.socket).catch(() => 'cut')
  await server.close()
  t.true(['', 'cut'].includes(await ended))
})

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { ByteReader } from './byte-reader.ts'
import { MeshConnection } from './mesh-connection.ts'

const LARGE = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251))

/** A connection to a server that answers each request with the next entry, piece by piece, and then closes. */
async function connection(t: ExecutionContext, answers: ReadonlyArray<ReadonlyArray<string | Buffer>>) {
  const asked: string[] = []
  const answer = async (socket: Socket): Promise<void> => {
    for (const pieces of answers) {
      const [request] = (await once(socket, 'data')) as [Buffer]
      asked.push(request.toString())
      for (const piece of pieces) {
        socket.write(piece)
        await yieldToEventLoop()
      }
    }
    socket.end()
  }
  const server = createServer((socket) => void answer(socket.setNoDelay()).catch(() => {})).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  await once(socket, 'connect')
  const closed = Promise.withResolvers<void>()
  const made = new MeshConnection(socket, () => closed.resolve())
  t.teardown(() => {
    made.close()
    server.close()
  })
  return { made, asked, socket, closed: closed.promise }
}

test('one connection serves several answers, however their bytes are split', async (t) => {
  const second = Buffer.concat([
    Buffer.from('HTTP/1.1 200 OK\r\nConnection: keep-alive\r\nContent-Length: 300007\r\n\r\n'),
    Buffer.from('\0\0\0\x07abc'),
    LARGE
  ])
  const cuts = [0, 5, 17, 60, 75, 90, 100_000, 250_001, second.length]
  const { made, asked } = await connection(t, [
    ['HTTP/1.1 404 Not Found\r\nConnec', 'tion: keep-alive\r\ncontent-length: 4\r', '\n\r\ngo', 'ne'],
    cuts.slice(1).map((to, at) => second.subarray(cuts[at], to))
  ])
  const first = await made.get('/a', { authorization: 'Bearer x' })
  t.is(first.status, 404)
  t.false(made.isFree)
  t.is(Buffer.from(await new ByteReader(first.body).all(100)).toString(), 'gone')
  t.true(made.isFree)
  t.regex(asked[0] ?? '', /^GET \/a HTTP\/1\.0\r\n(.+\r\n)*authorization: Bearer x\r\n/)

  const { status, body } = await made.get('/b', {})
  const reader = new ByteReader(body)
  t.is(status, 200)
  t.is(await reader.uint32(), 7)
  t.is(Buffer.from(await reader.bytes(3)).toString(), 'abc')
  t.true(LARGE.equals(await reader.bytes(LARGE.length)))
  await reader.end()
  t.true(made.isFree)
})

test('a body without a length ends with its connection', async (t) => {
  const { made, closed, socket } = await connection(t, [['HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n', LARGE, 'end']])
  const { body } = await made.get('/a', {})
  t.is((await new ByteReader(body).all(LARGE.length + 3)).length, LARGE.length + 3)
  t.false(made.isFree)
  await closed
  t.true(socket.destroyed, 'the creator of the connection notices its end')
})

test('an answer that ends early, uses chunked encoding or is not HTTP is an error', async (t) => {
  const head = 'HTTP/1.1 200 OK\r\nconnection: keep-alive\r\n'
  const early = await connection(t, [[`${head}content-length: 300000\r\n\r\n`, LARGE.subarray(0, 200_000)]])
  const { body } = await early.made.get('/a', {})
  await t.throwsAsync(new ByteReader(body).bytes(300_000), { code: 'cut' })
  t.false(early.made.isFree)
  for (const [answer, code] of [
    [`${head}transfer-encoding: chunked\r\n\r\n`, 'malformed'],
    [`${head}content-length: many\r\n\r\n`, 'malformed'],
    ['SSH-2.0-x\r\n\r\n', 'malformed'],
    [`${'x'.repeat(5000)}\r\n`, 'malformed'],
    [`${head}x: y\r\n`, 'cut']
  ] as const) {
    const { made } = await connection(t, [[answer]])
    await t.throwsAsync(made.get('/a', {}), { code }, answer.slice(0, 60))
  }
})

test('the creator of a connection can still close it', async (t) => {
  const { made, socket, closed } = await connection(t, [['HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n'], []])
  const { body } = await made.get('/a', {})
  socket.destroy()
  await t.throwsAsync(new ByteReader(body).bytes(9), { code: 'cut' })
  await closed
})

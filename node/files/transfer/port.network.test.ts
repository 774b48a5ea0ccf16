import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { TransferError, TransferErrorCode } from './errors.ts'
import { bytes, JOB, refuseAll, startNetwork } from './_network.ts'

const soon = (): AbortSignal => AbortSignal.timeout(30_000)

/** A program that listens on loopback, and what `LeasePorts` does to reach it. */
async function program(t: ExecutionContext, serve: (socket: Socket) => unknown) {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {})
    serve(socket)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close())
  const { port } = server.address() as AddressInfo
  return async (): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }
}

test.serial('a program answers after the whole upload, although the sender has ended its side', async (t) => {
  const port = await program(t, async (socket) => {
    const upload = await buffer(socket)
    socket.end(`got ${upload.length}`)
  })
  const { client, servers } = await startNetwork(t, [{ port }])
  const socket = await client.port(servers[0]!.self, JOB, 1, 8888, soon())
  socket.write(bytes(5_000_000))
  socket.end()
  t.is(await text(socket), 'got 5000000')
})

test.serial('a program that has ended its side still gets the rest of an upload', async (t) => {
  const got = Promise.withResolvers<number>()
  const port = await program(t, (socket) => {
    socket.end('go on')
    buffer(socket).then((upload) => got.resolve(upload.length), got.reject)
  })
  const { client, servers } = await startNetwork(t, [{ port }])
  const socket = await client.port(servers[0]!.self, JOB, 1, 8888, soon())
  t.is(await text(socket), 'go on')
  socket.end(bytes(3_000_000))
  t.is(await got.promise, 3_000_000)
})

test.serial('a download waits for a slow reader, and arrives whole', async (t) => {
  const size = 24 * 2 ** 20
  const sent = bytes(size)
  let isTaken = false
  const port = await program(t, (socket) => {
    socket.end(sent, () => (isTaken = true))
  })
  const { client, servers, streams } = await startNetwork(t, [{ port }])
  const socket = await client.port(servers[0]!.self, JOB, 1, 8888, soon())
  // Whoever reads nothing gets at most what the buffers on the way hold.
  for (let before = -1; before !== streams[0]!.readBufferLength; await yieldToEventLoop())
    before = streams[0]!.readBufferLength
  await new Promise((resolve) => setTimeout(resolve, 300))
  t.false(isTaken)
  t.true(streams[0]!.readBufferLength <= 4 * 2 ** 20)
  socket.end()
  t.true((await buffer(socket)).equals(sent))
})

test.serial('when either side leaves without an end, the other one hears of it', async (t) => {
  const accepted: Socket[] = []
  const closed = Promise.withResolvers<void>()
  const port = await program(t, (socket) => {
    accepted.push(socket)
    socket.on('close', () => closed.resolve())
    socket.write('hello')
    socket.resume()
  })
  const { client, servers } = await startNetwork(t, [{ port }])
  const left = await client.port(servers[0]!.self, JOB, 1, 8888, soon())
  await once(left, 'data')
  left.destroy()
  await closed.promise
  t.true(accepted[0]!.destroyed)

  const cut = await client.port(servers[0]!.self, JOB, 1, 8888, soon())
  await once(cut, 'data')
  const ended = new Promise((resolve) => cut.on('error', resolve).on('close', resolve).on('end', resolve))
  accepted[1]!.resetAndDestroy()
  await ended
  t.false(cut.readable)
})

test.serial('only the requester gets a connection, and hears why there is none', async (t) => {
  const nothing = async (): Promise<never> => {
    throw new TransferError(TransferErrorCode.gone, 'no program is listening on port 8888')
  }
  const { client, servers } = await startNetwork(t, [{ port: nothing }, { port: nothing, access: refuseAll }])
  const [own, other] = servers.map(({ self }) => self) as [string, string]
  await t.throwsAsync(client.port(own, JOB, 1, 8888, soon()), { code: 'gone', message: /is listening on port 8888/ })
  await t.throwsAsync(client.port(other, JOB, 1, 8888, soon()), { code: 'refused' })
  await t.throwsAsync(client.port(own, JOB, 1, 65_536, soon()), { code: 'bad-request' })
})

test.serial('a wait for a program ends when the requester leaves', async (t) => {
  const left = Promise.withResolvers<void>()
  const waits = Promise.withResolvers<void>()
  const port = async (_port: number, signal: AbortSignal): Promise<never> => {
    signal.addEventListener('abort', () => left.resolve())
    waits.resolve()
    return await new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  }
  const { client, servers } = await startNetwork(t, [{ port }])
  const stop = new AbortController()
  const opening = client.port(servers[0]!.self, JOB, 1, 8888, stop.signal)
  await waits.promise
  stop.abort(new Error('no longer wanted'))
  await t.throwsAsync(opening)
  await left.promise
})

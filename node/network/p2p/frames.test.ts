import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import { multiaddrConnectionPair } from '@libp2p/utils'
import { yamux } from '@libp2p/yamux'
import test, { type ExecutionContext } from 'ava'
import { chunks, readFrames, sendAll, sendFrame, WINDOW_BYTES } from './frames.ts'

const BLOCK = new Uint8Array(65_536)
const BLOCKS = 256

/** Both ends of a stream in memory, and a function that closes the connection under them. */
async function open(t: ExecutionContext): Promise<[Stream, Stream, () => Promise<void>]> {
  const [near, far] = multiaddrConnectionPair()
  const muxer = yamux({ streamOptions: { maxStreamWindowSize: WINDOW_BYTES, maxWriteBufferLength: 4 << 20 } })()
  const sender = muxer.createStreamMuxer(near)
  const receiver = muxer.createStreamMuxer(far)
  t.teardown(() => {
    for (const one of [sender, receiver]) one.abort(new Error('the test is over'))
  })
  const arrived = new Promise<Stream>((resolve) => receiver.addEventListener('stream', ({ detail }) => resolve(detail)))
  const stream = await sender.createStream()
  return [stream, await arrived, () => far.close()]
}

test('a reader that stays slow gets everything, because the sender waits for it each time', async (t) => {
  const [stream, incoming] = await open(t)
  const sending = (async () => {
    for (let i = 0; i < BLOCKS; i++) await sendAll(stream, BLOCK)
    await stream.close()
  })()
  let got = 0
  let most = 0
  for await (const chunk of chunks(incoming)) {
    got += chunk.byteLength
    await sleep(20)
    most = Math.max(most, incoming.readBufferLength)
  }
  await sending
  t.is(got, BLOCKS * BLOCK.length)
  t.true(most <= WINDOW_BYTES, `${most} bytes lay at the reader`)
})

test('a reader that is sometimes slow gets all frames, also if a whole window waits for it', async (t) => {
  const [stream, incoming] = await open(t)
  const frame = new Uint8Array(8_192)
  const count = 2_000
  const sending = (async () => {
    for (let i = 0; i < count; i++) await sendFrame(stream, frame, AbortSignal.timeout(60_000))
    await stream.close()
  })()
  let got = 0
  const limits = { maxBytes: 512 * 1024, withinMs: 60_000, bufferBytes: WINDOW_BYTES + 65_536 }
  await readFrames(incoming, limits, async () => {
    if (++got % 100 === 0) await sleep(50)
  })
  await sending
  t.is(got, count)
})

test('one piece of any size arrives whole', async (t) => {
  const [stream, incoming] = await open(t)
  const piece = randomBytes(9_000_000)
  const sending = sendAll(stream, piece).then(() => stream.close())
  const got: Uint8Array[] = []
  for await (const chunk of chunks(incoming)) got.push(chunk.subarray())
  await sending
  t.true(Buffer.concat(got).equals(piece))
})

test('what has arrived can be read after the connection has closed', async (t) => {
  const [stream, incoming, disconnect] = await open(t)
  const reader = chunks(incoming)
  const first = reader.next()
  stream.send(BLOCK)
  let got = (await first).value?.byteLength ?? 0
  const [arrived, closed] = (['remoteCloseWrite', 'close'] as const).map(
    (event) => new Promise((resolve) => incoming.addEventListener(event, resolve))
  )
  stream.send(BLOCK)
  await stream.close()
  await arrived
  await disconnect()
  await closed
  for await (const chunk of reader) got += chunk.byteLength
  t.is(got, 2 * BLOCK.length)
})

test('bytes that were put back after the end of a stream are read', async (t) => {
  const [stream, incoming] = await open(t)
  const ended = new Promise((resolve) => incoming.addEventListener('end', resolve))
  await stream.close()
  await ended
  incoming.unshift(BLOCK)
  let got = 0
  for await (const chunk of chunks(incoming)) got += chunk.byteLength
  t.is(got, BLOCK.length)
})

import { hash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { zstdCompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { listen } from '../../web/_server.ts'
import { blobs, bytes, folder, JOB, startNetwork } from '../_network.ts'
import { sendTransferRequest } from '../ask.ts'
import { attemptOwner } from '../blobs.ts'
import { Listing, Messages, Reply } from './messages.ts'
import { DirectUploads } from './provider.ts'

const SIZE = 100_000

async function setUp(t: ExecutionContext, { status = 200, leftBytes = Infinity, isAllowed = true } = {}) {
  const seen = { puts: 0 }
  const { url, close } = await listen((request, response) => {
    seen.puts += 1
    request.resume().on('end', () => response.writeHead(status).end())
  })
  t.teardown(close)
  const dir = await folder(t)
  await writeFile(join(dir, 'a'), bytes(SIZE))
  const { stdout: tar } = await execa('tar', ['-cf', '-', '-C', dir, 'a'], { encoding: 'buffer' })
  const { store, add } = await blobs(t)
  const { sha256 } = await add(zstdCompressSync(tar), attemptOwner(JOB, 1))
  const uploads = new DirectUploads(
    store,
    { hostsFor: () => (isAllowed ? [url] : []), meterFor: () => () => {} },
    { leftBytes }
  )
  let served = Promise.resolve()
  const { asker, servers } = await startNetwork(t, [
    { directUploads: { serve: async (...args) => await (served = uploads.serve(...args)) } }
  ])
  /** Orders one part, on a stream of its own. */
  const put = async (length = SIZE): Promise<void> => {
    const signal = AbortSignal.timeout(60_000)
    const request = { kind: 'bucket', job: JOB, attempt: 1, sha256, origin: url, totalBytes: SIZE } as const
    const { reader } = await sendTransferRequest(asker, servers[0]!.self, request, signal)
    try {
      using messages = new Messages(reader, signal)
      await messages.receive(Listing)
      messages.send({ id: 0, file: 0, at: 0, length, put: { url, md5: hash('md5', '', 'base64') } })
      await messages.receive(Reply)
    } finally {
      await served
    }
  }
  return { seen, put }
}

test('a result is sent at most three times, also over several streams', async (t) => {
  const { seen, put } = await setUp(t)
  for (let copy = 0; copy < 3; copy++) await put()
  await t.throwsAsync(put(0), { message: /at most 3 times/ })
  t.is(seen.puts, 3)
})

for (const [title, options, message, puts] of [
  ["the provider's own retries count as copies", { status: 500 }, /at most 3 times/, 3],
  ['nothing is sent beyond the monthly limit', { leftBytes: SIZE - 1 }, /monthly traffic limit/, 0],
  ['nothing is sent to a host that the requester may not name', { isAllowed: false }, /SWARM_DATA_HOSTS/, 0]
] as const)
  test(title, async (t) => {
    const { seen, put } = await setUp(t, options)
    await t.throwsAsync(put(), { message })
    t.is(seen.puts, puts)
  })

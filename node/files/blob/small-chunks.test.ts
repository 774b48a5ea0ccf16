/** Small chunks travel in batches whose size follows the link. */
import { Readable } from 'node:stream'
import test from 'ava'
import { memoryBlob, memorySource, MemoryTarget } from './_sources.ts'
import { Bitfield } from './bitfield.ts'
import { ByteReader } from './byte-reader.ts'
import { fetchBlob } from './fetch.ts'
import { Schedule } from './schedule.ts'
import type { BlobSource, ServedBlob } from './source.ts'
import { PEER_LIMITS, receiveChunks, sendChunks } from './wire.ts'

const FILE_BYTES = 2000
const ROUND_TRIP_MS = 40

/** Fetches small files from a node, in virtual time. */
function play(count: number, bytesPerMs: number) {
  const have = new Bitfield(count)
  const schedule = new Schedule({ lengths: Array<number>(count).fill(FILE_BYTES), have, random: () => 0.5 })
  schedule.addSource('node', Bitfield.full(count), false, PEER_LIMITS)
  const requests: Array<{ batch: number[]; sentAtMs: number }> = []
  let nowMs = 0
  let requestCount = 0
  let maxPending = 0
  while (!schedule.isDone) {
    while (requests.length < PEER_LIMITS.requests) {
      const batch = schedule.take('node', nowMs)
      if (batch.length === 0) break
      requests.push({ batch, sentAtMs: nowMs })
      requestCount += 1
    }
    if (have.count > count / 2) maxPending = Math.max(maxPending, schedule.pending)
    const { batch, sentAtMs } = requests.shift()!
    nowMs = Math.max(nowMs, sentAtMs + ROUND_TRIP_MS) + (batch.length * FILE_BYTES) / bytesPerMs
    for (const index of batch) {
      schedule.received('node', index, nowMs)
      have.set(index)
      schedule.settle(index)
    }
  }
  return { endMs: nowMs, requestCount, maxPending }
}

test('5,000 small files take a few round trips more than their bytes', (t) => {
  for (const bytesPerMs of [1000, 10_000, 100_000]) {
    const { endMs, requestCount } = play(5000, bytesPerMs)
    const roundTrips = (endMs - (5000 * FILE_BYTES) / bytesPerMs) / ROUND_TRIP_MS
    t.true(roundTrips <= 4 && requestCount <= 100, `${roundTrips} round trips and ${requestCount} requests`)
  }
})

test('a slow link is asked for only a second or two of files, so that an urgent one need not wait long', (t) => {
  const bytesPerMs = 250
  t.true((play(2000, bytesPerMs).maxPending * FILE_BYTES) / bytesPerMs < 2000)
})

const BLOB = memoryBlob({ a: [10, 2000, 70_000, 59_990, 5], b: Array<number>(59).fill(FILE_BYTES) })

function served(read: ServedBlob['read']): ServedBlob {
  return { manifest: async () => BLOB.manifest, bitfield: () => Bitfield.full(BLOB.chunks.length), read }
}

test('a node is asked for many chunks at once, and a web server for few', async (t) => {
  const largestRequest = async (limits: Pick<BlobSource, 'limits'>): Promise<number> => {
    const source = memorySource('source', BLOB)
    let largest = 0
    const read: BlobSource['read'] = (address, chunks, signal) => {
      largest = Math.max(largest, chunks.length)
      return source.read(address, chunks, signal)
    }
    const sources = [{ ...source, ...limits, read }]
    await fetchBlob({ manifest: BLOB.manifest, sources, into: new MemoryTarget(BLOB.manifest) }).done
    return largest
  }
  t.true((await largestRequest({ limits: PEER_LIMITS })) > 20)
  t.true((await largestRequest({})) <= 4)
})

test('small chunks share their messages, and arrive as they were read', async (t) => {
  const chunks = BLOB.chunks.map((bytes, index) => (index === 7 ? undefined : bytes))
  const holding = served(async (index) => chunks[index])
  const messages = await Array.fromAsync(sendChunks(holding, [...chunks.keys()]))
  t.true(messages.length < 10, `${messages.length} messages`)
  const reader = new ByteReader(Readable.from(messages))
  const received = await Array.fromAsync(receiveChunks(reader, BLOB.manifest.chunks, 'node'), ({ bytes }) => bytes)
  t.deepEqual(received, chunks)
})

test('a chunk that is ready does not wait for one that is not', async (t) => {
  const holding = served(async (index) => (index === 0 ? BLOB.chunks[0] : await new Promise<never>(() => {})))
  const reader = new ByteReader(sendChunks(holding, [0, 1]))
  t.deepEqual((await receiveChunks(reader, BLOB.manifest.chunks, 'node').next()).value, {
    index: 0,
    bytes: BLOB.chunks[0]
  })
})

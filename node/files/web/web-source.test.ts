import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import test, { type ExecutionContext } from 'ava'
import { fetchBlob } from '../blob/fetch.ts'
import { RemoteDataset } from '../blob/source.ts'
import { cacheOf, noise, scratch } from '../data/_sets.ts'
import { listen } from './_server.ts'
import { contentOf, WebClient } from './web-client.ts'
import { manifestForListedFiles, WebSource } from './web-source.ts'

const CHUNK_BYTES = 4 * 2 ** 20
const FILE = Buffer.from(noise(4.1 * CHUNK_BYTES, 1))
const LIST = manifestForListedFiles(
  [{ path: 'layer', sizeBytes: FILE.length, sha256: hash('sha256', FILE, 'buffer') }],
  'a',
  'hub'
)

/** A server that ignores `Range`. */
async function opened(t: ExecutionContext, send: (response: ServerResponse, count: number) => void, silentMs = 60_000) {
  let count = 0
  const server = await listen((_, response) => send(response, ++count))
  const spoolDir = await scratch(t)
  const client = new WebClient('cache', { chosen: new URL(server.url).host, spoolDir, silentMs })
  t.teardown(() => (client.close(), server.close()))
  const source = new WebSource(client, LIST, () => server.url)
  return { client, url: server.url, source, spoolDir, requests: () => count }
}

function isChunk(bytes: Uint8Array | undefined, index: number): boolean {
  return FILE.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES).equals(bytes!)
}

// These tests are serial, because other tests can block this thread for longer than the timeouts.
test.serial(
  'a provider downloads a file once from a server that ignores Range, and again if that breaks off',
  async (t) => {
    for (const breaks of [0, 1]) {
      const { source, spoolDir, requests } = await opened(t, (response, count) => {
        if (count > breaks) response.end(FILE)
        else response.write(FILE.subarray(0, 1.5 * CHUNK_BYTES), () => response.destroy())
      })
      const blob = await (await cacheOf(t)).hold(LIST, 'me')
      await fetchBlob({ manifest: LIST, into: blob, sources: [source] }).done
      t.true(readFileSync(blob.filePath(0)).equals(FILE))
      t.is(requests(), 1 + breaks)
      t.deepEqual(readdirSync(spoolDir), [])
    }
  }
)

test.serial('a requester passes on chunks in any order to several providers from one download', async (t) => {
  const { source, requests } = await opened(t, (response) => response.end(FILE))
  const set = new RemoteDataset(LIST, source)
  const pass = async (order: number[]): Promise<void> => {
    for (const index of order) t.true(isChunk(await set.read(index), index))
  }
  await Promise.all([pass([4, 0, 2, 1, 3]), pass([1, 3, 0, 4, 2])])
  t.is(requests(), 1)
})

test.serial('a reader that gives up does not end the download of a whole file', async (t) => {
  const rest = Promise.withResolvers<ServerResponse>()
  const { source, requests } = await opened(t, (response) => {
    response.write(FILE.subarray(0, CHUNK_BYTES))
    rest.resolve(response)
  })
  const left = new AbortController()
  const chunks = source.read('', LIST.chunks.slice(0, 2), left.signal)
  t.true(isChunk((await chunks.next()).value?.bytes, 0), 'the first chunk does not wait for the last')
  left.abort(new Error('left'))
  await t.throwsAsync(chunks.next(), { message: 'left' })
  ;(await rest.promise).end(FILE.subarray(CHUNK_BYTES))
  t.true(isChunk(await new RemoteDataset(LIST, source).read(4), 4))
  t.is(requests(), 1)
})

test.serial('the download of a whole file ends when its source is closed', async (t) => {
  const closed = Promise.withResolvers<void>()
  const { source } = await opened(t, (response) => {
    response.on('close', closed.resolve).write(FILE.subarray(0, CHUNK_BYTES))
  })
  t.true(isChunk(await new RemoteDataset(LIST, source).read(0), 0))
  source.close()
  t.timeout(10_000)
  await closed.promise
})

test('a whole file of another size than listed is refused', async (t) => {
  const { source } = await opened(t, (response) => response.end('<html>'))
  await t.throwsAsync(new RemoteDataset(LIST, source).read(1), { code: 'refused', message: /has 6 bytes for layer/ })
})

test('a server that stalls before or within its answer is named with the cause', async (t) => {
  const range = { 'content-range': `bytes 0-${CHUNK_BYTES - 1}/${FILE.length}` }
  const stalls: Array<(response: ServerResponse) => unknown> = [
    () => {},
    (response) => response.write('whole'),
    (response) => response.writeHead(206, range).write('part')
  ]
  for (const stall of stalls) {
    const { source } = await opened(t, stall, 200)
    await t.throwsAsync(new RemoteDataset(LIST, source).read(0), { message: 'cache: no data received for 0.2 s' })
  }
  const { client, url } = await opened(t, (response) => response.write('{'))
  const answer = await client.get(url, { signal: new AbortController().signal })
  await t.throwsAsync(contentOf(answer, 100, 100), { message: 'its answer did not end within 0.1 s' })
})

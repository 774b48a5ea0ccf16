import test, { type ExecutionContext } from 'ava'
import { cacheOf, noise } from '../data/_sets.ts'
import type { Chunk } from '../blob/manifest.ts'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { fetchBlob } from '../blob/fetch.ts'
import { listedModel, type TestHub, type TestModel } from './_hub.ts'
import { HubClient } from './hub-client.ts'

const MIB = 2 ** 20
const MODEL: TestModel = {
  commit: 'c0'.repeat(20),
  files: {
    'config.json': Buffer.from('{}'),
    'm.safetensors': noise(21 * MIB, 1),
    'deep/small.safetensors': noise(MIB, 2)
  }
}

interface Opened {
  hub: TestHub
  blob: CachedBlob
  fetch: () => Promise<void>
}

async function opened(t: ExecutionContext, model = MODEL): Promise<Opened> {
  const { hub, models, manifest } = await listedModel(t, model)
  const blob = await (await cacheOf(t)).hold(manifest, 'me')
  const fetch = async (): Promise<void> =>
    await fetchBlob({ manifest, into: blob, sources: [models.source(manifest)!] }).done
  return { hub, blob, fetch }
}

async function contentOf(blob: CachedBlob, path: string): Promise<Buffer> {
  const { firstChunk, chunkCount } = blob.sealed.files.find((file) => file.path === path)!
  const parts = Array.from({ length: chunkCount }, async (_, at) => await blob.read(firstChunk + at))
  return Buffer.concat((await Promise.all(parts)).map((part) => part!))
}

test('files come from where the hub redirects to, which is asked for once for each file', async (t) => {
  const { hub, blob, fetch } = await opened(t)
  await fetch()
  for (const [path, bytes] of Object.entries(MODEL.files)) t.true((await contentOf(blob, path)).equals(bytes), path)
  const places = hub.asked.filter((path) => path.includes('/resolve/') && path.includes('/m.safetensors'))
  const parts = hub.asked.filter((path) => path.startsWith('/store/') && path.includes('/m.safetensors'))
  t.is(places.length, 1)
  t.true(parts.length > 1)
})

test('after a break in the middle only the chunks that did not arrive are fetched', async (t) => {
  const { hub, blob, fetch } = await opened(t)
  let isBroken = true
  hub.trouble = ({ headers }, response, bytes) => {
    if (!isBroken || blob.have.count < 3) return false
    const [, first, last] = /(\d+)-(\d+)/.exec(headers.range ?? '') ?? []
    const range = `bytes ${first}-${last}/${bytes.length}`
    response.writeHead(206, { 'content-range': range }).write(bytes.subarray(0, 1000), () => response.destroy())
    return true
  }
  await t.throwsAsync(fetch, { code: 'cut' })
  const before = blob.have.count
  t.true(before >= 3)
  isBroken = false
  hub.asked.length = 0
  await fetch()
  t.true((await contentOf(blob, 'm.safetensors')).equals(MODEL.files['m.safetensors']!))
  const missing = blob.sealed.chunks.length - before
  const asked = hub.asked.filter((path) => path.startsWith('/store/') && path.includes('/m.safetensors'))
  t.true(asked.length <= missing, `${asked.length} requests for ${missing} chunks`)
})

test('a place that has expired is asked for again, once for all that read there', async (t) => {
  const { hub, blob } = await opened(t)
  const client = new HubClient(hub.url)
  t.teardown(() => client.close())
  const source = client.source(blob.sealed)
  const [first, ...rest] = blob.sealed.chunks.filter(({ sha256 }) => sha256 === '')
  const read = async ({ index, length, at }: Chunk): Promise<void> => {
    for await (const { bytes } of source.read('', [{ index, length }], AbortSignal.timeout(60_000)))
      t.true(Buffer.from(bytes!).equals(MODEL.files['m.safetensors']!.subarray(at, at + length)))
  }
  await read(first!)
  hub.signature += 1
  await Promise.all(rest.map(read))
  t.is(hub.asked.filter((path) => path.includes('/resolve/') && path.includes('/m.safetensors')).length, 2)
})

test('a wrong byte is found out when a file is complete', async (t) => {
  const bytes = Buffer.from(MODEL.files['m.safetensors']!)
  bytes[5 * MIB]! ^= 1
  const { blob, fetch } = await opened(t, { ...MODEL, wrong: { 'm.safetensors': bytes } })
  await t.throwsAsync(fetch, { code: 'digest', message: /m\.safetensors does not match its digest/ })
  t.false(blob.hasFile(2))
})

test('a list of files that names no repository is refused before anything is asked', async (t) => {
  const { blob, hub } = await opened(t)
  const client = new HubClient(hub.url)
  t.teardown(() => client.close())
  for (const text of ['../../admin@0', 'a/b@main', ''])
    t.throws(() => client.source({ ...blob.sealed, hub: text }), { code: 'malformed' })
})

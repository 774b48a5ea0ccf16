import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { memoryBlob } from './_sources.ts'
import { BlobCache } from './cache.ts'
import { diskBytesOf } from './cached-blob.ts'

async function fullCache(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-overlap-'))
  const { manifest } = memoryBlob({ a: [1024] })
  const cache = new BlobCache({ dir, maxBytes: diskBytesOf(manifest), freeBytes: async () => Infinity })
  t.teardown(async () => await cache.close().then(async () => await rm(dir, { recursive: true })))
  await cache.open()
  await cache.hold(manifest, 'job')
  await cache.release('job')
  return { dir, cache, digest: manifest.digest }
}

test('a damaged manifest is an error, and only a missing one means no overlap', async (t) => {
  const { dir, cache, digest } = await fullCache(t)
  const file = join(dir, ...(await readdir(dir)), 'manifest')
  await writeFile(file, 'damaged')
  await t.throwsAsync(cache.overlapping(digest), { message: /remove that directory/ })
  await rm(file)
  t.deepEqual(await cache.overlapping(digest), [])
})

test('a blob whose eviction failed counts as present, and goes before overlaps are listed', async (t) => {
  const { dir, cache, digest } = await fullCache(t)
  const blob = (await cache.find(digest))!
  const close = blob.close.bind(blob)
  blob.close = async () => await close().then(async () => await Promise.reject(new Error('EIO')))
  // Without its list of chunks it is not opened for linking, so the eviction is the first to close it.
  await rm(join(dir, ...(await readdir(dir)), 'have'))
  const { manifest } = memoryBlob({ b: [1024] })
  await t.throwsAsync(cache.hold(manifest, 'next'), { message: 'EIO' })
  t.true(cache.has(digest))
  await cache.overlapping(manifest.digest)
  t.deepEqual(await readdir(dir), [])
})

import { readdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { cacheOf } from '../data/_sets.ts'
import { memoryBlob } from './_sources.ts'
import { BlobCache } from './cache.ts'

test("a requester's blob stays private after a restart, and a deletion removes every copy", async (t) => {
  const { manifest, chunks } = memoryBlob({ weights: [100, 100] })
  const before = await cacheOf(t)
  const blob = await before.hold(manifest, 'lease', 'anna')
  for (const [index, bytes] of chunks.entries()) await blob.write(index, bytes)
  await before.close()

  const cache = new BlobCache({ dir: before.dir, maxBytes: before.maxBytes })
  await cache.open()
  t.true((await cache.find(manifest.digest, 'anna'))?.have.isFull)
  for (const requester of ['ben', undefined]) {
    t.is(await cache.find(manifest.digest, requester), undefined)
    t.is((await cache.hold(manifest, 'lease', requester)).have.count, 0)
  }
  t.false(await cache.remove(manifest.digest))
  await cache.release('lease')
  t.true(await cache.remove(manifest.digest))
  t.deepEqual(await readdir(cache.dir), [])
})

/** Opens a cache with one blob as 0.3.0 stored it, without its requester. */
async function updated(t: ExecutionContext, keptUntilAt: number) {
  const { manifest, chunks } = memoryBlob({ weights: [100, 100] })
  const before = await cacheOf(t)
  const blob = await before.hold(manifest, 'lease', 'anna')
  for (const [index, bytes] of chunks.entries()) await blob.write(index, bytes)
  await before.close()
  const { dir, maxBytes } = before
  const [name = ''] = await readdir(dir)
  await writeFile(join(dir, name, 'kept-until'), String(keptUntilAt))
  await rename(join(dir, name), join(dir, name.replace(/-\w+/, '')))
  const cache = new BlobCache({ dir, maxBytes })
  await cache.open()
  return { cache, manifest }
}

test('what 0.3.0 cached is deleted at the update', async (t) => {
  const { cache, manifest } = await updated(t, 0)
  t.is(await cache.find(manifest.digest, 'ben'), undefined)
  t.deepEqual(await readdir(cache.dir), [])
})

test('a result that 0.3.0 kept survives the update, but lends no file to other blobs', async (t) => {
  const { cache, manifest } = await updated(t, Date.now() + 3_600_000)
  t.true((await cache.findKept(manifest.digest))?.have.isFull)
  t.true((await cache.hold(manifest, 'next step')).have.isFull)
  t.is((await cache.hold(manifest, 'lease', 'ben')).have.count, 0)
})

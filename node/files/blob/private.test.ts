import { readdir } from 'node:fs/promises'
import test from 'ava'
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

import { mkdir, mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { cacheOf } from '../data/_sets.ts'
import { memoryBlob, type MemoryBlob, memorySource } from './_sources.ts'
import { BlobCache } from './cache.ts'
import { CachedBlob, diskBytesOf } from './cached-blob.ts'
import { fetchBlob } from './fetch.ts'

const KIB = 1024
const lengths = (count: number): number[] => Array.from({ length: count }, () => KIB)
const roomFor = (...blobs: MemoryBlob[]): number => blobs.reduce((sum, { manifest }) => sum + diskBytesOf(manifest), 0)

async function opened(
  t: ExecutionContext,
  maxBytes = 1024 * KIB,
  dir?: string,
  freeBytes = async (): Promise<number> => Infinity
): Promise<{ cache: BlobCache; dir: string }> {
  const at = dir ?? (await mkdtemp(join(tmpdir(), 'swarm-cache-')))
  if (dir === undefined) t.teardown(() => rm(at, { recursive: true, force: true }))
  const cache = new BlobCache({ dir: join(at, 'cache'), maxBytes, freeBytes })
  await cache.open()
  return { cache, dir: at }
}

async function fill(cache: BlobCache, blob: MemoryBlob, holder: string): Promise<CachedBlob> {
  const into = await cache.hold(blob.manifest, holder)
  await fetchBlob({ manifest: blob.manifest, sources: [memorySource('one', blob)], into }).done
  return into
}

async function isComplete(cache: BlobCache, { manifest }: MemoryBlob): Promise<boolean> {
  return (await cache.find(manifest.digest))?.have.isFull ?? false
}

/** Closes the cache and changes its files as if the machine had been restarted. Returns the folder of its one blob. */
async function rebooted({ cache, dir }: { cache: BlobCache; dir: string }): Promise<string> {
  await cache.close()
  const [name = ''] = await readdir(join(dir, 'cache'))
  const folder = join(dir, 'cache', name)
  const have = await readFile(join(folder, 'have'))
  have.write('another boot', 0)
  await writeFile(join(folder, 'have'), have)
  return folder
}

test('a blob in the cache can be read, and its files can be linked elsewhere', async (t) => {
  const { cache, dir } = await opened(t)
  const blob = memoryBlob({ 'x/a': lengths(3), empty: [] })
  const cached = await fill(cache, blob, 'job')
  t.true(await isComplete(cache, blob))
  for (const [index, bytes] of blob.chunks.entries()) t.deepEqual([...(await cached.read(index))!], [...bytes])
  await cached.linkFile(0, join(dir, 'lease/x/a'))
  await cached.linkFile(1, join(dir, 'lease/empty'))
  t.deepEqual(await readFile(join(dir, 'lease/x/a')), Buffer.concat(blob.chunks))
  t.is((await stat(join(dir, 'lease/x/a'))).nlink, 2)
  t.is((await stat(join(dir, 'lease/empty'))).size, 0)
  await cache.close()
})

test('a fetch continues after a restart of the node, from the bitfield on disk', async (t) => {
  const first = await opened(t)
  const blob = memoryBlob({ a: lengths(20) })
  const into = await first.cache.hold(blob.manifest, 'job')
  const dying = memorySource('dying', blob, { diesAfter: 8 })
  await t.throwsAsync(fetchBlob({ manifest: blob.manifest, sources: [dying], into }).done)
  const had = into.have.count
  t.true(had > 0 && had < 20)
  await first.cache.close()

  const { cache } = await opened(t, undefined, first.dir)
  const again = await cache.hold(blob.manifest, 'job')
  t.is(again.have.count, had)
  const source = memorySource('honest', blob)
  await fetchBlob({ manifest: blob.manifest, sources: [source], into: again }).done
  t.is(source.asked.length, 20 - had)
  await cache.close()
})

test('after a restart of the machine only chunks that are right on the disk count', async (t) => {
  const first = await opened(t)
  const blob = memoryBlob({ a: lengths(4) })
  await fill(first.cache, blob, 'job')
  const folder = await rebooted(first)
  await truncate(join(folder, 'files', '0'), 2 * KIB + 1)
  const { cache } = await opened(t, undefined, first.dir)
  const again = await cache.hold(blob.manifest, 'job')
  t.deepEqual(
    [0, 1, 2, 3].map((index) => again.have.has(index)),
    [true, true, false, false]
  )
  await cache.close()
})

test('after a restart of the machine a blob is verified once', async (t) => {
  const first = await opened(t)
  const blob = memoryBlob({ a: lengths(4) })
  await fill(first.cache, blob, 'job')
  const folder = await rebooted(first)
  t.false(await CachedBlob.isTrusted(folder))
  const { cache } = await opened(t, undefined, first.dir)
  t.true((await cache.hold(blob.manifest, 'job')).have.isFull)
  t.true(await CachedBlob.isTrusted(folder))
  await cache.close()
})

test('the least recently used blob is deleted first, and a held one stays', async (t) => {
  const [a, b, c, d] = [1, 2, 3, 4].map((seed) => memoryBlob({ a: lengths(10) }, seed)) as [
    MemoryBlob,
    MemoryBlob,
    MemoryBlob,
    MemoryBlob
  ]
  const { cache } = await opened(t, roomFor(a, b, c))
  await fill(cache, a, 'one')
  await fill(cache, b, 'two')
  await fill(cache, c, 'three')
  await cache.release('two')
  await cache.release('one')
  await fill(cache, d, 'four')
  t.is(await cache.find(b.manifest.digest), undefined, 'b was released first')
  t.truthy(await cache.find(a.manifest.digest))
  t.truthy(await cache.find(c.manifest.digest))
  t.is(cache.usedBytes, roomFor(a, c, d))
  t.false(await cache.remove(c.manifest.digest), 'it is held')
  t.true(await cache.remove(a.manifest.digest))
  t.is(cache.usedBytes, roomFor(c, d))
  await cache.close()
})

test('for a new version of a data set only new files are fetched, even if the old version has to go', async (t) => {
  const before = memoryBlob({ a: lengths(3), b: lengths(2) })
  const after = memoryBlob({ a: lengths(3), b: lengths(2), 'new/c': lengths(1) })
  const { cache } = await opened(t, roomFor(after))
  await fill(cache, before, 'one')
  await cache.release('one')
  const into = await cache.hold(after.manifest, 'two')
  t.is(await cache.find(before.manifest.digest), undefined, 'there is no room for both')
  const source = memorySource('one', after)
  await fetchBlob({ manifest: after.manifest, sources: [source], into }).done
  t.deepEqual(source.asked, [5])
  for (const [index, bytes] of after.chunks.entries()) t.deepEqual([...(await into.read(index))!], [...bytes])
  await cache.close()
})

test.serial('a new blob loads none that shares no file with it, and after a restart each only once', async (t) => {
  const load = mock.method(CachedBlob, 'load')
  t.teardown(() => load.mock.restore())
  const addFive = async ({ cache }: { cache: BlobCache }, first: number): Promise<number> => {
    for (let seed = first; seed < first + 5; seed++) {
      await fill(cache, memoryBlob({ a: lengths(1) }, seed), 'step')
      await cache.release('step')
    }
    await cache.close()
    return load.mock.callCount()
  }
  const before = await opened(t)
  t.is(await addFive(before, 0), 0)
  t.is(await addFive(await opened(t, undefined, before.dir), 5), 5)
})

test('blobs that are used in quick succession are deleted in that order', async (t) => {
  const blobs = Array.from({ length: 12 }, (_, seed) => memoryBlob({ a: lengths(1) }, seed))
  const { cache } = await opened(t, roomFor(...blobs))
  for (const [at, { manifest }] of blobs.entries()) await cache.hold(manifest, `job ${at}`)
  for (const at of [...blobs.keys()].reverse()) await cache.release(`job ${at}`)
  const left = async (): Promise<number[]> => {
    const found = await Promise.all(blobs.map(async ({ manifest }) => await cache.find(manifest.digest)))
    return [...blobs.keys()].filter((at) => found[at] !== undefined)
  }
  for (let count = 11; count > 0; count--) {
    await cache.hold(memoryBlob({ a: lengths(1) }, 100 + count).manifest, 'new')
    t.deepEqual(await left(), [...blobs.keys()].slice(0, count))
  }
  await cache.close()
})

test('if the disk has less room than the limit allows, only as many blobs are deleted as needed', async (t) => {
  const [a, b, c] = [1, 2, 3].map((seed) => memoryBlob({ a: lengths(10) }, seed)) as [
    MemoryBlob,
    MemoryBlob,
    MemoryBlob
  ]
  const freeBytes = async (): Promise<number> => roomFor(a, b) - cache.usedBytes
  const { cache } = await opened(t, roomFor(a, b, c), undefined, freeBytes)
  await fill(cache, a, 'one')
  await cache.release('one')
  await fill(cache, b, 'two')
  await cache.release('two')
  t.is(cache.usedBytes, roomFor(a, b))
  await fill(cache, c, 'three')
  t.is(await cache.find(a.manifest.digest), undefined)
  t.truthy(await cache.find(b.manifest.digest))
  await cache.close()
})

test('a full cache names the setting to raise, and deletes nothing', async (t) => {
  const held = memoryBlob({ a: lengths(20) })
  const idle = memoryBlob({ a: lengths(5) }, 2)
  const { cache } = await opened(t, roomFor(held, idle))
  await fill(cache, held, 'job')
  await fill(cache, idle, 'other')
  await cache.release('other')
  const large = memoryBlob({ a: lengths(11) }, 3)
  const error = await t.throwsAsync(cache.hold(large.manifest, 'another'), { code: 'cache-full' })
  t.regex(
    error.message,
    /cache full: 1 MiB more would exceed the limit of 1 MiB, of which 1 MiB are used by running jobs/
  )
  t.regex(error.message, /SWARM_BLOB_CACHE_MIB \(--blob-cache\)/)
  t.truthy(await cache.find(idle.manifest.digest), 'nothing was deleted in vain')
  t.is((await cache.hold(held.manifest, 'third')).have.count, 20)
  await cache.close()
})

test('opening a cache deletes what is not a blob, and what exceeds a lower limit', async (t) => {
  const first = await opened(t)
  const blob = memoryBlob({ a: lengths(10) })
  await fill(first.cache, blob, 'job')
  await first.cache.close()
  await mkdir(join(first.dir, 'cache', 'rubbish'))
  await mkdir(join(first.dir, 'cache', `${'a'.repeat(64)}.10`))
  const { cache } = await opened(t, undefined, first.dir)
  t.deepEqual(await readdir(join(first.dir, 'cache')), [`${blob.manifest.digest}-public.${roomFor(blob)}`])
  await cache.close()
  const small = await opened(t, 5 * KIB, first.dir)
  t.is(small.cache.usedBytes, 0)
  t.deepEqual(await readdir(join(first.dir, 'cache')), [])
})

test('data sets of empty files take room too, also after a restart', async (t) => {
  const sets = ['a', 'b', 'c'].map((set) =>
    memoryBlob(Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`${set}-${at}`, []])))
  )
  const [, ...last] = sets
  const first = await opened(t, roomFor(...last))
  for (const { manifest } of sets) {
    await first.cache.hold(manifest, 'job')
    await first.cache.release('job')
  }
  t.is((await readdir(join(first.dir, 'cache'))).length, 2)
  t.is(first.cache.usedBytes, roomFor(...last))
  await first.cache.close()
  const { cache } = await opened(t, roomFor(...last), first.dir)
  t.is(cache.usedBytes, roomFor(...last))
  const small = await opened(t, roomFor(...last) - 1, first.dir)
  t.is((await readdir(join(small.dir, 'cache'))).length, 1)
  await cache.close()
})

test('a release works for all other blobs if one is damaged on the disk', async (t) => {
  const one = memoryBlob({ a: lengths(60) })
  const two = memoryBlob({ b: lengths(40) })
  const { cache, dir } = await opened(t, roomFor(one, two))
  await fill(cache, one, 'job')
  await fill(cache, two, 'job')
  for (const name of await readdir(join(dir, 'cache')))
    if (name.startsWith(one.manifest.digest)) await rm(join(dir, 'cache', name), { recursive: true, maxRetries: 20 })
  await cache.release('job')
  const next = memoryBlob({ c: lengths(100) })
  await fill(cache, next, 'next')
  t.is(cache.usedBytes, roomFor(next))
  await cache.close()
})

test('a write that is running at the release is completed, and never counts for a newer blob', async (t) => {
  const { cache } = await opened(t)
  const blob = memoryBlob({ a: lengths(60) })
  const old = await cache.hold(blob.manifest, 'job')
  const writes = blob.chunks.map(async (bytes, index) => await old.write(index, bytes))
  await cache.release('job')
  await Promise.all(writes)
  t.true(
    (await cache.find(blob.manifest.digest))?.have.isFull,
    'chunks that were written before the close are recorded'
  )
  t.true(await cache.remove(blob.manifest.digest))
  const newer = await cache.hold(blob.manifest, 'job')
  await t.throwsAsync(old.write(0, blob.chunks[0]!))
  await old.close()
  await cache.release('job')
  t.is((await cache.hold(blob.manifest, 'job')).have.count, 0, 'chunks of the old blob do not count')
  t.is(newer.have.count, 0)
  await cache.close()
})

test('verifying a large blob after a restart of the machine does not delay another one', async (t) => {
  const first = await opened(t)
  const large = memoryBlob({ a: lengths(90) })
  const small = memoryBlob({ b: lengths(2) })
  await fill(first.cache, large, 'job')
  await first.cache.close()
  const { cache } = await opened(t, undefined, first.dir)
  for (const name of await readdir(join(first.dir, 'cache')))
    await writeFile(join(first.dir, 'cache', name, 'have'), Buffer.alloc(52, 0xff))
  const order: string[] = []
  const reading = cache.hold(large.manifest, 'one').then((blob) => order.push(`large ${blob.have.count}`))
  await cache.hold(small.manifest, 'two').then(() => order.push('small'))
  await reading
  t.deepEqual(order, ['small', 'large 90'])
  await cache.close()
})

test('on a full disk, blobs that nobody holds go until there is room for jobs', async (t) => {
  let freeBytes = Infinity
  const { cache } = await opened(t, undefined, undefined, async () => freeBytes)
  const idle = memoryBlob({ a: lengths(2) })
  const held = memoryBlob({ b: lengths(3) })
  await fill(cache, idle, 'ended')
  await fill(cache, held, 'running')
  await cache.release('ended')
  await cache.makeRoom()
  t.true(await isComplete(cache, idle))
  freeBytes = 0
  await cache.makeRoom()
  t.deepEqual(await Promise.all([idle, held].map((blob) => isComplete(cache, blob))), [false, true])
  await cache.close()
})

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

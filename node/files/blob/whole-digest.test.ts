import { createHash } from 'node:crypto'
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { cacheOf, noise, scratch } from '../data/_sets.ts'
import { BlobCache } from './cache.ts'
import { fixedChunker, type Manifest, decodeBlobManifest, encodeBlobManifest } from './manifest.ts'

const MIB = 2 ** 20
const CONTENT = noise(3 * MIB + 5, 1)
const digest = (bytes: Uint8Array): Buffer => createHash('sha256').update(bytes).digest()

function listOf(path = 'model.safetensors'): Manifest {
  const files = [{ path, sizeBytes: CONTENT.length, sha256: digest(CONTENT) }]
  return encodeBlobManifest({ name: 'a model', chunker: fixedChunker(MIB), files, hub: 'owner/model@0' })
}

test('a file with a digest of its own is cut as the chunker says, within the same limits as others', (t) => {
  const { files, chunks, hub } = listOf()
  t.is(hub, 'owner/model@0')
  t.like(files[0], { sizeBytes: CONTENT.length, chunkCount: 4, sha256: digest(CONTENT).toString('hex') })
  t.deepEqual(chunks.map(({ at, length, sha256 }) => [at, length, sha256]).at(-1), [3 * MIB, 5, ''])
  const huge = { path: 'a', sizeBytes: 2 ** 50, sha256: digest(CONTENT) }
  t.throws(() => encodeBlobManifest({ name: '', chunker: fixedChunker(MIB), files: [huge] }), {
    message: /too many chunks/
  })
  t.throws(() => encodeBlobManifest({ name: '', chunker: 'fixed-1', files: [huge] }), {
    message: /not a valid chunk size/
  })
})

test('a file with a wrong byte is never complete: all of it is forgotten when the last chunk arrives', async (t) => {
  const blob = await (await cacheOf(t)).hold(listOf(), 'me')
  const parts = blob.sealed.chunks.map(({ at, length }) => CONTENT.subarray(at, at + length))
  await blob.write(0, noise(MIB, 9))
  await blob.write(3, parts[3]!)
  await blob.write(1, parts[1]!)
  await t.throwsAsync(async () => await blob.write(2, parts[2]!), { code: 'digest', message: /model\.safetensors/ })
  t.is(blob.have.count, 0)
  for (const [index, part] of parts.entries()) await blob.write(index, part)
  t.true(blob.hasFile(0))
  await blob.write(0, noise(MIB, 9))
  t.true(Buffer.from(parts[0]!).equals((await blob.read(0))!), 'a verified file is not written to again')
})

test('after another boot of the machine a complete file is verified, and the rest is fetched again', async (t) => {
  const dir = join(await scratch(t), 'cache')
  const before = new BlobCache({ dir, maxBytes: 2 ** 30 })
  await before.open()
  const whole = await before.hold(listOf(), 'me')
  const part = await before.hold(listOf('other'), 'me')
  for (const { index, at, length } of whole.sealed.chunks) await whole.write(index, CONTENT.subarray(at, at + length))
  t.is(part.have.count, 0)
  await part.write(0, CONTENT.subarray(0, MIB))
  await before.close()
  for (const name of await readdir(dir)) {
    const have = Buffer.alloc(41, 0xff)
    await writeFile(join(dir, name, 'have'), have)
  }
  const after = new BlobCache({ dir, maxBytes: 2 ** 30 })
  await after.open()
  t.teardown(async () => await after.close())
  t.true((await after.find(whole.sealed.digest))?.have.isFull)
  t.is((await after.find(part.sealed.digest))?.have.count, 0)
  t.is(decodeBlobManifest(whole.sealed.bytes).digest, whole.sealed.digest)
})

test('a cached file is not reused for a manifest that states another size', async (t) => {
  const cache = await cacheOf(t)
  const blob = await cache.hold(listOf(), 'me')
  for (const { index, at, length } of blob.sealed.chunks) await blob.write(index, CONTENT.subarray(at, at + length))
  const files = [{ path: 'short', sizeBytes: 1, sha256: digest(CONTENT) }]
  t.false((await cache.hold(encodeBlobManifest({ name: '', chunker: fixedChunker(MIB), files }), 'me')).hasFile(0))
  t.true((await cache.hold(listOf('same'), 'me')).hasFile(0))
})

import { createHash, randomBytes } from 'node:crypto'
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { memoryBlob } from './_sources.ts'
import { Bitfield } from './bitfield.ts'
import { buildManifest, hashChunks, WholeFile } from './chunker.ts'
import {
  CHUNK_BYTES,
  chunkBytesFor,
  chunksOf,
  impliedManifest,
  MAX_ENCODED_BYTES,
  MAX_MANIFEST_BYTES,
  decodeBlobManifest,
  encodeBlobManifest
} from './manifest.ts'

const MIB = 1 << 20

async function folder(t: ExecutionContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-blob-'))
  t.teardown(() => rm(dir, { recursive: true, force: true }))
  return dir
}

test('a manifest lists the chunks of all files, and its digest is its address', async (t) => {
  const dir = await folder(t)
  const bytes = randomBytes(2 * MIB + 5)
  await writeFile(join(dir, 'a'), bytes)
  await writeFile(join(dir, 'empty'), '')
  const files = [
    { path: 'x/a', file: join(dir, 'a') },
    { path: 'empty', file: join(dir, 'empty') }
  ]
  const manifest = await buildManifest(files, 'set')
  t.deepEqual(
    manifest.chunks.map(({ length, at, file }) => [length, at, file]),
    [
      [MIB, 0, 0],
      [MIB, MIB, 0],
      [5, 2 * MIB, 0]
    ]
  )
  t.is(
    manifest.chunks[2]?.sha256,
    createHash('sha256')
      .update(bytes.subarray(2 * MIB))
      .digest('hex')
  )
  t.like(manifest.files[1], { path: 'empty', sizeBytes: 0, chunkCount: 0 })
  t.deepEqual(decodeBlobManifest(manifest.bytes, manifest.digest), manifest)
  t.throws(() => decodeBlobManifest(manifest.bytes, 'a'.repeat(64)), {
    code: 'manifest',
    message: /but aaaa.* was asked for/
  })
  t.is((await buildManifest(files, 'set')).digest, manifest.digest, 'the same files give the same address')
})

test('a file that got shorter has no digests', async (t) => {
  const file = join(await folder(t), 'file')
  await writeFile(file, randomBytes(2 * MIB))
  await using handle = await open(file)
  t.is((await hashChunks(handle, 2 * MIB, MIB))?.length, 2 * 32)
  t.is(await hashChunks(handle, 2 * MIB + 1, MIB), undefined)
})

test('a manifest with unsafe paths or chunk sizes is refused', (t) => {
  const chunk = { sha256: new Uint8Array(32), length: 1 }
  const seal = (paths: string[], chunks = [chunk]) =>
    encodeBlobManifest({ name: '', chunker: 'test', files: paths.map((path) => ({ path, chunks })) })
  t.is(seal(['a/b', 'a/c', 'd']).files.length, 3)
  for (const paths of [
    ['/etc/passwd'],
    ['../x'],
    ['a/../../x'],
    ['a//b'],
    ['./a'],
    ['a\nb'],
    ['', 'a'],
    ['a', 'a'],
    ['a', 'a/b'],
    ['x'.repeat(300)],
    []
  ])
    t.throws(() => seal(paths), { code: 'manifest' }, JSON.stringify(paths))
  const deep = Array.from({ length: 250 }, (_, path) => `${path}/${'a/'.repeat(500)}file`)
  t.throws(() => seal(deep), { code: 'manifest', message: /more than 100000 directories/ })
  t.throws(() => seal(['a'], [{ ...chunk, length: 17 * MIB }]), { code: 'manifest' })
  t.throws(() => seal(['a'], [{ ...chunk, length: 0 }]), { code: 'manifest' })
  t.throws(() => seal(['a'], [{ ...chunk, sha256: new Uint8Array(31) }]), { code: 'manifest' })
  for (const bytes of [new Uint8Array(0), new Uint8Array([0xff, 0xff]), new Uint8Array(MAX_ENCODED_BYTES + 1)])
    t.throws(() => decodeBlobManifest(bytes), { code: 'manifest' })
})

test('chunks get larger so that the manifest stays within its limit, and too large sets are refused', (t) => {
  const one = (sizeBytes: number) => [{ path: 'a', sizeBytes }]
  t.is(chunkBytesFor(one(50 * 1024 * MIB)), MIB)
  t.is(chunkBytesFor(one(300 * 1024 * MIB)), 4 * MIB)
  t.throws(() => chunkBytesFor(one(8 * 1024 * 1024 * MIB)), { code: 'manifest', message: /split it/ })
  const many = Array.from({ length: 200_000 }, (_, index) => ({ path: `file-${index}`, sizeBytes: 10 }))
  t.throws(() => chunkBytesFor(many), { code: 'manifest', message: /shards/ })
  const sizeBytes = 90 * 1024
  const chunks = Array.from({ length: sizeBytes }, () => ({ sha256: new Uint8Array(32).fill(255), length: 16 * MIB }))
  const { bytes } = encodeBlobManifest({ name: '', chunker: '', files: [{ path: 'a', chunks }] })
  t.true(bytes.length <= MAX_MANIFEST_BYTES, 'the estimate is not below the encoded size')
})

test('a range of bytes gives the chunks that it lies in', (t) => {
  const { manifest } = memoryBlob({ a: [10, 10], b: [], c: [10, 10, 5] })
  t.deepEqual(chunksOf(manifest, 0, 0, 1), { first: 0, count: 1 })
  t.deepEqual(chunksOf(manifest, 0, 9, 11), { first: 0, count: 2 })
  t.deepEqual(chunksOf(manifest, 1, 0, 10), { first: 0, count: 0 })
  t.deepEqual(chunksOf(manifest, 2, 10, 1000), { first: 3, count: 2 })
  t.deepEqual(chunksOf(manifest, 2, 25, 30), { first: 0, count: 0 })
})

test('a file of one chunk needs no manifest, and for a larger one all holders make the same', async (t) => {
  const file = join(await folder(t), 'file')
  for (const length of [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1]) {
    const bytes = randomBytes(length)
    await writeFile(file, bytes)
    const blob = { sha256: createHash('sha256').update(bytes).digest('hex'), sizeBytes: length }
    const whole = new WholeFile(file, blob)
    t.is(impliedManifest(blob) === undefined, length > CHUNK_BYTES)
    t.is((await whole.manifest()).digest, (await buildManifest([{ path: '', file }])).digest)
    t.is(whole.bitfield().length, Math.ceil(length / CHUNK_BYTES))
    const parts = await Promise.all([0, 1, 2].map((at) => whole.read(at)))
    t.true(Buffer.concat(parts.map((part) => part ?? Buffer.alloc(0))).equals(bytes))
  }
})

test('a bitfield ignores bits beyond its length', (t) => {
  const bits = new Bitfield(10, new Uint8Array([0xff, 0xff, 0xff]))
  t.is(bits.count, 10)
  t.true(bits.isFull)
  bits.unset(9)
  bits.unset(9)
  t.deepEqual(
    [bits.count, bits.has(9), bits.has(8), bits.hasAll(0, 9), bits.hasAll(8, 2)],
    [9, false, true, true, false]
  )
  bits.set(10)
  t.deepEqual([...bits.bytes], [0xff, 0x80])
  t.is(new Bitfield(10, new Uint8Array(0)).count, 0)
})

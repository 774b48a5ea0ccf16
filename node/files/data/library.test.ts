import fs, { writeFileSync } from 'node:fs'
import { mkdir, rm, stat, symlink, truncate, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { mock } from 'node:test'
import test from 'ava'
import { contentDigestOf, decodeBlobManifest } from '../blob/manifest.ts'
import { openStore } from '../../core/store/store.ts'
import { library, noise, scratch, writeSet } from './_sets.ts'
import { DataLibrary } from './library.ts'

const MIB = 2 ** 20
/** A clock by which all files have settled. */
const inAnHour = (): number => Date.now() + 3_600_000

test('a set lists its files in order, no chunk spans two files, and equal content gives equal digests', async (t) => {
  const made = await library(t)
  const dir = await scratch(t)
  const files = { 'b/2.bin': noise(MIB + 5, 1), 'a.bin': noise(10, 2), 'b/1.bin': noise(2 * MIB, 3), 'z.txt': '' }
  const set = await made.hash(await writeSet(join(dir, 'one'), files))
  const { sealed } = set
  t.deepEqual(
    sealed.files.map(({ path, sizeBytes, chunkCount }) => [path, sizeBytes, chunkCount]),
    [
      ['a.bin', 10, 1],
      ['b/1.bin', 2 * MIB, 2],
      ['b/2.bin', MIB + 5, 2],
      ['z.txt', 0, 0]
    ]
  )
  t.is(sealed.sizeBytes, 3 * MIB + 15)
  t.deepEqual(decodeBlobManifest(sealed.bytes, sealed.digest).chunks, sealed.chunks)
  const again = await made.hash(await writeSet(join(dir, 'two'), files))
  t.is(contentDigestOf(again.sealed), contentDigestOf(sealed), 'in another folder too')
  for (const { index, file, at, length } of sealed.chunks) {
    const content = Buffer.from(files[sealed.files[file]!.path as keyof typeof files] as Uint8Array)
    t.true(content.subarray(at, at + length).equals((await set.read(index))!), `chunk ${index}`)
  }
})

test('files are hashed once, also across restarts of the node, until they change', async (t) => {
  const storeDir = await scratch(t)
  const dir = await scratch(t)
  const root = await writeSet(join(dir, 'set'), { 'a.bin': noise(MIB, 1), 'b.bin': noise(MIB, 2) })
  let read = 0
  /** Counts the files that are read: each leaves a record. */
  const libraryIn = (store: Awaited<ReturnType<typeof openStore>>) => {
    store.data.on('write', (changes: Array<{ type: string }>) => {
      read += changes.filter(({ type }) => type === 'put').length
    })
    return new DataLibrary(store.data, inAnHour)
  }
  const hashed = async (data: DataLibrary): Promise<number> => {
    const { unread } = await data.inspect(root)
    read = 0
    await data.hash(root)
    t.is(read, unread)
    return unread
  }
  const first = await openStore({ dir: storeDir })
  t.is(await hashed(libraryIn(first)), 2)
  await first.close()
  const second = await openStore({ dir: storeDir })
  t.teardown(async () => await second.close())
  const later = libraryIn(second)
  t.is(await hashed(later), 0)
  await writeFile(join(root, 'b.bin'), noise(MIB, 3))
  t.is(await hashed(later), 1)
  await rm(join(root, 'a.bin'))
  await writeFile(join(root, 'c.bin'), 'new')
  t.is(await hashed(later), 1)
  await writeFile(join(root, 'a.bin'), noise(MIB, 1))
  t.is(await hashed(later), 1, 'the digests of a deleted file are forgotten')
})

test('a file that had just been written is read again, until it was read after it has settled', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const root = await writeSet(await scratch(t), { 'a.bin': noise(100, 1) })
  let reads = 0
  store.data.on('write', () => (reads += 1))
  const counts: number[] = []
  for (const now of [Date.now, Date.now, inAnHour, inAnHour]) {
    await new DataLibrary(store.data, now).hash(root)
    counts.push(reads)
  }
  t.deepEqual(counts, [1, 2, 3, 3])
})

test('a single file can be a set, and links are followed', async (t) => {
  const made = await library(t)
  const dir = await scratch(t)
  await writeSet(dir, { 'real/x.bin': noise(100, 1), 'set/y.bin': noise(100, 2) })
  await symlink(join(dir, 'real'), join(dir, 'set', 'linked'))
  await symlink(join(dir, 'real', 'x.bin'), join(dir, 'set', 'x.bin'))
  const paths = async (root: string): Promise<string[]> => (await made.hash(root)).sealed.files.map(({ path }) => path)
  t.deepEqual(await paths(join(dir, 'real', 'x.bin')), ['x.bin'])
  t.deepEqual(await paths(join(dir, 'set')), ['linked/x.bin', 'x.bin', 'y.bin'])
})

test('a refused data set names the path and the reason', async (t) => {
  const made = await library(t)
  const dir = await scratch(t)
  await mkdir(join(dir, 'empty'))
  await writeSet(dir, { 'hollow/a': '', 'marked/.complete': 'x', 'line/a\nb': 'x', 'loop/a': 'x', 'dangling/a': 'x' })
  await symlink(join(dir, 'loop'), join(dir, 'loop', 'again'))
  await symlink(join(dir, 'nowhere'), join(dir, 'dangling', 'b'))
  await mkdir(join(dir, 'latin'))
  await writeFile(Buffer.from(join(dir, 'latin', 'caf\u00e9'), 'latin1'), 'x')
  // Read as text, the other name would be this one.
  await writeFile(join(dir, 'latin', 'caf\ufffd'), 'x')
  const cases: Array<[string, string, RegExp]> = [
    ['none', 'ERR_DATA_MISSING', /none does not exist/],
    ['empty', 'ERR_DATA_EMPTY', /empty contains no files/],
    ['marked', 'ERR_DATA_UNREADABLE', /\.complete.*reserved to mark a complete dataset/],
    ['line', 'ERR_DATA_UNREADABLE', /a\\nb.*control character/],
    ['loop', 'ERR_DATA_UNREADABLE', /loop\/again is a symlink to one of its parent directories/],
    ['dangling', 'ERR_DATA_MISSING', /dangling\/b is a broken symlink/],
    ['latin', 'ERR_DATA_UNREADABLE', /the name of .*latin\/caf\\xe9 is not UTF-8: rename it/]
  ]
  for (const [path, code, message] of cases) await t.throwsAsync(made.hash(join(dir, path)), { code, message }, path)
  t.like((await made.hash(join(dir, 'hollow/a'))).sealed, { sizeBytes: 0, files: [{ path: 'a' }] })
})

test('a reader never gets a changed file: its time, size or content differs, or it is gone', async (t) => {
  const made = await library(t)
  const dir = await scratch(t)
  const reported: string[] = []
  const ways: Array<[string, (file: string) => Promise<void>]> = [
    ['written to', async (file) => await writeFile(file, noise(MIB, 9))],
    ['shorter', async (file) => await truncate(file, 100)],
    ['gone', async (file) => await rm(file)]
  ]
  for (const [how, change] of ways) {
    const root = await writeSet(join(dir, how), { 'a.bin': noise(MIB, 1) })
    const set = await made.hash(root)
    set.onChanged = (file) => void reported.push(file)
    await change(join(root, 'a.bin'))
    for (let twice = 0; twice < 2; twice++)
      await t.throwsAsync(set.read(0), { code: 'changed', message: /a\.bin changed while it was read/ }, how)
  }
  t.is(reported.length, 3, 'each file is reported once')
  const root = await writeSet(join(dir, 'sly'), { 'a.bin': noise(MIB, 1) })
  const at = new Date(1_700_000_000_000)
  await utimes(join(root, 'a.bin'), at, at)
  const set = await made.hash(root)
  await writeFile(join(root, 'a.bin'), noise(MIB, 2))
  await utimes(join(root, 'a.bin'), at, at)
  await t.throwsAsync(set.read(0), { code: 'changed' }, 'same size, same time, other bytes')
})

test('an edit is noticed even if the modification time was put back or no change time was stored', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const made = new DataLibrary(store.data)
  const root = await writeSet(join(await scratch(t), 'set'), { 'a.bin': noise(100, 1) })
  const file = join(root, 'a.bin')
  const at = new Date(1_700_000_000_000)
  await utimes(file, at, at)
  const { sealed } = await made.hash(root)
  t.is((await made.inspect(root)).unread, 0)
  const { ctimeNs } = await stat(file, { bigint: true })
  // The clock of a file system may tick only every few milliseconds.
  while ((await stat(file, { bigint: true })).ctimeNs === ctimeNs) {
    await writeFile(file, noise(100, 2))
    await utimes(file, at, at)
  }
  t.is((await made.inspect(root)).unread, 1)
  t.not((await made.hash(root)).sealed.digest, sealed.digest)
  const { ctimeNs: _, ...earlier } = JSON.parse(Buffer.from((await store.data.get(`file ${file}`))!).toString())
  await store.data.put(`file ${file}`, Buffer.from(JSON.stringify(earlier)))
  t.is((await made.inspect(root)).unread, 1)
})

test('stored digests that turn out to be wrong are dropped, and the next run reads the file', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const made = new DataLibrary(store.data, inAnHour)
  const root = await writeSet(join(await scratch(t), 'set'), { 'a.bin': noise(100, 1) })
  const key = `file ${join(root, 'a.bin')}`
  await made.hash(root)
  const remembered = JSON.parse(Buffer.from((await store.data.get(key))!).toString())
  // The file's stamp is the same as when it was hashed; only its content tells the difference.
  await store.data.put(key, Buffer.from(JSON.stringify({ ...remembered, digests: noise(32, 3).toString('base64') })))
  await t.throwsAsync((await made.hash(root)).read(0), { code: 'changed' })
  t.deepEqual(Buffer.from((await (await made.hash(root)).read(0))!), noise(100, 1))
})

test('a name is added once, listed and removed, and the files stay', async (t) => {
  const made = await library(t)
  const dir = await scratch(t)
  const root = await writeSet(join(dir, 'set'), { 'a.bin': noise(100, 1) })
  await made.add('corpus', root, 5)
  await t.throwsAsync(made.add('corpus', root, 6), { code: 'ERR_DATA_NAME', message: /corpus is taken by .*set/ })
  await t.throwsAsync(made.add('../x', root, 6), {
    code: 'ERR_DATA_NAME',
    message: /'\.\.\/x' is not a valid dataset name/
  })
  t.deepEqual(made.names(), [{ name: 'corpus', path: root, addedAt: 5 }])
  t.is(made.path('corpus'), root)
  t.deepEqual(await made.inspect(root), { sizeBytes: 100, files: 1, unread: 0 })
  await writeFile(join(root, 'b.bin'), 'more')
  t.deepEqual(await made.inspect(root), { sizeBytes: 104, files: 2, unread: 1 })
  t.throws(() => made.path('other'), { code: 'ERR_DATA_UNKNOWN', message: /other.*known datasets are corpus/ })
  await made.remove('corpus')
  t.deepEqual(made.names(), [])
  t.is((await made.inspect(root)).unread, 2, 'its digests are forgotten too')
  await t.throwsAsync(made.remove('corpus'), { code: 'ERR_DATA_UNKNOWN' })
})

test('an unchanged dataset of many files is not looked up file by file, and any change is noticed', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const made = new DataLibrary(store.data, inAnHour)
  const root = await scratch(t)
  for (let at = 0; at < 1000; at++) writeFileSync(join(root, `${at}.txt`), `${at}`)
  let writes = 0
  store.data.on('write', () => (writes += 1))
  const { digest } = (await made.hash(root)).sealed
  t.is(writes, 1, 'its digests are stored together')
  await store.data.clear()
  const again = await made.hash(root)
  t.deepEqual([again.sealed.digest, writes, await made.secretsIn(root, digest)], [digest, 1, []])
  t.is(Buffer.from((await again.read(1))!).toString(), '1')
  const digests = new Set([digest])
  for (const change of [
    async () => await writeFile(join(root, '7.txt'), 'longer'),
    async () => await mkdir(join(root, 'empty')),
    async () => await rm(join(root, '8.txt'))
  ]) {
    await change()
    digests.add((await made.hash(root)).sealed.digest)
  }
  t.is(digests.size, 4)
})

test('a large file that was just hashed is checked by its stamp, and by its content once that differs', async (t) => {
  const root = await writeSet(await scratch(t), { 'a.bin': noise(33 * MIB, 1) })
  const file = join(root, 'a.bin')
  const made = await library(t, inAnHour)
  const set = await made.hash(root)
  const later = await made.hash(root)
  // Only hashing the chunk again would show that this digest is wrong.
  for (const { sealed } of [set, later]) sealed.chunks[1]!.sha256 = '0'.repeat(64)
  t.is((await set.read(1))?.length, MIB)
  await t.throwsAsync(later.read(1), { code: 'changed' }, 'stored digests are checked')
  await utimes(file, 1, 1)
  t.is((await set.read(0))?.length, MIB)
  await t.throwsAsync(set.read(1), { code: 'changed' })
})

test.serial('a file that may be on a network mount is never touched on the main thread', async (t) => {
  const dir = await scratch(t)
  const root = await writeSet(join(dir, 'set'), { near: 'here' })
  await writeFile(join(dir, 'elsewhere'), 'there')
  await symlink(join(dir, 'elsewhere'), join(root, 'far'))
  const calls = [mock.method(fs, 'openSync'), mock.method(fs, 'statSync')]
  t.teardown(() => mock.restoreAll())
  const set = await (await library(t)).hash(root)
  t.is(Buffer.from((await set.read(0)) ?? []).toString(), 'there')
  const paths = calls.flatMap((each) => each.mock.calls.map((call) => call.arguments[0]))
  t.false(paths.includes(join(root, 'far')))
  t.true(paths.includes(join(root, 'near')))
})

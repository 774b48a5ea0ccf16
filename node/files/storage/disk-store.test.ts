import { randomBytes } from 'node:crypto'
import { appendFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { JobApiRefusal } from '../job-api/refusal.ts'
import { checkKey, isEntry } from './entry.ts'
import { DiskStore } from './disk-store.ts'
import { checkDiskHeadroom } from './object-writer.ts'

async function folder(t: ExecutionContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-storage-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  return dir
}

async function refused(t: ExecutionContext, work: Promise<unknown>, status: number, message = /./): Promise<void> {
  t.is((await t.throwsAsync<JobApiRefusal>(work, { instanceOf: JobApiRefusal, message }))?.status, status)
}

async function put(store: DiskStore, key: string, text: string): Promise<string> {
  const received = await store.receive(Readable.from([Buffer.from(text)]), 1e6)
  const { sha256, sizeBytes } = received
  await store.apply({ op: 'put', entry: { key, sha256, sizeBytes, at: 1 } })
  await received.release()
  return sha256
}

/** A body that tells when it was first read, and then waits for `go` after each chunk. */
function slowBody(...texts: string[]): { body: Readable; begun: Promise<void>; go: () => void } {
  const begun = Promise.withResolvers<void>()
  const gate = Promise.withResolvers<void>()
  const body = Readable.from(
    (async function* () {
      for (const text of texts) {
        yield Buffer.from(text)
        begun.resolve()
        await gate.promise
      }
    })()
  )
  return { body, begun: begun.promise, go: gate.resolve }
}

const keys = (store: DiskStore): string[] => store.entries().map(({ key }) => key)

test('after a crash finished changes are there, a half-written one is not, and unused objects are deleted', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  const sha256 = await put(store, 'run/a', 'one')
  await put(store, 'run/b', 'two')
  await store.apply({ op: 'delete', key: 'run/b', deep: false })
  await put(store, 'c', 'two')
  await put(store, 'run/d', 'three')
  t.deepEqual(store.version, { attempt: 0, seq: 5 })
  await store.close()
  await appendFile(join(dir, 'index.ndjson'), '{"attempt":0,"seq":6,"op":"delete","key":"c","de')
  await writeFile(join(dir, 'tmp', 'half'), 'half')
  await writeFile(join(dir, 'objects', 'f'.repeat(64)), 'nobody’s')

  const again = await DiskStore.open(dir)
  t.deepEqual(keys(again).sort(), ['c', 'run/a', 'run/d'])
  t.deepEqual(again.version, { attempt: 0, seq: 5 })
  t.is(await readFile(again.path(sha256), 'utf8'), 'one')
  t.is((await readdir(join(dir, 'objects'))).length, 3)
  t.deepEqual(await readdir(join(dir, 'tmp')), [])
  t.is(again.bytes, 'one'.length + 'two'.length + 'three'.length)
  await again.close()
})

test('keys with the same bytes share one object, which is deleted with the last of them', async (t) => {
  const store = await DiskStore.open(await folder(t))
  const sha256 = await put(store, 'a', 'same')
  await put(store, 'b', 'same')
  await put(store, 'a', 'other')
  t.true(store.has(sha256))
  t.is(store.bytes, 'same'.length + 'other'.length)
  await store.apply({ op: 'delete', key: 'b', deep: false })
  t.false(store.has(sha256))
  await t.throwsAsync(readFile(store.path(sha256)), { code: 'ENOENT' })
  await store.close()
})

test('a body that ends early, is too large or has another digest leaves no file', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  const broken = Readable.from(
    (async function* () {
      yield Buffer.from('begin')
      throw new Error('cut')
    })()
  )
  await t.throwsAsync(store.receive(broken, 100), { message: /body is incomplete/ })
  await t.throwsAsync(store.receive(Readable.from([randomBytes(101)]), 100), { message: /is full: 100 bytes/ })
  await t.throwsAsync(store.receive(Readable.from([randomBytes(10)]), 100, { sha256: 'a'.repeat(64) }), {
    message: /are not/
  })
  const given = await store.receive(Readable.from([randomBytes(10)]), 100)
  await given.release()
  await given.release()
  t.is(store.bytes, 0)
  t.deepEqual([await readdir(join(dir, 'objects')), await readdir(join(dir, 'tmp'))], [[], []])
  await store.close()
})

test('releasing an upload twice at once keeps the object that an entry uses', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  const sha256 = await put(store, 'kept', 'same bytes')
  const again = await store.receive(Readable.from([Buffer.from('same bytes')]), 100)
  await Promise.all([again.release(), again.release()])
  t.deepEqual(await readdir(join(dir, 'objects')), [sha256])
  await store.close()
})

test('a reset replaces all entries in one step', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  await put(store, 'old', 'old')
  await put(store, 'both', 'before')
  const written = await store.receive(Readable.from([Buffer.from('after')]), 100)
  const entry = { key: 'both', sha256: written.sha256, sizeBytes: written.sizeBytes, at: 2 }
  await store.reset({ attempt: 3, seq: 9 }, [entry])
  await written.release()
  t.deepEqual(keys(store), ['both'])
  t.is(store.bytes, 'after'.length)
  await store.close()
  const again = await DiskStore.open(dir)
  t.deepEqual([again.version, again.entries()], [{ attempt: 3, seq: 9 }, [entry]])
  await again.close()
})

test('a deep delete removes a folder and everything below it, and nothing beside it', async (t) => {
  const store = await DiskStore.open(await folder(t))
  for (const key of ['run/a', 'run/deep/b', 'runs', 'run2/x']) await put(store, key, key)
  await store.apply({ op: 'delete', key: 'run', deep: true })
  t.deepEqual(keys(store), ['runs', 'run2/x'])
  await store.close()
})

test('concurrent changes are applied in the order of their calls', async (t) => {
  const store = await DiskStore.open(await folder(t))
  const texts = Array.from({ length: 20 }, (_, at) => `text ${at % 4}`)
  const held = await Promise.all(texts.map((text) => store.receive(Readable.from([Buffer.from(text)]), 1e6)))
  await Promise.all(
    held.map(({ sha256, sizeBytes }, at) =>
      store.apply({ op: 'put', entry: { key: 'same', sha256, sizeBytes, at } }).then(() => held[at]?.release())
    )
  )
  t.is(store.get('same')?.at, 19)
  t.is(await readFile(store.path(store.get('same')?.sha256 ?? ''), 'utf8'), 'text 3')
  t.is(store.bytes, 'text 3'.length)
  await store.close()
})

test('bodies that arrive at the same time share the free space', async (t) => {
  const store = await DiskStore.open(await folder(t))
  await put(store, 'before', 'x'.repeat(400))
  const first = slowBody('a'.repeat(300), 'b'.repeat(100))
  const coming = store.receive(first.body, 1000, { sizeBytes: 400 })
  const announced = Readable.from([Buffer.alloc(300)])
  await refused(t, store.receive(announced, 1000, { sizeBytes: 300 }), 507, /is full: 200 bytes are left/)
  t.false(announced.readableDidRead, 'refused before any of it was read')
  await first.begun
  await refused(t, store.receive(Readable.from([Buffer.alloc(100), Buffer.alloc(101)]), 1000), 507)
  const fits = await store.receive(Readable.from([Buffer.alloc(200)]), 1000)
  await fits.release()
  first.go()
  const written = await coming
  t.is(written.sizeBytes, 400)
  await written.release()
  const whole = await store.receive(Readable.from([Buffer.alloc(600)]), 1000, { sizeBytes: 600 })
  t.is(store.bytes, 1000, 'the reserved space is free again')
  await whole.release()
  await store.close()
})

test('a journal with mostly outdated lines is rewritten while the storage is in use', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  await put(store, 'kept', 'kept')
  for (let at = 0; at < 500; at++) await put(store, 'latest', `step ${at}`)
  const lines = (await readFile(join(dir, 'index.ndjson'), 'utf8')).trimEnd().split('\n')
  t.true(lines.length < 100, `${lines.length} lines for 2 files`)
  await store.close()
  const again = await DiskStore.open(dir)
  t.deepEqual([keys(again).sort(), again.version], [['kept', 'latest'], { attempt: 0, seq: 501 }])
  t.is(await readFile(again.path(again.get('latest')?.sha256 ?? ''), 'utf8'), 'step 499')
  await again.close()
})

test('close waits for changes that have begun, and nothing is written afterwards', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  const held = await store.receive(Readable.from([Buffer.from('held')]), 1e6)
  const entry = { key: 'late', sha256: held.sha256, sizeBytes: held.sizeBytes, at: 1 }
  const slow = slowBody('begin', 'never')
  const coming = store.receive(slow.body, 1e6)
  await slow.begun
  let applied = false
  const applying = store.apply({ op: 'put', entry: { ...entry, key: 'in time' } }).then(() => (applied = true))
  const closing = store.close()
  await refused(t, coming, 503, /closed/)
  await closing
  t.true(applied, 'a change from before the close is on the disk')
  await applying
  const written = await readFile(join(dir, 'index.ndjson'), 'utf8')
  await refused(t, store.apply({ op: 'put', entry }), 503, /closed/)
  await refused(t, store.reset({ attempt: 9, seq: 9 }, []), 503)
  await refused(t, store.receive(Readable.from([Buffer.from('x')]), 1e6), 503)
  t.is(await readFile(join(dir, 'index.ndjson'), 'utf8'), written)

  const again = await DiskStore.open(dir)
  await held.release()
  t.is(await readFile(again.path(held.sha256), 'utf8'), 'held', 'the closed store deletes nothing of the new one')
  t.deepEqual(keys(again), ['in time'])
  await again.close()
})

test('an entry whose object is gone stays and is missing until the bytes arrive again', async (t) => {
  const dir = await folder(t)
  const store = await DiskStore.open(dir)
  const sha256 = await put(store, 'a', 'bytes')
  await put(store, 'b', 'other')
  await store.close()
  await rm(store.path(sha256))
  const again = await DiskStore.open(dir)
  t.deepEqual(keys(again).sort(), ['a', 'b'])
  t.deepEqual(
    again.missing().map(({ key }) => key),
    ['a']
  )
  t.false(again.has(sha256))
  t.is(again.bytes, 10, 'its space stays reserved')
  const received = await again.receive(Readable.from([Buffer.from('bytes')]), 10, { sizeBytes: 5, sha256 })
  await received.release()
  t.deepEqual(again.missing(), [])
  t.is(await readFile(again.path(sha256), 'utf8'), 'bytes')
  await again.close()
})

test('only clean relative paths are valid keys', (t) => {
  t.is(
    checkKey('/run/checkpoint_2026-01-01_00-00-00.123/model ü.pt'),
    'run/checkpoint_2026-01-01_00-00-00.123/model ü.pt'
  )
  for (const bad of ['', '/', '../x', 'a/../b', 'a//b', './a', 'a\nb', 'a\u0000', 'x'.repeat(1025), 'a/'.repeat(40)])
    t.throws(() => checkKey(bad), { name: 'JobApiRefusal' }, JSON.stringify(bad))
  t.false(isEntry({ key: '../x', sha256: 'a'.repeat(64), sizeBytes: 1, at: 1 }))
  t.false(isEntry({ key: 'x', sha256: '../../etc/passwd', sizeBytes: 1, at: 1 }))
  t.true(isEntry({ key: 'x/', sha256: '', sizeBytes: 0, at: 1 }))
})

test('what is saved leaves the disk to the program, which soon writes another checkpoint', async (t) => {
  const spaceOf = async () => ({ freeMib: 20_000, totalMib: 100_000, freeFiles: 0, totalFiles: 0 })
  await checkDiskHeadroom('/', 7000 * 2 ** 20, spaceOf)
  await refused(t, checkDiskHeadroom('/', 8000 * 2 ** 20, spaceOf), 507, /has only 20000 MiB left/)
})

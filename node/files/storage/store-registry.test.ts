import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { watch } from 'node:fs'
import { mkdir, mkdtemp, open, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { promisify } from 'node:util'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import type { Clock } from '../../core/clock.ts'
import { FOLDER } from './_checkpoints.ts'
import { StoreRegistry } from './store-registry.ts'
import type { DiskStore } from './disk-store.ts'

const ABOUT = { requester: 'someone', retentionMs: 1e9 }

async function registryOf(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-shelf-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  const time = { wallMs: 1000 }
  const clock = { wallMs: () => time.wallMs } as Clock
  return { dir, time, stores: new StoreRegistry(dir, clock, { maxBytes: 250, retentionMs: 5000 }) }
}

async function put(store: DiskStore, text: string): Promise<string> {
  const received = await store.receive(Readable.from([Buffer.alloc(100, text)]), 1e6)
  const { sha256, sizeBytes } = received
  await store.apply({ op: 'put', entry: { key: 'x', sha256, sizeBytes, at: 1 } })
  await received.release()
  return sha256
}

/** Leaves a store that takes long to delete. `begun` resolves once a part of it is gone. */
async function leaveLarge(stores: StoreRegistry, dir: string, job: string): Promise<{ begun: Promise<unknown> }> {
  await put(await stores.acquire(job, ABOUT), 'old')
  await stores.release(job)
  const objects = join(dir, job, 'objects')
  for (let at = 0; at < 3000; at++) await writeFile(join(objects, String(at)), '')
  const watcher = watch(objects)
  return { begun: once(watcher, 'change').finally(() => watcher.close()) }
}

test('the stores of ended runs share one limit, and the provider decides how long they stay at most', async (t) => {
  const { dir, time, stores } = await registryOf(t)
  for (const job of ['j-1', 'j-2', 'j-3']) {
    time.wallMs += 10
    await put(await stores.acquire(job, ABOUT), job)
    await stores.release(job)
  }
  t.deepEqual((await readdir(dir)).sort(), ['j-2', 'j-3'], 'the ones used last stay')
  time.wallMs += 5001
  await stores.sweep()
  t.deepEqual(await readdir(dir), [])
})

for (const way of ['sweep', 'forget'] as const) {
  test(`an attempt that opens a store while ${way} deletes it gets an empty one, which stays`, async (t) => {
    const { dir, time, stores } = await registryOf(t)
    const { begun } = await leaveLarge(stores, dir, 'j-1')
    time.wallMs += 5001
    const removing = stores[way]('j-1')
    await begun
    t.is(await stores.withStore('j-1', async () => 'here'), undefined, 'nobody gets a store that is being deleted')
    const store = await stores.acquire('j-1', ABOUT)
    await removing
    t.deepEqual(store.entries(), [])
    const sha256 = await put(store, 'new')
    t.is((await stat(store.path(sha256))).size, 100)
    await stores.release('j-1')
    t.deepEqual(await readdir(dir), ['j-1'])
  })
}

test('a sweep does not delete a store that was used since it read the note', async (t) => {
  const { dir, time, stores } = await registryOf(t)
  await put(await stores.acquire('j-1', ABOUT), 'old')
  await stores.release('j-1')
  time.wallMs += 5001
  const pipe = join(dir, 'j-2', 'note.json')
  await mkdir(join(dir, 'j-2'))
  await promisify(execFile)('mkfifo', [pipe])
  const sweeping = stores.sweep()
  // This opens once the sweep reads the notes, and the sweep then waits for the text.
  const note = await open(pipe, 'w')
  await stores.withStore('j-1', async () => {})
  await note.writeFile(JSON.stringify({ ...ABOUT, usedAt: time.wallMs }))
  await note.close()
  await sweeping
  t.deepEqual((await readdir(dir)).sort(), ['j-1', 'j-2'])
})

test('a store is erased only for its requester, and only after its last user has released it', async (t) => {
  const { dir, stores } = await registryOf(t)
  await (await stores.acquire('job', ABOUT)).apply({ op: 'put', entry: FOLDER })
  await stores.withStore('job', async () => {})
  t.false(await stores.erase('job', ABOUT.requester))
  await stores.release('job')
  await stores.erase('job', 'stranger')
  t.deepEqual(await readdir(dir), ['job'])
  t.true(await stores.erase('job', ABOUT.requester))
  await stores.release('job')
  t.is(await stores.withStore('job', async () => true), undefined)
  await stores.acquire('empty', ABOUT)
  await stores.release('empty')
  t.deepEqual(await readdir(dir), [])
})

test("the requester's copies do not evict each other, and expire like any store", async (t) => {
  const { dir, time, stores } = await registryOf(t)
  for (const job of ['j-1', 'j-2', 'j-3']) {
    time.wallMs += 10
    await put(await stores.acquire(job, { ...ABOUT, kind: 'copy' }), job)
    await stores.release(job)
    await stores.withStore(job, async () => {})
  }
  t.deepEqual((await readdir(dir)).sort(), ['j-1', 'j-2', 'j-3'])
  time.wallMs += 5001
  await stores.sweep()
  t.deepEqual(await readdir(dir), [])
})

test('only default backups give way on a full disk, and one that is in use takes no more', async (t) => {
  const { dir, stores } = await registryOf(t)
  const running = await stores.acquire('running', { ...ABOUT, kind: 'default' })
  await put(running, 'a')
  for (const kind of ['default', 'copy', undefined] as const) {
    await put(await stores.acquire(kind ?? 'restartable', { ...ABOUT, kind }), 'a')
    await stores.release(kind ?? 'restartable')
  }
  t.deepEqual([await stores.makeRoom(), await stores.makeRoom()], [true, false])
  await t.throwsAsync(put(running, 'b'), { message: /disk of this provider was full/ })
  t.is(await stores.withStore('running', async () => 'served'), undefined)
  await stores.release('running')
  t.deepEqual((await readdir(dir)).sort(), ['copy', 'restartable'])
})

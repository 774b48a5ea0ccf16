import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { storedJson } from '../../core/store/database.ts'
import { openStore } from '../../core/store/store.ts'
import { memoryBlob } from '../../files/blob/_sources.ts'
import { BlobCache } from '../../files/blob/cache.ts'
import { scratch } from '../../files/data/_sets.ts'
import { accountKey } from '../costs/ledger.ts'
import type { Migration } from './migration.ts'
import { convertKeptResults, removeUnmarkedLogins } from './workloads-caches.ts'
import { convertWorkloads } from './workloads.ts'

function write(dataDir: string, files: Record<string, string | object>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dataDir, path)), { recursive: true })
    writeFileSync(join(dataDir, path), typeof content === 'string' ? content : JSON.stringify(content))
  }
}

/** Converts a data directory with these files, and checks that a second run changes nothing. */
async function converted(t: ExecutionContext, files: Record<string, string | object>) {
  const dataDir = await scratch(t)
  write(dataDir, files)
  const store = await openStore({ dir: dataDir })
  t.teardown(async () => await store.close())
  const text = (path: string): string => readFileSync(join(dataDir, path), 'utf8')
  const migration = { dataDir, store, wallMs: Date.now() } as Migration
  await convertWorkloads(migration)
  const once = Object.keys(files).map(text)
  await convertWorkloads(migration)
  t.deepEqual(Object.keys(files).map(text), once)
  return { store, text, json: (path: string): unknown => JSON.parse(text(path)) }
}

const lines = (...values: unknown[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('')

test('the contents beside a job pin its requirements file and local datasets, and its digest stays', async (t) => {
  const data = [{ name: 'rows' }, { name: 'model', path: 'hf:a/b@c0' }, { name: 'prep', path: 'job:prepare' }]
  const job = { command: ['true'], requirements: '/requirements.txt', data }
  const contents = { requirements: 'six', data: data.map(({ name, path = 'd1' }) => [name, path]) }
  const map = { name: 'a', job, contents, identity: 'i' }
  const steps = [
    { name: 'fresh', job, contents, key: 'k' },
    { name: 'stale', job, contents, key: 'k', isStale: true }
  ]
  const { json } = await converted(t, {
    'maps/a/map.json': map,
    'maps/a/.next/map.json': map,
    'steps/b/steps.json': { name: 'b', steps }
  })
  const pinned = { ...job, requirementsText: 'six', data: [{ name: 'rows', listing: 'd1' }, ...data.slice(1)] }
  for (const path of ['maps/a/map.json', 'maps/a/.next/map.json'])
    t.deepEqual(json(path), { name: 'a', job: pinned, identity: 'i' })
  t.deepEqual(json('steps/b/steps.json'), {
    name: 'b',
    steps: [
      { name: 'fresh', job: pinned, key: 'k' },
      { name: 'stale', job: pinned, key: '' }
    ]
  })
})

test("a map's results with files get IDs, and those that were to be redone are named", async (t) => {
  const done = (key: string, ...more: unknown[]) => [key, 0, 5, 1, 'olga', 0, 2, ...more]
  const failed = ['c', 1, 5, 1, 'olga', 0, 0, ['failed/piece-3/x']]
  const { text } = await converted(t, {
    'maps/a/journal': `${lines([done('a'), done('b', ['files/b'])], [failed], ['redo-files'], [done('b', ['files/b'])])}[["torn`
  })
  t.is(
    text('maps/a/journal'),
    lines(
      [done('a'), done('b', ['files/b'], '0:1')],
      [[...failed, '1:0']],
      ['redo-piece', 'b'],
      [done('b', ['files/b'], '3:0')]
    )
  )
})

test("a map's estimate becomes its account, whether it has ended or not", async (t) => {
  const { store } = await converted(t, {
    'maps/ended/map.json': { job: {}, end: { spentMicro: 0, money: [{ currency: 'USD', spentMicro: 30 }] } },
    'maps/running/map.json': { job: {} },
    'maps/running/journal': lines(['spent', 5], ['spent', 7])
  })
  const account = async (name: string): Promise<unknown> => storedJson((await store.history.get(accountKey(name)))!)
  const estimate = { microPerHour: 0, isEstimate: true }
  t.deepEqual(await account('map/ended'), { jobs: [], settled: [{ currency: 'USD', spentMicro: 30, ...estimate }] })
  t.deepEqual(await account('map/running'), { jobs: [], settled: [{ spentMicro: 7, ...estimate }] })
})

test('only trials that the end of their study stopped get its reason code', async (t) => {
  const stopped = { type: 'trial/ended', trial: 0, as: 'stopped', reason: 'the study ended: stopped' }
  const other = { ...stopped, trial: 1, reason: 'asked for' }
  const { text } = await converted(t, { 'studies/a/journal': `17 ${lines({ version: 1, records: [stopped, other] })}` })
  const [, time, entry = ''] = /^(\d+) (.*)\n$/.exec(text('studies/a/journal')) ?? []
  t.is(time, '17')
  t.deepEqual(JSON.parse(entry), { version: 1, records: [{ ...stopped, reasonCode: 'study-ended' }, other] })
})

test('records of the OpenAI API get their time of creation in ms, unless they have one', async (t) => {
  const files = {
    'batches/a/batch.json': { batch: { created_at: 1 } },
    'fine-tuning/jobs/a/job.json': { job: { created_at: 2 } },
    'fine-tuning/files/a/file.json': { created_at: 3 },
    'fine-tuning/files/b/file.json': { created_at: 3, createdMs: 3456 }
  }
  const { json } = await converted(t, files)
  t.like(
    Object.keys(files).map(json),
    [1000, 2000, 3000, 3456].map((createdMs) => ({ createdMs }))
  )
})

test('damaged files stay as they are', async (t) => {
  const files = {
    'maps/a/map.json': '{"job":',
    'maps/a/journal': 'nonsense\n[[1]]\n',
    'maps/file': 'no directory',
    'steps/a/steps.json': '{"steps":[null]}',
    'studies/a/journal': '17 {"records":3}\n',
    'batches/a/batch.json': 'null'
  }
  const { text } = await converted(t, files)
  t.deepEqual(Object.keys(files).map(text), Object.values(files))
})

/** Opens a cache with one blob whose name does not show its requester. */
async function cacheWithBareBlob(t: ExecutionContext, keptUntilAt: number) {
  const { manifest, chunks } = memoryBlob({ weights: [100, 100] })
  const dataDir = await scratch(t)
  const options = { dir: join(dataDir, 'blob-cache'), maxBytes: 2 ** 30 }
  const before = new BlobCache(options)
  await before.open()
  const blob = await before.hold(manifest, 'lease', 'anna')
  for (const [index, bytes] of chunks.entries()) await blob.write(index, bytes)
  await before.close()
  const [name = ''] = readdirSync(options.dir)
  writeFileSync(join(options.dir, name, 'kept-until'), String(keptUntilAt))
  renameSync(join(options.dir, name), join(options.dir, name.replace(/-\w+/, '')))
  await convertKeptResults({ dataDir, wallMs: Date.now() })
  const cache = new BlobCache(options)
  await cache.open()
  t.teardown(async () => await cache.close())
  return { cache, manifest }
}

test('a cached blob of an unknown requester is deleted', async (t) => {
  const { cache } = await cacheWithBareBlob(t, 0)
  t.deepEqual(readdirSync(cache.dir), [])
})

test('a kept result of an unknown requester can be downloaded, but lends no file to other blobs', async (t) => {
  const { cache, manifest } = await cacheWithBareBlob(t, Date.now() + 3_600_000)
  t.true((await cache.findKept(manifest.digest))?.have.isFull)
  for (const requester of ['ben', undefined]) t.is((await cache.hold(manifest, 'lease', requester)).have.count, 0)
})

test("registry logins that may be a credential helper's secrets are taken off the disk", async (t) => {
  const dataDir = await scratch(t)
  write(dataDir, { 'images/logins.json': {}, 'images/file-logins.json': {} })
  await removeUnmarkedLogins({ dataDir })
  t.deepEqual(readdirSync(join(dataDir, 'images')), ['file-logins.json'])
})

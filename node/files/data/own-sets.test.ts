import { mkdir, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import test from 'ava'
import { type MemoryBlob, memoryBlob, memorySource } from '../blob/_sources.ts'
import { BlobError } from '../blob/errors.ts'
import type { BlobSource } from '../blob/source.ts'
import { testHub } from '../models/_hub.ts'
import { Models } from '../models/models.ts'
import type { Section } from '../../core/store/database.ts'
import { openStore } from '../../core/store/store.ts'
import { noise, scratch, writeSet } from './_sets.ts'
import type { KeptResult } from './kept-result.ts'
import { DataLibrary } from './library.ts'
import { type JobData, OwnSets } from './own-sets.ts'

const JOB = 'j-0123456789abcdef'

/** The `OwnSets` of a node that was started anew on the same store. */
function restarted(section: Section, data: readonly JobData[] = []): OwnSets {
  return new OwnSets({ library: new DataLibrary(section), dataOf: (job) => (job === JOB ? data : undefined) })
}

test('after a restart a job gets the files that it was submitted with, whatever was added beside them', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const dir = await writeSet(await scratch(t), { 'set/b/a.bin': noise(100, 1), 'set/b.bin': noise(100, 2), one: 'x' })
  const data = await restarted(store.data).resolve([
    { name: 'folder', path: join(dir, 'set') },
    { name: 'file', path: join(dir, 'one') }
  ])
  await writeFile(join(dir, 'set', '.DS_Store'), 'x')
  const later = restarted(store.data, data)
  const [folder, file] = await Promise.all(data.map(async ({ manifest }) => await later.holding(JOB, manifest.sha256)))
  t.deepEqual(Buffer.from((await folder!.read(0))!), noise(100, 2))
  t.deepEqual(Buffer.from((await folder!.read(1))!), noise(100, 1))
  t.deepEqual(Buffer.from((await file!.read(0))!), Buffer.from('x'))
  await writeFile(join(dir, 'set', 'b.bin'), noise(100, 3))
  await t.throwsAsync(folder!.read(0), { code: 'changed', message: /b\.bin changed/ })
  await rm(join(dir, 'one'))
  const last = restarted(store.data, data)
  await t.throwsAsync(last.holding(JOB, data[1]!.manifest.sha256), { code: 'changed', message: /dataset file/ })
})

test('the list of files of a set is deleted with its last job, but not while a job with it is being submitted', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const dir = await writeSet(await scratch(t), { old: 'x', new: 'y', last: 'z' })
  const submit = async (sets: OwnSets, name: string): Promise<JobData[]> =>
    await sets.resolve([{ name, path: join(dir, name) }])
  const kept = async (): Promise<string[]> =>
    (await store.data.keys({ gte: 'set ', lt: 'set!' }).all()).map((key) => basename(key)).sort()
  const sets = restarted(store.data, await submit(restarted(store.data), 'old'))
  await submit(sets, 'new')
  sets.retain([JOB])
  await submit(sets, 'last')
  t.deepEqual(await kept(), ['last', 'new', 'old'])
  sets.retain([])
  await submit(sets, 'last')
  t.deepEqual(await kept(), ['last'])
})

test('the hub is asked once for the files of a model at one commit', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const hub = await testHub({ 'a/b': { commit: 'c0'.repeat(20), files: { 'config.json': Buffer.from('{}') } } })
  const models = new Models(hub.url)
  const submit = async (path: string): Promise<JobData[]> =>
    await new OwnSets({ library: new DataLibrary(store.data), models, dataOf: () => [] }).resolve([{ name: 'm', path }])
  const first = await submit('hf:a/b')
  models.close()
  hub.close()
  t.deepEqual(await submit(first[0]!.root), first)
  await t.throwsAsync(submit('hf:a/b'), { code: 'ERR_MODEL_HUB' })
})

test('files of a hub that the user named are passed on, also after a restart', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const hub = await testHub({ 'a/b': { commit: 'c0'.repeat(20), files: { 'config.json': Buffer.from('{}') } } })
  t.teardown(() => hub.close())
  let data: JobData[] = []
  const opened = (): OwnSets => {
    const models = new Models(undefined)
    t.teardown(() => models.close())
    return new OwnSets({ library: new DataLibrary(store.data), models, dataOf: () => data })
  }
  const before = opened()
  data = await before.resolve([{ name: 'm', path: 'hf:a/b', hub: hub.url }])
  for (const sets of [before, opened()]) {
    const holding = await sets.holding(JOB, data[0]!.manifest.sha256)
    t.is(Buffer.from((await holding!.read(0))!).toString(), '{}')
  }
})

function keptByAlice(): { blob: MemoryBlob; kept: KeptResult & { peer: string } } {
  const blob = memoryBlob({ model: [300] })
  const manifest = { sha256: blob.manifest.digest, sizeBytes: blob.manifest.bytes.length }
  return { blob, kept: { peer: 'alice', manifest, sizeBytes: 300, untilAt: 0, addrs: ['/a'] } }
}

test('30 steps that each read a stored result leave no stream to its provider open', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const { blob, kept } = keptByAlice()
  let openCount = 0
  const keptSource = (): BlobSource => {
    openCount++
    return { ...memorySource('alice', blob), close: () => void openCount-- }
  }
  const sets = new OwnSets({ library: new DataLibrary(store.data), keptSource, dataOf: () => [] })
  for (let step = 0; step < 30; step++) await sets.resolve([{ name: 'last', from: JOB, kept }])
  t.is(openCount, 0)
})

for (const code of ['busy', 'cut'] as const)
  test(`a result is not lost because its provider's streams are ${code} for a while`, async (t) => {
    const store = await openStore({ dir: await scratch(t) })
    t.teardown(async () => await store.close())
    const { blob, kept } = keptByAlice()
    let requests = 0
    const manifest = async (): Promise<Uint8Array> => {
      // That is one more than `fetchManifest` tries by itself.
      if (++requests < 6) throw new BlobError(code, 'too many concurrent streams')
      return blob.manifest.bytes
    }
    const keptSource = (): BlobSource => ({ ...memorySource('alice', blob), manifest })
    const sets = new OwnSets({ library: new DataLibrary(store.data), keptSource, dataOf: () => [] })
    t.like(await sets.resolve([{ name: 'last', from: JOB, kept }]), [{ root: `job:${JOB}`, sizeBytes: 300 }])
  })

test('the result of an earlier job comes from its provider, and from this disk only if that is gone', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const dir = await writeSet(await scratch(t), { copy: noise(200, 1) })
  const { blob, kept } = keptByAlice()
  const { digest } = blob.manifest
  const library = new DataLibrary(store.data)
  let provider = memorySource('alice', blob)
  const sets = new OwnSets({ library, keptSource: () => provider, dataOf: () => data })
  const data: JobData[] = await sets.resolve([{ name: 'prep', from: JOB, kept, path: join(dir, 'copy') }])
  t.like(data[0], { root: `job:${JOB}`, sizeBytes: 300, keptBy: [{ peer: 'alice', addrs: ['/a'] }] })
  // Providers that cannot reach the holder ask this node, which passes the chunks on.
  const later = new OwnSets({ library, keptSource: () => provider, dataOf: () => data })
  t.deepEqual(await (await later.holding(JOB, digest))!.read(0), blob.chunks[0])

  provider = memorySource('alice', blob, { refuses: 'refused' })
  const [copy] = await sets.resolve([{ name: 'prep', from: JOB, kept, path: join(dir, 'copy') }])
  t.like(copy, { root: join(dir, 'copy'), sizeBytes: 200, keptBy: undefined })
  await t.throwsAsync(sets.resolve([{ name: 'prep', from: JOB, kept }]), {
    code: 'ERR_DATA_GONE',
    message: /run that job again/
  })
  await mkdir(join(dir, 'nothing'))
  const empty = sets.resolve([{ name: 'prep', from: JOB, path: join(dir, 'nothing') }])
  await t.throwsAsync(empty, { code: 'ERR_DATA_EMPTY', message: /SWARM_OUTPUT/ })
})

test('a folder that a map has written is whole, also with files that are named like credentials', async (t) => {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const path = await writeSet(await scratch(t), { 'results.txt': '1', 'files/credentials.json': '{}' })
  const sets = await restarted(store.data).resolve([
    { name: 'own', path },
    { name: 'result', path, isResult: true }
  ])
  t.deepEqual(
    sets.map(({ sizeBytes }) => sizeBytes),
    [1, 3]
  )
})

import { globSync, readFileSync } from 'node:fs'
import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { packDirectory } from '../archive/pack.ts'
import { BlobCache } from '../blob/cache.ts'
import { buildManifest } from '../blob/chunker.ts'
import { scan } from '../data/scan.ts'
import { fetchBlob } from '../blob/fetch.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import { LocalSource } from '../blob/source.ts'
import { blobs, bytes, folder, JOB } from './_network.ts'
import { attemptOwner } from './blobs.ts'
import { requestKeepResult, KeptResults } from './kept-results.ts'

const MIB = 1024 * 1024

test('a kept result has all files of the packed one, and stays over a restart and on a full disk', async (t) => {
  const dir = await folder(t)
  const work = await folder(t)
  const content = bytes(3 * MIB)
  await mkdir(join(work, 'shards'))
  await writeFile(join(work, 'shards/0.bin'), content)
  await writeFile(join(work, 'empty'), '')
  await mkdir(join(work, 'bee'))
  await writeFile(join(work, 'shards/run'), '', { mode: 0o755 })
  await symlink('shards/0.bin', join(work, 'latest'))
  const packed = await packDirectory(work, { into: await folder(t), maxBytes: 10 * MIB })
  const { store } = await blobs(t)
  const { sha256, sizeBytes } = packed
  await store.adopt(packed.file, { sha256, sizeBytes }, attemptOwner(JOB, 1), Date.now())
  const open = async (): Promise<BlobCache> => {
    const cache = new BlobCache({ dir, maxBytes: 40 * MIB, freeBytes: async () => 30 * MIB })
    await cache.open()
    return cache
  }
  const cache = await open()
  const kept = new KeptResults({
    cache,
    blobs: store,
    clock: systemClock,
    onKeep: async () => 'anna',
    addrs: () => ['/ip4/192.0.2.1/tcp/1']
  })
  const ask = { kind: 'keep', job: JOB, attempt: 1, sha256 } as const
  const { signal } = new AbortController()
  const { manifest, addrs, ...more } = await requestKeepResult(
    async () => await kept.keep({ ...ask, keepMs: 60_000 }),
    signal
  )
  t.deepEqual([addrs, more.sizeBytes], [['/ip4/192.0.2.1/tcp/1'], 6 * MIB])
  t.is((await readdir(dir)).length, 1, 'the unpacked files are moved, not copied')
  await t.throwsAsync(kept.keep({ ...ask, attempt: 2, keepMs: 1 }), { code: 'refused' })
  for (const untilAt of [more.untilAt + 5000, more.untilAt]) await cache.prolong(manifest.sha256, untilAt)
  const expiries = globSync(join(dir, '*', 'kept-until')).map((file) => Number(readFileSync(file, 'utf8')))
  t.deepEqual(expiries, [more.untilAt + 5000], 'it can be prolonged, but not shortened')
  await cache.close()

  const later = await open()
  await later.makeRoom()
  const source = new LocalSource('provider', async (address) => (await later.findKept(address))!, true)
  const sealed = await fetchManifest(manifest.sha256, [source], signal)
  t.deepEqual(sealed.files.map(({ path }) => path).sort(), ['empty', 'latest', 'shards/0.bin', 'shards/run'])
  const there = new BlobCache({ dir: await folder(t), maxBytes: 20 * MIB, freeBytes: async () => Infinity })
  await there.open()
  const into = await there.hold(sealed, 'job')
  await fetchBlob({ manifest: sealed, sources: [source], into }).done
  const file = sealed.files.findIndex(({ path }) => path === 'latest')
  t.true(Buffer.from(content.subarray(0, MIB)).equals((await into.read(sealed.files[file]!.firstChunk))!))
  t.is(await there.findKept(sealed.digest), undefined, 'only the provider that was asked keeps it')
  const sameFile = await buildManifest(await scan(join(work, 'shards')))
  t.is((await later.hold(sameFile, 'job', 'ben')).have.count, 0, "another requester's digests select nothing")
  t.true((await later.hold(sameFile, 'job', 'anna')).have.isFull)
  await there.close()
  await later.close()
})

test('a result is not kept if the data sets of jobs would have too little room', async (t) => {
  const work = await folder(t)
  await writeFile(join(work, 'model'), bytes(MIB))
  const { file, sha256, sizeBytes } = await packDirectory(work, { into: await folder(t), maxBytes: 10 * MIB })
  const { store } = await blobs(t)
  await store.adopt(file, { sha256, sizeBytes }, attemptOwner(JOB, 1), Date.now())
  const cache = new BlobCache({ dir: await folder(t), maxBytes: 1.5 * MIB, freeBytes: async () => Infinity })
  await cache.open()
  const kept = new KeptResults({ cache, blobs: store, clock: systemClock, onKeep: async () => 'anna', addrs: () => [] })
  const refused = kept.keep({ kind: 'keep', job: JOB, attempt: 1, sha256, keepMs: 60_000 })
  await t.throwsAsync(refused, { code: 'failed', message: /unpacks to more than 0.8 MiB/ })
  await cache.close()
})

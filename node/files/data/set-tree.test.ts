/** A dataset arrives as the directory that was sent. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { FileGate } from '../../machine/privileged/mounts/gate.ts'
import { memoryBlob } from '../blob/_sources.ts'
import type { BlobCache } from '../blob/cache.ts'
import { contentDigestOf, encodeBlobManifest, type ManifestEntry } from '../blob/manifest.ts'
import { LocalSource } from '../blob/source.ts'
import { cacheOf, GatedSource, library, scratch } from './_sets.ts'
import { ArrivingSet } from './arriving-set.ts'
import type { InPlaceSet } from './in-place.ts'
import { fetchResult } from './kept-result.ts'
import { checkPaths } from './scan.ts'
import { SetFolder } from './set-folder.ts'
import { createTree } from './set-tree.ts'

const TREE = `
umask 022; mkdir -p runs/900 runs/1000 empty/inner
echo a > runs/900/model; echo b > runs/1000/model; echo c > tool; chmod +x tool; : > marker
ln -s 1000 runs/last; ln -s runs/last/model best; ln -s ../900 runs/1000/before
time=1700000000
for path in runs/*0/model runs/1000/before runs/* runs empty/inner empty tool marker best; do
  time=$((time + 1)); touch -h -d @$time.25 $path
done`

const sh = (cwd: string, script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' })
const listing = (dir: string): string =>
  sh(dir, `find . -mindepth 1 ! -name .complete -printf '%p %M %T@ %l\\n' | sort`)

async function treeOf(t: ExecutionContext, script = TREE): Promise<string> {
  const dir = await scratch(t)
  sh(dir, script)
  return dir
}

async function arrive(t: ExecutionContext, set: InPlaceSet, cache: BlobCache) {
  const dir = await scratch(t)
  const { digest, bytes, sizeBytes } = set.sealed
  const source = new GatedSource('requester', set)
  const arriving = new ArrivingSet({
    dataset: { name: 'set', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes },
    folder: join(dir, 'set'),
    staging: join(dir, 'staging'),
    gate: async () => undefined,
    cache,
    holder: dir,
    requester: 'requester',
    signal: new AbortController().signal,
    sources: [source]
  })
  await arriving.run()
  const end = async (): Promise<void> => {
    await arriving.keepFolder()
    await cache.release(dir)
  }
  return { folder: join(dir, 'set'), asked: source.asked, cachedFile: arriving.path(0)!, end }
}

const MANY_FILES = `${TREE}; mkdir many; for name in $(seq 300); do echo $name > many/$name; done
touch -d @1700000100 many many/*`

test('the next lease takes over the directory of a large dataset, and one beside it gets its own', async (t) => {
  const [dir, sets, cache] = await Promise.all([treeOf(t, MANY_FILES), library(t), cacheOf(t)])
  const first = await arrive(t, await sets.hash(dir), cache)
  const { ino } = statSync(first.folder)
  await first.end()
  const second = await arrive(t, await sets.hash(dir), cache)
  const beside = await arrive(t, await sets.hash(dir), cache)
  t.false(existsSync(first.folder))
  t.is(statSync(second.folder).ino, ino)
  t.deepEqual([listing(second.folder), listing(beside.folder)], [listing(dir), listing(dir)])
  await Promise.all([second.end(), beside.end()])

  sh(dir, 'echo new > many/7; touch -d @1700000200 many/7')
  const changed = await arrive(t, await sets.hash(dir), cache)
  t.deepEqual([listing(changed.folder), sh(changed.folder, 'cat many/7')], [listing(dir), 'new\n'])
  t.is(changed.asked.length, 1)
})

test('a directory that was kept before a restart of the machine is built again', async (t) => {
  const [dir, sets, cache] = await Promise.all([treeOf(t, MANY_FILES), library(t), cacheOf(t)])
  const first = await arrive(t, await sets.hash(dir), cache)
  await first.end()
  const blobFolder = dirname(dirname(first.cachedFile))
  sh(blobFolder, 'rm tree/many/7')
  writeFileSync(join(blobFolder, 'have'), 'another boot', { flag: 'r+' })
  t.is(listing((await arrive(t, await sets.hash(dir), cache)).folder), listing(dir))
})

test('each version of a dataset has its own times and modes, although none is fetched twice', async (t) => {
  const [dir, sets, cache] = await Promise.all([treeOf(t), library(t), cacheOf(t)])
  const before = listing(dir)
  const first = await arrive(t, await sets.hash(dir), cache)
  sh(dir, 'touch -d @1800000000.5 runs/900/model; chmod -x tool')
  const second = await arrive(t, await sets.hash(dir), cache)
  t.deepEqual([listing(first.folder), listing(second.folder), second.asked], [before, listing(dir), []])
})

test('a program waits only for files that exist, although none has arrived when links are made', async (t) => {
  const [dir, cache, place] = await Promise.all([treeOf(t), cacheOf(t), scratch(t)])
  const { sealed } = await (await library(t)).hash(dir)
  const held: string[] = []
  const gate = { hold: async (paths: Iterable<string>) => void held.push(...paths) } as FileGate
  const { signal } = new AbortController()
  const folder = new SetFolder({
    folder: join(place, 'set'),
    staging: join(place, 's'),
    gate: async () => gate,
    signal
  })
  await folder.show(await cache.hold(sealed, place), Promise.resolve())
  t.deepEqual(held.map(existsSync), [true, true, true])
})

test('files that arrive at once are linked when they are complete, and pass no gate', async (t) => {
  const { manifest, chunks } = memoryBlob(Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`f${at}`, [10]])))
  const [cache, place] = await Promise.all([cacheOf(t), scratch(t)])
  const blob = await cache.hold(manifest, place)
  const gate = { hold: async (_: Iterable<string>) => t.fail() } as unknown as FileGate
  const { signal } = new AbortController()
  const folder = new SetFolder({
    folder: join(place, 'set'),
    staging: join(place, 's'),
    gate: async () => gate,
    signal,
    monoMs: () => 0
  })
  const showing = folder.show(blob, Promise.resolve())
  while (!existsSync(join(place, 's'))) await delay(1)
  for (const [index, bytes] of chunks.entries()) await blob.write(index, bytes)
  await showing
  t.deepEqual(readFileSync(join(place, 'set', 'f19')), Buffer.from(chunks[19]!))
})

test('a result that stayed on its provider is downloaded as it was written', async (t) => {
  const dir = await treeOf(t, `${TREE}; chmod 600 marker; chmod 700 empty`)
  const set = await (await library(t)).hash(dir, true)
  const folder = join(await scratch(t), 'result')
  const manifest = { sha256: set.sealed.digest, sizeBytes: set.sealed.bytes.length }
  await fetchResult({ manifest }, new LocalSource('p', async () => set, true), folder, new AbortController().signal)
  t.is(listing(folder), listing(dir))
})

test('a link that leaves the dataset, or leads to a file that is left out, arrives as a copy', async (t) => {
  const script = `mkdir set far; echo 1 > far/a; echo 2 > b; echo 3 > set/b; echo 4 > set/skipped
    ln -s ../b far/up; ln -s ../far set/far; ln -s skipped set/link`
  const dir = join(await treeOf(t, script), 'set')
  const { folder } = await arrive(t, await (await library(t)).hash(dir, false, ['skipped']), await cacheOf(t))
  t.is(sh(folder, 'find . -type l; cat far/a far/up link'), '1\n2\n4\n')
})

test('the key of a pinned dataset is the digest that its manifest had without times', async (t) => {
  const { sealed } = await (await library(t)).hash(await treeOf(t, 'mkdir d; : > d/a'))
  const plain = encodeBlobManifest({ name: '', chunker: 'fixed-1048576', files: [{ path: 'd/a', chunks: [] }] })
  t.not(sealed.digest, plain.digest)
  t.deepEqual([contentDigestOf(sealed), contentDigestOf(plain)], [plain.digest, plain.digest])
})

test('no entry of a manifest reaches outside of its directory', async (t) => {
  const manifestOf = (...entries: ManifestEntry[]) =>
    encodeBlobManifest({ name: '', chunker: '', files: [{ path: 'a/up/file', chunks: [] }], entries })
  const refused = [
    { path: '../x' },
    { path: 'x', target: '/' },
    { path: 'a/x', target: '../..' },
    { path: 'a/up/file' }
  ]
  for (const entry of [...refused, { path: '.complete', target: 'a' }])
    t.throws(() => checkPaths(manifestOf(entry)), undefined, JSON.stringify(entry))
  const dir = await scratch(t)
  const chain = manifestOf(
    { path: 'a/up', target: '..' },
    { path: 'a/up/out', target: '../..' },
    { path: 'a/up/out/x' }
  )
  await createTree(join(dir, 'in/set'), chain, { addFile: () => t.fail(), signal: new AbortController().signal })
  t.is(sh(dir, 'find . -mindepth 3 | sort'), './in/set/a\n./in/set/a/up\n')
})

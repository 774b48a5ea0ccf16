import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { openStore } from '../../core/store/store.ts'
import { contentDigestOf } from '../blob/manifest.ts'
import { noise, scratch, writeSet } from './_sets.ts'
import { DataLibrary } from './library.ts'
import { PinnedSets } from './pinned-sets.ts'

const FILES = { 'a/large.bin': noise(2_500_000, 1), 'b.txt': 'one', empty: '' }

async function pinned(t: ExecutionContext) {
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const root = await writeSet(await scratch(t), FILES)
  const listings = await scratch(t)
  const sets = new PinnedSets(new DataLibrary(store.data), listings)
  return { root, listings, sets, digest: await sets.pin(root) }
}

test('a pinned dataset keeps its files if others are added, or one is written again with the same content', async (t) => {
  const { root, sets, digest } = await pinned(t)
  await writeSet(root, { ...FILES, 'a/new.txt': 'two' })
  const set = await sets.open(root, digest)
  t.deepEqual(
    set.sealed.files.map(({ path }) => path),
    Object.keys(FILES)
  )
  t.is(Buffer.from((await set.read(3))!).toString(), 'one')
})

test('a file that has changed or is gone is named, until it is restored', async (t) => {
  const { root, sets, digest } = await pinned(t)
  const edits: Array<[file: string, edit: (path: string) => Promise<void>]> = [
    ['b.txt', (path) => writeFile(path, 'two')],
    ['a/large.bin', (path) => writeFile(path, noise(2_500_000, 2))],
    ['empty', (path) => writeFile(path, 'x')],
    ['empty', (path) => rm(path)],
    ['', (path) => rm(path, { recursive: true })]
  ]
  for (const [file, edit] of edits) {
    await edit(join(root, file))
    const error = await t.throwsAsync(sets.open(root, digest), { code: 'ERR_DATA_CHANGED' })
    t.true(error.message.startsWith(`${join(root, file)} was changed or removed`), error.message)
    await writeSet(root, FILES)
    t.is(contentDigestOf((await sets.open(root, digest)).sealed), digest)
  }
})

test('a dataset can be one file', async (t) => {
  const { root, sets } = await pinned(t)
  const file = join(root, 'b.txt')
  const digest = await sets.pin(file)
  t.deepEqual((await sets.open(file, digest)).files, [{ file }])
  await writeFile(file, 'two')
  await t.throwsAsync(sets.open(file, digest), { message: /b\.txt was changed/ })
})

test('without its listing, a dataset must be as a whole what it was', async (t) => {
  const { root, listings, sets, digest } = await pinned(t)
  await rm(listings, { recursive: true })
  t.is(contentDigestOf((await sets.open(root, digest)).sealed), digest)
  await writeFile(join(root, 'b.txt'), 'two')
  await t.throwsAsync(sets.open(root, digest), { code: 'ERR_DATA_CHANGED' })
})

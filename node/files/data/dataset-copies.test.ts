import { statSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { library, noise, scratch, writeSet } from './_sets.ts'
import { DatasetCopies } from './dataset-copies.ts'

test('jobs with the same dataset share one copy, which outlasts each of the others', async (t) => {
  const root = await writeSet(await scratch(t), { a: noise(1_500_000, 1), b: '', c: 'one\n' })
  const set = await (await library(t)).hash(root)
  const dataDir = await scratch(t)
  const copies = new DatasetCopies(dataDir)
  const first = await copies.add(set, copies.dirOf('j-1'))
  await copies.add(set, copies.dirOf('j-2'))
  t.is(statSync(join(dataDir, first!)).nlink, 2)
  await copies.remove('j-2')
  for (const copy of [first, await copies.add(set, copies.dirOf('j-3'))]) {
    const opened = await copies.open(copy)
    for (const { index } of set.sealed.chunks)
      t.is(Buffer.compare((await opened!.set.read(index))!, (await set.read(index))!), 0)
  }
})

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test from 'ava'
import { withUniqueFolder } from './own-folder.ts'

test('jobs that start together get a folder each, and a refused one leaves none', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-own-folder-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const wanted = join(dir, 'results', 'a')
  const names = await Promise.all(
    [1, 2, 3].map(async () => await withUniqueFolder(wanted, async (own) => basename(own)))
  )
  t.deepEqual(names.toSorted(), ['a', 'a-2', 'a-3'])
  await t.throwsAsync(withUniqueFolder(wanted, () => Promise.reject(new Error('refused'))))
  t.is(readdirSync(join(dir, 'results')).length, 3)
})

import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { scratch, writeSet } from './_sets.ts'
import { leftOutOfSet, scan } from './scan.ts'

test('empty directories of a data set are reported, and a file in one keeps it', async (t) => {
  const dir = await writeSet(await scratch(t), { 'val/ant/a.jpg': 'a', 'val/cat/c.jpg': 'c' })
  for (const path of ['val/bee', '.git/refs/tags']) await mkdir(join(dir, path), { recursive: true })
  t.regex((await leftOutOfSet(dir)).join('\n'), /^val\/bee\/: empty directories are not transferred; .*\.keep to it$/)
  t.deepEqual(await leftOutOfSet(join(dir, 'val/ant/a.jpg')), [])

  await writeSet(dir, { 'val/bee/.keep': '' })
  t.deepEqual(await leftOutOfSet(dir), [])
  t.true((await scan(dir)).some(({ path }) => path === 'val/bee/.keep'))

  for (const name of ['a', 'b', 'c', 'd', 'e']) await mkdir(join(dir, name))
  t.regex((await leftOutOfSet(dir)).join('\n'), /^a\/, b\/, c\/ and 2 more: /)
})

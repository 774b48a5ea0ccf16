import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { recoverAll } from '../../core/disk/last-good.ts'
import { readLists, saveLists } from './lists-file.ts'

test('a file that lacks its lists is refused until a start restores its good copy', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-lists-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'people.json')
  const copy = join(dir, 'last-good', 'people.json')
  const lists = { friends: [], bans: ['x'], invitations: [] }
  saveLists(file, lists)
  for (const text of ['{}', '[]', '{"friends": []}', Buffer.from('\ufeff{}', 'utf16le')]) {
    writeFileSync(file, text)
    t.true(t.throws(() => readLists(file, lists)).message.includes(`its last good copy ${copy}`))
    recoverAll(dir)
    t.deepEqual(readLists(file, { ...lists, bans: [] as string[] }), lists)
  }
})

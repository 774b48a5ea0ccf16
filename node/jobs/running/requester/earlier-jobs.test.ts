import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { scratch, writeSet } from '../../../files/data/_sets.ts'
import { omittedResultWarnings } from './earlier-jobs.ts'

test('empty directories and executable files of a result are named, wherever it lies', async (t) => {
  const path = await writeSet(await scratch(t), { 'val/ant/a.jpg': 'a', 'bin/tool': 't', '.git/hooks/push': 'p' })
  const here = { name: 'prep', from: 'j-1', path }
  t.deepEqual(await omittedResultWarnings([here]), [])
  for (const folder of ['val/bee', '.git/refs']) await mkdir(join(path, folder))
  for (const file of ['bin/tool', '.git/hooks/push']) await chmod(join(path, file), 0o755)
  const kept = {
    peer: 'p',
    manifest: { sha256: '', sizeBytes: 1 },
    sizeBytes: 1,
    untilAt: 1,
    addrs: [],
    leftOut: ['x/']
  }
  const notes = await omittedResultWarnings([here, { name: 'far', from: 'j-2', kept }, { name: 'own', path }])
  t.deepEqual(
    notes.map((note) => note.split(' are not transferred')[0]),
    [
      'of the dataset prep: val/bee/: empty directories',
      'of the dataset prep: bin/tool: executable bits',
      'of the dataset far: x/'
    ]
  )
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { ClientFiles } from './client-files.ts'

test('files of one second are listed in the order of their creation, also after a restart', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-client-files-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const files = new ClientFiles(dir)
  const added = []
  for (let number = 0; number < 10; number++)
    added.unshift(await files.add({ filename: `${number}.jsonl`, purpose: 'batch' }, Buffer.from('{}')))
  t.deepEqual(await new ClientFiles(dir).list(), added)
  t.false(added.some((file) => 'createdMs' in file))
})

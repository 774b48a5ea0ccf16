import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { ResultFile } from './result-file.ts'

test('a result that cannot be written is reported until a retry succeeds', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-results-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  await writeFile(join(dir, 'blocked'), '')
  const file = new ResultFile(join(dir, 'blocked', 'output.jsonl'))
  t.teardown(async () => await file.close())
  const added = file.add('{}')
  while (file.trouble === '') await delay(5)
  t.regex(file.trouble, /blocked/)
  await rm(join(dir, 'blocked'))
  t.true(await added)
  t.deepEqual([file.trouble, file.size, await readFile(file.path, 'utf8')], ['', 3, '{}\n'])
})

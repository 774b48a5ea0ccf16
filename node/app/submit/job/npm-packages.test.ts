import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { npmNote } from './npm-packages.ts'

test('packages of npm that go along are mentioned, unless an ignore file does so', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-npm-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  t.is(await npmNote(dir), undefined)
  mkdirSync(join(dir, 'node_modules'))
  t.regex((await npmNote(dir)) ?? '', /node_modules will be uploaded/)
  for (const text of ['node_modules\n', '!node_modules/\n']) {
    writeFileSync(join(dir, '.swarmignore'), text)
    t.is(await npmNote(dir), undefined, text)
  }
})

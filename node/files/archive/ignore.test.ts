import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { TextFileError } from '../../core/disk/text-file.ts'
import { readRules } from './ignore-files.ts'
import type { IgnoreRules } from './ignore-rules.ts'

async function rulesOf(t: ExecutionContext, content: Buffer, name = '.swarmignore'): Promise<IgnoreRules> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-ignore-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, name), content)
  return await readRules(folder)
}

test('an ignore file that PowerShell wrote keeps its files at home', async (t) => {
  const rules = await rulesOf(t, Buffer.from('\uFEFFkeys.txt\r\n*.key\r\n', 'utf16le'))
  t.true(rules.ignores('keys.txt', false))
  t.true(rules.ignores('a.key', false))
  t.false(rules.ignores('train.py', false))
})

test('a pattern that is not UTF-8 is refused, since it would match nothing', async (t) => {
  const message = /\.swarmignore: line 2 is not UTF-8 text$/
  await t.throwsAsync(rulesOf(t, Buffer.from('a\nschlüssel.txt\n', 'latin1')), { instanceOf: TextFileError, message })
  const rules = await rulesOf(t, Buffer.from('# für Schlüssel\n*.key\n', 'latin1'))
  t.true(rules.ignores('a.key', false), 'a comment may have any letters')
})

test('an ignore file with NUL bytes is refused, since its patterns would match nothing', async (t) => {
  for (const name of ['.swarmignore', '.gitignore'])
    await t.throwsAsync(rulesOf(t, Buffer.from('keys.txt\r\n', 'utf16le'), name), { instanceOf: TextFileError })
})

test('a Latin-1 pattern in .gitignore matches the same bytes, as in git', async (t) => {
  const rules = await rulesOf(t, Buffer.from('café\n*.csv\n', 'latin1'), '.gitignore')
  t.deepEqual(
    ['caf\udce9', 'a.csv', 'café'].map((name) => rules.ignores(name, false)),
    [true, true, false]
  )
})

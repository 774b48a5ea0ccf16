import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { tryParseJsonObject, readJson, tryParseJson } from './json.ts'

test('text that is no JSON, and values without fields, are undefined', (t) => {
  t.deepEqual(tryParseJson('[1]'), [1])
  t.is(tryParseJson('{"a": '), undefined)
  t.deepEqual(tryParseJsonObject(Buffer.from('{"a": 1}')), { a: 1 })
  for (const text of ['null', '3', '', '{']) t.is(tryParseJsonObject(text), undefined, text)
})

test('a file that is missing or was cut off reads as undefined', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-json-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'whole'), '{"a": 1}')
  writeFileSync(join(dir, 'cut'), '{"a"')
  t.deepEqual(await readJson(join(dir, 'whole')), { a: 1 })
  t.is(await readJson(join(dir, 'cut')), undefined)
  t.is(await readJson(join(dir, 'missing')), undefined)
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { PieceList } from './piece-list.ts'
import { findSources } from './sources.ts'
import { inputWarnings } from './warnings.ts'

function folderWith(t: ExecutionContext, name: string, content: string | Buffer): string {
  const from = mkdtempSync(join(tmpdir(), 'swarm-tables-'))
  t.teardown(() => rmSync(from, { recursive: true, force: true }))
  writeFileSync(join(from, name), content)
  return from
}

async function cut(t: ExecutionContext, content: string | Buffer): Promise<{ texts: string[]; keys: bigint[] }> {
  const from = folderWith(t, 't.csv', content)
  const list = await PieceList.of(await findSources(['t.csv'], { from, chunk: 2, header: true }))
  const texts: string[] = []
  for (let piece = 0; piece < list.count; piece++) texts.push(String((await list.read(piece)).text))
  list.close()
  return { texts, keys: [...list.keys] }
}

test('each chunk of a table has the header and whole rows, also in UTF-16', async (t) => {
  const table = '"a\nb",c\r\n1,"x ""\ny"\r\n2,5" \u010a\r\n3,z'
  const pieces = ['"a\nb",c\r\n1,"x ""\ny"\r\n2,5" \u010a\r\n', '"a\nb",c\r\n3,z\n']
  const utf16 = (): Buffer => Buffer.from(`\ufeff${table}`, 'utf16le')
  for (const content of [table, utf16(), utf16().swap16()]) t.deepEqual((await cut(t, content)).texts, pieces)
  for (const content of ['', 'a,b', 'a,b\n']) t.deepEqual((await cut(t, content)).texts, [])
})

test('a table with classic Mac line endings is refused, and a CR within a line is kept', async (t) => {
  await t.throwsAsync(cut(t, 'a,b\r1,2\r3,4\r'), { message: /the lines of t\.csv end in CR/ })
  t.deepEqual((await cut(t, 'a\rb\n1\n')).texts, ['a\rb\n1\n'])
})

test('another header makes every piece another one', async (t) => {
  const before = await cut(t, 'a,b\n1,2\n3,4\n5,6\n')
  const after = await cut(t, 'b,a\n1,2\n3,4\n5,6\n')
  t.is(new Set([...before.keys, ...after.keys]).size, 4)
})

test('a table without --header and a mistyped file name get a warning, and plain words none', async (t) => {
  const from = folderWith(t, 'table.csv', 'a\n1\n')
  const warnings = async (words: string[], more = {}): Promise<string> =>
    (await inputWarnings(await findSources(words, { from, ...more }), from)).join('\n')
  t.regex(await warnings(['table.csv'], { chunk: 1 }), /add --header/)
  t.is(await warnings(['table.csv'], { chunk: 1, header: true }), '')
  await t.throwsAsync(warnings(['table.csv'], { header: true }), { message: /add --chunk/ })
  for (const word of ['table.cvs', 'table', 'tablecsv']) t.regex(await warnings([word]), /did you mean table\.csv\?/)
  t.regex(await warnings(['song.mp3']), /no file 'song\.mp3'/)
  t.regex(await warnings(['table.csv', 'other']), /no file 'other'/)
  t.regex(await warnings(['a', 'b', ':::', '1', '2']), /lists are not combined/)
  t.is(await warnings(['red', '0.5', '1e-3', 'v1.2']), '')
})

test('a pattern does not skip a file that it cannot open', async (t) => {
  const from = folderWith(t, 'a.txt', '')
  writeFileSync(Buffer.from(`${from}/Mu\xf1oz.txt`, 'latin1'), '')
  await t.throwsAsync(findSources(['*.txt'], { from }), { message: /its name is not UTF-8/ })
})

test('a pipe is refused as an input, and a dash gets a warning', async (t) => {
  const from = import.meta.dirname
  for (const word of ['/dev/stdin', '/dev/fd/63', '/proc/self/fd/11'])
    await t.throwsAsync(findSources([word], { from }), { message: /from a pipe/ })
  t.regex(String(await inputWarnings(await findSources(['-'], { from }), from)), /receives it as a plain string/)
})

import { Readable } from 'node:stream'
import test from 'ava'
import { decodeStream, decodeText, searchableText, TextFileError } from './text-file.ts'

const TEXT = 'name: Müller\r\n# 10 € 😀\n'

/** UTF-16 as PowerShell's `>` writes it, or with the other order of bytes. */
function utf16(text: string, isBigEndian = false): Buffer {
  const bytes = Buffer.from(`\uFEFF${text}`, 'utf16le')
  return isBigEndian ? bytes.swap16() : bytes
}

test('a text is the same in UTF-8 and UTF-16, with a byte-order mark or without', (t) => {
  for (const bytes of [Buffer.from(TEXT), Buffer.from(`\uFEFF${TEXT}`), utf16(TEXT), utf16(TEXT, true)])
    t.is(decodeText(bytes, 'x'), TEXT)
  t.is(decodeText(new Uint8Array(), 'x'), '')
  t.is(decodeText(Buffer.from('a\rb\r\nc'), 'x'), 'a\nb\r\nc')
  t.is(decodeText(utf16(''), 'x'), '')
})

async function streamed(bytes: Buffer, chunkBytes: number): Promise<string> {
  const chunks: Buffer[] = []
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes))
  return (await Array.fromAsync(decodeStream(Readable.from(chunks), 'a.yaml'))).join('')
}

test('a stream may be cut within a character', async (t) => {
  for (const bytes of [Buffer.from(`\uFEFF${TEXT}`), utf16(TEXT), utf16(TEXT, true)])
    for (const chunkBytes of [2, 3, 5]) t.is(await streamed(bytes, chunkBytes), TEXT)
})

for (const [what, bytes, line] of [
  ['Windows-1252', Buffer.from('a\nb\nname: Müller\n', 'latin1'), 3],
  ['Windows-1252 without a last line feed', Buffer.from('é', 'latin1'), 1],
  ['UTF-16 without a mark', Buffer.from('a\nb', 'utf16le'), 1],
  ['Cyrillic UTF-16 without a mark', Buffer.from('да\n', 'utf16le').swap16(), 1],
  ['UTF-16 that was cut', utf16('ab').subarray(0, 5), 1],
  ['UTF-16 to which a shell appended UTF-8', Buffer.concat([utf16('ab\n'), Buffer.from('abc')]), 2],
  ['UTF-8 to which PowerShell appended UTF-16', Buffer.concat([Buffer.from('ab\n'), Buffer.from('c', 'utf16le')]), 2],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 65, 0, 0, 0]), 1]
] as const) {
  test(`${what} is refused with its line`, async (t) => {
    const expected = { instanceOf: TextFileError, message: `a.yaml: line ${line} is not UTF-8 text` }
    t.regex(t.throws(() => decodeText(bytes, 'a.yaml'), expected)?.hint ?? '', /^save it as UTF-8/)
    await t.throwsAsync(streamed(bytes, 4), expected)
  })
}

test('a search finds ASCII in any encoding', (t) => {
  for (const bytes of [utf16(TEXT, true), Buffer.from(TEXT, 'utf16le'), Buffer.from(TEXT, 'latin1')])
    t.regex(searchableText(bytes), /^name: M.ller\r\n/)
})

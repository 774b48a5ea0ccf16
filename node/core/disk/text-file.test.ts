import test from 'ava'
import { decodeText, TextFileError } from './text-file.ts'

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

for (const [what, bytes, message] of [
  ['Windows-1252', Buffer.from('a\nb\nname: Müller\n', 'latin1'), /^a\.yaml, line 3: this is not UTF-8$/],
  ['Windows-1252 without a last line feed', Buffer.from('é', 'latin1'), /line 1: this is not UTF-8$/],
  ['UTF-16 without a mark', Buffer.from('a\nb', 'utf16le'), /line 1: found a NUL byte/],
  ['UTF-16 that was cut', utf16('ab').subarray(0, 5), /the file starts as UTF-16 but contains invalid UTF-16$/],
  [
    'UTF-16 to which a shell appended UTF-8',
    Buffer.concat([utf16('ab\n'), Buffer.from('abc')]),
    /contains invalid UTF-16$/
  ],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 65, 0, 0, 0]), /this is UTF-32$/]
] as const) {
  test(`${what} is refused as that`, (t) => {
    const error = t.throws(() => decodeText(bytes, 'a.yaml'), { instanceOf: TextFileError, message })
    t.regex(error?.hint ?? '', /^save it as UTF-8/)
  })
}

/**
 * Reads text files that people bring. They are UTF-8, or UTF-16 with a byte-order mark, as `>` of PowerShell writes it.
 * Everything else is refused: a guess would change letters without a word.
 */
import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { SwarmError } from '../../../protocol/errors.ts'

/** A file that is no text, or in another encoding. The message names the line, and `hint` says how to mend the file. */
export class TextFileError extends SwarmError<'ERR_TEXT_FILE'> {
  override readonly hint: string

  constructor(message: string, hint: string) {
    super('TextFileError', 'ERR_TEXT_FILE', message)
    this.hint = hint
  }
}

const AS_UTF8 = 'save it as UTF-8'

/** Reads a text file. @throws TextFileError, or the error of the file system */
export function readTextFile(file: string): string {
  return decodeText(readFileSync(file), file)
}

/**
 * The text of a file's bytes, without its byte-order mark. Line ends of old Macs become those of today.
 * @param name how messages call the file
 * @throws TextFileError
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const text = decoded(bytes, name)
  return text.includes('\r') ? text.replaceAll(/\r(?!\n)/g, '\n') : text
}

/** For searching a file whose real reader reports what is wrong with it. Empty if it cannot be read. */
export function peekText(file: string): string {
  try {
    return searchableText(readFileSync(file))
  } catch {
    return ''
  }
}

/** Keeps the ASCII of any encoding, and may replace other characters, which therefore must not reach a job. */
export function searchableText(bytes: Uint8Array): string {
  const encoding = wideEncodingOf(bytes)
  const text = new TextDecoder(isUtf16(encoding) ? encoding : 'utf-8').decode(bytes)
  return encoding === undefined ? text : text.replaceAll(/[\0\uFFFD]/g, '')
}

/** The first four bytes, in hex. */
const WIDE_ENCODINGS = [
  ['UTF-32', /^(fffe0000|0000feff)/],
  ['UTF-16LE', /^fffe/],
  ['UTF-16BE', /^feff/],
  ['UTF-16 without a byte-order mark', /^(((?!00)..00){2}|(00(?!00)..){2})/]
] as const

/** The encoding that the start of a file shows. Undefined for UTF-8, and for all others that contain ASCII. */
export function wideEncodingOf(bytes: Uint8Array): (typeof WIDE_ENCODINGS)[number][0] | undefined {
  const start = Buffer.from(bytes.subarray(0, 4)).toString('hex')
  return WIDE_ENCODINGS.find(([, pattern]) => pattern.test(start))?.[0]
}

export function isUtf16(encoding: string | undefined): encoding is 'UTF-16LE' | 'UTF-16BE' {
  return encoding === 'UTF-16LE' || encoding === 'UTF-16BE'
}

export function withoutUtf8Mark(bytes: Buffer): Buffer {
  return bytes.toString('hex', 0, 3) === 'efbbbf' ? bytes.subarray(3) : bytes
}

/** Converts the chunks of a large file from UTF-16. Those of UTF-8 pass unchecked. @throws TextFileError */
export async function* asUtf8(chunks: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  let decode: ReturnType<typeof utf16Decoder> | undefined
  let isFirst = true
  for await (const chunk of chunks) {
    const encoding = isFirst ? wideEncodingOf(chunk) : undefined
    isFirst = false
    if (isUtf16(encoding)) decode = utf16Decoder(encoding, name)
    else if (encoding !== undefined) throw new TextFileError(`${name}: this is ${encoding}`, AS_UTF8)
    yield decode === undefined ? chunk : Buffer.from(decode(chunk, true))
  }
  // Throws if the file ends within a character.
  decode?.(new Uint8Array())
}

function decoded(bytes: Uint8Array, name: string): string {
  const encoding = wideEncodingOf(bytes)
  if (encoding === 'UTF-32') throw new TextFileError(`${name}: this is UTF-32`, AS_UTF8)
  if (isUtf16(encoding)) return utf16Decoder(encoding, name)(bytes)
  // UTF-16 of plain letters is valid UTF-8 with a zero byte beside each letter.
  const zero = bytes.indexOf(0)
  if (zero !== -1)
    throw new TextFileError(
      `${name}, line ${lineAt(bytes, zero)}: found a NUL byte; the file is binary, or UTF-16 without a byte-order mark`,
      AS_UTF8
    )
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes)
  throw new TextFileError(
    `${name}, line ${firstInvalidLine(bytes)}: this is not UTF-8`,
    `${AS_UTF8}; for a file from Windows: iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW`
  )
}

function utf16Decoder(encoding: string, name: string): (bytes: Uint8Array, stream?: boolean) => string {
  const decoder = new TextDecoder(encoding, { fatal: true })
  return (bytes, stream = false) => {
    try {
      return decoder.decode(bytes, { stream })
    } catch {
      throw new TextFileError(`${name}: the file starts as UTF-16 but contains invalid UTF-16`, AS_UTF8)
    }
  }
}

/** The line of a byte, from 1. */
function lineAt(bytes: Uint8Array, place: number): number {
  let line = 1
  for (let at = bytes.indexOf(10); at !== -1 && at < place; at = bytes.indexOf(10, at + 1)) line++
  return line
}

/** A line feed is never a part of another letter in UTF-8, so each line can be checked by itself. */
function firstInvalidLine(bytes: Uint8Array): number {
  let line = 1
  let from = 0
  for (;;) {
    const end = bytes.indexOf(10, from)
    if (end === -1 || !isUtf8(bytes.subarray(from, end))) return line
    from = end + 1
    line++
  }
}

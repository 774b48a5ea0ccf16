/**
 * Reads user-supplied text files: UTF-8, or UTF-16 with a byte-order mark, which PowerShell's `>` writes. Other
 * encodings are rejected, because guessing could silently corrupt characters.
 */
import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { SwarmError } from '../../../protocol/errors.ts'

/**
 * A file that is binary or in an unsupported encoding. The message names the line, and `hint` says how to fix the file.
 */
export class TextFileError extends SwarmError<'ERR_TEXT_FILE'> {
  override readonly hint: string

  constructor(message: string, hint: string) {
    super('TextFileError', 'ERR_TEXT_FILE', message)
    this.hint = hint
  }
}

const SAVE_AS_UTF8_HINT = 'save it as UTF-8'

/** Reads a text file. @throws TextFileError, or the error of the file system */
export function readTextFile(file: string): string {
  return decodeText(readFileSync(file), file)
}

/**
 * Decodes a file's bytes, dropping the byte-order mark and converting classic Mac (CR) line endings to LF.
 * @param name the file's name in error messages
 * @throws TextFileError
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const text = decodeStrictly(bytes, name)
  return text.includes('\r') ? text.replaceAll(/\r(?!\n)/g, '\n') : text
}

/** Reads a file leniently, for searching. Returns '' on errors, which the file's real reader reports. */
export function peekText(file: string): string {
  try {
    return searchableText(readFileSync(file))
  } catch {
    return ''
  }
}

/**
 * Decodes lossily: ASCII is preserved in any encoding, but other characters may be replaced, so the result must not be
 * passed to a job.
 */
export function searchableText(bytes: Uint8Array): string {
  const encoding = wideEncodingOf(bytes)
  const text = new TextDecoder(isUtf16(encoding) ? encoding : 'utf-8').decode(bytes)
  return encoding === undefined ? text : text.replaceAll(/[\0\uFFFD]/g, '')
}

/** Patterns over a file's first four bytes, in hex. */
const WIDE_ENCODINGS = [
  ['UTF-32', /^(fffe0000|0000feff)/],
  ['UTF-16LE', /^fffe/],
  ['UTF-16BE', /^feff/],
  ['UTF-16 without a byte-order mark', /^(((?!00)..00){2}|(00(?!00)..){2})/]
] as const

/** Detects UTF-16 or UTF-32 from the start of a file. Undefined for UTF-8 and other ASCII-compatible encodings. */
export function wideEncodingOf(bytes: Uint8Array): (typeof WIDE_ENCODINGS)[number][0] | undefined {
  const start = Buffer.from(bytes.subarray(0, 4)).toString('hex')
  return WIDE_ENCODINGS.find(([, pattern]) => pattern.test(start))?.[0]
}

export function isUtf16(encoding: string | undefined): encoding is 'UTF-16LE' | 'UTF-16BE' {
  return encoding === 'UTF-16LE' || encoding === 'UTF-16BE'
}

export function withoutUtf8Bom(bytes: Buffer): Buffer {
  return bytes.toString('hex', 0, 3) === 'efbbbf' ? bytes.subarray(3) : bytes
}

/**
 * Transcodes a stream from UTF-16 to UTF-8. UTF-8 input passes through without validation.
 * @throws TextFileError
 */
export async function* asUtf8(chunks: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  let decode: ReturnType<typeof utf16Decoder> | undefined
  let isFirst = true
  for await (const chunk of chunks) {
    const encoding = isFirst ? wideEncodingOf(chunk) : undefined
    isFirst = false
    if (isUtf16(encoding)) decode = utf16Decoder(encoding, name)
    else if (encoding !== undefined) throw new TextFileError(`${name}: this is ${encoding}`, SAVE_AS_UTF8_HINT)
    yield decode === undefined ? chunk : Buffer.from(decode(chunk, true))
  }
  // Throws if the file ends within a character.
  decode?.(new Uint8Array())
}

function decodeStrictly(bytes: Uint8Array, name: string): string {
  const encoding = wideEncodingOf(bytes)
  if (encoding === 'UTF-32') throw new TextFileError(`${name}: this is UTF-32`, SAVE_AS_UTF8_HINT)
  if (isUtf16(encoding)) return utf16Decoder(encoding, name)(bytes)
  // ASCII text in UTF-16 is also valid UTF-8, with a NUL byte beside each character.
  const nulIndex = bytes.indexOf(0)
  if (nulIndex !== -1)
    throw new TextFileError(
      `${name}, line ${lineAt(bytes, nulIndex)}: found a NUL byte; the file is binary, or UTF-16 without a byte-order mark`,
      SAVE_AS_UTF8_HINT
    )
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes)
  throw new TextFileError(
    `${name}, line ${firstInvalidLine(bytes)}: this is not UTF-8`,
    `${SAVE_AS_UTF8_HINT}; for a file from Windows: iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW`
  )
}

function utf16Decoder(encoding: string, name: string): (bytes: Uint8Array, stream?: boolean) => string {
  const decoder = new TextDecoder(encoding, { fatal: true })
  return (bytes, stream = false) => {
    try {
      return decoder.decode(bytes, { stream })
    } catch {
      throw new TextFileError(`${name}: the file starts as UTF-16 but contains invalid UTF-16`, SAVE_AS_UTF8_HINT)
    }
  }
}

/** The 1-based line number of a byte offset. */
function lineAt(bytes: Uint8Array, offset: number): number {
  let line = 1
  for (let at = bytes.indexOf(10); at !== -1 && at < offset; at = bytes.indexOf(10, at + 1)) line++
  return line
}

/** In UTF-8 a line feed byte is never part of another character, so each line can be validated separately. */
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

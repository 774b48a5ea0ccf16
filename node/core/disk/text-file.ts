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

function decoded(bytes: Uint8Array, name: string): string {
  const [first, second, third, fourth] = bytes
  if (first === 0xff && second === 0xfe && third === 0 && fourth === 0)
    throw new TextFileError(`${name}: this is UTF-32`, AS_UTF8)
  if (first === 0xff && second === 0xfe) return decodeUtf16(bytes, 'utf-16le', name)
  if (first === 0xfe && second === 0xff) return decodeUtf16(bytes, 'utf-16be', name)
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

function decodeUtf16(bytes: Uint8Array, encoding: string, name: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new TextFileError(`${name}: the file starts as UTF-16 but contains invalid UTF-16`, AS_UTF8)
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
  let [line, from] = [1, 0]
  for (;;) {
    const end = bytes.indexOf(10, from)
    if (end === -1 || !isUtf8(bytes.subarray(from, end))) return line
    from = end + 1
    line++
  }
}

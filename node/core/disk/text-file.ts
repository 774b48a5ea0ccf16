/**
 * Turns the bytes of users' files into text. As in the WHATWG standard, a byte-order mark selects UTF-16, which
 * PowerShell's `>` writes, and everything else is UTF-8. Nothing is guessed, because that could corrupt characters.
 */
import { readFileSync } from 'node:fs'
import { getBOMEncoding, legacyHookDecode, TextDecoder } from '@exodus/bytes/encoding-lite.js'
import { SwarmError } from '../../../protocol/errors.ts'

/** A file that is binary, or in an unsupported encoding. */
export class TextFileError extends SwarmError<'ERR_TEXT_FILE'> {
  override readonly hint: string = 'save it as UTF-8, without NUL bytes; in Excel, choose "CSV UTF-8"'
  /** The message without the file's name. */
  readonly problem: string
  readonly line: number

  constructor(name: string, line: number) {
    const problem = `line ${line} is not UTF-8 text`
    super('TextFileError', 'ERR_TEXT_FILE', `${name}: ${problem}`)
    this.problem = problem
    this.line = line
  }
}

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** @param start the first bytes of a file */
export function encodingOf(start: Uint8Array): Encoding {
  return getBOMEncoding(start) ?? 'utf-8'
}

/**
 * Returns a function that decodes a file's chunks in order, without the byte-order mark. It throws `TextFileError` for
 * invalid bytes, and for NUL: UTF-16 without a mark is often valid UTF-8, with a NUL beside each ASCII character.
 */
function chunkDecoder(name: string): (chunk: Uint8Array, isLast: boolean) => string {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let line = 1
  return (chunk, isLast) => {
    decoder ??= new TextDecoder(encodingOf(chunk), { fatal: true })
    let text: string
    try {
      text = decoder.decode(chunk, { stream: !isLast })
    } catch {
      // The chunk may start within a character.
      const replaced = new TextDecoder(decoder.encoding).decode(chunk).replace(/^\uFFFD+/, '')
      const invalidIndex = Math.max(0, replaced.search(/[\0\uFFFD]/))
      throw new TextFileError(name, line + lineBreaksIn(replaced.slice(0, invalidIndex)))
    }
    refuseNul(text, name, line)
    if (!isLast) line += lineBreaksIn(text)
    return text
  }
}

/** @param line the line on which `text` starts @throws TextFileError */
export function refuseNul(text: string, name: string, line = 1): void {
  const nulIndex = text.indexOf('\0')
  if (nulIndex !== -1) throw new TextFileError(name, line + lineBreaksIn(text.slice(0, nulIndex)))
}

/** Reads a text file. @throws TextFileError, or the error of the file system */
export function readTextFile(file: string): string {
  return decodeText(readFileSync(file), file)
}

/**
 * Decodes a whole file, and converts classic Mac (CR) line endings to LF.
 * @param name the file's name in error messages
 * @throws TextFileError
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  return chunkDecoder(name)(bytes, true).replaceAll(/\r(?!\n)/g, '\n')
}

/** Decodes a file of any size. @throws TextFileError */
export async function* decodeStream(chunks: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<string> {
  const decode = chunkDecoder(name)
  for await (const chunk of chunks) yield decode(chunk, false)
  // Throws if the file ends within a character.
  decode(new Uint8Array(), true)
}

/** Replaces invalid bytes with U+FFFD, so the result must not be passed to a job. */
export function lossyText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes)
}

/** Like `lossyText`, but without NUL, so that ASCII is found in any encoding. */
export function searchableText(bytes: Uint8Array): string {
  return lossyText(bytes).replaceAll('\0', '')
}

/** Reads a file for searching. Returns '' on errors, which the file's real reader reports. */
export function peekText(file: string): string {
  try {
    return searchableText(readFileSync(file))
  } catch {
    return ''
  }
}

export function lineBreaksIn(text: string): number {
  let count = 0
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++
  return count
}

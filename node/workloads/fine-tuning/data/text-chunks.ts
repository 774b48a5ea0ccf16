/**
 * Streams a file's text. Encodings other than UTF-8 and UTF-16 are rejected, because a wrong guess would corrupt
 * characters.
 */
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { isUtf16, wideEncodingOf } from '../../../core/disk/text-file.ts'
import { ExamplesError } from './errors.ts'

const UTF8_HINT = 'save it as UTF-8; in Excel, choose "CSV UTF-8"'

/** @throws ExamplesError */
export async function* textChunks(path: string, isGzipped: boolean): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined
  let line = 1
  for await (const bytes of isGzipped ? gunzipped(path) : (createReadStream(path) as AsyncIterable<Buffer>)) {
    decoder ??= decoderFor(bytes)
    const text = decode(decoder, bytes, line)
    const nulIndex = text.indexOf('\0')
    if (nulIndex !== -1)
      throw new ExamplesError(
        `line ${line + lineBreaksIn(text.slice(0, nulIndex))} has a NUL byte, which text cannot have`,
        'remove it, or save the examples as JSONL, JSON, CSV or Parquet'
      )
    line += lineBreaksIn(text)
    yield text
  }
  if (decoder !== undefined) decode(decoder, undefined, line)
}

export function lineBreaksIn(text: string): number {
  let count = 0
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++
  return count
}

async function* gunzipped(path: string): AsyncGenerator<Buffer> {
  try {
    yield* pipeline(createReadStream(path), createGunzip(), () => {})
  } catch (error) {
    throw new ExamplesError(`this gzip file is damaged: ${(error as Error).message}`, 'download or compress it again')
  }
}

function decoderFor(start: Buffer): TextDecoder {
  const encoding = wideEncodingOf(start)
  if (encoding !== undefined && !isUtf16(encoding)) throw new ExamplesError(`this is ${encoding}`, UTF8_HINT)
  return new TextDecoder(encoding ?? 'utf-8', { fatal: true })
}

/** @param bytes undefined at the end of the file @param line the line in which the bytes start */
function decode(decoder: TextDecoder, bytes: Buffer | undefined, line: number): string {
  try {
    return decoder.decode(bytes, { stream: bytes !== undefined })
  } catch {
    // The chunk may start within a character.
    const replaced = new TextDecoder(decoder.encoding).decode(bytes).replace(/^\uFFFD+/, '')
    const validPrefix = replaced.slice(0, Math.max(0, replaced.indexOf('\uFFFD')))
    throw new ExamplesError(
      `line ${line + lineBreaksIn(validPrefix)} is not ${decoder.encoding.toUpperCase()} text`,
      UTF8_HINT
    )
  }
}

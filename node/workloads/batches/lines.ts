/** Streams the lines of a file of any size. */
import { createReadStream } from 'node:fs'
import { decodeStream } from '../../core/disk/text-file.ts'

const CHUNK_BYTES = 256 * 1024
const NEWLINE = 0x0a

export interface Line {
  /** The line number, starting at 1. */
  number: number
  /** Undefined if the line exceeds the size limit. */
  bytes: Buffer | undefined
  /** The byte offset of the next line. */
  end: number
  /** Whether it ends with a newline. Only a file's last line may not. */
  isWhole: boolean
}

/** Yields all lines, including empty ones. */
export function linesOf(path: string, maxBytes: number): AsyncGenerator<Line> {
  return splitLines(readChunks(path), maxBytes)
}

/** Yields the lines of a user's file, as UTF-8. @throws TextFileError */
export async function* textLinesOf(path: string, maxBytes: number): AsyncGenerator<Line> {
  async function* chunks(): AsyncGenerator<Buffer> {
    for await (const text of decodeStream(readChunks(path), 'The input file')) yield Buffer.from(text)
  }
  // Trimming also removes the byte-order marks of files that were concatenated.
  for await (const line of splitLines(chunks(), maxBytes))
    yield { ...line, bytes: line.bytes && Buffer.from(line.bytes.toString().trimStart()) }
}

async function* readChunks(path: string): AsyncGenerator<Buffer> {
  yield* createReadStream(path, { highWaterMark: CHUNK_BYTES })
}

async function* splitLines(chunks: AsyncIterable<Buffer>, maxBytes: number): AsyncGenerator<Line> {
  let parts: Buffer[] = []
  let number = 1
  let size = 0
  let end = 0
  const add = (part: Buffer): void => {
    size += part.length
    end += part.length
    if (size <= maxBytes) parts.push(part)
    else parts = []
  }
  const finishLine = (isWhole: boolean): Line => {
    const bytes = size > maxBytes ? undefined : Buffer.concat(parts, size)
    const line = { number, bytes, end, isWhole }
    number += 1
    size = 0
    parts = []
    return line
  }
  for await (const chunk of chunks) {
    let from = 0
    for (let newlineIndex = chunk.indexOf(NEWLINE); newlineIndex >= 0; newlineIndex = chunk.indexOf(NEWLINE, from)) {
      add(chunk.subarray(from, newlineIndex))
      end += 1
      yield finishLine(true)
      from = newlineIndex + 1
    }
    add(chunk.subarray(from))
  }
  if (size > 0) yield finishLine(false)
}

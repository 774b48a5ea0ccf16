/** Reads the lines of a file one after the other, however large it is. */
import { createReadStream } from 'node:fs'
import { asUtf8, withoutUtf8Mark } from '../../core/disk/text-file.ts'

const PIECE_BYTES = 256 * 1024
const NEWLINE = 0x0a

export interface Line {
  /** The first one is 1. */
  number: number
  /** Undefined if it is longer than allowed. */
  bytes: Buffer | undefined
  /** Where the next line begins. */
  end: number
  /** Whether a newline ends it. Only the last one of a file may have none. */
  isWhole: boolean
}

/** Yields all lines, also empty ones. */
export function linesOf(path: string, maxBytes: number): AsyncGenerator<Line> {
  return split(piecesOf(path), maxBytes)
}

/** The lines of a user's file, converted from UTF-16. Files that were concatenated have several marks. @throws TextFileError */
export async function* textLinesOf(path: string, maxBytes: number): AsyncGenerator<Line> {
  for await (const line of split(asUtf8(piecesOf(path), 'The input file'), maxBytes))
    yield { ...line, bytes: line.bytes && withoutUtf8Mark(line.bytes) }
}

async function* piecesOf(path: string): AsyncGenerator<Buffer> {
  yield* createReadStream(path, { highWaterMark: PIECE_BYTES })
}

async function* split(pieces: AsyncIterable<Buffer>, maxBytes: number): AsyncGenerator<Line> {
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
  const take = (isWhole: boolean): Line => {
    const bytes = size > maxBytes ? undefined : Buffer.concat(parts, size)
    const line = { number, bytes, end, isWhole }
    number += 1
    size = 0
    parts = []
    return line
  }
  for await (const piece of pieces) {
    let from = 0
    for (let at = piece.indexOf(NEWLINE); at >= 0; at = piece.indexOf(NEWLINE, from)) {
      add(piece.subarray(from, at))
      end += 1
      yield take(true)
      from = at + 1
    }
    add(piece.subarray(from))
  }
  if (size > 0) yield take(false)
}

/** Finds where the last lines of a requester's log begin, by reading it backwards. */
import { open } from 'node:fs/promises'
import { unmarkedSize } from './log-marks.ts'
import { segmentsOf } from './log-segments.ts'
import { CHUNK_BYTES, readChunk } from './sparse-log.ts'

const NEWLINE = 0x0a

export interface LogPosition {
  /** In the stored log. */
  offset: number
  /** The same position for a reader, whose offsets may exclude stream markers. */
  shownOffset: number
}

export const LOG_START: LogPosition = { offset: 0, shownOffset: 0 }

/** The position that is followed by `count` complete lines, and by the unfinished one if there is any. */
export async function tailStart(file: string, count: number, hidesMarks: boolean): Promise<LogPosition> {
  let linesLeft = count
  try {
    for (const segment of (await segmentsOf(file)).toReversed()) {
      for await (const lineStarts of lineStartsBackwards(segment.path)) {
        const position = lineStarts[linesLeft]
        linesLeft -= lineStarts.length
        if (position === undefined) continue
        const offset = segment.offset + position
        if (!hidesMarks) return { offset, shownOffset: offset }
        return { offset, shownOffset: segment.unmarkedOffset + (await unmarkedSize(segment.path, position)) }
      }
    }
  } catch (error) {
    // The job has no log yet, or the log's oldest segment was deleted just now.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
  return LOG_START
}

/** The positions after each line break of a file, the last one first, in a list for each chunk. */
async function* lineStartsBackwards(path: string): AsyncGenerator<number[]> {
  await using handle = await open(path, 'r')
  for (let end = (await handle.stat()).size; end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES)
    const bytes = await readChunk(handle, start, end - start)
    const lineStarts: number[] = []
    for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) lineStarts.push(start + at + 1)
    yield lineStarts.reverse()
  }
}

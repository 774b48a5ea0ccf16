/** Reads byte ranges of files. */
import { type FileHandle, open } from 'node:fs/promises'

export interface Range {
  /** The byte offset. */
  at: number
  length: number
}

export interface RangeReader extends AsyncDisposable {
  read: (range: Range) => Promise<Buffer>
}

export function* piecesOf({ at, length }: Range, pieceBytes: number): Generator<Range> {
  for (let done = 0; done < length; done += pieceBytes)
    yield { at: at + done, length: Math.min(pieceBytes, length - done) }
}

/** A short read is padded with zeros, so the caller must verify a digest. */
export async function readRange(handle: FileHandle, { at, length }: Range): Promise<Buffer> {
  return (await handle.read(Buffer.alloc(length), 0, length, at)).buffer
}

export async function openRanges(file: string): Promise<RangeReader> {
  const handle = await open(file)
  return {
    read: async (range) => await readRange(handle, range),
    [Symbol.asyncDispose]: async () => await handle.close()
  }
}

/** Hashes and writes the bytes of files. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'

/** An open file, such as a `FileHandle`. */
export interface ReadableFile {
  read(into: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesRead: number }>
}

interface WritableFile {
  write(bytes: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesWritten: number }>
}

/** The SHA-256 of a whole file. */
export async function digestOfFile(file: string | Buffer, signal?: AbortSignal): Promise<Digest> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(file, { highWaterMark: 1 << 20, signal }), hash)
  return hash.digest('hex')
}

/** Writes all bytes, continuing after partial writes. */
export async function writeAll(handle: WritableFile, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length; )
    done += (await handle.write(bytes, done, bytes.length - done, position + done)).bytesWritten
}

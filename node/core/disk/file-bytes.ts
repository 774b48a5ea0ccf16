/** Hashes and writes the bytes of files. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'

/** The SHA-256 of a whole file. */
export async function digestOfFile(file: string | Buffer, signal?: AbortSignal): Promise<Digest> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(file, { highWaterMark: 1 << 20, signal }), hash)
  return hash.digest('hex')
}

/** Writes all bytes, continuing after partial writes. */
export async function writeAll(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length; )
    done += (await handle.write(bytes, done, bytes.length - done, position + done)).bytesWritten
}

/** Writes and hashes an object that is arriving, within the space that is reserved for it. */
import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import { diskSpace, reserveMibOf } from '../../core/disk/disk-space.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { JobApiRefusal } from '../job-api/route.ts'

/** Smaller objects fill no disk. */
const SMALL_BYTES = 16 * 1024 * 1024

/**
 * Rejects with `JobApiRefusal` 507 if an object would take space that programs need. One that saves a checkpoint soon writes
 * another of the same size. If the disk gets full, its lease is ended (`work/disk-watch.ts`).
 */
export async function spareDisk(dir: string, sizeBytes: number, spaceOf = diskSpace): Promise<void> {
  if (sizeBytes < SMALL_BYTES) return
  const space = await spaceOf(dir)
  if ((2 * sizeBytes) / 2 ** 20 + reserveMibOf(space) > space.freeMib)
    throw new JobApiRefusal(507, `the disk of this provider has only ${Math.floor(space.freeMib)} MiB left`)
}

/**
 * Writes a body to a new file. Rejects with `JobApiRefusal`: 400 if the body ends early, 503 if `closing` aborts, which also
 * destroys the body.
 * @param claim called before each write with the size so far. Throws if there is no space for that
 */
export async function writeBody(
  body: Readable,
  file: string,
  claim: (sizeBytes: number) => void,
  closing: AbortSignal
): Promise<{ sha256: string; sizeBytes: number }> {
  const hash = createHash('sha256')
  const handle = await open(file, 'wx', 0o600)
  let sizeBytes = 0
  try {
    for await (const chunk of chunksOf(body, closing)) {
      sizeBytes += chunk.length
      claim(sizeBytes)
      hash.update(chunk)
      await handle.appendFile(chunk)
    }
    await handle.datasync()
  } finally {
    await handle.close()
  }
  return { sha256: hash.digest('hex'), sizeBytes }
}

/** The refusal of a closed storage. A later attempt opens it anew. */
export function storageClosed(): JobApiRefusal {
  return new JobApiRefusal(503, 'the storage is closed: this attempt of the job is over')
}

/**
 * Gives the chunks of a body. Throws if the body ends early: half a file is no object. The body is not destroyed when
 * the loop ends, since a refusal has to be sent on the same connection. Only when `closing` aborts, nobody waits for a sender
 * that is silent.
 */
async function* chunksOf(body: Readable, closing: AbortSignal): AsyncGenerator<Buffer> {
  const pieces = body.iterator({ destroyOnReturn: false }) as AsyncIterableIterator<Buffer>
  try {
    for (;;) {
      const piece = await unlessAborted(pieces.next(), closing)
      if (piece.done === true) return
      yield piece.value
    }
  } catch {
    if (!closing.aborted) throw new JobApiRefusal(400, 'the request body is incomplete')
    body.on('error', () => {}).destroy(storageClosed())
    throw storageClosed()
  } finally {
    if (!closing.aborted) await pieces.return?.()
  }
}

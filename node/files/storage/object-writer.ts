/** Writes and hashes an object that is uploaded to a job's checkpoint storage, within the space reserved for it. */
import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import { diskSpace, reserveMibOf } from '../../core/disk/disk-space.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { JobApiRefusal } from '../job-api/route.ts'

/** Smaller objects skip the free space check. */
const MIN_CHECKED_BYTES = 16 * 1024 * 1024

/**
 * Rejects with `JobApiRefusal` 507 if an object would use disk space that programs need. It requires twice the size,
 * because a program that saves a checkpoint soon writes another. If the disk fills up, the lease is ended
 * (`work/disk-watch.ts`).
 */
export async function checkDiskHeadroom(dir: string, sizeBytes: number, spaceOf = diskSpace): Promise<void> {
  if (sizeBytes < MIN_CHECKED_BYTES) return
  const space = await spaceOf(dir)
  if ((2 * sizeBytes) / 2 ** 20 + reserveMibOf(space) > space.freeMib)
    throw new JobApiRefusal(507, `the disk of this provider has only ${Math.floor(space.freeMib)} MiB left`)
}

/**
 * Writes a body to a new file. Rejects with `JobApiRefusal`: 400 if the body ends early, 503 if `closing` aborts, which
 * also destroys the body.
 * @param reserve called before each write with the size so far. Throws if there is not enough space
 */
export async function writeBody(
  body: Readable,
  file: string,
  reserve: (sizeBytes: number) => void,
  closing: AbortSignal
): Promise<{ sha256: string; sizeBytes: number }> {
  const hash = createHash('sha256')
  const handle = await open(file, 'wx', 0o600)
  let sizeBytes = 0
  try {
    for await (const chunk of chunksOf(body, closing)) {
      sizeBytes += chunk.length
      reserve(sizeBytes)
      hash.update(chunk)
      await handle.appendFile(chunk)
    }
    await handle.datasync()
  } finally {
    await handle.close()
  }
  return { sha256: hash.digest('hex'), sizeBytes }
}

/** The error for a closed storage. A later attempt reopens it. */
export function storageClosed(): JobApiRefusal {
  return new JobApiRefusal(503, 'the storage is closed: this attempt of the job is over')
}

/**
 * Yields the chunks of a body, and throws if it is truncated. The body is not destroyed when the loop ends, because an
 * error response must be sent on the same connection. It is destroyed only if `closing` aborts, so that closing does
 * not wait for a stalled sender.
 */
async function* chunksOf(body: Readable, closing: AbortSignal): AsyncGenerator<Buffer> {
  const iterator = body.iterator({ destroyOnReturn: false }) as AsyncIterableIterator<Buffer>
  try {
    for (;;) {
      const next = await unlessAborted(iterator.next(), closing)
      if (next.done === true) return
      yield next.value
    }
  } catch {
    if (!closing.aborted) throw new JobApiRefusal(400, 'the request body is incomplete')
    body.on('error', () => {}).destroy(storageClosed())
    throw storageClosed()
  } finally {
    if (!closing.aborted) await iterator.return?.()
  }
}

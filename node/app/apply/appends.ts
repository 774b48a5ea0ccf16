/** A job that only added to the end of a file. Its rows go into the existing file, after whatever else has arrived. */
import { createHash } from 'node:crypto'
import fs, { type Stats } from 'node:fs'
import { pacer } from '../../core/disk/file-calls.ts'
import { headerBytesOf } from '../../files/tree/header.ts'
import { isExecutable, openFile, stampOf, statOf } from '../../files/tree/disk.ts'
import { type Sent, sizeOf } from './baseline.ts'
import type { Change } from './journal.ts'
import type { Append, Range } from './plan.ts'
import { Skipped } from './steps.ts'

const CHUNK_BYTES = 1 << 20

class OpenFile implements Disposable {
  readonly fd: number

  constructor(path: string, flags?: number) {
    this.fd = openFile(path, flags).fd
  }

  get info(): Stats {
    return fs.fstatSync(this.fd)
  }

  /** Shorter if the file ends before the range does. */
  async *chunks({ at, end }: Range): AsyncGenerator<Buffer> {
    const pause = pacer()
    for (; at < end; at += CHUNK_BYTES) {
      yield this.read(at, Math.min(CHUNK_BYTES, end - at))
      await pause()
    }
  }

  read(at: number, length: number): Buffer {
    const buffer = Buffer.allocUnsafe(length)
    return buffer.subarray(0, fs.readSync(this.fd, buffer, 0, length, at))
  }

  async digestOf(range: Range): Promise<string> {
    const digest = createHash('sha256')
    for await (const chunk of this.chunks(range)) digest.update(chunk)
    return digest.digest('hex')
  }

  /** Whether this file has a range of the other at `at`. It stops at the first difference. */
  async has(at: number, other: OpenFile, range: Range): Promise<boolean> {
    for await (const chunk of other.chunks(range)) {
      if (!chunk.equals(this.read(at, chunk.length))) return false
      at += chunk.length
    }
    return true
  }

  [Symbol.dispose](): void {
    fs.closeSync(this.fd)
  }
}

/**
 * Undefined unless the sent version is not empty, and both the job's version and the present one begin with it. Of a
 * large file, no digest was recorded, so a beginning that these two share counts as the sent one.
 * @param applied what this job has already changed at this path
 */
export async function findAppend(
  { path, from }: { path: string; from: string },
  sent: Sent,
  applied: Change | undefined
): Promise<Append | undefined> {
  const start = { at: 0, end: sizeOf(sent) }
  const range = { at: start.end, end: statOf(from)?.size ?? 0 }
  if (start.end === 0 || range.end <= range.at) return undefined
  using returned = new OpenFile(from)
  using present = new OpenFile(path)
  // The file's other names may be ones that no job may write.
  if (present.info.nlink > 1) return undefined
  if (isExecutable(returned.info.mode) !== isExecutable(present.info.mode)) return undefined
  const sharedBytes = sent.isInherited === true ? headerBytesOf(from, start.end) : start.end
  if (!(await present.has(0, returned, { at: 0, end: sharedBytes }))) return undefined
  if (sent.version?.endsWith(await returned.digestOf(start)) === false) return undefined
  const append = { range, sharedBytes, digest: await returned.digestOf(range), arrivedBytes: 0 }
  if (applied === undefined) return append
  if (applied.appended === undefined) return undefined
  // An interrupted apply, and that of the job's backup, have left the first of these bytes at the file's end.
  const { at } = applied.appended
  const arrivedBytes = Math.min(present.info.size - at, range.end - range.at)
  if (arrivedBytes < 0) return append
  const isThere = await present.has(at, returned, { at: range.at, end: range.at + arrivedBytes })
  return isThere ? { ...append, arrivedBytes } : undefined
}

/**
 * Adds what has not arrived yet, and resolves with where the job's bytes are. The caller syncs the file.
 * @param stamp that of the file when the append was found
 * @throws Skipped if the file no longer begins as it did
 */
export async function writeAppend(
  { path, from }: { path: string; from: string },
  { range, sharedBytes, arrivedBytes }: Append,
  stamp: string
): Promise<Range> {
  using returned = new OpenFile(from)
  using present = new OpenFile(path, fs.constants.O_RDWR | fs.constants.O_APPEND)
  // The user's script may go on writing its log.
  const isAsPlanned = stampOf(present.info) === stamp
  if (!isAsPlanned && (arrivedBytes > 0 || !(await present.has(0, returned, { at: 0, end: sharedBytes }))))
    throw new Skipped('changed')
  const { size } = present.info
  let writtenBytes = 0
  try {
    for await (const chunk of returned.chunks({ at: range.at + arrivedBytes, end: range.end })) {
      fs.writeFileSync(present.fd, chunk)
      writtenBytes += chunk.length
    }
  } catch (error) {
    fs.ftruncateSync(present.fd, size)
    throw error
  }
  return { at: size - arrivedBytes, end: size + writtenBytes }
}

/** Takes the bytes back if the file still ends with them, and resolves with whether it does. */
export async function undoAppend({ path, after }: Change, appended: Range, isDryRun: boolean): Promise<boolean> {
  using present = new OpenFile(path, fs.constants.O_RDWR)
  if ((await present.digestOf(appended)) !== after || present.info.size !== appended.end) return false
  if (isDryRun) return true
  fs.ftruncateSync(present.fd, appended.at)
  fs.fsyncSync(present.fd)
  return true
}

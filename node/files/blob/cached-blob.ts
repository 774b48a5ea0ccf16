/**
 * One blob in the cache. It can be read and served while it is being fetched. The `have` file records which chunks have
 * arrived, and the machine's boot ID. Written data survives a process exit but not a machine crash, so chunks are
 * verified again only after a reboot.
 */
import { randomUUID } from 'node:crypto'
import {
  chmodSync,
  closeSync,
  constants,
  ftruncateSync,
  futimesSync,
  linkSync,
  openSync,
  type Stats,
  statSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { copyFile, mkdir, readFile, realpath, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join, normalize } from 'node:path'
import { createAdaptiveFileCall, createAdaptiveRun } from '../../core/disk/file-calls.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { asDiskError, isSmall, OpenFile, readExactly, sha256 } from './file-io.ts'
import type { ChunkTarget, ServedBlob } from './source.ts'
import { type Attributes, type Chunk, type Manifest, secondsOf } from './manifest.ts'
import { Queue } from '../../core/queues.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { digestOfFile, writeAll } from '../../core/disk/file-bytes.ts'

/** How often the arrived chunks are recorded. After a crash at most this much is fetched again. */
const SAVE_INTERVAL_MS = 1_000
/** The length of the boot ID at the start of the `have` file. */
const BOOT_ID_BYTES = 40
/**
 * Appended to the boot ID. A record without it may list a truncated object (a file from an object store, which has no
 * digest) as complete. It is treated as if from another boot: chunks with digests are verified, and objects are
 * downloaded again.
 */
const RECORD_VERSION = '/2'
/**
 * The overhead charged for each file. ext4 has one inode per 16 KiB by default, so a cache that stays within its share
 * of the disk's bytes also stays within the same share of its inodes.
 */
export const FILE_OVERHEAD_BYTES: number = 16 * 1024
/** The inodes that every blob needs: two folders, `manifest` and `have`. */
const FIXED_INODES = 4
/** A directory of hard links under the files' names, which a lease has left for the next. */
const TREE_FOLDER = 'tree'

const adaptiveRun = createAdaptiveRun()

/** Bytes that a blob takes on the disk once it is complete. */
export function diskBytesOf({ sizeBytes, bytes, files }: Manifest): number {
  return sizeBytes + bytes.length + (files.length + FIXED_INODES) * FILE_OVERHEAD_BYTES
}

/** Created by `BlobCache.hold`. */
export class CachedBlob implements ServedBlob, ChunkTarget {
  /** The chunks that are on disk. */
  readonly have: Bitfield
  /** The blob's manifest. */
  readonly sealed: Manifest
  #folder: string
  #timer: NodeJS.Timeout | undefined
  #saving = new Queue()
  /** Whether chunks have arrived since the last save. */
  #isUnsaved = false
  #isClosed = false
  /** Writes in progress, mapped to their chunk index. */
  #writing = new Map<Promise<void>, number>()
  /** One promise per open file handle, resolved when it closes. */
  #inUse = new Set<Promise<void>>()

  private constructor(folder: string, manifest: Manifest, have: Bitfield) {
    this.#folder = normalize(folder)
    this.sealed = manifest
    this.have = have
  }

  /** Creates a blob. The manifest is written last, since a folder without one is deleted when the cache is opened. */
  static async create(folder: string, manifest: Manifest): Promise<CachedBlob> {
    await rm(folder, { recursive: true, force: true })
    await mkdir(join(folder, 'files'), { recursive: true, mode: 0o700 })
    const blob = new CachedBlob(folder, manifest, new Bitfield(manifest.chunks.length))
    for (const [index, { chunkCount }] of manifest.files.entries()) {
      if (chunkCount === 0) await writeFile(blob.filePath(index), '', { mode: 0o644 })
    }
    await replaceFile(join(folder, 'manifest'), manifest.bytes).catch(asDiskError)
    return blob
  }

  /** Opens a blob with the chunks that were recorded. */
  static async load(folder: string, manifest: Manifest): Promise<CachedBlob> {
    const saved = await readFile(join(folder, 'have')).catch(() => new Uint8Array(BOOT_ID_BYTES))
    const recorded = new Bitfield(manifest.chunks.length, saved.subarray(BOOT_ID_BYTES))
    const blob = new CachedBlob(folder, manifest, recorded)
    if (await isFromCurrentBoot(saved)) return blob
    // Its links were never synced.
    await rm(join(folder, TREE_FOLDER), { recursive: true, force: true })
    const verified = new CachedBlob(folder, manifest, await blob.#findIntactChunks())
    await verified.save()
    return verified
  }

  /** Whether the recorded chunks can be trusted without verifying them. */
  static async isTrusted(folder: string): Promise<boolean> {
    const saved = await readFile(join(folder, 'have')).catch(() => undefined)
    return saved !== undefined && (await isFromCurrentBoot(saved))
  }

  /** Forgets the missing or damaged chunks, so that they are fetched again. */
  async verify(): Promise<void> {
    const complete = new Set([...this.sealed.files.keys()].filter((file) => this.hasFile(file)))
    // An incomplete file without chunk digests is verified when its last chunk arrives.
    const checked = this.sealed.chunks.filter(({ index, file, sha256: digest }) =>
      digest === '' ? complete.has(file) : this.have.has(index)
    )
    const intactChunks = await this.#findIntactChunks()
    if (this.#isClosed) return
    for (const { index } of checked) if (!intactChunks.has(index)) this.have.unset(index)
    await this.save()
  }

  /** Returns the chunks that are intact on disk. */
  async #findIntactChunks(): Promise<Bitfield> {
    const intactChunks = new Bitfield(this.have.length)
    for (const [file, { firstChunk, chunkCount, sha256: fileDigest }] of this.sealed.files.entries()) {
      if (fileDigest === undefined || !this.hasFile(file) || !(await this.#matchesDigest(file).catch(() => false)))
        continue
      for (let index = firstChunk; index < firstChunk + chunkCount; index++) intactChunks.set(index)
    }
    for (const { index, sha256: digest } of this.sealed.chunks) {
      if (digest === '') continue
      const bytes = await this.read(index).catch(() => undefined)
      if (bytes !== undefined && (await sha256(bytes)) === digest) intactChunks.set(index)
    }
    return intactChunks
  }

  manifest(): Promise<Manifest> {
    return Promise.resolve(this.sealed)
  }

  bitfield(): Bitfield {
    return this.have
  }

  /** Path of a file, which has holes until it is complete. Only for reading. */
  filePath(file: number): string {
    return `${this.#folder}/files/${file}`
  }

  /** Whether a file is complete. */
  hasFile(file: number): boolean {
    const { firstChunk, chunkCount } = this.sealed.files[file]!
    return this.have.hasAll(firstChunk, chunkCount)
  }

  /**
   * Hard-links a complete file to `to`, or copies it if that is on another file system. The destination must not be
   * written to. Rejects with `disk-full` or the file system's error.
   */
  async linkFile(file: number, to: string): Promise<void> {
    await mkdir(dirname(to), { recursive: true })
    await linkOrCopy(this.filePath(file), to).catch(asDiskError)
  }

  /**
   * Hard-links a file to `to` before it is complete. The file is extended to its full size, with holes for missing
   * chunks. Throws if a hard link is not possible.
   */
  linkEarly(file: number, to: string): void {
    const path = this.filePath(file)
    const { sizeBytes } = this.sealed.files[file]!
    const stats = statSync(path, { throwIfNoEntry: false })
    // A gate (`privileged/mounts/gate.py`) blocks access to files that are still downloading. It may already apply to a
    // file that has its full size, so this thread must not open such a file.
    if (stats?.size !== sizeBytes) {
      const handle = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o644)
      ftruncateSync(handle, sizeBytes)
      closeSync(handle)
    }
    this.setAttributes(file, path, stats?.size === sizeBytes ? stats : undefined)
    linkSync(path, to)
  }

  /** Stores a directory that links to all files, for `takeTree`. It stays where it is if the blob has one already. */
  async keepTree(from: string): Promise<void> {
    if (this.have.isFull) await rename(from, join(this.#folder, TREE_FOLDER)).catch(() => {})
  }

  /** Moves the directory of `keepTree` to `to`. Resolves with whether there was one. */
  async takeTree(to: string): Promise<boolean> {
    if (!this.have.isFull) return false
    return await rename(join(this.#folder, TREE_FOLDER), to).then(
      () => true,
      () => false
    )
  }

  /** Gives a file, or a copy of it, the time and the executable bit of the manifest. @param now what it has already */
  setAttributes(file: number, path = this.filePath(file), now?: Stats): void {
    const attributes = this.sealed.files[file]!
    const { mtimeUs } = attributes
    if (((now?.mode ?? 0) & 0o777) !== modeOf(attributes)) chmodSync(path, modeOf(attributes))
    if (mtimeUs !== undefined && Math.abs((now?.mtimeMs ?? 0) * 1000 - mtimeUs) > 2)
      utimesSync(path, secondsOf(mtimeUs), secondsOf(mtimeUs))
  }

  /** Imports a complete file whose content is already verified. Rejects with `disk-full` or the file system's error. */
  async takeFile(file: number, from: string): Promise<void> {
    const path = this.filePath(file)
    await rm(path, { force: true })
    await linkOrCopy(await realpath(from), path).catch(asDiskError)
    this.setAttributes(file)
    const { firstChunk, chunkCount } = this.sealed.files[file]!
    for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.set(index)
  }

  /**
   * Links the complete files of another blob that are identical to files of this one. Later writes to either are
   * harmless: equal digests mean equal bytes at the same offsets. Links share their time and mode, so a file that
   * differs in these needs a copy. Resolves with whether any still does.
   */
  async linkFrom(other: CachedBlob, mayCopy = false): Promise<boolean> {
    // The key includes the size: with a wrong size, `linkEarly` would truncate the other blob's file.
    const keyOf = ({ sealed }: CachedBlob, file: number): string =>
      `${sealed.files[file]!.sizeBytes} ${fileContentKey(sealed, file)}`
    const linkKeyOf = (blob: CachedBlob, file: number): string => {
      const attributes = blob.sealed.files[file]!
      return `${attributes.mtimeUs} ${modeOf(attributes)} ${keyOf(blob, file)}`
    }
    const complete = [...other.sealed.files.keys()].filter((file) => other.hasFile(file))
    const copyable = new Map(complete.map((file) => [keyOf(other, file), file]))
    const fsCall = createAdaptiveFileCall()
    /** Most blobs have no file in common, and then this is not needed. */
    let linkable: Map<string, number> | undefined
    let needsCopies = false
    for (const [file, { firstChunk, chunkCount }] of this.sealed.files.entries()) {
      const otherFile = copyable.get(keyOf(this, file))
      if (otherFile === undefined || this.hasFile(file)) continue
      linkable ??= new Map(complete.map((each) => [linkKeyOf(other, each), each]))
      const twin = linkable.get(linkKeyOf(this, file))
      if (twin === undefined && !mayCopy) {
        needsCopies = true
        continue
      }
      try {
        if (twin !== undefined) await linkOrCopy(other.filePath(twin), this.filePath(file), fsCall)
        else await copyFile(other.filePath(otherFile), this.filePath(file), constants.COPYFILE_FICLONE)
        for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.set(index)
      } catch {
        // The file is fetched instead.
      }
    }
    return needsCopies
  }

  /** Bytes of the chunks that have not arrived. */
  get missingBytes(): number {
    return this.sealed.chunks.reduce((sum, { index, length }) => sum + (this.have.has(index) ? 0 : length), 0)
  }

  async read(index: number): Promise<Uint8Array<ArrayBuffer> | undefined> {
    const chunk = this.sealed.chunks[index]
    if (chunk === undefined || !this.have.has(index)) return undefined
    return await this.#withFile(chunk, (handle) => readExactly(handle, chunk.at, chunk.length))
  }

  write(index: number, bytes: Uint8Array): Promise<void> {
    // Never overwrite a chunk that has no digest of its own: it may already be part of a verified file.
    if (this.sealed.chunks[index]?.sha256 === '') {
      if (this.have.has(index)) return Promise.resolve()
      for (const [pendingWrite, pendingIndex] of this.#writing) if (pendingIndex === index) return pendingWrite
    }
    const writing = this.#write(index, bytes)
    this.#writing.set(writing, index)
    const onEnd = (): void => void this.#writing.delete(writing)
    writing.then(onEnd, onEnd)
    return writing
  }

  async #write(index: number, bytes: Uint8Array): Promise<void> {
    const chunk = this.sealed.chunks[index]!
    const { file, at } = chunk
    const { mtimeUs, sizeBytes } = this.sealed.files[file]!
    const isCreated =
      isSmall(sizeBytes) &&
      chunk.length === sizeBytes &&
      (await adaptiveRun(
        () => this.#createWhole(file, bytes),
        async () => false
      ))
    if (!isCreated)
      await this.#withFile(chunk, async (handle) => {
        await writeAll(handle, bytes, at)
        // A program can ask for the time of a file that is still arriving. Not every file system takes one.
        if (mtimeUs !== undefined) await handle.setTime(secondsOf(mtimeUs)).catch(() => {})
      }).catch(asDiskError)
    if (this.#completesFile(file, index) && !(await this.#matchesDigest(file))) this.#discardCorruptFile(file)
    this.have.set(index)
    this.#isUnsaved = true
    // After `close`, the folder may belong to a newer blob with the same digest, so only `close` itself may still save.
    if (!this.#isClosed)
      this.#timer ??= setTimeout(() => void this.save(), this.have.isFull ? 0 : SAVE_INTERVAL_MS).unref()
  }

  /** Writes a new, small file in one step. False if it exists or a call fails, so that the usual way takes over. */
  #createWhole(file: number, bytes: Uint8Array): boolean {
    if (this.#isClosed) return false
    const { mtimeUs } = this.sealed.files[file]!
    try {
      const fd = openSync(this.filePath(file), 'wx', 0o644)
      try {
        writeFileSync(fd, bytes)
        if (mtimeUs !== undefined) futimesSync(fd, secondsOf(mtimeUs), secondsOf(mtimeUs))
      } finally {
        closeSync(fd)
      }
      return true
    } catch {
      return false
    }
  }

  async #withFile<T>(chunk: Chunk, work: (handle: OpenFile) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new Error('the blob is closed')
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#inUse.add(promise)
    try {
      await using handle = await this.#open(chunk)
      return await work(handle)
    } finally {
      this.#inUse.delete(promise)
      resolve()
    }
  }

  /** A gate (see `linkEarly`) may apply to any file that exists, so only a new one is opened on this thread. */
  async #open({ index, file, at }: Chunk): Promise<OpenFile> {
    const path = this.filePath(file)
    const flags = constants.O_RDWR | constants.O_CREAT
    if (at === 0 && !this.have.has(index)) {
      try {
        return await OpenFile.open(path, flags | constants.O_EXCL)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
      }
    }
    return await OpenFile.open(path, flags, { mayBlock: true })
  }

  /** Whether this is the last missing chunk of a file that is verified by a whole-file digest. */
  #completesFile(file: number, index: number): boolean {
    const { firstChunk, chunkCount, sha256: digest } = this.sealed.files[file]!
    const nextIndex = index + 1
    return (
      digest !== undefined &&
      this.have.hasAll(nextIndex, firstChunk + chunkCount - nextIndex) &&
      this.have.hasAll(firstChunk, index - firstChunk)
    )
  }

  /** Whether a file matches the digest in the manifest. */
  async #matchesDigest(file: number): Promise<boolean> {
    const { sha256: digest } = this.sealed.files[file]!
    return (await digestOfFile(this.filePath(file))) === digest
  }

  /** Discards all chunks of a file and throws, since it is unknown which chunk is corrupt. */
  #discardCorruptFile(file: number): never {
    const { path, firstChunk, chunkCount } = this.sealed.files[file]!
    for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.unset(index)
    this.#isUnsaved = true
    throw new BlobError(BlobErrorCode.digest, `${path} does not match its digest after download`)
  }

  /** Saves the bitfield. Never rejects: unrecorded chunks are simply fetched again. */
  save(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#isUnsaved = false
    return this.#saving.run(() => this.#save()).catch(() => {})
  }

  async #save(): Promise<void> {
    const { bytes } = this.have.copy()
    await replaceFile(join(this.#folder, 'have'), Buffer.concat([await currentBootId(), bytes]), { isDurable: false })
  }

  /** Refuses new reads and writes, waits for running ones, and records the chunks. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled([...this.#writing.keys(), ...this.#inUse])
    if (this.#isUnsaved) await this.save()
    await this.#saving.idle()
  }
}

/** The files belong to the node, which writes them, and a job's user must be able to read them. */
function modeOf({ mode = 0 }: Attributes): number {
  return (mode & 0o100) === 0 ? 0o644 : 0o755
}

/** Identifies a file's content by its digest, by those of its chunks, or by its URL and ETag. */
export function fileContentKey({ files, chunks }: Pick<Manifest, 'files' | 'chunks'>, file: number): string {
  const { firstChunk, chunkCount, sha256: fileDigest, object, path } = files[file]!
  if (object !== undefined) return JSON.stringify([object.store, path, object.etag])
  if (fileDigest !== undefined) return fileDigest
  if (chunkCount === 1) return chunks[firstChunk]!.sha256
  return chunks
    .slice(firstChunk, firstChunk + chunkCount)
    .map(({ sha256 }) => sha256)
    .join()
}

/**
 * Whether the `have` file was saved during the current boot.
 * @param saved content of `have`
 */
async function isFromCurrentBoot(saved: Uint8Array): Promise<boolean> {
  return Buffer.from(saved.subarray(0, BOOT_ID_BYTES)).equals(await currentBootId())
}

/** The current boot ID. If the system has none, a random one is used each time, so that everything is verified. */
async function currentBootId(): Promise<Buffer> {
  const text = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => randomUUID())
  return Buffer.alloc(BOOT_ID_BYTES, `${text.trim()}${RECORD_VERSION}`.padEnd(BOOT_ID_BYTES))
}

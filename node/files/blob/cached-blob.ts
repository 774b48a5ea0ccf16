/**
 * One blob in the cache. It can be read and served while it is being fetched. `have` records which chunks have arrived,
 * and at which boot of the machine. What a process has written survives its end but not a crash of the machine, so the
 * chunks are only verified after another boot.
 */
import { randomUUID } from 'node:crypto'
import { chmodSync, closeSync, constants, ftruncateSync, linkSync, openSync, statSync } from 'node:fs'
import { chmod, type FileHandle, mkdir, open, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { asDiskError, readExactly, sha256 } from './file-io.ts'
import type { ChunkTarget, Holding } from './source.ts'
import type { Manifest } from './manifest.ts'
import { Queue } from '../../core/queues.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { digestOfFile, writeAll } from '../../core/disk/file-bytes.ts'

/** How often the arrived chunks are recorded. After a crash at most this much is fetched again. */
const SAVE_MS = 1_000
/** The boot's id, at the start of `have`. */
const BOOT_BYTES = 40
/**
 * Follows the boot's id. Release 0.4.0 wrote none, and could record a cut-off object as complete. Its records count as
 * those of another boot: chunks with digests are verified, and objects are downloaded again.
 */
const RECORD_VERSION = '/2'
/**
 * What each file counts beside its bytes. ext4 has one inode for each 16 KiB of the disk by default: a cache that stays
 * within its share of the bytes then stays within the same share of the inodes.
 */
export const FILE_BYTES: number = 16 * 1024
/** Two folders, `manifest` and `have`. */
const OWN_FILES = 4

/** Bytes that a blob takes on the disk once it is complete. */
export function diskBytesOf({ sizeBytes, bytes, files }: Manifest): number {
  return sizeBytes + bytes.length + (files.length + OWN_FILES) * FILE_BYTES
}

/** Made by `BlobCache.hold`. */
export class CachedBlob implements Holding, ChunkTarget {
  readonly have: Bitfield
  readonly sealed: Manifest
  #folder: string
  #timer: NodeJS.Timeout | undefined
  #saving = new Queue()
  /** Whether chunks have arrived since the last save. */
  #isUnsaved = false
  #isClosed = false
  /** The running writes, with their chunks. */
  #writing = new Map<Promise<void>, number>()
  /** Resolve when a file is no longer open. */
  #inUse = new Set<Promise<void>>()

  private constructor(folder: string, manifest: Manifest, have: Bitfield) {
    this.#folder = folder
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
    const saved = await readFile(join(folder, 'have')).catch(() => new Uint8Array(BOOT_BYTES))
    const recorded = new Bitfield(manifest.chunks.length, saved.subarray(BOOT_BYTES))
    const blob = new CachedBlob(folder, manifest, recorded)
    if (await isOfThisBoot(saved)) return blob
    const verified = new CachedBlob(folder, manifest, await blob.#verified())
    await verified.save()
    return verified
  }

  /** Whether the recorded chunks can be trusted without verifying them. */
  static async isKnown(folder: string): Promise<boolean> {
    const saved = await readFile(join(folder, 'have')).catch(() => undefined)
    return saved !== undefined && (await isOfThisBoot(saved))
  }

  /** Forgets the missing or damaged chunks, so that they are fetched again. */
  async verify(): Promise<void> {
    const complete = new Set([...this.sealed.files.keys()].filter((file) => this.hasFile(file)))
    // An incomplete file without chunk digests is verified when its last chunk arrives.
    const checked = this.sealed.chunks.filter(({ index, file, sha256: digest }) =>
      digest === '' ? complete.has(file) : this.have.has(index)
    )
    const right = await this.#verified()
    if (this.#isClosed) return
    for (const { index } of checked) if (!right.has(index)) this.have.unset(index)
    await this.save()
  }

  /** The chunks that are right on the disk. */
  async #verified(): Promise<Bitfield> {
    const right = new Bitfield(this.have.length)
    for (const [file, { firstChunk, chunkCount, sha256: whole }] of this.sealed.files.entries()) {
      if (whole === undefined || !this.hasFile(file) || !(await this.#isWhole(file).catch(() => false))) continue
      for (let index = firstChunk; index < firstChunk + chunkCount; index++) right.set(index)
    }
    for (const { index, sha256: digest } of this.sealed.chunks) {
      if (digest === '') continue
      const bytes = await this.read(index).catch(() => undefined)
      if (bytes !== undefined && (await sha256(bytes)) === digest) right.set(index)
    }
    return right
  }

  manifest(): Promise<Manifest> {
    return Promise.resolve(this.sealed)
  }

  bitfield(): Bitfield {
    return this.have
  }

  /** Path of a file, which has holes until it is complete. Only for reading. */
  filePath(file: number): string {
    return join(this.#folder, 'files', String(file))
  }

  /** Whether all of a file is here. */
  hasFile(file: number): boolean {
    const { firstChunk, chunkCount } = this.sealed.files[file]!
    return this.have.hasAll(firstChunk, chunkCount)
  }

  /**
   * Makes a complete file available elsewhere, by a hard link or, on another file system, by a copy. Nobody there may
   * write to it. Rejects with `disk-full` or the file system's error.
   */
  async linkFile(file: number, to: string): Promise<void> {
    await mkdir(dirname(to), { recursive: true })
    await linkOrCopy(this.filePath(file), to).catch(asDiskError)
  }

  /**
   * Makes a file available elsewhere before it is complete. It has its full size from then on, and holes where chunks are
   * missing. Throws where there can be no hard link.
   */
  linkEarly(file: number, to: string): void {
    const path = this.filePath(file)
    const { sizeBytes } = this.sealed.files[file]!
    const found = statSync(path, { throwIfNoEntry: false })
    // A file with its full size may be held by a gate (`privileged/mounts/gate.py`), and must not be opened by this thread.
    if (found?.size !== sizeBytes) {
      const handle = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o644)
      ftruncateSync(handle, sizeBytes)
      closeSync(handle)
    }
    if (((found?.mode ?? 0) & 0o777) !== 0o644) chmodSync(path, 0o644)
    linkSync(path, to)
  }

  /** Takes in a complete file whose bytes are known to be right. Rejects with `disk-full` or the file system's error. */
  async takeFile(file: number, from: string): Promise<void> {
    const path = this.filePath(file)
    await rm(path, { force: true })
    await linkOrCopy(await realpath(from), path).catch(asDiskError)
    await chmod(path, 0o644)
    const { firstChunk, chunkCount } = this.sealed.files[file]!
    for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.set(index)
  }

  /**
   * Links the files that another blob has complete and that this one has too. Later writes to either are harmless:
   * equal digests mean equal bytes at the same places.
   */
  async linkFrom(other: CachedBlob): Promise<void> {
    // With a false size, `linkEarly` would truncate the other blob's file.
    const keyOf = ({ sealed }: CachedBlob, file: number): string =>
      `${sealed.files[file]!.sizeBytes} ${contentOf(sealed, file)}`
    const theirs = new Map<string, number>()
    for (const file of other.sealed.files.keys()) if (other.hasFile(file)) theirs.set(keyOf(other, file), file)
    for (const [file, { firstChunk, chunkCount }] of this.sealed.files.entries()) {
      const same = theirs.get(keyOf(this, file))
      if (same === undefined || this.hasFile(file)) continue
      // A file that cannot be linked is fetched.
      const linked = other.linkFile(same, this.filePath(file)).then(() => {
        for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.set(index)
      })
      await linked.catch(() => {})
    }
  }

  /** Bytes of the chunks that have not arrived. */
  get missingBytes(): number {
    return this.sealed.chunks.reduce((sum, { index, length }) => sum + (this.have.has(index) ? 0 : length), 0)
  }

  async read(index: number): Promise<Uint8Array<ArrayBuffer> | undefined> {
    const chunk = this.sealed.chunks[index]
    if (chunk === undefined || !this.have.has(index)) return undefined
    return await this.#use(chunk.file, (handle) => readExactly(handle, chunk.at, chunk.length))
  }

  write(index: number, bytes: Uint8Array): Promise<void> {
    // Bytes that cannot be verified by themselves must not replace others, which may be part of a verified file by then.
    if (this.sealed.chunks[index]?.sha256 === '') {
      if (this.have.has(index)) return Promise.resolve()
      for (const [earlier, written] of this.#writing) if (written === index) return earlier
    }
    const writing = this.#write(index, bytes)
    this.#writing.set(writing, index)
    const onEnd = (): void => void this.#writing.delete(writing)
    writing.then(onEnd, onEnd)
    return writing
  }

  async #write(index: number, bytes: Uint8Array): Promise<void> {
    const { file, at } = this.sealed.chunks[index]!
    await this.#use(file, (handle) => writeAll(handle, bytes, at)).catch(asDiskError)
    if (this.#completes(file, index) && !(await this.#isWhole(file))) this.#drop(file)
    this.have.set(index)
    this.#isUnsaved = true
    // After the close, the folder may belong to a newer blob with the same digest. Only `close` itself may still save
    // there.
    if (!this.#isClosed) this.#timer ??= setTimeout(() => void this.save(), this.have.isFull ? 0 : SAVE_MS).unref()
  }

  async #use<T>(file: number, work: (handle: FileHandle) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new Error('the blob is closed')
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#inUse.add(promise)
    try {
      await using handle = await open(this.filePath(file), constants.O_RDWR | constants.O_CREAT, 0o644)
      return await work(handle)
    } finally {
      this.#inUse.delete(promise)
      resolve()
    }
  }

  /** Whether this chunk is the last one of a file that has to be verified as a whole. */
  #completes(file: number, index: number): boolean {
    const { firstChunk, chunkCount, sha256: digest } = this.sealed.files[file]!
    const after = index + 1
    return (
      digest !== undefined &&
      this.have.hasAll(after, firstChunk + chunkCount - after) &&
      this.have.hasAll(firstChunk, index - firstChunk)
    )
  }

  /** Whether a file has the digest that its manifest names. */
  async #isWhole(file: number): Promise<boolean> {
    const { sha256: digest } = this.sealed.files[file]!
    return (await digestOfFile(this.filePath(file))) === digest
  }

  /** Forgets all chunks of a file, since nobody knows which of them is wrong. */
  #drop(file: number): never {
    const { path, firstChunk, chunkCount } = this.sealed.files[file]!
    for (let index = firstChunk; index < firstChunk + chunkCount; index++) this.have.unset(index)
    this.#isUnsaved = true
    throw new BlobError(BlobErrorCode.digest, `${path} does not match its digest after download`)
  }

  /** Records which chunks are here. Never rejects: chunks that are not recorded are fetched again. */
  save(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#isUnsaved = false
    return this.#saving.run(() => this.#save()).catch(() => {})
  }

  async #save(): Promise<void> {
    const { bytes } = this.have.copy()
    await replaceFile(join(this.#folder, 'have'), Buffer.concat([await thisBoot(), bytes]), { isDurable: false })
  }

  /** Refuses new reads and writes, waits for running ones, and records the chunks. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled([...this.#writing.keys(), ...this.#inUse])
    if (this.#isUnsaved) await this.save()
    await this.#saving.idle()
  }
}

/** Identifies a file's content by its digest, by those of its chunks, or by its URL and ETag. */
export function contentOf({ files, chunks }: Pick<Manifest, 'files' | 'chunks'>, file: number): string {
  const { firstChunk, chunkCount, sha256: whole, object, path } = files[file]!
  if (object !== undefined) return JSON.stringify([object.store, path, object.etag])
  if (whole !== undefined) return whole
  return chunks
    .slice(firstChunk, firstChunk + chunkCount)
    .map(({ sha256 }) => sha256)
    .join()
}

/**
 * Whether `have` was saved at this boot of the machine.
 * @param saved content of `have`
 */
async function isOfThisBoot(saved: Uint8Array): Promise<boolean> {
  return Buffer.from(saved.subarray(0, BOOT_BYTES)).equals(await thisBoot())
}

/** Id of this boot. Without one from the system it differs each time, so that everything is verified. */
async function thisBoot(): Promise<Buffer> {
  const text = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => randomUUID())
  return Buffer.alloc(BOOT_BYTES, `${text.trim()}${RECORD_VERSION}`.padEnd(BOOT_BYTES))
}

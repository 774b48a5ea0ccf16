/** Writes the validated entries of an archive into a new folder, on any kind of file system. */
import { copyFile } from 'node:fs/promises'
import { posix } from 'node:path'
import { EarlySync } from '../../core/disk/early-sync.ts'
import { type FileCall, pooledCall, createAdaptiveFileCall } from '../../core/disk/file-calls.ts'
import { bytesOf, pathIn, percentEncodePath, shownName } from './byte-names.ts'
import { entryOf } from './inspect.ts'
import { parentOf, trimPath } from './names.ts'
import type { TarEntry } from './read-tar.ts'

/**
 * Errors for a rejected name: one that collides with another (`A` and `a` on macOS), is not UTF-8 (macOS), or has
 * unsupported characters (`:` on a USB stick).
 */
const BAD_NAME_CODES = ['EEXIST', 'EILSEQ', 'EINVAL', 'ENAMETOOLONG']
/** The file system of a USB stick has neither links nor modes. */
const UNSUPPORTED_CODES = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']
const MAX_PORTABLE_STEM_LENGTH = 100
const MAX_EXTENSION_LENGTH = 20
const MAX_TRIES = 10_000
/** Writing or closing a larger file can block on the disk. */
const MAX_SMALL_BYTES = 1024 * 1024

/**
 * Never follows or overwrites an existing path. Folders and executables get mode 0755, and other files 0644.
 * @param isLenient whether to work around names and links that the file system rejects, instead of throwing
 * @param keepsModes whether to use the modes from the archive instead
 * @param isDurable whether to begin syncing large files while they are written
 */
export class EntryWriter {
  /** One message for each symlink that the file system does not support. */
  readonly leftOut: string[] = []
  /** One message for each renamed entry. */
  readonly renamed: string[] = []
  #dataBytes = 0
  readonly #fsCall = createAdaptiveFileCall()
  readonly #dest: string
  readonly #isLenient: boolean
  readonly #keepsModes: boolean
  readonly #isDurable: boolean
  /** Maps the archive paths of folders and renamed files to their paths on disk, relative to `dest`. */
  readonly #diskPaths = new Map<string, string>([['', '']])

  constructor(dest: string, isLenient: boolean, keepsModes = false, isDurable = false) {
    this.#dest = dest
    this.#isLenient = isLenient
    this.#keepsModes = keepsModes
    this.#isDurable = isDurable
  }

  /** The total size of the files, excluding sparse holes. */
  get dataBytes(): number {
    return this.#dataBytes
  }

  async add(raw: TarEntry): Promise<void> {
    const entry = entryOf(raw)
    if (entry === undefined) return
    const { type, path, target = '' } = entry
    if (type === 'folder') await this.#addFolder(path, raw.mode)
    else if (type === 'file') await this.#addFile(raw, path)
    else if (type === 'link') await this.#addSymlink(path, target)
    else
      await this.#createEntry(
        path,
        async (diskPath) => await this.#addHardLink(this.#diskPathOf(trimPath(target)), diskPath)
      )
  }

  /** Sets the modification time of an entry that was added, in seconds. */
  async setTime(path: string, time: number): Promise<void> {
    await this.#fsCall('lutimes', pathIn(this.#dest, this.#diskPathOf(path)), time, time).catch((error: unknown) => {
      // Do not lose the result just because the file system rejects a time, or rejected the entry earlier.
      if (!this.#isLenient) throw error
    })
  }

  async #addFolder(path: string, mode = 0o755): Promise<void> {
    if (this.#diskPaths.has(path)) return
    await this.#createEntry(path, async (diskPath) => await this.#fsCall('mkdir', diskPath))
    const folderPath = this.#diskPathOf(path)
    this.#diskPaths.set(path, folderPath)
    await this.#setMode(
      async () => await this.#fsCall('chmod', pathIn(this.#dest, folderPath), this.#keepsModes ? mode | 0o700 : 0o755)
    )
  }

  async #addFile(raw: TarEntry, path: string): Promise<void> {
    const fsCall = raw.sizeBytes > MAX_SMALL_BYTES ? pooledCall : this.#fsCall
    const mode = this.#keepsModes ? raw.mode : raw.isExecutable ? 0o755 : 0o644
    const fd = await this.#createEntry(path, async (diskPath) => await fsCall('open', diskPath, 'wx'))
    try {
      const isSynced = this.#isDurable && raw.sizeBytes > MAX_SMALL_BYTES
      await using sync = isSynced ? new EarlySync(pathIn(this.#dest, this.#diskPathOf(path))) : undefined
      this.#dataBytes += await writeSparse(fsCall, fd, raw.content(), sync)
      await this.#setMode(async () => await fsCall('fchmod', fd, mode))
    } finally {
      await fsCall('close', fd)
    }
  }

  async #addSymlink(path: string, target: string): Promise<void> {
    try {
      await this.#createEntry(path, async (diskPath) => await this.#fsCall('symlink', bytesOf(target), diskPath))
    } catch (error) {
      if (!this.#tolerates(error)) throw error
      this.leftOut.push(
        `${shownName(path)}: this file system does not support symlinks; it points to ${shownName(target)}`
      )
    }
  }

  async #addHardLink(existing: string, diskPath: string | Buffer): Promise<void> {
    const file = pathIn(this.#dest, existing)
    await this.#fsCall('link', file, diskPath).catch(async (error: unknown) => {
      if (!this.#tolerates(error)) throw error
      await copyFile(file, diskPath)
    })
  }

  /** Calls `create` with the entry's path on disk, and retries with other names if the file system rejects it. */
  async #createEntry<T>(path: string, create: (diskPath: string | Buffer) => Promise<T>): Promise<T> {
    await this.#addFolder(parentOf(path))
    const preferredPath = this.#diskPathOf(path)
    for (let tries = 0; ; tries++) {
      const diskPath =
        tries === 0
          ? preferredPath
          : posix.join(posix.dirname(preferredPath), portableName(posix.basename(path), tries))
      try {
        const result = await create(pathIn(this.#dest, diskPath))
        if (tries > 0) this.#recordRename(path, diskPath)
        return result
      } catch (error) {
        const isRefused = BAD_NAME_CODES.includes((error as NodeJS.ErrnoException).code ?? '')
        if (!this.#isLenient || !isRefused || tries === MAX_TRIES) throw error
      }
    }
  }

  #recordRename(path: string, diskPath: string): void {
    this.#diskPaths.set(path, diskPath)
    this.renamed.push(`${shownName(path)}: this file system does not allow the name; saved as ${diskPath}`)
  }

  #diskPathOf(path: string): string {
    if (this.renamed.length === 0) return path
    return this.#diskPaths.get(path) ?? posix.join(this.#diskPathOf(parentOf(path)), posix.basename(path))
  }

  async #setMode(set: () => Promise<void>): Promise<void> {
    await set().catch((error: unknown) => {
      if (!this.#tolerates(error)) throw error
    })
  }

  #tolerates(error: unknown): boolean {
    return this.#isLenient && UNSUPPORTED_CODES.includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

/** A name that is valid on any file system: `Mu%F1oz.txt`, then `Mu%F1oz-2.txt` and so on. */
function portableName(name: string, count: number): string {
  const { name: stem, ext } = posix.parse(percentEncodePath(name).replace(/[ .]+$/, ''))
  return `${stem.slice(0, MAX_PORTABLE_STEM_LENGTH)}${count === 1 ? '' : `-${count}`}${ext.slice(0, MAX_EXTENSION_LENGTH)}`
}

/** Files are scanned for zeros in blocks of this size. Stream chunks can be shorter. */
const BLOCK_BYTES = 64 * 1024
const ZEROS = Buffer.alloc(BLOCK_BYTES)
/** The smallest hole that disks support. */
const MIN_HOLE_BYTES = 4096

/**
 * Writes a sparse file, skipping all-zero blocks, so that it takes no more disk space than the original. Resolves with
 * the number of bytes outside holes.
 */
async function writeSparse(
  fsCall: FileCall,
  fd: number,
  chunks: AsyncIterable<Buffer>,
  sync: EarlySync | undefined
): Promise<number> {
  let length = 0
  let written = 0
  for await (const chunk of chunks) {
    for (const { start, end } of dataRanges(chunk)) {
      for (let at = start; at < end; ) at += await fsCall('writev', fd, [chunk.subarray(at, end)], length + at)
      written += end - start
      sync?.wrote(end - start)
    }
    length += chunk.length
  }
  if (written < length) await fsCall('ftruncate', fd, length)
  return written
}

/** The ranges of a chunk that are not all zeros. */
function* dataRanges(chunk: Buffer): Generator<{ start: number; end: number }> {
  let start = -1
  for (let at = 0; at < chunk.length; at += BLOCK_BYTES) {
    const block = chunk.subarray(at, at + BLOCK_BYTES)
    // The first byte is enough for nearly all blocks.
    const isHole = block[0] === 0 && block.length >= MIN_HOLE_BYTES && block.equals(ZEROS.subarray(0, block.length))
    if (isHole && start >= 0) yield { start, end: at }
    if (isHole) start = -1
    else if (start < 0) start = at
  }
  if (start >= 0) yield { start, end: chunk.length }
}

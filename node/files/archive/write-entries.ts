/** Writes the checked entries of an archive into a new folder, on whatever file system that lies. */
import { copyFile } from 'node:fs/promises'
import { posix } from 'node:path'
import { type FileCall, pooledCall, quickCalls } from '../../core/disk/file-calls.ts'
import { bytesOf, pathIn, plainPath, shownName } from './byte-names.ts'
import { entryOf } from './inspect.ts'
import { parentOf, trimPath } from './names.ts'
import type { TarEntry } from './read-tar.ts'

/**
 * A file system refuses a name that it takes for one it has (`A` and `a` on macOS), that is not UTF-8 (macOS), or that has
 * characters which it lacks (`:` on a USB stick).
 */
const REFUSED_NAME = ['EEXIST', 'EILSEQ', 'EINVAL', 'ENAMETOOLONG']
/** The file system of a USB stick has neither links nor modes. */
const NOT_SUPPORTED = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']
const MAX_PLAIN_NAME_LENGTH = 100
const MAX_EXTENSION_LENGTH = 20
const MAX_TRIES = 10_000
/** Writing or closing a larger file can wait for the disk. */
const MAX_SMALL_BYTES = 1024 * 1024

/**
 * It never follows or replaces anything that exists there. Folders and programs get mode 0755 and files 0644.
 * @param adapts whether names and links that the file system refuses are replaced, and not an error
 * @param keepsModes whether entries get the modes of the archive instead
 */
export class EntryWriter {
  /** One sentence for each link that the file system cannot hold. */
  readonly leftOut: string[] = []
  /** One sentence for each entry that has another name here. */
  readonly renamed: string[] = []
  #dataBytes = 0
  readonly #call = quickCalls()
  readonly #dest: string
  readonly #adapts: boolean
  readonly #keepsModes: boolean
  /** Where folders and renamed files of the archive are, below `dest`. */
  readonly #places = new Map<string, string>([['', '']])

  constructor(dest: string, adapts: boolean, keepsModes = false) {
    this.#dest = dest
    this.#adapts = adapts
    this.#keepsModes = keepsModes
  }

  /** The size of all files without their holes. */
  get dataBytes(): number {
    return this.#dataBytes
  }

  async add(raw: TarEntry): Promise<void> {
    const entry = entryOf(raw)
    if (entry === undefined) return
    const { type, path, target = '' } = entry
    if (type === 'folder') await this.#folder(path, raw.mode)
    else if (type === 'file') await this.#file(raw, path)
    else if (type === 'link') await this.#link(path, target)
    else await this.#make(path, async (place) => await this.#hardLink(this.#placeOf(trimPath(target)), place))
  }

  /** Sets the modification time of an entry that was added, in seconds. */
  async setTime(path: string, time: number): Promise<void> {
    await this.#call('lutimes', pathIn(this.#dest, this.#placeOf(path)), time, time).catch((error: unknown) => {
      // A file system that refuses a time, or has refused the entry, must not cost the result.
      if (!this.#adapts) throw error
    })
  }

  async #folder(path: string, mode = 0o755): Promise<void> {
    if (this.#places.has(path)) return
    await this.#make(path, async (place) => await this.#call('mkdir', place))
    const made = this.#placeOf(path)
    this.#places.set(path, made)
    await this.#setMode(
      async () => await this.#call('chmod', pathIn(this.#dest, made), this.#keepsModes ? mode | 0o700 : 0o755)
    )
  }

  async #file(raw: TarEntry, path: string): Promise<void> {
    const call = raw.sizeBytes > MAX_SMALL_BYTES ? pooledCall : this.#call
    const mode = this.#keepsModes ? raw.mode : raw.isExecutable ? 0o755 : 0o644
    const fd = await this.#make(path, async (place) => await call('open', place, 'wx'))
    try {
      this.#dataBytes += await writeSparse(call, fd, raw.content())
      await this.#setMode(async () => await call('fchmod', fd, mode))
    } finally {
      await call('close', fd)
    }
  }

  async #link(path: string, target: string): Promise<void> {
    try {
      await this.#make(path, async (place) => await this.#call('symlink', bytesOf(target), place))
    } catch (error) {
      if (!this.#tolerates(error)) throw error
      this.leftOut.push(
        `${shownName(path)}: this file system does not support symlinks; it points to ${shownName(target)}`
      )
    }
  }

  async #hardLink(existing: string, place: string | Buffer): Promise<void> {
    const file = pathIn(this.#dest, existing)
    await this.#call('link', file, place).catch(async (error: unknown) => {
      if (!this.#tolerates(error)) throw error
      await copyFile(file, place)
    })
  }

  /** Calls `make` with the place of an entry, and with other names if the file system refuses its own. */
  async #make<T>(path: string, make: (place: string | Buffer) => Promise<T>): Promise<T> {
    await this.#folder(parentOf(path))
    const own = this.#placeOf(path)
    for (let tries = 0; ; tries++) {
      const place = tries === 0 ? own : posix.join(posix.dirname(own), plainName(posix.basename(path), tries))
      try {
        const made = await make(pathIn(this.#dest, place))
        if (tries > 0) this.#noteName(path, place)
        return made
      } catch (error) {
        const isRefused = REFUSED_NAME.includes((error as NodeJS.ErrnoException).code ?? '')
        if (!this.#adapts || !isRefused || tries === MAX_TRIES) throw error
      }
    }
  }

  #noteName(path: string, place: string): void {
    this.#places.set(path, place)
    this.renamed.push(`${shownName(path)}: this file system does not allow the name; saved as ${place}`)
  }

  #placeOf(path: string): string {
    if (this.renamed.length === 0) return path
    return this.#places.get(path) ?? posix.join(this.#placeOf(parentOf(path)), posix.basename(path))
  }

  async #setMode(set: () => Promise<void>): Promise<void> {
    await set().catch((error: unknown) => {
      if (!this.#tolerates(error)) throw error
    })
  }

  #tolerates(error: unknown): boolean {
    return this.#adapts && NOT_SUPPORTED.includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

/** A name for any file system: `Mu%F1oz.txt`, then `Mu%F1oz-2.txt` and so on. */
function plainName(name: string, count: number): string {
  const { name: stem, ext } = posix.parse(plainPath(name).replace(/[ .]+$/, ''))
  return `${stem.slice(0, MAX_PLAIN_NAME_LENGTH)}${count === 1 ? '' : `-${count}`}${ext.slice(0, MAX_EXTENSION_LENGTH)}`
}

/** A file is looked through in blocks of this size. Pieces of a stream can be shorter. */
const BLOCK_BYTES = 64 * 1024
const ZEROS = Buffer.alloc(BLOCK_BYTES)
/** Disks have no smaller holes. */
const LEAST_HOLE_BYTES = 4096

/**
 * Writes a file without the parts that are only zeros. It reads the same, and takes no more room than the original.
 * Resolves with the number of bytes that are no holes.
 */
async function writeSparse(call: FileCall, fd: number, pieces: AsyncIterable<Buffer>): Promise<number> {
  let length = 0
  let written = 0
  for await (const piece of pieces) {
    for (const { start, end } of dataIn(piece)) {
      for (let at = start; at < end; ) at += await call('writev', fd, [piece.subarray(at, end)], length + at)
      written += end - start
    }
    length += piece.length
  }
  if (written < length) await call('ftruncate', fd, length)
  return written
}

/** The parts of a piece that are not only zeros. */
function* dataIn(piece: Buffer): Generator<{ start: number; end: number }> {
  let start = -1
  for (let at = 0; at < piece.length; at += BLOCK_BYTES) {
    const block = piece.subarray(at, at + BLOCK_BYTES)
    // The first byte is enough for nearly all blocks.
    const isHole = block[0] === 0 && block.length >= LEAST_HOLE_BYTES && block.equals(ZEROS.subarray(0, block.length))
    if (isHole && start >= 0) yield { start, end: at }
    if (isHole) start = -1
    else if (start < 0) start = at
  }
  if (start >= 0) yield { start, end: piece.length }
}

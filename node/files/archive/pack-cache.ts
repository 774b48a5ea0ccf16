/** Remembers the last archive of a few directories, so that unchanged files are neither read nor compressed again. */
import { closeSync, openSync, readSync, type Stats, statfsSync } from 'node:fs'
import { crc32 } from 'node:zlib'

const MAX_DIRECTORIES = 4
const KEEP_MS = 3_600_000
const PIECE_BYTES = 1 << 20

/**
 * A file that changed this shortly before it was read can change again without a new timestamp: within one tick of the
 * clock (git's "racy" files), or through a memory map until the kernel has written the page back, after about 35 s.
 */
export const SETTLE_MS = 60_000
/** ext4, XFS, Btrfs, ZFS, F2FS and overlayfs. Others have no real ctime, another machine's clock, or cached attributes. */
const RELIABLE_TYPES = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x794c7630]

/** A few consecutive entries in an archive. */
export interface PackedGroup {
  at: number
  length: number
  /** CRC-32 of those bytes, and of the files' content. */
  packedCrc: number
  contentCrc: number
  /** Whether any later change of its files gives them another stamp. */
  isSettled: boolean
}

/** A program can restore the mtime, but not the ctime. */
export function stampOf({ dev, ino, mode, size, mtimeMs, ctimeMs }: Stats): string {
  return `${dev} ${ino} ${mode} ${size} ${mtimeMs} ${ctimeMs}`
}

/** Returns a test for `PackedGroup.isSettled`, for files that are read after `nowAt`. */
export function settledAt(nowAt: number): (file: string | Buffer, info: Stats) => boolean {
  const reliable = new Map<number, boolean>()
  return (file, info) => {
    const { dev, ctimeMs } = info
    // `statfs` follows links, and a dangling one says nothing about the disk.
    if (!reliable.has(dev) && !info.isSymbolicLink()) reliable.set(dev, hasReliableStamps(file))
    return reliable.get(dev) === true && ctimeMs < nowAt - SETTLE_MS
  }
}

function hasReliableStamps(file: string | Buffer): boolean {
  try {
    return process.platform === 'linux' && RELIABLE_TYPES.includes(statfsSync(file).type)
  } catch {
    return false
  }
}

/** Holds the file open, so it outlives its job, and nothing is left after a crash. */
export class EarlierArchive implements Disposable {
  /** By the paths and stamps of their entries. */
  readonly groups: ReadonlyMap<string, PackedGroup>
  readonly #fd: number
  readonly #buffer = Buffer.allocUnsafe(PIECE_BYTES)

  constructor(file: string, groups: ReadonlyMap<string, PackedGroup>) {
    this.#fd = openSync(file, 'r')
    this.groups = groups
  }

  /** The bytes of a group; each piece overwrites the last. Returns whether they were intact. */
  *read({ at, length, packedCrc }: PackedGroup): Generator<Buffer, boolean> {
    let crc = 0
    for (let done = 0; done < length; done += PIECE_BYTES) {
      const piece = this.#buffer.subarray(0, Math.min(PIECE_BYTES, length - done))
      if (readSync(this.#fd, piece, 0, piece.length, at + done) < piece.length) return false
      crc = crc32(piece, crc)
      yield piece
    }
    return crc === packedCrc
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
  }
}

export class PackCache {
  readonly now: () => number
  readonly #archives = new Map<string, { archive: EarlierArchive; timer: NodeJS.Timeout }>()

  constructor(now: () => number = Date.now) {
    this.now = now
  }

  /** The caller then owns the archive. */
  take(dir: string): EarlierArchive | undefined {
    const { archive, timer } = this.#archives.get(dir) ?? {}
    clearTimeout(timer)
    this.#archives.delete(dir)
    return archive
  }

  put(dir: string, archive: EarlierArchive): void {
    this.#drop(dir)
    this.#archives.set(dir, { archive, timer: setTimeout(() => this.#drop(dir), KEEP_MS).unref() })
    for (const old of [...this.#archives.keys()].slice(0, -MAX_DIRECTORIES)) this.#drop(old)
  }

  stop(): void {
    for (const dir of this.#archives.keys()) this.#drop(dir)
  }

  #drop(dir: string): void {
    this.take(dir)?.[Symbol.dispose]()
  }
}

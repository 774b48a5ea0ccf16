/** Remembers the last archive of a few directories, so that unchanged files are neither read nor compressed again. */
import { randomUUID } from 'node:crypto'
import { closeSync, linkSync, openSync, readSync, rmSync, type Stats, statfsSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Blob } from '../../../protocol/messages/messages.ts'
import type { ArchiveDigest } from './patch/archive-digest.ts'
import type { ListedGroup } from './patch/group-list.ts'
import { damagedError, type Run } from './patch/patch-file.ts'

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
export interface PackedGroup extends Run, ListedGroup {
  /** The paths and stamps of its entries. Absent if one of them changed while it was read. */
  key: string | undefined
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
export class GroupFile implements Disposable {
  readonly #fd: number
  readonly #buffer = Buffer.allocUnsafe(PIECE_BYTES)

  constructor(file: string) {
    this.#fd = openSync(file, 'r')
  }

  /** The bytes of a group; each piece overwrites the last. @throws ArchiveError damaged */
  *read({ at, length, packedCrc }: PackedGroup): Generator<Buffer> {
    let crc = 0
    for (let done = 0; done < length; done += PIECE_BYTES) {
      const piece = this.#buffer.subarray(0, Math.min(PIECE_BYTES, length - done))
      if (readSync(this.#fd, piece, 0, piece.length, at + done) < piece.length) break
      crc = crc32(piece, crc)
      yield piece
    }
    if (crc !== packedCrc) throw damagedError()
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
  }
}

/** The last archive of a directory that was written whole. */
export class BaseArchive extends GroupFile {
  readonly blob: Blob
  /** A hard link, from which later jobs get their own. Without it, there are no patches. */
  readonly link: string | undefined

  constructor(file: string, blob: Blob, linkDir: string | undefined) {
    super(file)
    this.blob = blob
    this.link = linkDir === undefined ? undefined : tryLink(file, join(linkDir, `.base-${randomUUID()}`))
  }

  override [Symbol.dispose](): void {
    super[Symbol.dispose]()
    try {
      if (this.link !== undefined) rmSync(this.link)
    } catch {
      // The next start of the node deletes it.
    }
  }
}

function tryLink(file: string, link: string): string | undefined {
  try {
    linkSync(file, link)
    return link
  } catch {
    return undefined
  }
}

export class EarlierArchive implements Disposable {
  readonly groups: ReadonlyMap<string | undefined, PackedGroup>
  readonly digest: ArchiveDigest
  /** See `PasswordOptions`. */
  readonly clean: Map<string, string>
  readonly patch: GroupFile | undefined
  /** The next archive takes it over, if that is a patch too. */
  base: BaseArchive | undefined

  constructor(groups: readonly PackedGroup[], parts: Pick<EarlierArchive, 'digest' | 'clean' | 'patch' | 'base'>) {
    this.groups = new Map(groups.map((group) => [group.key, group]))
    this.digest = parts.digest
    this.clean = parts.clean
    this.patch = parts.patch
    this.base = parts.base
  }

  [Symbol.dispose](): void {
    this.base?.[Symbol.dispose]()
    this.patch?.[Symbol.dispose]()
  }
}

export class PackCache {
  readonly now: () => number
  readonly linkDir: string | undefined
  readonly #archives = new Map<string, { archive: EarlierArchive; timer: NodeJS.Timeout }>()

  /** @param linkDir for the links to bases. Its owner deletes those that a crash has left */
  constructor(now: () => number = Date.now, linkDir?: string) {
    this.now = now
    this.linkDir = linkDir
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

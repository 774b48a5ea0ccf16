/**
 * Caches the last archive of a few directories, so that unchanged files are neither read nor compressed again. An
 * archive is stored either in full, as a base, or as a patch with only the parts that its base lacks.
 */
import { randomUUID } from 'node:crypto'
import { closeSync, linkSync, openSync, readSync, rmSync, type Stats } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Blob } from '../../../protocol/messages/messages.ts'
import type { Finding } from './secret-search.ts'
import type { ArchiveDigest } from './patch/archive-digest.ts'
import type { ListedGroup } from './patch/group-list.ts'
import { damagedError, type Run } from './patch/patch-file.ts'

const MAX_DIRECTORIES = 4
const CACHE_TTL_MS = 3_600_000
const CHUNK_BYTES = 1 << 20

/** A group of consecutive archive entries that are compressed together. */
export interface PackedGroup extends Run, ListedGroup {
  /** The cache key: the paths and stamps (see `stampOf`) of the entries. Undefined if one changed while it was read. */
  key: string | undefined
  /** CRC-32 of the compressed bytes, and of the uncompressed file contents. */
  packedCrc: number
  contentCrc: number
  /** Whether any later change to its files is guaranteed to change their stamps. */
  isSettled: boolean
  /** What the search of its files found. Absent for nearly all groups. */
  found?: Found | undefined
}

export interface Found {
  secrets: Finding[]
}

/**
 * A file's stamp: a fingerprint of its metadata. It includes the ctime, which a program cannot restore, unlike the
 * mtime.
 */
export function stampOf({ dev, ino, mode, size, mtimeMs, ctimeMs }: Stats): string {
  return `${dev} ${ino} ${mode} ${size} ${mtimeMs} ${ctimeMs}`
}

/**
 * Reads packed groups from a file. The descriptor keeps the data readable after the job deletes the file, and leaves
 * nothing behind after a crash.
 */
export class GroupFile implements Disposable {
  readonly #fd: number
  readonly #buffer = Buffer.allocUnsafe(CHUNK_BYTES)

  constructor(file: string) {
    this.#fd = openSync(file, 'r')
  }

  /** Yields the bytes of a group. All chunks share one buffer. @throws ArchiveError damaged */
  *read({ at, length, packedCrc }: PackedGroup): Generator<Buffer> {
    let crc = 0
    for (let bytesRead = 0; bytesRead < length; bytesRead += CHUNK_BYTES) {
      const chunk = this.#buffer.subarray(0, Math.min(CHUNK_BYTES, length - bytesRead))
      if (readSync(this.#fd, chunk, 0, chunk.length, at + bytesRead) < chunk.length) break
      crc = crc32(chunk, crc)
      yield chunk
    }
    if (crc !== packedCrc) throw damagedError()
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
  }
}

/** A directory's most recent archive that was written in full, not as a patch. */
export class BaseArchive extends GroupFile {
  readonly blob: Blob
  /** A hard link to the archive, from which later jobs create their own links. Patches require it. */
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
      // The node deletes it on its next start.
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

export class CachedArchive implements Disposable {
  readonly groups: ReadonlyMap<string | undefined, PackedGroup>
  readonly digest: ArchiveDigest
  readonly patch: GroupFile | undefined
  /** Ownership passes to the next archive if that one is a patch too. */
  base: BaseArchive | undefined

  constructor(groups: readonly PackedGroup[], parts: Pick<CachedArchive, 'digest' | 'patch' | 'base'>) {
    this.groups = new Map(groups.map((group) => [group.key, group]))
    this.digest = parts.digest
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
  readonly #archives = new Map<string, { archive: CachedArchive; timer: NodeJS.Timeout }>()

  /** @param linkDir the directory for hard links to base archives. The caller cleans up links left there by a crash */
  constructor(now: () => number = Date.now, linkDir?: string) {
    this.now = now
    this.linkDir = linkDir
  }

  /** Removes a directory's archive from the cache. The caller must dispose of it. */
  take(dir: string): CachedArchive | undefined {
    const { archive, timer } = this.#archives.get(dir) ?? {}
    clearTimeout(timer)
    this.#archives.delete(dir)
    return archive
  }

  put(dir: string, archive: CachedArchive): void {
    this.#drop(dir)
    this.#archives.set(dir, { archive, timer: setTimeout(() => this.#drop(dir), CACHE_TTL_MS).unref() })
    for (const old of [...this.#archives.keys()].slice(0, -MAX_DIRECTORIES)) this.#drop(old)
  }

  stop(): void {
    for (const dir of this.#archives.keys()) this.#drop(dir)
  }

  #drop(dir: string): void {
    this.take(dir)?.[Symbol.dispose]()
  }
}

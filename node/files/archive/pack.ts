/** Packs a folder as tar + zstd, named by its SHA-256. That depends on modification times; `digestOfContent` does not. */
import { createHash, randomUUID } from 'node:crypto'
import { mkdir, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { writeAll } from '../../core/disk/file-bytes.ts'
import { shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { ARCHIVE_LIMITS, type ArchiveLimits, formatMib, limitsFor } from './limits.ts'
import { EarlierArchive, type PackCache } from './pack-cache.ts'
import { GroupPacker } from './pack-groups.ts'
import { FRAME_END, FRAME_START } from './segments.ts'
import { type SelectedEntry, type Selection, selectEntries } from './select.ts'
import { ChangedError, type WrittenFiles } from './write-tar.ts'
import { passwordWarnings } from './passwords.ts'

export interface PackedArchive {
  /** Absolute path, `<into>/<sha256>.tar.zst`. */
  file: string
  /** SHA-256 of the file, as lower-case hex digits. */
  sha256: string
  sizeBytes: number
  /** Number of files, without folders and links. */
  files: number
  /** One sentence for each socket, pipe, device, file that may contain secrets, and file that changed meanwhile. */
  leftOut: string[]
  /** About what the upload does contain, such as a password. */
  uploadWarnings?: string[] | undefined
}

export interface PackOptions extends Partial<Pick<ArchiveLimits, 'maxBytes' | 'maxEntries'>> {
  /**
   * Folder for the archive, which is created if needed. It may only be inside the packed folder if it is ignored there.
   */
  into: string
  /** Absolute paths that are never packed. */
  without?: readonly string[]
  /** Folders whose files are packed too, as if they lay at the top of the packed one. */
  alsoFrom?: readonly string[] | undefined
  /** See `SelectOptions`. */
  isOwn?: boolean
  /** Makes packing the same folder again faster. The archive is the same without it. */
  cache?: PackCache
  signal?: AbortSignal
}

const WRITE_BYTES = 1 << 20

/** So often a folder is packed anew if a file in it changed while it was read. */
const MAX_TRIES = 3

/**
 * Packs a folder without what git's rules and `.swarmignore` leave out. If it fails, no file is left.
 * @param dir '' for an archive without any files
 * @throws ArchiveError source, unsafe, tooLarge, diskFull
 */
export async function packDirectory(dir: string, options: PackOptions): Promise<PackedArchive> {
  for (let tries = 1; ; tries++) {
    try {
      return await packOnce(dir, options)
    } catch (error) {
      if (!(error instanceof ChangedError) || tries === MAX_TRIES) throw error
    }
  }
}

async function packOnce(dir: string, options: PackOptions): Promise<PackedArchive> {
  const {
    into,
    without,
    alsoFrom = [],
    isOwn,
    cache,
    signal,
    maxBytes = ARCHIVE_LIMITS.maxBytes,
    maxEntries = ARCHIVE_LIMITS.maxEntries
  } = options
  const { entries, leftOut, warnings }: Selection =
    dir === ''
      ? { entries: [], leftOut: [], warnings: [] }
      : await selectEntries(dir, { maxEntries, without, isOwn, signal })
  if (isOwn !== false) warnings.push(...(await passwordWarnings(dir, entries)))
  const partial = join(into, `.partial-${randomUUID()}`)
  const written: WrittenFiles = { files: 0, bytes: 0, leftOut }
  using earlier = cache?.take(dir)
  const packer = new GroupPacker(written, earlier, cache?.now() ?? 0)
  try {
    await mkdir(into, { recursive: true })
    async function* source(): AsyncGenerator<Buffer> {
      yield FRAME_START
      for (const folder of alsoFrom) {
        const { entries: more } = await selectEntries(folder, { maxEntries, isOwn: false })
        yield* packer.pack(folder, more)
      }
      yield* packer.pack(dir, entries)
      yield FRAME_END
    }
    const { sha256, sizeBytes } = await write(source(), partial, signal, (packedBytes) => {
      if (packedBytes > maxBytes) throw tooLarge(dir, entries, maxBytes)
    })
    const { maxUnpackedBytes } = limitsFor(sizeBytes)
    if (written.bytes > maxUnpackedBytes) throw tooLarge(dir, entries, maxUnpackedBytes, 'unpacks')
    const file = join(into, `${sha256}.tar.zst`)
    await rename(partial, file)
    if (dir !== '') cache?.put(dir, new EarlierArchive(file, packer.groups))
    return {
      file,
      sha256,
      sizeBytes,
      files: written.files,
      leftOut,
      ...(warnings.length > 0 && { uploadWarnings: warnings })
    }
  } catch (cause) {
    throw isDiskFull(cause) ? noRoom(into, cause) : cause
  } finally {
    await rm(partial, { force: true })
  }
}

/** Writes and hashes an archive. `check` gets the number of bytes so far. */
async function write(
  blocks: AsyncIterable<Buffer>,
  file: string,
  signal: AbortSignal | undefined,
  check: (packedBytes: number) => void
): Promise<{ sha256: string; sizeBytes: number }> {
  await using target = await open(file, 'wx', 0o600)
  const [hash, batch] = [createHash('sha256'), Buffer.allocUnsafe(WRITE_BYTES)]
  let [sizeBytes, filled] = [0, 0]
  const flush = async (): Promise<void> => {
    check(sizeBytes + filled)
    const writing = writeAll(target, batch.subarray(0, filled), sizeBytes)
    hash.update(batch.subarray(0, filled))
    await writing
    sizeBytes += filled
    filled = 0
  }
  for await (const piece of blocks) {
    signal?.throwIfAborted()
    for (let at = 0; at < piece.length; ) {
      const copied = piece.copy(batch, filled, at)
      at += copied
      filled += copied
      if (filled === batch.length) await flush()
    }
  }
  await flush()
  return { sha256: hash.digest('hex'), sizeBytes }
}

function noRoom(into: string, cause: unknown): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.diskFull,
    `the disk is full, so nothing can be packed in '${into}'; free some space there, or keep Swarm's data elsewhere with --data-dir`,
    { cause }
  )
}

function tooLarge(dir: string, entries: SelectedEntry[], maxBytes: number, does = 'packs'): ArchiveError {
  const largest = [...entries].sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, 3)
  const named = largest.map(({ path, sizeBytes }) => `${shownName(path)} ${formatMib(sizeBytes)}`).join(', ')
  return new ArchiveError(
    ArchiveErrorCode.tooLarge,
    `working directory: '${dir}' ${does} to more than ${formatMib(maxBytes)}; list what the job does not need in .swarmignore (largest: ${named})`
  )
}

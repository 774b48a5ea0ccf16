/** Packs a folder as tar + zstd, named by its SHA-256. That depends on modification times; `digestOfContent` does not. */
import { createHash, randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { mkdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { ARCHIVE_LIMITS, type ArchiveLimits, formatMib, limitsFor } from './limits.ts'
import { type SelectedEntry, selectEntries } from './select.ts'
import { ChangedError, writeEntries, type WrittenFiles, writeTar } from './write-tar.ts'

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
  signal?: AbortSignal
}

/**
 * Compression level. 3 is zstd's default: 3.5 times faster than gzip at a better ratio. Higher levels take more time
 * than they save on most connections.
 */
const COMPRESSION_LEVEL = 3

/** So often a folder is packed anew if a file in it became shorter. */
const MAX_TRIES = 3

/**
 * Packs a folder without what `.gitignore` and `.swarmignore` leave out. If it fails, no file is left.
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
    signal,
    maxBytes = ARCHIVE_LIMITS.maxBytes,
    maxEntries = ARCHIVE_LIMITS.maxEntries
  } = options
  const { entries, leftOut } =
    dir === '' ? { entries: [], leftOut: [] } : await selectEntries(dir, { maxEntries, without, isOwn, signal })
  const partial = join(into, `.partial-${randomUUID()}`)
  const written: WrittenFiles = { files: 0, bytes: 0, leftOut }
  try {
    await mkdir(into, { recursive: true })
    async function* source(): AsyncGenerator<Buffer> {
      for (const folder of alsoFrom) {
        const { entries: more } = await selectEntries(folder, { maxEntries, isOwn: false })
        yield* writeEntries(folder, more, written)
      }
      yield* writeTar(dir, entries, written)
    }
    const { sha256, sizeBytes } = await write(source(), partial, signal, (packedBytes) => {
      if (packedBytes > maxBytes) throw tooLarge(dir, entries, maxBytes)
    })
    const { maxUnpackedBytes } = limitsFor(sizeBytes)
    if (written.bytes > maxUnpackedBytes) throw tooLarge(dir, entries, maxUnpackedBytes, 'unpacks')
    const file = join(into, `${sha256}.tar.zst`)
    await rename(partial, file)
    return { file, sha256, sizeBytes, files: written.files, leftOut }
  } catch (cause) {
    throw isDiskFull(cause) ? noRoom(into, cause) : cause
  } finally {
    await rm(partial, { force: true })
  }
}

/** Compresses and hashes a tar stream. `check` gets the number of bytes so far. */
async function write(
  tar: AsyncIterable<Buffer>,
  file: string,
  signal: AbortSignal | undefined,
  check: (packedBytes: number) => void
): Promise<{ sha256: string; sizeBytes: number }> {
  const hash = createHash('sha256')
  let sizeBytes = 0
  async function* measured(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      sizeBytes += chunk.length
      check(sizeBytes)
      hash.update(chunk)
      yield chunk
    }
  }
  const zstd = createZstdCompress({ params: { [constants.ZSTD_c_compressionLevel]: COMPRESSION_LEVEL } })
  /**
   * Node adds an empty frame if a stream is ended while its last chunk still waits. Then the same folder would have another
   * digest now and then, and all that was done with it would be repeated.
   */
  async function* inOneFrame(): AsyncGenerator<Buffer> {
    yield* tar
    await new Promise((resolve) => zstd.write(Buffer.alloc(0), resolve))
  }
  await pipeline(inOneFrame, zstd, measured, createWriteStream(file, { flags: 'wx', mode: 0o600 }), { signal })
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

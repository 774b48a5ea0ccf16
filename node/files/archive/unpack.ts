/** Unpacks an archive into a new folder. Each entry is checked before it is written. */
import { chmod, mkdir, readdir, rm } from 'node:fs/promises'
import { createAdaptiveFileCall } from '../../core/disk/file-calls.ts'
import { nameOf, pathIn } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { type ArchiveContents, beginScan, type InspectOptions } from './inspect.ts'
import { ARCHIVE_LIMITS, formatMib } from './limits.ts'
import { trimPath } from './names.ts'
import { type ArchiveSource, readTar } from './read-tar.ts'
import { EntryWriter } from './write-entries.ts'

export interface UnpackedContents extends ArchiveContents {
  /**
   * One message for each entry that had to be renamed on this file system. Entries are renamed only if the `unsafe`
   * option is `leaveOut`.
   */
  renamed: string[]
}

export interface UnpackOptions extends InspectOptions {
  /** The maximum total size of the files, excluding sparse holes. @default `maxUnpackedBytes` */
  maxDataBytes?: number
  /** Whether to keep the archive's modes, minus write permission for group and others. @default false */
  keepsModes?: boolean
  /** Whether the caller will sync the files, which then begins while large ones are written. @default false */
  isDurable?: boolean
  /** Called with the bytes that follow the end of the tar stream. */
  onTrailer?: (trailer: Buffer) => void
}

/**
 * Unpacks into `dest`, which must not exist, though its parent must. Unless `keepsModes` is set, folders and
 * executables get mode 0755 and other files 0644 regardless of the umask, because the job's user has to read them.
 * Modification times are preserved. Leaves nothing behind on failure.
 * @throws ArchiveError digest, tooLarge, damaged, unsafe, destination
 */
export async function unpackArchive(
  archive: ArchiveSource,
  dest: string,
  options: UnpackOptions = {}
): Promise<UnpackedContents> {
  const { signal, unsafe, maxUnpackedBytes = ARCHIVE_LIMITS.maxUnpackedBytes, maxDataBytes = Infinity } = options
  const scan = await beginScan(archive, options)
  const { contents } = scan
  await mkdir(dest).catch((cause: unknown) => {
    throw destinationError(dest, cause)
  })
  const writer = new EntryWriter(dest, unsafe === 'leaveOut', options.keepsModes, options.isDurable)
  const fail = (error: unknown): never => {
    throw error instanceof ArchiveError || signal?.aborted === true ? error : destinationError(dest, error)
  }
  const mtimeByPath = new Map<string, number>()
  let position = 0
  try {
    await chmod(dest, 0o755).catch((error: unknown) => {
      if (unsafe !== 'leaveOut') throw error
    })
    const trailer = await readTar(archive, { maxUnpackedBytes, signal }, async (entry) => {
      scan.add(entry)
      const mode = (entry.mode & 0o755) | 0o400
      if (!contents.positions.has(position++)) return
      await writer.add({ ...entry, mode }).catch(fail)
      if (entry.mtime !== undefined) mtimeByPath.set(trimPath(entry.path), entry.mtime)
      if (writer.dataBytes > maxDataBytes) throw tooMuchDataError(maxDataBytes)
    })
    options.onTrailer?.(trailer)
    // Set times last, because adding an entry changes the mtime of its folder.
    for (const [path, time] of mtimeByPath) await writer.setTime(path, time)
  } catch (error) {
    await rm(dest, { recursive: true, force: true })
    return fail(error)
  }
  return { ...contents, leftOut: [...contents.leftOut, ...writer.leftOut], renamed: writer.renamed }
}

/** Moves all entries of `from` into `to`. For destinations that cannot be replaced, such as mount points. */
export async function moveEntries(from: string, to: string): Promise<void> {
  const fsCall = createAdaptiveFileCall()
  for (const name of (await readdir(from, 'buffer')).map(nameOf))
    await fsCall('rename', pathIn(from, name), pathIn(to, name))
}

function tooMuchDataError(maxBytes: number): ArchiveError {
  return new ArchiveError(ArchiveErrorCode.tooLarge, `the archive has files of more than ${formatMib(maxBytes)}`)
}

function destinationError(dest: string, cause: unknown): ArchiveError {
  const reason = (cause as Error).message
  return new ArchiveError(
    ArchiveErrorCode.destination,
    `cannot unpack to '${dest}': ${reason}; use a directory that does not exist yet, on a disk with free space`,
    { cause }
  )
}

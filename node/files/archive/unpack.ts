/** Unpacks an archive into a new folder. Each entry is checked before it is written. */
import { chmod, mkdir, readdir, rm } from 'node:fs/promises'
import { quickCalls } from '../../core/disk/file-calls.ts'
import { nameOf, pathIn } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { type ArchiveContents, beginScan, type InspectOptions } from './inspect.ts'
import { ARCHIVE_LIMITS, formatMib } from './limits.ts'
import { trimPath } from './names.ts'
import { readTar } from './read-tar.ts'
import { EntryWriter } from './write-entries.ts'

/** What was unpacked. */
export interface UnpackedContents extends ArchiveContents {
  /** One sentence for each entry that has another name on this disk, with `leaveOut` only. */
  renamed: string[]
}

export interface UnpackOptions extends InspectOptions {
  /** The largest size of all files without their holes. @default `maxUnpackedBytes` */
  maxDataBytes?: number
  /** Whether entries keep the modes of the archive, except that only their owner can write. @default false */
  keepsModes?: boolean
}

/**
 * Unpacks into `dest`, which must not exist, in a folder that does. Folders and programs get mode 0755 and files 0644,
 * whatever the umask says and unless `keepsModes` is set, since the job's user has to read them. Entries keep their
 * modification times. If it fails, nothing is left.
 * @throws ArchiveError digest, tooLarge, damaged, unsafe, destination
 */
export async function unpackArchive(
  file: string,
  dest: string,
  options: UnpackOptions = {}
): Promise<UnpackedContents> {
  const { signal, unsafe, maxUnpackedBytes = ARCHIVE_LIMITS.maxUnpackedBytes, maxDataBytes = Infinity } = options
  const scan = await beginScan(file, options)
  const { contents } = scan
  await mkdir(dest).catch((cause: unknown) => {
    throw destination(dest, cause)
  })
  const writer = new EntryWriter(dest, unsafe === 'leaveOut', options.keepsModes)
  const fail = (error: unknown): never => {
    throw error instanceof ArchiveError || signal?.aborted === true ? error : destination(dest, error)
  }
  const times = new Map<string, number>()
  let position = 0
  try {
    await chmod(dest, 0o755).catch((error: unknown) => {
      if (unsafe !== 'leaveOut') throw error
    })
    await readTar(file, { maxUnpackedBytes, signal }, async (entry) => {
      scan.add(entry)
      const mode = (entry.mode & 0o755) | 0o400
      if (!contents.positions.has(position++)) return
      await writer.add({ ...entry, mode }).catch(fail)
      if (entry.mtime !== undefined) times.set(trimPath(entry.path), entry.mtime)
      if (writer.dataBytes > maxDataBytes) throw tooMuchData(maxDataBytes)
    })
    // Last, because each new entry changes the time of its folder.
    for (const [path, time] of times) await writer.setTime(path, time)
  } catch (error) {
    await rm(dest, { recursive: true, force: true })
    return fail(error)
  }
  return { ...contents, leftOut: [...contents.leftOut, ...writer.leftOut], renamed: writer.renamed }
}

/** Fills a folder that cannot be replaced, such as one that is mounted, with the entries of another. */
export async function moveEntries(from: string, to: string): Promise<void> {
  const call = quickCalls()
  for (const name of (await readdir(from, 'buffer')).map(nameOf))
    await call('rename', pathIn(from, name), pathIn(to, name))
}

function tooMuchData(maxBytes: number): ArchiveError {
  return new ArchiveError(ArchiveErrorCode.tooLarge, `the archive has files of more than ${formatMib(maxBytes)}`)
}

function destination(dest: string, cause: unknown): ArchiveError {
  const why = (cause as Error).message
  return new ArchiveError(
    ArchiveErrorCode.destination,
    `cannot unpack to '${dest}': ${why}; use a directory that does not exist yet, on a disk with free space`,
    { cause }
  )
}

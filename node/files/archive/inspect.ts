/**
 * Reads an archive from another node without writing anything: lists its entries and decides whether it may be
 * unpacked.
 */
import { stat } from 'node:fs/promises'
import { digestOfFile } from '../../core/disk/file-bytes.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { ARCHIVE_LIMITS, type ArchiveLimits, formatMib } from './limits.ts'
import { shownName } from './byte-names.ts'
import { type ArchiveEntry, ArchiveTree, type EntryType, trimPath } from './names.ts'
import { type ArchiveSource, readTar } from './read-tar.ts'
import type { TarHeader } from './tar-header.ts'

export interface InspectOptions extends Partial<ArchiveLimits> {
  /** SHA-256 that the file must have, as lower-case hex digits. Checked before anything else is read. */
  sha256?: string
  /**
   * How to handle an unsafe entry. `refuse` rejects the whole archive, and is used for working directories. `leaveOut`
   * skips and reports the entry, and is used for results, where one bad link must not lose the other files. Exceeding a
   * limit always rejects the archive.
   * @default 'refuse'
   */
  unsafe?: 'refuse' | 'leaveOut'
  signal?: AbortSignal
}

/** The content of an archive. */
export interface ArchiveContents {
  /** In archive order, without skipped entries. */
  entries: ArchiveEntry[]
  /** Positions of these entries among all entries of the archive. */
  positions: Set<number>
  /** Sum of the file sizes. */
  unpackedBytes: number
  /** One message for each skipped entry. */
  leftOut: string[]
}

/** Type flags of the tar entries that are unpacked. `7` is a contiguous file. */
const TYPES: Record<string, EntryType> = { 0: 'file', 7: 'file', 5: 'folder', 2: 'link', 1: 'hardLink' }
/** Descriptions of the unsupported types, for error messages. */
const REFUSED_TYPES: Record<string, string> = {
  3: 'a device',
  4: 'a device',
  6: 'a named pipe',
  S: 'a sparse file in the format of GNU tar'
}

/**
 * Reads an archive to its end and checks every entry.
 * @throws ArchiveError digest, tooLarge, damaged, unsafe
 */
export async function inspectArchive(file: string, options: InspectOptions = {}): Promise<ArchiveContents> {
  const { maxUnpackedBytes = ARCHIVE_LIMITS.maxUnpackedBytes, signal } = options
  const scan = await beginScan(file, options)
  await readTar(file, { maxUnpackedBytes, signal }, (entry) => scan.add(entry))
  return scan.contents
}

/**
 * Checks a file's size and digest, and returns a scan to which the caller adds the entries. A stream must check both
 * itself.
 * @throws ArchiveError digest, tooLarge
 */
export async function beginScan(archive: ArchiveSource, options: InspectOptions): Promise<ArchiveScan> {
  if (typeof archive === 'string') await checkFile(archive, options)
  return new ArchiveScan(options.maxEntries ?? ARCHIVE_LIMITS.maxEntries, options.unsafe ?? 'refuse')
}

async function checkFile(file: string, { maxBytes = ARCHIVE_LIMITS.maxBytes, sha256 }: InspectOptions): Promise<void> {
  const { size } = await stat(file)
  if (size > maxBytes)
    throw new ArchiveError(
      ArchiveErrorCode.tooLarge,
      `the archive has ${formatMib(size)}; at most ${formatMib(maxBytes)} are allowed`
    )
  const actualSha256 = sha256 === undefined ? undefined : await digestOfFile(file)
  if (actualSha256 !== sha256)
    throw new ArchiveError(
      ArchiveErrorCode.digest,
      `the archive's SHA-256 is ${actualSha256}, but ${sha256} was expected`
    )
}

/** The entry of a header, or undefined for types that are not unpacked. */
export function entryOf({ flag, path: rawPath, target, sizeBytes }: TarHeader): ArchiveEntry | undefined {
  const type = TYPES[flag]
  if (type === undefined) return undefined
  const path = trimPath(rawPath)
  if (type !== 'link' && type !== 'hardLink') return { type, path, sizeBytes }
  return { type, path, sizeBytes: 0, target }
}

/** Collects and validates the entries of an archive. */
export class ArchiveScan {
  readonly contents: ArchiveContents = { entries: [], positions: new Set(), unpackedBytes: 0, leftOut: [] }
  readonly #tree = new ArchiveTree()
  readonly #maxEntries: number
  readonly #unsafe: 'refuse' | 'leaveOut'
  /** Number of entries, including skipped ones. */
  #entryCount = 0

  constructor(maxEntries: number, unsafe: 'refuse' | 'leaveOut') {
    this.#maxEntries = maxEntries
    this.#unsafe = unsafe
  }

  /** @throws ArchiveError tooLarge, unsafe */
  add(header: TarHeader): void {
    const position = this.#entryCount++
    const entry = entryOf(header)
    if (entry !== undefined && header.comment !== undefined) entry.comment = header.comment
    if (entry === undefined) this.#refuse(header.path, `it is ${REFUSED_TYPES[header.flag] ?? 'of an unknown type'}`)
    else if (entry.type !== 'folder' || entry.path !== '') this.#addEntry(entry, position)
    // The tree can have more entries than the archive, because it also counts implicit parent folders.
    if (this.#entryCount > this.#maxEntries || this.#tree.size > this.#maxEntries)
      throw new ArchiveError(ArchiveErrorCode.tooLarge, `the archive has more than ${this.#maxEntries} entries`)
  }

  #addEntry(entry: ArchiveEntry, position: number): void {
    const problem = this.#tree.add(entry)
    if (problem !== undefined) return this.#refuse(entry.path, problem)
    this.contents.entries.push(entry)
    this.contents.positions.add(position)
    this.contents.unpackedBytes += entry.sizeBytes
  }

  #refuse(path: string, problem: string): void {
    const text = `"${shownName(path.slice(0, 200))}": ${problem}`
    if (this.#unsafe === 'refuse')
      throw new ArchiveError(ArchiveErrorCode.unsafe, `the archive was rejected because of its entry ${text}`)
    this.contents.leftOut.push(text)
  }
}

/**
 * Compresses entries in small groups whose boundaries depend only on names and sizes, and reuses the unchanged groups
 * of the previous archive. A group is recognized by its paths and stamps (fingerprints of file metadata). It is
 * "settled" if any change to its files would also change their stamps, so they need not be read again.
 */
import { createHash } from 'node:crypto'
import { closeSync, constants, fstatSync, lstatSync, openSync, readlinkSync, readSync, type Stats } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { pacer } from '../../core/disk/file-calls.ts'
import { bytesOf, nameOf, pathIn, shownName } from './byte-names.ts'
import { ArchiveError } from './errors.ts'
import { type CachedArchive, type Found, type GroupFile, type PackedGroup, stampOf } from './pack-cache.ts'
import { createSettledCheck } from '../settled.ts'
import { SecretSearch, type Secrets, secretsIn } from './secret-search.ts'
import { compress, compressEntries, compressLongEntries, FRAME_START, WINDOW_BYTES } from './segments.ts'
import { deletedFileMessage, isGone, type SelectedEntry, unreadableFileError } from './select.ts'
import { ChangedError, entryHeader, FILE_GREW_WARNING, paddingOf, type WrittenFiles } from './write-tar.ts'

/**
 * A file of at least this size ends its group and is compressed separately. Smaller ones compress much better together.
 */
const OWN_SEGMENT_BYTES = 4096
const MEAN_GROUP_ENTRIES = 32
const MAX_GROUP_BYTES = 32 * 1024
/** Larger files are streamed. */
const CHUNK_BYTES = 1 << 20
/** The maximum number of attempts to read a small file that is being written to. */
const MAX_READS = 20

const SAMPLE_COUNT = 64
const SAMPLE_BYTES = 256 * 1024
/** Its multiples are spread evenly, and fall in step with no pattern in the files. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2
/** The share of the files that the samples may have missed. */
const SAMPLE_MARGIN = 0.1

interface GroupEntry extends Pick<SelectedEntry, 'path' | 'type' | 'target'> {
  info: Stats
}

/** An entry with its content or link target. */
interface LoadedEntry extends GroupEntry {
  bytes: Buffer
}

/**
 * Produces the zstd blocks between `FRAME_START` and `FRAME_END`, omitting groups that are already in the base: the
 * last cached archive that was written in full.
 */
export class GroupPacker {
  /** All groups, in archive order. */
  readonly groups: PackedGroup[] = []
  readonly #written: WrittenFiles
  readonly #cachedArchive: CachedArchive | undefined
  readonly #isSettled: ReturnType<typeof createSettledCheck>
  readonly #searches: boolean
  readonly #pause = pacer()
  #offset = FRAME_START.length

  /** @param searches whether to fill in `PackedGroup.found` */
  constructor(written: WrittenFiles, cachedArchive: CachedArchive | undefined, nowAt: number, searches = false) {
    this.#searches = searches
    this.#written = written
    this.#cachedArchive = cachedArchive
    this.#isSettled = createSettledCheck(nowAt)
  }

  /** Each buffer is valid only until the next one. @throws ArchiveError source */
  async *pack(dir: string, entries: readonly SelectedEntry[]): AsyncGenerator<Buffer> {
    for (const groupEntries of this.#groupsOf(dir, entries)) {
      const key = groupEntries.map(({ path, info, target = '' }) => `${path}\0${stampOf(info)}${target}`).join('\0')
      const cachedGroup = this.#cachedArchive?.groups.get(key)
      const isSettled =
        cachedGroup?.isSettled === true ||
        groupEntries.every(({ path, info }) => this.#isSettled(pathIn(dir, path), info))
      const location = { isInBase: false, at: this.#offset, length: 0 }
      const group: PackedGroup = { ...location, key, digest: '', packedCrc: 0, contentCrc: 0, isSettled }
      const leftOutCount = this.#written.leftOut.length
      const compressed =
        cachedGroup?.isSettled === true ? undefined : await this.#compress(dir, groupEntries, group, cachedGroup)
      if (compressed === undefined)
        for (const blocks of this.#reuse(groupEntries, group, cachedGroup as PackedGroup)) yield blocks
      else {
        const hash = createHash('sha256')
        for await (const blocks of compressed) {
          group.length += blocks.length
          group.packedCrc = addCrc(group.packedCrc, blocks)
          hash.update(blocks)
          yield blocks
        }
        group.digest = hash.digest('base64')
      }
      if (!group.isInBase) this.#offset += group.length
      if (this.#written.leftOut.length !== leftOutCount) group.key = undefined
      if (group.length > 0) this.groups.push(group)
      await this.#pause()
    }
  }

  *#groupsOf(dir: string, entries: readonly SelectedEntry[]): Generator<GroupEntry[]> {
    let groupEntries: GroupEntry[] = []
    let bytes = 0
    for (const { path, type, target, info: selected } of entries) {
      const info = selected ?? this.#skipIfDeleted(dir, path, () => lstatSync(pathIn(dir, path)))
      if (info === undefined) continue
      const isSameType = type === 'file' ? info.isFile() : type === 'link' ? info.isSymbolicLink() : info.isDirectory()
      if (!isSameType) throw new ChangedError(path)
      const size = type === 'file' ? info.size : 0
      if (size > CHUNK_BYTES && groupEntries.length > 0) yield groupEntries.splice(0)
      groupEntries.push({ path, type, target, info })
      bytes += size
      if (size < OWN_SEGMENT_BYTES && bytes < MAX_GROUP_BYTES && crc32(path) % MEAN_GROUP_ENTRIES !== 0) continue
      yield groupEntries
      groupEntries = []
      bytes = 0
    }
    if (groupEntries.length > 0) yield groupEntries
  }

  /**
   * Compresses a group and sets its `contentCrc`. Returns undefined if the content matches `cachedGroup`.
   * @param cachedGroup the group with the same paths and stamps in the earlier archive
   */
  async #compress(
    dir: string,
    groupEntries: GroupEntry[],
    group: PackedGroup,
    cachedGroup: PackedGroup | undefined
  ): Promise<Iterable<Buffer> | AsyncIterable<Buffer> | undefined> {
    const [first] = groupEntries as [GroupEntry]
    if (first.type === 'file' && first.info.size > CHUNK_BYTES) {
      if (cachedGroup === undefined || !(await this.#hasCrc(dir, first, cachedGroup.contentCrc)))
        return this.#stream(dir, first.path, group)
      group.contentCrc = cachedGroup.contentCrc
      return undefined
    }
    const loaded = groupEntries.flatMap(
      (entry) => this.#skipIfDeleted(dir, entry.path, () => this.#read(dir, entry)) ?? []
    )
    group.contentCrc = loaded.reduce((crc, { bytes }) => addCrc(crc, bytes), loaded.length)
    if (cachedGroup?.contentCrc === group.contentCrc) return undefined
    this.#count(loaded)
    for (const { path, bytes } of this.#searches ? loaded.filter(({ type }) => type === 'file') : []) {
      addSecrets(group, dir, path, secretsIn(bytes))
    }
    return loaded.length === 0 ? [] : [compressGroup(loaded)]
  }

  /** Reading a large file takes a fraction of the time that compressing and hashing it would. */
  async #hasCrc(dir: string, { path, info }: GroupEntry, crc: number): Promise<boolean> {
    try {
      using file = new SourceFile(dir, path)
      return stampOf(file.info) === stampOf(info) && (await file.crc(this.#pause)) === crc && !file.hasChanged()
    } catch {
      // The packing reports a file that has changed or cannot be read.
      return false
    }
  }

  *#reuse(groupEntries: GroupEntry[], group: PackedGroup, cachedGroup: PackedGroup): Generator<Buffer> {
    group.length = cachedGroup.length
    group.digest = cachedGroup.digest
    group.packedCrc = cachedGroup.packedCrc
    group.isInBase = cachedGroup.isInBase
    group.found = cachedGroup.found
    this.#count(groupEntries)
    const { patch } = this.#cachedArchive as CachedArchive
    if (cachedGroup.isInBase) group.at = cachedGroup.at
    else yield* (patch as GroupFile).read(cachedGroup)
  }

  #count(groupEntries: readonly GroupEntry[]): void {
    for (const { type, info } of groupEntries) {
      if (type !== 'file') continue
      this.#written.files += 1
      this.#written.bytes += info.size
    }
  }

  #read(dir: string, entry: GroupEntry): LoadedEntry {
    const { path, type, target } = entry
    if (type === 'folder') return { ...entry, bytes: Buffer.alloc(0) }
    if (target !== undefined) return { ...entry, bytes: bytesOf(target) }
    if (type === 'link') return { ...entry, bytes: readlinkSync(pathIn(dir, path), 'buffer') }
    for (let reads = 1; reads <= MAX_READS; reads++) {
      using file = new SourceFile(dir, path)
      if (file.info.size > 2 * CHUNK_BYTES) break
      const bytes = file.read(0, file.info.size)
      const isIntact =
        bytes.length === file.info.size && (!file.hasChanged() || bytes.equals(file.read(0, bytes.length)))
      if (!isIntact) continue
      this.#noteGrowth(file)
      return { path, type, info: file.info, bytes }
    }
    throw new ChangedError(path)
  }

  async *#stream(dir: string, path: string, group: PackedGroup): AsyncGenerator<Buffer> {
    using file = this.#skipIfDeleted(dir, path, () => new SourceFile(dir, path))
    if (file === undefined) return
    const { info } = file
    let crc = 0
    let length = 0
    const search = this.#searches ? new SecretSearch() : undefined
    async function* content(chunks: Iterable<Buffer>): AsyncGenerator<Buffer> {
      for (const chunk of chunks) {
        crc = addCrc(crc, chunk)
        length += chunk.length
        search?.add(chunk)
        yield chunk
      }
      yield paddingOf(info.size)
    }
    yield* compressLongEntries(entryHeader({ path, type: 'file', sizeBytes: info.size }, info), content(file.chunks()))
    if (length !== info.size) throw new ChangedError(path)
    if (file.hasChanged() && (await file.crc(this.#pause)) !== crc) throw new ChangedError(path)
    group.contentCrc = crc
    this.#noteGrowth(file)
    this.#count([{ path, type: 'file', info }])
    addSecrets(group, dir, path, search?.secrets)
  }

  #noteGrowth(file: SourceFile): void {
    if (file.hasGrown) this.#written.leftOut.push(`${shownName(file.path)}: ${FILE_GREW_WARNING}`)
  }

  #skipIfDeleted<T>(dir: string, path: string, work: () => T): T | undefined {
    try {
      return work()
    } catch (cause) {
      if (cause instanceof ArchiveError) throw cause
      // The file was replaced by a symlink.
      if ((cause as NodeJS.ErrnoException).code === 'ELOOP') throw new ChangedError(path)
      if (!isGone(cause)) throw unreadableFileError(dir, path, cause)
      this.#written.leftOut.push(deletedFileMessage(path))
      return undefined
    }
  }
}

/**
 * Whether samples show that the entries compress to well over `maxBytes`, which packing would take long to find out.
 * Close cases are left to the packing.
 */
export async function clearlyExceeds(
  dir: string,
  entries: readonly SelectedEntry[],
  maxBytes: number
): Promise<boolean> {
  // Smaller files are compressed together, so a sample of one says little.
  const files = entries.filter(({ type, sizeBytes }) => type === 'file' && sizeBytes >= OWN_SEGMENT_BYTES)
  const totalBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  if (totalBytes <= maxBytes) return false
  const pause = pacer()
  // Samples without their context are quick, and suffice for most folders that fit. They miss distant repetitions.
  for (const contextBytes of [0, WINDOW_BYTES]) {
    const ratios: number[] = []
    let fileStart = 0
    const nextPosition = (): number =>
      ((ratios.length + ((ratios.length * GOLDEN_RATIO) % 1)) * totalBytes) / SAMPLE_COUNT - fileStart
    for (const { path, sizeBytes } of files) {
      while (nextPosition() < sizeBytes) {
        ratios.push(sampledRatio(dir, path, nextPosition(), contextBytes))
        await pause()
      }
      fileStart += sizeBytes
    }
    if (lowestLikelyMean(ratios) * (1 - SAMPLE_MARGIN) * totalBytes <= maxBytes) return false
  }
  return true
}

/** How much each byte near `position` adds to the compressed size of the `contextBytes` before it. */
function sampledRatio(dir: string, path: string, position: number, contextBytes: number): number {
  const start = position - (position % SAMPLE_BYTES)
  const before = Math.min(start, contextBytes)
  try {
    using file = new SourceFile(dir, path)
    const bytes = file.read(start - before, before + Math.min(SAMPLE_BYTES, file.info.size - start))
    const addedBytes = compress(bytes).length - compress(bytes.subarray(0, before)).length
    return bytes.length > before ? addedBytes / (bytes.length - before) : 0
  } catch {
    // The packing reports a file that has changed or cannot be read.
    return 0
  }
}

/** The mean, less three standard errors. */
function lowestLikelyMean(samples: readonly number[]): number {
  const mean = samples.reduce((sum, each) => sum + each, 0) / samples.length
  return mean - (3 * Math.hypot(...samples.map((each) => each - mean))) / samples.length
}

function foundIn(group: PackedGroup): Found {
  return (group.found ??= { secrets: [] })
}

function addSecrets(group: PackedGroup, dir: string, path: string, secrets: Secrets | undefined): void {
  if (secrets !== undefined) foundIn(group).secrets.push({ ...secrets, file: join(dir, path) })
}

/** zlib resets the CRC when given an empty buffer. */
function addCrc(crc: number, bytes: Buffer): number {
  return bytes.length === 0 ? crc : crc32(bytes, crc)
}

function compressGroup(groupEntries: readonly LoadedEntry[]): Buffer {
  const chunks = groupEntries.flatMap(({ path, type, info, bytes }) =>
    type === 'file'
      ? [entryHeader({ path, type, sizeBytes: bytes.length }, info), bytes, paddingOf(bytes.length)]
      : [entryHeader({ path, type, sizeBytes: 0, target: nameOf(bytes) }, info)]
  )
  const last = groupEntries.at(-1)
  const isSeparateSegment = last?.type === 'file' && last.bytes.length >= OWN_SEGMENT_BYTES
  const content = isSeparateSegment ? Buffer.concat(chunks.splice(-2)) : undefined
  return compressEntries(Buffer.concat(chunks), content)
}

class SourceFile implements Disposable {
  readonly path: string
  /** The file's stats at the time it was opened. */
  readonly info: Stats
  /** Updated by `hasChanged`. */
  hasGrown = false
  #fd: number

  constructor(dir: string, path: string) {
    this.path = path
    this.#fd = openSync(pathIn(dir, path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    this.info = fstatSync(this.#fd)
    if (this.info.isFile()) return
    closeSync(this.#fd)
    throw new ChangedError(path)
  }

  hasChanged(): boolean {
    const now = fstatSync(this.#fd)
    this.hasGrown = now.size > this.info.size
    return stampOf(now) !== stampOf(this.info)
  }

  /** Returns fewer than `length` bytes only at the end of the file. */
  read(at: number, length: number, bytes: Buffer = Buffer.allocUnsafe(length)): Buffer {
    let totalRead = 0
    for (let bytesRead = -1; bytesRead !== 0 && totalRead < length; totalRead += bytesRead)
      bytesRead = readSync(this.#fd, bytes, totalRead, length - totalRead, at + totalRead)
    return bytes.subarray(0, totalRead)
  }

  async crc(pause: ReturnType<typeof pacer>): Promise<number> {
    let crc = 0
    for (const chunk of this.chunks(Buffer.allocUnsafe(CHUNK_BYTES))) {
      crc = addCrc(crc, chunk)
      await pause()
    }
    return crc
  }

  /** @param buffer the memory of all chunks, for a caller that keeps none */
  *chunks(buffer?: Buffer): Generator<Buffer> {
    const { size } = this.info
    for (let at = 0; at < size; at += CHUNK_BYTES) yield this.read(at, Math.min(CHUNK_BYTES, size - at), buffer)
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
    // An aborted encoder may still request a chunk.
    this.#fd = -1
  }
}

/** Compresses entries in small groups whose borders depend only on names and sizes, and reuses those that are unchanged. */
import { createHash } from 'node:crypto'
import { closeSync, constants, fstatSync, lstatSync, openSync, readlinkSync, readSync, type Stats } from 'node:fs'
import { crc32 } from 'node:zlib'
import { pacer } from '../../core/disk/file-calls.ts'
import { nameOf, pathIn, shownName } from './byte-names.ts'
import { ArchiveError } from './errors.ts'
import { type EarlierArchive, type GroupFile, type PackedGroup, settledAt, stampOf } from './pack-cache.ts'
import { compressEntries, compressLongEntries, FRAME_START } from './segments.ts'
import { goneText, isGone, type SelectedEntry, unreadable } from './select.ts'
import { ChangedError, entryHeader, GREW, paddingOf, type WrittenFiles } from './write-tar.ts'

/** A file of this size ends its group and is compressed by itself. Smaller ones compress much better together. */
const OWN_SEGMENT_BYTES = 4096
const MEAN_GROUP_ENTRIES = 32
const MAX_GROUP_BYTES = 32 * 1024
/** Larger files are streamed. */
const PIECE_BYTES = 1 << 20
/** So often a small file is read if a program writes to it meanwhile. */
const MAX_READS = 20

interface Member extends Pick<SelectedEntry, 'path' | 'type'> {
  info: Stats
}

/** An entry with its content or link target. */
interface ReadMember extends Member {
  bytes: Buffer
}

/** Makes the blocks between `FRAME_START` and `FRAME_END`, without the groups that the earlier archive's base has. */
export class GroupPacker {
  /** All groups, in their order. */
  readonly groups: PackedGroup[] = []
  readonly #written: WrittenFiles
  readonly #earlier: EarlierArchive | undefined
  readonly #isSettled: ReturnType<typeof settledAt>
  readonly #pause = pacer()
  #at = FRAME_START.length

  constructor(written: WrittenFiles, earlier: EarlierArchive | undefined, nowAt: number) {
    this.#written = written
    this.#earlier = earlier
    this.#isSettled = settledAt(nowAt)
  }

  /** Each buffer is valid only until the next one. @throws ArchiveError source */
  async *pack(dir: string, entries: readonly SelectedEntry[]): AsyncGenerator<Buffer> {
    for (const members of this.#groupsOf(dir, entries)) {
      const key = members.map(({ path, info }) => `${path}\0${stampOf(info)}`).join('\0')
      const known = this.#earlier?.groups.get(key)
      const isSettled =
        known?.isSettled === true || members.every(({ path, info }) => this.#isSettled(pathIn(dir, path), info))
      const place = { isInBase: false, at: this.#at, length: 0 }
      const group: PackedGroup = { ...place, key, digest: '', packedCrc: 0, contentCrc: 0, isSettled }
      const notes = this.#written.leftOut.length
      const fresh = known?.isSettled === true ? undefined : this.#compress(dir, members, group, known)
      if (fresh === undefined) for (const blocks of this.#reuse(members, group, known as PackedGroup)) yield blocks
      else {
        const hash = createHash('sha256')
        for await (const blocks of fresh) {
          group.length += blocks.length
          group.packedCrc = addCrc(group.packedCrc, blocks)
          hash.update(blocks)
          yield blocks
        }
        group.digest = hash.digest('base64')
      }
      if (!group.isInBase) this.#at += group.length
      if (this.#written.leftOut.length !== notes) group.key = undefined
      if (group.length > 0) this.groups.push(group)
      await this.#pause()
    }
  }

  *#groupsOf(dir: string, entries: readonly SelectedEntry[]): Generator<Member[]> {
    let members: Member[] = []
    let bytes = 0
    for (const { path, type, info: selected } of entries) {
      const info = selected ?? this.#unlessGone(dir, path, () => lstatSync(pathIn(dir, path)))
      if (info === undefined) continue
      const isSameType = type === 'file' ? info.isFile() : type === 'link' ? info.isSymbolicLink() : info.isDirectory()
      if (!isSameType) throw new ChangedError(path)
      const size = type === 'file' ? info.size : 0
      if (size > PIECE_BYTES && members.length > 0) yield members.splice(0)
      members.push({ path, type, info })
      bytes += size
      if (size < OWN_SEGMENT_BYTES && bytes < MAX_GROUP_BYTES && crc32(path) % MEAN_GROUP_ENTRIES !== 0) continue
      yield members
      members = []
      bytes = 0
    }
    if (members.length > 0) yield members
  }

  /**
   * Sets the `contentCrc` of `group`. Undefined if the content is that of `known`.
   * @param known the group with the same paths and stamps in the earlier archive
   */
  #compress(
    dir: string,
    members: Member[],
    group: PackedGroup,
    known: PackedGroup | undefined
  ): Iterable<Buffer> | AsyncIterable<Buffer> | undefined {
    const [first] = members as [Member]
    if (first.type === 'file' && first.info.size > PIECE_BYTES) return this.#stream(dir, first.path)
    const read = members.flatMap((one) => this.#unlessGone(dir, one.path, () => this.#read(dir, one)) ?? [])
    group.contentCrc = read.reduce((crc, { bytes }) => addCrc(crc, bytes), read.length)
    if (known?.contentCrc === group.contentCrc) return undefined
    this.#count(read)
    return read.length === 0 ? [] : [compressGroup(read)]
  }

  *#reuse(members: Member[], group: PackedGroup, known: PackedGroup): Generator<Buffer> {
    group.length = known.length
    group.digest = known.digest
    group.packedCrc = known.packedCrc
    group.isInBase = known.isInBase
    this.#count(members)
    const { patch } = this.#earlier as EarlierArchive
    if (known.isInBase) group.at = known.at
    else yield* (patch as GroupFile).read(known)
  }

  #count(members: readonly Member[]): void {
    for (const { type, info } of members) {
      if (type !== 'file') continue
      this.#written.files += 1
      this.#written.bytes += info.size
    }
  }

  #read(dir: string, member: Member): ReadMember {
    const { path, type } = member
    if (type === 'folder') return { ...member, bytes: Buffer.alloc(0) }
    if (type === 'link') return { ...member, bytes: readlinkSync(pathIn(dir, path), 'buffer') }
    for (let reads = 1; reads <= MAX_READS; reads++) {
      using file = new SourceFile(dir, path)
      if (file.info.size > 2 * PIECE_BYTES) break
      const bytes = file.read(0, file.info.size)
      const isIntact =
        bytes.length === file.info.size && (!file.hasChanged() || bytes.equals(file.read(0, bytes.length)))
      if (!isIntact) continue
      this.#noteGrowth(file)
      return { path, type, info: file.info, bytes }
    }
    throw new ChangedError(path)
  }

  async *#stream(dir: string, path: string): AsyncGenerator<Buffer> {
    using file = this.#unlessGone(dir, path, () => new SourceFile(dir, path))
    if (file === undefined) return
    const { info } = file
    let crc = 0
    let length = 0
    async function* content(pieces: Iterable<Buffer>): AsyncGenerator<Buffer> {
      for (const piece of pieces) {
        crc = addCrc(crc, piece)
        length += piece.length
        yield piece
      }
      yield paddingOf(info.size)
    }
    yield* compressLongEntries(entryHeader({ path, type: 'file', sizeBytes: info.size }, info), content(file.pieces()))
    if (length !== info.size) throw new ChangedError(path)
    if (file.hasChanged() && (await file.crc(this.#pause)) !== crc) throw new ChangedError(path)
    this.#noteGrowth(file)
    this.#count([{ path, type: 'file', info }])
  }

  #noteGrowth(file: SourceFile): void {
    if (file.hasGrown) this.#written.leftOut.push(`${shownName(file.path)}: ${GREW}`)
  }

  #unlessGone<T>(dir: string, path: string, work: () => T): T | undefined {
    try {
      return work()
    } catch (cause) {
      if (cause instanceof ArchiveError) throw cause
      // A link has taken the place of the file.
      if ((cause as NodeJS.ErrnoException).code === 'ELOOP') throw new ChangedError(path)
      if (!isGone(cause)) throw unreadable(dir, path, cause)
      this.#written.leftOut.push(goneText(path))
      return undefined
    }
  }
}

/** zlib starts anew at an empty buffer. */
function addCrc(crc: number, bytes: Buffer): number {
  return bytes.length === 0 ? crc : crc32(bytes, crc)
}

function compressGroup(members: readonly ReadMember[]): Buffer {
  const pieces = members.flatMap(({ path, type, info, bytes }) =>
    type === 'file'
      ? [entryHeader({ path, type, sizeBytes: bytes.length }, info), bytes, paddingOf(bytes.length)]
      : [entryHeader({ path, type, sizeBytes: 0, target: nameOf(bytes) }, info)]
  )
  const last = members.at(-1)
  const isApart = last?.type === 'file' && last.bytes.length >= OWN_SEGMENT_BYTES
  const content = isApart ? Buffer.concat(pieces.splice(-2)) : undefined
  return compressEntries(Buffer.concat(pieces), content)
}

class SourceFile implements Disposable {
  readonly path: string
  /** As it was when it was opened. */
  readonly info: Stats
  /** As of the last `hasChanged`. */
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

  /** Fewer bytes only at the end of the file. */
  read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length)
    let have = 0
    for (let got = -1; got !== 0 && have < length; have += got)
      got = readSync(this.#fd, bytes, have, length - have, at + have)
    return bytes.subarray(0, have)
  }

  async crc(pause: ReturnType<typeof pacer>): Promise<number> {
    let crc = 0
    for (const piece of this.pieces()) {
      crc = addCrc(crc, piece)
      await pause()
    }
    return crc
  }

  *pieces(): Generator<Buffer> {
    const { size } = this.info
    for (let at = 0; at < size; at += PIECE_BYTES) yield this.read(at, Math.min(PIECE_BYTES, size - at))
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
    // An aborted encoder may still ask for a piece.
    this.#fd = -1
  }
}

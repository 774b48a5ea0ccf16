/** Writes selected entries as a tar stream, which is identical for identical content and modification times. */
import { constants, type Stats } from 'node:fs'
import { type FileHandle, lstat, open, readlink, stat } from 'node:fs/promises'
import { Header, type HeaderData } from 'tar/header'
import { bytesOf, nameOf, pathIn, plainPath, shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { goneText, isGone, type SelectedEntry, unreadable } from './select.ts'
import { BLOCK_BYTES } from './tar-header.ts'

const CHUNK_BYTES = 256 * 1024

/** Earlier times are raised to this one: programs that zip their sources, as Ray does, refuse times before 1980. */
const EARLIEST_MS = Date.UTC(1980, 0, 2)

export const GREW = 'it grew while it was packed, so its end is missing'
const MIXED = 'it was written to while it was packed, and may mix old and new content'

type EntryData = HeaderData & { path: string }

const EXTENDED: EntryData = { path: 'PaxHeader', type: 'ExtendedHeader', mode: 0o644, mtime: new Date(EARLIEST_MS) }
/** By the length of their records, in which alone they differ. */
const EXTENDED_HEADERS = new Map<number, Buffer>()

/** What was written. */
export interface WrittenFiles {
  files: number
  /** Sum of the file sizes. */
  bytes: number
  /** One sentence for each file that was deleted or written to in the meantime. */
  leftOut: string[]
}

/** A file changed while it was packed, or another one took its place. Packing may work at the next try. */
export class ChangedError extends ArchiveError {
  constructor(path: string) {
    super(
      ArchiveErrorCode.source,
      `'${shownName(path)}' changed while it was packed; if a program is writing to it, pack a copy or list it in .swarmignore`
    )
  }
}

/**
 * Streams the entries as tar (ustar, with pax headers for long names and exact times). Hard links become separate files: which of them
 * would be the link depends on inodes. Of a file's mode, only whether it can be executed is kept.
 * @param keepsModes whether the whole mode of each entry is kept
 * @throws ArchiveError source, if a file cannot be read or has changed since it was selected
 */
export async function* writeTar(
  dir: string,
  entries: Iterable<SelectedEntry>,
  written: WrittenFiles,
  keepsModes = false
): AsyncGenerator<Buffer> {
  yield* writeEntries(dir, entries, written, keepsModes)
  yield Buffer.alloc(2 * BLOCK_BYTES)
}

/** Like `writeTar`, without the end of the archive, so that more entries can follow. */
export async function* writeEntries(
  dir: string,
  entries: Iterable<SelectedEntry>,
  written: WrittenFiles,
  keepsModes = false
): AsyncGenerator<Buffer> {
  for (const { path, type } of entries) {
    try {
      if (type === 'file') yield* writeFile(dir, path, written, keepsModes)
      else if (type === 'folder') yield await folderHeader(dir, path, keepsModes)
      else yield await linkHeader(dir, path)
    } catch (cause) {
      if (cause instanceof ArchiveError) throw cause
      if (!isGone(cause)) throw unreadable(dir, path, cause)
      written.leftOut.push(goneText(path))
    }
  }
}

async function folderHeader(dir: string, path: string, keepsModes: boolean): Promise<Buffer> {
  return entryHeader({ path, type: 'folder', sizeBytes: 0 }, await stat(pathIn(dir, path)), keepsModes)
}

async function linkHeader(dir: string, path: string): Promise<Buffer> {
  const target = nameOf(await readlink(pathIn(dir, path), { encoding: 'buffer' }))
  return entryHeader({ path, type: 'link', sizeBytes: 0, target }, await lstat(pathIn(dir, path)))
}

/** All that comes before the content of an entry. */
export function entryHeader(entry: SelectedEntry & { target?: string }, info: Stats, keepsModes = false): Buffer {
  const { path, type, sizeBytes: size, target: linkpath = '' } = entry
  if (type === 'link') return header({ path, type: 'SymbolicLink', mode: 0o777, size, linkpath }, info)
  const mode = keepsModes ? info.mode & 0o777 : type === 'file' && (info.mode & 0o100) === 0 ? 0o644 : 0o755
  if (type === 'folder') return header({ path: `${path}/`, type: 'Directory', mode, size }, info)
  return header({ path, type: 'File', mode, size }, info)
}

/** The zeros after content of this size. */
export function paddingOf(size: number): Buffer {
  return Buffer.allocUnsafe((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES).fill(0)
}

async function* writeFile(
  dir: string,
  path: string,
  written: WrittenFiles,
  keepsModes: boolean
): AsyncGenerator<Buffer> {
  await using handle = await openFile(dir, path)
  const info = await handle.stat()
  if (!info.isFile()) throw new ChangedError(path)
  // Programs rewrite small files again and again. One that fits into memory is read before its size is announced.
  const whole = info.size <= CHUNK_BYTES ? await readChunk(handle, info.size) : undefined
  const size = whole?.length ?? info.size
  yield entryHeader({ path, type: 'file', sizeBytes: size }, info, keepsModes)
  if (whole === undefined) yield* content(handle, path, size)
  else yield whole
  if (size % BLOCK_BYTES !== 0) yield paddingOf(size)
  written.files += 1
  written.bytes += size
  const change = changeOf(info, size, await handle.stat())
  if (change !== '') written.leftOut.push(`${shownName(path)}: ${change}`)
}

async function openFile(dir: string, path: string): Promise<FileHandle> {
  try {
    return await open(pathIn(dir, path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  } catch (cause) {
    // A link has taken the place of the file.
    if ((cause as NodeJS.ErrnoException).code === 'ELOOP') throw new ChangedError(path)
    throw cause
  }
}

/** The next bytes of a file, fewer than `length` only at its end. */
async function readChunk(handle: FileHandle, length: number): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(length)
  let have = 0
  while (have < length) {
    const { bytesRead } = await handle.read(buffer, have, length - have)
    if (bytesRead === 0) break
    have += bytesRead
  }
  return buffer.subarray(0, have)
}

/** Exactly as many bytes as the header announces. */
async function* content(handle: FileHandle, path: string, size: number): AsyncGenerator<Buffer> {
  for (let left = size; left > 0; ) {
    // The header is written, so the file cannot be left out any more.
    const chunk = await readChunk(handle, Math.min(left, CHUNK_BYTES)).catch((cause: unknown) => {
      throw isGone(cause) ? new ChangedError(path) : cause
    })
    if (chunk.length === 0) throw new ChangedError(path)
    left -= chunk.length
    yield chunk
  }
}

/** Says what a program wrote to a file while it was packed; '' if nothing. */
function changeOf(before: Stats, packedBytes: number, after: Stats): string {
  if (after.size > packedBytes) return GREW
  if (after.mtimeMs !== before.mtimeMs) return MIXED
  return ''
}

/**
 * The header of an entry, after an extended one. That has the time in microseconds, since whole seconds would not tell
 * which of two files is newer, and names that are not UTF-8 as bytes. Programs that cannot read those, such as older
 * versions of Swarm, take the plain names of the header itself.
 */
function header(data: EntryData, { mtimeMs }: Stats): Buffer {
  const { path, linkpath } = data
  // Each run touches this directory, which must not make an unchanged project look changed.
  const timeMs = /(^|\/)swarm-results\/?$/.test(path) ? EARLIEST_MS : Math.max(EARLIEST_MS, mtimeMs)
  const mtime = new Date(timeMs)
  const isText = path.isWellFormed() && linkpath?.isWellFormed() !== false
  const target = linkpath === undefined ? {} : { linkpath: plainPath(linkpath) }
  const { block, needsPax } = encode({ ...data, ...(isText ? {} : { ...target, path: plainPath(path) }), mtime })
  const records = [paxRecord('mtime', Buffer.from((timeMs / 1000).toFixed(6)))]
  if (!isText) records.push(paxRecord('hdrcharset', Buffer.from('BINARY')))
  if (needsPax || !isText) {
    records.push(paxRecord('path', bytesOf(path)), paxRecord('size', Buffer.from(String(data.size))))
    if (linkpath !== undefined) records.push(paxRecord('linkpath', bytesOf(linkpath)))
  }
  const pax = Buffer.concat(records)
  const extended = EXTENDED_HEADERS.get(pax.length) ?? encode({ ...EXTENDED, size: pax.length }).block
  EXTENDED_HEADERS.set(pax.length, extended)
  return Buffer.concat([extended, pax, paddingOf(pax.length), block])
}

function encode(data: EntryData): { block: Buffer; needsPax: boolean } {
  const head = new Header({ ...data, uid: 0, gid: 0 })
  const needsPax = head.encode()
  if (head.block === undefined) throw new TypeError(`no tar header for '${data.path}'`)
  return { block: head.block, needsPax }
}

/** `LENGTH KEY=VALUE` and a line feed. The length counts its own digits. */
function paxRecord(key: string, value: Buffer): Buffer {
  const rest = Buffer.concat([Buffer.from(` ${key}=`), value, Buffer.from('\n')])
  let length = rest.length
  while (String(length).length + rest.length !== length) length = String(length).length + rest.length
  return Buffer.concat([Buffer.from(String(length)), rest])
}

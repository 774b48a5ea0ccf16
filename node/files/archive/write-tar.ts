/** Writes selected entries as a tar stream, which is identical for identical content and modification times. */
import { constants, type Stats } from 'node:fs'
import { type FileHandle, lstat, open, readlink, stat } from 'node:fs/promises'
import { Header, type HeaderData } from 'tar/header'
import { bytesOf, nameOf, pathIn, percentEncodePath, shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { deletedFileMessage, isGone, type SelectedEntry, unreadableFileError } from './select.ts'
import { BLOCK_BYTES } from './tar-header.ts'

const CHUNK_BYTES = 256 * 1024

/** Earlier mtimes are clamped to this one: programs that zip their sources, as Ray does, reject times before 1980. */
export const EARLIEST_MS: number = Date.UTC(1980, 0, 2)

export const FILE_GREW_WARNING = 'it grew while it was packed, so its end is missing'
const FILE_MODIFIED_WARNING = 'it was written to while it was packed, and may mix old and new content'

type EntryData = HeaderData & { path: string }

const PAX_HEADER_FIELDS: EntryData = {
  path: 'PaxHeader',
  type: 'ExtendedHeader',
  mode: 0o644,
  mtime: new Date(EARLIEST_MS)
}
/** Cached pax header blocks, keyed by the length of their records, which is the only field that varies. */
const PAX_HEADER_CACHE = new Map<number, Buffer>()

/** Statistics about the written files. */
export interface WrittenFiles {
  files: number
  /** Sum of the file sizes. */
  bytes: number
  /** One message for each file that was deleted or modified during packing. */
  leftOut: string[]
}

/** A file was modified or replaced while it was packed. A retry may succeed. */
export class ChangedError extends ArchiveError {
  constructor(path: string) {
    super(
      ArchiveErrorCode.source,
      `'${shownName(path)}' changed while it was packed; if a program is writing to it, pack a copy or list it in .swarmignore`
    )
  }
}

/**
 * Streams the entries as tar (ustar, with pax headers for long names and exact times). Hard links become separate
 * files, because otherwise the output would depend on inodes. Only the executable bit of a file's mode is kept.
 * @param keepsModes whether to keep the full mode of each entry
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

/** Like `writeTar`, without the end-of-archive marker, so that more entries can follow. */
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
      if (!isGone(cause)) throw unreadableFileError(dir, path, cause)
      written.leftOut.push(deletedFileMessage(path))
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

/** The header blocks that precede an entry's content. */
export function entryHeader(entry: SelectedEntry, info: Stats, keepsModes = false): Buffer {
  const { path, type, sizeBytes: size, target: linkpath = '' } = entry
  if (type === 'link') return encodeHeaders({ path, type: 'SymbolicLink', mode: 0o777, size, linkpath }, info)
  const mode = keepsModes ? info.mode & 0o777 : type === 'file' && (info.mode & 0o100) === 0 ? 0o644 : 0o755
  if (type === 'folder') return encodeHeaders({ path: `${path}/`, type: 'Directory', mode, size }, info)
  return encodeHeaders({ path, type: 'File', mode, size }, info)
}

/** The zero padding after content of this size. */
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
  // Programs often rewrite small files, so read a small file completely before writing its size into the header.
  const smallContent = info.size <= CHUNK_BYTES ? await readChunk(handle, info.size) : undefined
  const size = smallContent?.length ?? info.size
  yield entryHeader({ path, type: 'file', sizeBytes: size }, info, keepsModes)
  if (smallContent === undefined) yield* streamContent(handle, path, size)
  else yield smallContent
  if (size % BLOCK_BYTES !== 0) yield paddingOf(size)
  written.files += 1
  written.bytes += size
  const change = changeWarning(info, size, await handle.stat())
  if (change !== '') written.leftOut.push(`${shownName(path)}: ${change}`)
}

async function openFile(dir: string, path: string): Promise<FileHandle> {
  try {
    return await open(pathIn(dir, path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  } catch (cause) {
    // The file was replaced by a symlink.
    if ((cause as NodeJS.ErrnoException).code === 'ELOOP') throw new ChangedError(path)
    throw cause
  }
}

/** The next bytes of a file, fewer than `length` only at its end. */
export async function readChunk(handle: FileHandle, length: number): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(length)
  let totalRead = 0
  while (totalRead < length) {
    const { bytesRead } = await handle.read(buffer, totalRead, length - totalRead)
    if (bytesRead === 0) break
    totalRead += bytesRead
  }
  return buffer.subarray(0, totalRead)
}

/** Yields exactly the `size` bytes declared in the header. */
async function* streamContent(handle: FileHandle, path: string, size: number): AsyncGenerator<Buffer> {
  for (let remaining = size; remaining > 0; ) {
    // The header is already written, so the file can no longer be skipped.
    const chunk = await readChunk(handle, Math.min(remaining, CHUNK_BYTES)).catch((cause: unknown) => {
      throw isGone(cause) ? new ChangedError(path) : cause
    })
    if (chunk.length === 0) throw new ChangedError(path)
    remaining -= chunk.length
    yield chunk
  }
}

/** Returns a warning if the file was modified while it was packed, otherwise ''. */
export function changeWarning(before: Stats, packedBytes: number, after: Stats): string {
  if (after.size > packedBytes) return FILE_GREW_WARNING
  if (after.mtimeMs !== before.mtimeMs) return FILE_MODIFIED_WARNING
  return ''
}

/**
 * Encodes a pax extended header followed by the regular header. The pax header has the mtime in microseconds, because
 * whole seconds cannot show which of two files is newer, and non-UTF-8 names as raw bytes. Readers without support for
 * those use the sanitized names in the regular header.
 */
function encodeHeaders(data: EntryData, { mtimeMs }: Stats): Buffer {
  const { path, linkpath } = data
  // Every run touches `swarm-results`, so pin its mtime. Otherwise an unchanged project would look changed.
  const timeMs = /(^|\/)swarm-results\/?$/.test(path) ? EARLIEST_MS : Math.max(EARLIEST_MS, mtimeMs)
  const mtime = new Date(timeMs)
  const isUtf8 = path.isWellFormed() && linkpath?.isWellFormed() !== false
  const target = linkpath === undefined ? {} : { linkpath: percentEncodePath(linkpath) }
  const { block, needsPax } = encode({
    ...data,
    ...(isUtf8 ? {} : { ...target, path: percentEncodePath(path) }),
    mtime
  })
  const records = [paxRecord('mtime', Buffer.from((timeMs / 1000).toFixed(6)))]
  if (!isUtf8) records.push(paxRecord('hdrcharset', Buffer.from('BINARY')))
  if (needsPax || !isUtf8) {
    records.push(paxRecord('path', bytesOf(path)), paxRecord('size', Buffer.from(String(data.size))))
    if (linkpath !== undefined) records.push(paxRecord('linkpath', bytesOf(linkpath)))
  }
  const pax = Buffer.concat(records)
  const extended = PAX_HEADER_CACHE.get(pax.length) ?? encode({ ...PAX_HEADER_FIELDS, size: pax.length }).block
  PAX_HEADER_CACHE.set(pax.length, extended)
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

/** Reads files without following links. Paths are absolute, and encoded as in `byte-names.ts`. */
import { createHash } from 'node:crypto'
import fs, { type Stats } from 'node:fs'
import { basename, dirname } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { withParents } from '../../core/disk/folder.ts'
import { bytesOf, nameOf, pathIn } from '../archive/byte-names.ts'

const CHUNK_BYTES = 1 << 20
const LINK_PREFIX = 'link:'
const READ_FLAGS = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK

export type EntryType = 'file' | 'link' | 'folder' | 'other'

/** A path for `node:fs`. Unlike `bytesOf`, it makes no buffer for one that is UTF-8. */
export function nativePath(path: string): string | Buffer {
  return pathIn(path, '')
}

/** Undefined if nothing is there, or if it cannot be reached. */
export function statOf(path: string): Stats | undefined {
  try {
    return fs.lstatSync(nativePath(path), { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

export function typeOf(info: Stats): EntryType {
  if (info.isFile()) return 'file'
  if (info.isSymbolicLink()) return 'link'
  return info.isDirectory() ? 'folder' : 'other'
}

/** By its owner, as uploads have it. With an ACL, the group's bits are only a mask. */
export function isExecutable(mode: number): boolean {
  return (mode & 0o100) !== 0
}

/** Differs after any change of the file. Empty if nothing is there. */
export function stampOf(info: Stats | undefined): string {
  return info === undefined ? '' : `${info.ino} ${info.size} ${info.mtimeMs} ${info.ctimeMs}`
}

/** Equal for the hard links of one file. Undefined for a file with one name. */
export function inodeOf(path: string): string | undefined {
  const info = statOf(path)
  return info?.isFile() === true && info.nlink > 1 ? `${info.dev} ${info.ino}` : undefined
}

export function namesIn(folder: string): string[] {
  return fs.readdirSync(bytesOf(folder), 'buffer').map(nameOf).sort()
}

export function targetOf(link: string): string {
  return nameOf(fs.readlinkSync(nativePath(link), 'buffer'))
}

/** Most calls ask for the same directory as the one before. */
let lastParents: readonly string[] = []

/** The directories above a path, the outermost first. */
export function parentsOf(path: string): readonly string[] {
  const folder = dirname(path)
  if (lastParents.at(-1) !== folder) lastParents = withParents(folder).reverse()
  return lastParents
}

export function hasLinkAbove(path: string): boolean {
  return parentsOf(path).some((parent) => statOf(parent)?.isSymbolicLink() === true)
}

/**
 * Equal for two entries that need not replace each other. Empty if nothing is there.
 * @param onChunk sees a file's content, as in `readChunks`
 */
export async function versionOf(
  path: string,
  info: Stats | undefined = statOf(path),
  onChunk?: (chunk: Buffer) => void
): Promise<string> {
  if (info === undefined) return ''
  if (info.isSymbolicLink()) return linkVersion(targetOf(path))
  if (!info.isFile()) return typeOf(info)
  const digest = createHash('sha256')
  await readChunks(path, (chunk) => {
    digest.update(chunk)
    onChunk?.(chunk)
  })
  return `${isExecutable(info.mode) ? 'executable' : 'file'}:${digest.digest('hex')}`
}

export function linkVersion(target: string): string {
  return LINK_PREFIX + target
}

/** Undefined for a version that is not a link's. */
export function targetIn(version: string): string | undefined {
  return version.startsWith(LINK_PREFIX) ? version.slice(LINK_PREFIX.length) : undefined
}

/** False for a file that cannot be read. */
export function startsWith(path: string, header: string): boolean {
  let fd: number | undefined
  try {
    fd = fs.openSync(bytesOf(path), READ_FLAGS)
    const start = Buffer.alloc(header.length)
    return start.toString('latin1', 0, fs.readSync(fd, start)) === header
  } catch {
    return false
  } finally {
    if (fd !== undefined) fs.closeSync(fd)
  }
}

/** @throws if the path does not lead to a regular file, or leads there through a link */
export function openFile(path: string, flags = 0): { fd: number; info: Stats } {
  const fd = fs.openSync(nativePath(path), READ_FLAGS | flags)
  try {
    const info = fs.fstatSync(fd)
    if (!info.isFile() || isDiverted(fd, path)) throw new Error('it was replaced while it was read')
    return { fd, info }
  } catch (error) {
    fs.closeSync(fd)
    throw error
  }
}

/** Each chunk is overwritten by the next. @throws as `openFile` does */
export async function readChunks(path: string, onChunk: (chunk: Buffer) => unknown): Promise<void> {
  const { fd, info } = openFile(path)
  try {
    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, info.size + 1))
    const pause = pacer()
    for (let length = fs.readSync(fd, buffer); length > 0; length = fs.readSync(fd, buffer)) {
      onChunk(buffer.subarray(0, length))
      // The buffer had room for more, so the file ends here.
      if (length === info.size && length < buffer.length) return
      await pause()
    }
  } finally {
    fs.closeSync(fd)
  }
}

/**
 * Calls `work` with a path that keeps leading into the directory of `path`, whatever happens to its parents meanwhile.
 * @throws if a link leads to that directory
 */
export async function withPinnedFolder(path: string, work: (pinned: string) => Promise<void> | void): Promise<void> {
  const fd = fs.openSync(bytesOf(dirname(path)), READ_FLAGS | fs.constants.O_DIRECTORY)
  try {
    if (isDiverted(fd, dirname(path))) throw new Error('its directory was replaced')
    await work(process.platform === 'linux' ? `/proc/self/fd/${fd}/${basename(path)}` : path)
  } finally {
    fs.closeSync(fd)
  }
}

/**
 * A confined node can turn a directory of a result into a link to root's files at any moment. Only Linux has such
 * nodes, and it knows the real path of an open file.
 */
function isDiverted(fd: number, path: string): boolean {
  return process.platform === 'linux' && targetOf(`/proc/self/fd/${fd}`).toLowerCase() !== path.toLowerCase()
}

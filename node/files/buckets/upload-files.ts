/**
 * Maps result files to objects and multipart parts. Requesters and providers share this code, so their uploads are
 * identical.
 */
import { open, readdir, realpath, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { refused } from './errors.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

const PART_BYTES = 8 * 2 ** 20
/** The limit of S3. */
const MAX_PARTS = 10_000
/** Maximum concurrent requests. Each holds a part in memory. */
export const CONCURRENCY = 8

/** Directories, each with the key prefix for its files. */
export type Folders = ReadonlyArray<{ folder: string; prefix: string }>

export interface LocalFile {
  file: string
  key: string
  sizeBytes: number
  mtimeMs: number
}

/** An object's own time is that of its upload. rclone and s3fs read the file's time from this header. */
export function timeHeader(mtimeMs: number | undefined): Record<string, string> {
  return mtimeMs === undefined ? {} : { 'x-amz-meta-mtime': (mtimeMs / 1000).toFixed(6) }
}

export function partBytesOf(sizeBytes: number): number {
  return Math.max(PART_BYTES, Math.ceil(sizeBytes / MAX_PARTS))
}

export async function findFiles(folders: Folders): Promise<{ files: LocalFile[]; skipped: string[] }> {
  const files: LocalFile[] = []
  const skipped: string[] = []
  for (const { folder, prefix } of folders) {
    const root = await realpath(folder)
    for (const entry of await readdir(root, { recursive: true, withFileTypes: true }).catch(explainInvalidName)) {
      if (entry.isDirectory()) continue
      const path = join(entry.parentPath, entry.name)
      const key = prefix + relative(root, path)
      // The job created these symlinks, so they must not expose other files on this machine.
      const file = entry.isSymbolicLink() ? await realpath(path).catch(() => '') : path
      const stats = isWithin(file, root) ? await stat(file).catch(explainInvalidName) : undefined
      if (stats?.isFile() === true) files.push({ file, key, sizeBytes: stats.size, mtimeMs: stats.mtimeMs })
      else skipped.push(key)
    }
  }
  return { files, skipped }
}

/** Explains the ENOENT for a non-UTF-8 name: Node replaces the invalid bytes, and then cannot find the file. */
function explainInvalidName(error: NodeJS.ErrnoException): never {
  if (error.code !== 'ENOENT' || error.path?.includes('\uFFFD') !== true) throw error
  throw refused(`the name of ${error.path} is not UTF-8, which keys must be: rename it, and upload with rclone`)
}

export async function readPart({ file, sizeBytes }: LocalFile, at: number, length: number): Promise<Buffer> {
  await using handle = await open(file)
  const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, at)
  if (bytesRead !== length || (await handle.stat()).size !== sizeBytes)
    throw refused(`${file} changed during the upload`)
  return buffer
}

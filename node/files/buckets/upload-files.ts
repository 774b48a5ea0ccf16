/** Which objects and parts a result becomes. Requesters and providers share this, so both upload the same. */
import { open, readdir, realpath, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { refused } from './errors.ts'

const PART_BYTES = 8 * 2 ** 20
/** The limit of S3. */
const MAX_PARTS = 10_000
/** Requests at a time, each with a part in memory. */
export const CONCURRENCY = 8

/** Directories, each with the prefix that its keys get. */
export type Folders = ReadonlyArray<{ folder: string; prefix: string }>

export interface LocalFile {
  file: string
  key: string
  sizeBytes: number
}

export function partBytesOf(sizeBytes: number): number {
  return Math.max(PART_BYTES, Math.ceil(sizeBytes / MAX_PARTS))
}

export async function findFiles(folders: Folders): Promise<{ files: LocalFile[]; skipped: string[] }> {
  const files: LocalFile[] = []
  const skipped: string[] = []
  for (const { folder, prefix } of folders) {
    const root = await realpath(folder)
    for (const entry of await readdir(root, { recursive: true, withFileTypes: true }).catch(explain)) {
      if (entry.isDirectory()) continue
      const path = join(entry.parentPath, entry.name)
      const key = prefix + relative(root, path)
      // A job has made these links, and they must not publish other files of this machine.
      const file = entry.isSymbolicLink() ? await realpath(path).catch(() => '') : path
      const stats = file.startsWith(`${root}/`) ? await stat(file).catch(explain) : undefined
      if (stats?.isFile() === true) files.push({ file, key, sizeBytes: stats.size })
      else skipped.push(key)
    }
  }
  return { files, skipped }
}

/** Node replaces the invalid bytes of a name, and then does not find the file. */
function explain(error: NodeJS.ErrnoException): never {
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

/** Lists files with their real paths and inodes, to detect when two paths are links to the same file. */
import { readdir, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { bytesOf, nameOf } from '../archive/byte-names.ts'
import { type FileStamp, stampOf } from './scan.ts'

export interface DiskFile {
  /** The path by which it was found. */
  file: string
  /** Its path without symbolic links. */
  real: string
  /** Device and inode, which hard links share. */
  id: string
  /** The metadata by which a change to the file is detected. */
  stamp: FileStamp
}

const BATCH_SIZE = 256
/**
 * Errors that are safe to skip, since this node cannot upload a file that it cannot read. Any other error fails the
 * submission.
 */
const UNREACHABLE_CODES = ['ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES', 'EPERM', 'ENAMETOOLONG']

export function skipUnreachable(error: NodeJS.ErrnoException): undefined {
  if (UNREACHABLE_CODES.includes(error.code ?? '')) return undefined
  throw error
}

/**
 * The files at or below these paths. Unlike `scan`, it rejects no entries. The result is used to enforce a dataset's
 * `--only` rule (the providers that may receive it), and a broken link must not disable that rule.
 */
export async function filesAt(paths: readonly string[]): Promise<DiskFile[]> {
  const files: DiskFile[] = []
  const visitedFolders = new Set<string>()
  const queue: Array<{ file: string; real?: string }> = paths.map((file) => ({ file }))
  while (queue.length > 0) {
    const visits = queue.splice(-BATCH_SIZE).map(async ({ file, real: knownRealPath }) => {
      const info = await stat(bytesOf(file), { bigint: true }).catch(skipUnreachable)
      if (info === undefined) return
      const real = knownRealPath ?? (await realPathOf(file))
      if (info.isFile()) files.push({ file, real, id: `${info.dev}:${info.ino}`, stamp: stampOf(info) })
      if (!info.isDirectory() || visitedFolders.has(real)) return
      visitedFolders.add(real)
      const entries = await readdir(bytesOf(file), { withFileTypes: true, encoding: 'buffer' }).catch(skipUnreachable)
      for (const entry of entries ?? []) {
        const name = nameOf(entry.name)
        queue.push({ file: join(file, name), ...(entry.isSymbolicLink() ? {} : { real: join(real, name) }) })
      }
    })
    await Promise.all(visits)
  }
  return files
}

/** Like `realpath`, also for a path that does not exist. */
export async function realPathOf(path: string): Promise<string> {
  const parent = dirname(path)
  return await realpath(bytesOf(path), 'buffer').then(nameOf, async () =>
    parent === path ? path : join(await realPathOf(parent), basename(path))
  )
}

/** Maps each of these paths, and each of their ancestors, to one of the given paths at or below it. */
export function withParents(paths: Iterable<string>): Map<string, string> {
  const pathByAncestor = new Map<string, string>()
  for (const path of paths)
    for (let ancestor = path; !pathByAncestor.has(ancestor); ancestor = dirname(ancestor))
      pathByAncestor.set(ancestor, path)
  return pathByAncestor
}

/** Lists files by where they really are, so that no link hides that two paths are the same file. */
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
  stamp: FileStamp
}

const AT_ONCE = 256
/** This node cannot upload what it cannot read. Any other error fails the submission. */
const OUT_OF_REACH = ['ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES', 'EPERM', 'ENAMETOOLONG']

export function skipUnreachable(error: NodeJS.ErrnoException): undefined {
  if (OUT_OF_REACH.includes(error.code ?? '')) return undefined
  throw error
}

/** The files at or below these paths. Unlike `scan`, it refuses nothing: a broken link must not disable a dataset's rule. */
export async function filesAt(paths: readonly string[]): Promise<DiskFile[]> {
  const files: DiskFile[] = []
  const folders = new Set<string>()
  const queue: Array<{ file: string; real?: string }> = paths.map((file) => ({ file }))
  while (queue.length > 0) {
    const visits = queue.splice(-AT_ONCE).map(async ({ file, real: known }) => {
      const info = await stat(bytesOf(file), { bigint: true }).catch(skipUnreachable)
      if (info === undefined) return
      const real = known ?? (await realPathOf(file))
      if (info.isFile()) files.push({ file, real, id: `${info.dev}:${info.ino}`, stamp: stampOf(info) })
      if (!info.isDirectory() || folders.has(real)) return
      folders.add(real)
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

/** These paths and all directories above them, each with one of the paths that lies in it. */
export function withParents(paths: Iterable<string>): Map<string, string> {
  const all = new Map<string, string>()
  for (const path of paths) for (let at = path; !all.has(at); at = dirname(at)) all.set(at, path)
  return all
}

/** Waits until the disk has what was written, so that it is there after a power cut. */
import { execFile } from 'node:child_process'
import { closeSync, constants, fsyncSync, openSync } from 'node:fs'
import { lstat, open, readdir, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { promisify } from 'node:util'

/**
 * Some file systems cannot sync a folder, and a folder that may be written need not be readable. Other errors mean that the
 * disk is full or failing.
 */
const CANNOT_SYNC = ['EINVAL', 'ENOTSUP', 'EISDIR', 'EACCES', 'EPERM']

/** A file was removed, or something else has taken its place or that of its folder. */
const GONE = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO']

/** Each sync waits for the disk. For more files than this, one sync of their whole file system is faster. */
const MAX_SINGLE_SYNCS = 200

function throwIfFailing(error: unknown): void {
  if (!CANNOT_SYNC.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
}

/** Syncs the content of a file, or the names in a folder. */
export async function syncToDisk(path: string | Buffer): Promise<void> {
  try {
    // A named pipe would otherwise wait for a writer.
    await using handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
    await handle.sync()
  } catch (error) {
    throwIfFailing(error)
  }
}

/** Like `syncToDisk`, at once. */
export function syncToDiskSync(path: string): void {
  let fd: number | undefined
  try {
    fd = openSync(path, 'r')
    fsyncSync(fd)
  } catch (error) {
    throwIfFailing(error)
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}

/** Syncs files and folders that lie below `folder`. Those that somebody has removed meanwhile need no sync. */
export async function syncAll(folder: string, paths: ReadonlyArray<string | Buffer>): Promise<void> {
  if (paths.length > MAX_SINGLE_SYNCS && (await syncFileSystem(folder))) return
  for (const path of paths)
    await syncToDisk(path).catch((error: NodeJS.ErrnoException) => {
      if (!GONE.includes(error.code ?? '')) throw error
    })
}

/** Node.js has no syncfs(2). Resolves with false where `sync` cannot do it either. */
async function syncFileSystem(folder: string): Promise<boolean> {
  if (process.platform !== 'linux') return false
  return await promisify(execFile)('sync', ['-f', '--', folder]).then(
    () => true,
    () => false
  )
}

/** Syncs a file, or a folder with all that is in it. Links are not followed. */
export async function syncTree(root: string): Promise<void> {
  if (!(await lstat(root)).isDirectory()) return await syncToDisk(root)
  // As bytes, because a name need not be UTF-8.
  const folders: Buffer[] = [Buffer.from(root)]
  const files: Buffer[] = []
  let isLarge = false
  for (const folder of folders) {
    if (!isLarge && files.length + folders.length > MAX_SINGLE_SYNCS) {
      isLarge = true
      // The rest of the tree then need not be listed.
      if (await syncFileSystem(root)) return
    }
    const entries = await readdir(folder, { withFileTypes: true, encoding: 'buffer' }).catch(() => [])
    for (const entry of entries) {
      const path = Buffer.concat([folder, Buffer.from('/'), entry.name])
      if (entry.isDirectory()) folders.push(path)
      else if (entry.isFile()) files.push(path)
    }
  }
  await syncAll(root, [...files, ...folders])
}

/**
 * Gives a finished file or folder the name by which it is trusted from then on. After a plain `rename`, a power cut can leave
 * that name with empty files.
 */
export async function moveIntoPlace(from: string, to: string): Promise<void> {
  await syncTree(from)
  await rename(from, to)
  await syncToDisk(dirname(to))
}

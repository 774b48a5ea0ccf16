/** fsync helpers, so that written data survives a power loss. */
import { execFile } from 'node:child_process'
import { closeSync, constants, fsyncSync, openSync } from 'node:fs'
import { lstat, open, readdir, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { getSystemErrorName, promisify } from 'node:util'

/**
 * Errors to ignore: some file systems cannot sync a directory, and a writable directory may not be readable. Other
 * errors mean that the disk is full or failing.
 */
const CANNOT_SYNC_CODES = ['EINVAL', 'ENOTSUP', 'EISDIR', 'EACCES', 'EPERM']

/** Errors that mean a file was removed, or that it or its directory was replaced. */
const REMOVED_CODES = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO']

/** Each sync waits for the disk. For more files than this, one sync of their whole file system is faster. */
const MAX_SINGLE_SYNCS = 200

/** A Perl program that calls fsync(2) on each NUL-terminated path of its input. It prints the errno of a failed call. */
const FSYNC_EACH = `use Fcntl; use IO::Handle;
while (<STDIN>) { chomp; sysopen(my $file, $_, O_RDONLY | O_NONBLOCK) or die; $file->sync or print($! + 0), last }`

function throwUnlessSyncUnsupported(error: unknown): void {
  if (!CANNOT_SYNC_CODES.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
}

/** Syncs a file's content, or a directory's entries. */
export async function syncToDisk(path: string | Buffer): Promise<void> {
  try {
    // Use O_NONBLOCK, or opening a named pipe would wait for a writer.
    await using handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
    await handle.sync()
  } catch (error) {
    throwUnlessSyncUnsupported(error)
  }
}

/** The synchronous version of `syncToDisk`. */
export function syncToDiskSync(path: string): void {
  let fd: number | undefined
  try {
    fd = openSync(path, 'r')
    fsyncSync(fd)
  } catch (error) {
    throwUnlessSyncUnsupported(error)
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}

/** Syncs files and directories under `folder`, skipping any that have been removed in the meantime. */
export async function syncAll(folder: string, paths: ReadonlyArray<string | Buffer>): Promise<void> {
  if (paths.length > MAX_SINGLE_SYNCS && ((await syncFileSystem(folder)) || (await syncBatch(folder, paths)))) return
  for (const path of paths)
    await syncToDisk(path).catch((error: NodeJS.ErrnoException) => {
      if (!REMOVED_CODES.includes(error.code ?? '')) throw error
    })
}

/** Runs `sync -f`, because Node.js has no syncfs(2). Resolves with false if that is unavailable or fails. */
export async function syncFileSystem(folder: string): Promise<boolean> {
  if (process.platform !== 'linux') return false
  return await promisify(execFile)('sync', ['-f', '--', folder]).then(
    () => true,
    () => false
  )
}

/**
 * On macOS, every sync of Node.js is an F_FULLFSYNC, which flushes the drive's whole cache. fcntl(2) promises that one
 * such call persists all earlier plain fsyncs, and the system's Perl can make those. sync(8) would not wait for the
 * writes. Resolves with false if the paths must be synced one by one.
 */
async function syncBatch(folder: string, paths: ReadonlyArray<string | Buffer>): Promise<boolean> {
  if (process.platform !== 'darwin') return false
  const perl = promisify(execFile)('/usr/bin/perl', ['-0', '-e', FSYNC_EACH], { env: {} })
  perl.child.stdin?.on('error', () => {}).end(Buffer.concat(paths.flatMap((path) => [Buffer.from(path), Buffer.of(0)])))
  const result = await perl.catch(() => undefined)
  if (result === undefined) return false
  if (result.stdout !== '') {
    // A second fsync might succeed although the data is lost.
    const code = getSystemErrorName(-Number(result.stdout))
    throwUnlessSyncUnsupported(Object.assign(new Error(`${code}: fsync failed in ${folder}`), { code }))
    return false
  }
  await syncToDisk(folder)
  return true
}

/** Syncs a file, or a directory recursively. Symlinks are not followed. */
export async function syncTree(root: string): Promise<void> {
  if (!(await lstat(root)).isDirectory()) return await syncToDisk(root)
  // Paths are buffers, because a file name need not be valid UTF-8.
  const folders: Buffer[] = [Buffer.from(root)]
  const files: Buffer[] = []
  let isLarge = false
  for (const folder of folders) {
    if (!isLarge && files.length + folders.length > MAX_SINGLE_SYNCS) {
      isLarge = true
      // Syncing the whole file system saves listing the rest of the tree.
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
 * Durably renames a finished file or directory to its final path. After a plain `rename`, a power loss can leave empty
 * files at that path.
 */
export async function moveIntoPlace(from: string, to: string): Promise<void> {
  await syncTree(from)
  await rename(from, to)
  await syncToDisk(dirname(to))
}

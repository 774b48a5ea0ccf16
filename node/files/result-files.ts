/**
 * Lists and opens a job's downloaded result files. They are untrusted, so symlinks are neither followed nor listed: one
 * could point to the user's own files.
 */
import { constants } from 'node:fs'
import { type FileHandle, lstat, open, readdir, realpath } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { SwarmError } from '../../protocol/errors.ts'
import { checkGranted } from '../core/disk/granted.ts'

export interface ResultFile {
  /** Relative to the result folder, with forward slashes. */
  path: string
  sizeBytes: number
}

/** The listing is truncated here. Users can browse larger results with their own tools. */
const MAX_LISTED_FILES = 2000

/** `isCut` is true if the list was truncated. The list is empty if the folder no longer exists. */
export async function listFiles(
  folder: string,
  maxFiles = MAX_LISTED_FILES
): Promise<{ files: ResultFile[]; isCut: boolean }> {
  const files: ResultFile[] = []
  // A result that was not downloaded has the folder '', which would resolve to the working directory.
  const folders = folder === '' ? [] : ['']
  if (folder !== '') checkGranted(folder)
  for (const subfolder of folders) {
    const entries = await readdir(join(folder, subfolder), { withFileTypes: true }).catch(() => [])
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = subfolder === '' ? entry.name : `${subfolder}/${entry.name}`
      if (entry.isDirectory()) folders.push(path)
      if (!entry.isFile()) continue
      if (files.length === maxFiles) return { files, isCut: true }
      const stats = await lstat(join(folder, path)).catch(() => undefined)
      if (stats !== undefined) files.push({ path, sizeBytes: stats.size })
    }
  }
  return { files, isCut: false }
}

/** @throws SwarmError if there is no such file in the folder */
export async function openFile(folder: string, path: string): Promise<FileHandle> {
  const fullPath = join(folder, path)
  try {
    const [realFolder, realFile] = await Promise.all([realpath(folder), realpath(fullPath)])
    if (realFile !== join(realFolder, path) || !realFile.startsWith(`${realFolder}${sep}`))
      throw new Error('it is a symlink, or outside the directory')
    // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
    const handle = await open(realFile, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    if ((await handle.stat()).isFile()) return handle
    await handle.close()
    throw new Error('it is not a regular file')
  } catch (cause) {
    throw new SwarmError('FileError', 'ERR_NO_FILE', `there is no file ${path} in ${folder}`, { cause })
  }
}

/**
 * The files that came back of a job. Strangers wrote them, so links are neither followed nor listed: one could lead to the
 * user's own files.
 */
import { constants } from 'node:fs'
import { type FileHandle, lstat, open, readdir, realpath } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { SwarmError } from '../../protocol/errors.ts'
import { checkGranted } from '../core/disk/granted.ts'

export interface ResultFile {
  /** Below the folder, with slashes. */
  path: string
  sizeBytes: number
}

/** More are not listed. People look at them with their own tools. */
const MOST_FILES = 2000

/** `isCut`: there are more. Resolves with nothing if the folder is gone. */
export async function listFiles(folder: string, most = MOST_FILES): Promise<{ files: ResultFile[]; isCut: boolean }> {
  const files: ResultFile[] = []
  // A result that is not here has the folder '', which would mean the working directory.
  const folders = folder === '' ? [] : ['']
  if (folder !== '') checkGranted(folder)
  for (const below of folders) {
    const entries = await readdir(join(folder, below), { withFileTypes: true }).catch(() => [])
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = below === '' ? entry.name : `${below}/${entry.name}`
      if (entry.isDirectory()) folders.push(path)
      if (!entry.isFile()) continue
      if (files.length === most) return { files, isCut: true }
      const stats = await lstat(join(folder, path)).catch(() => undefined)
      if (stats !== undefined) files.push({ path, sizeBytes: stats.size })
    }
  }
  return { files, isCut: false }
}

/** @throws SwarmError if there is no such file in the folder */
export async function openFile(folder: string, path: string): Promise<FileHandle> {
  const place = join(folder, path)
  try {
    const [top, real] = await Promise.all([realpath(folder), realpath(place)])
    if (real !== join(top, path) || !real.startsWith(`${top}${sep}`))
      throw new Error('it is a symlink, or outside the directory')
    // Without O_NONBLOCK, opening a named pipe would wait for somebody who writes.
    const handle = await open(real, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    if ((await handle.stat()).isFile()) return handle
    await handle.close()
    throw new Error('it is not a regular file')
  } catch (cause) {
    throw new SwarmError('FileError', 'ERR_NO_FILE', `there is no file ${path} in ${folder}`, { cause })
  }
}

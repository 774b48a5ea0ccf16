/** Streams local files to a job, for `swarm job copy`. */
import { lstatSync } from 'node:fs'
import { readdir, realpath } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { pacer } from '../../../core/disk/file-calls.ts'
import { gather } from '../../../core/disk/gather.ts'
import { nameOf, pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { CredentialFilter } from '../../../files/archive/credential-files.ts'
import {
  isNodeFolder,
  KEY_FILE,
  NODE_FOLDER_SKIP_REASON,
  nodeFolderProblem
} from '../../../files/archive/node-folder.ts'
import type { SelectedEntry } from '../../../files/archive/select.ts'
import { writeTar } from '../../../files/archive/write-tar.ts'
import { UsageError } from '../../command/errors.ts'
import type { CopyResult } from './download.ts'

/** The trailer sent after the tar stream. It tells the job that the upload is complete. */
export const UPLOAD_TRAILER = Buffer.from('complete')

/** Files to send. */
export interface Upload extends CopyResult {
  /** The number of tar entries, including directories. */
  entries: number
  stream: AsyncGenerator<Buffer>
}

/** Follows `local` itself if it is a symlink. Symlinks inside a directory are copied as symlinks. */
export async function openUpload(local: string): Promise<Upload> {
  const path = await realpath(local).catch((cause: unknown) => {
    throw new UsageError(`'${local}' does not exist or cannot be read`, '', { cause })
  })
  const problem = await nodeFolderProblem(path)
  if (problem !== undefined) throw new UsageError(problem, 'copy a file or directory outside it')
  const folder = dirname(path)
  const name = basename(path)
  const entries: SelectedEntry[] = []
  const notes: string[] = []
  const filter = await CredentialFilter.of(path)
  const pause = pacer()
  const addEntry = async (entryPath: string): Promise<void> => {
    await pause()
    const info = lstatSync(pathIn(folder, entryPath))
    const type = info.isFile() ? 'file' : info.isDirectory() ? 'folder' : info.isSymbolicLink() ? 'link' : undefined
    if (type === undefined) return void notes.push(`${shownName(entryPath)}: not a file, directory or symlink`)
    if (type !== 'folder' && entryPath !== name && (await filter.leavesOut(entryPath.slice(name.length + 1)))) return
    const children = type === 'folder' ? await readdir(pathIn(folder, entryPath), { encoding: 'buffer' }) : []
    if (children.some((child) => nameOf(child) === KEY_FILE) && (await isNodeFolder(join(folder, entryPath))))
      return void notes.push(`${shownName(entryPath)}: ${NODE_FOLDER_SKIP_REASON}`)
    entries.push({ path: entryPath, type, sizeBytes: type === 'file' ? info.size : 0 })
    for (const child of children) await addEntry(`${entryPath}/${nameOf(child)}`)
  }
  await addEntry(name)
  notes.push(...filter.notes())
  const bytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  const files = entries.filter(({ type }) => type !== 'folder').length
  const writeStats = { files: 0, bytes: 0, leftOut: notes }
  return { files, bytes, notes, entries: entries.length, stream: gather(writeTar(folder, entries, writeStats, true)) }
}

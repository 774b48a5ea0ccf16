/** Reads files of this machine for a job. */
import { lstat, readdir, realpath } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { nameOf, pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { CredentialFilter } from '../../../files/archive/credential-files.ts'
import { isNodeFolder, KEY_FILE, NODE_STAYS, nodeFolderProblem } from '../../../files/archive/node-folder.ts'
import type { SelectedEntry } from '../../../files/archive/select.ts'
import { writeTar } from '../../../files/archive/write-tar.ts'
import { UsageError } from '../../command/errors.ts'
import type { Copied } from './download.ts'

/** The last bytes of an upload, behind the stream. By them the job knows that nothing is missing. */
export const COMPLETE = Buffer.from('complete')

/** Files to send. */
export interface Upload extends Copied {
  entries: number
  stream: AsyncGenerator<Buffer>
}

/** A link that names the file or folder itself is followed; links in a folder are copied as links. */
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
  const add = async (own: string): Promise<void> => {
    const info = await lstat(pathIn(folder, own))
    const type = info.isFile() ? 'file' : info.isDirectory() ? 'folder' : info.isSymbolicLink() ? 'link' : undefined
    if (type === undefined) return void notes.push(`${shownName(own)}: not a file, directory or symlink`)
    if (type !== 'folder' && own !== name && (await filter.leavesOut(own.slice(name.length + 1)))) return
    const children = type === 'folder' ? await readdir(pathIn(folder, own), { encoding: 'buffer' }) : []
    if (children.some((child) => nameOf(child) === KEY_FILE) && (await isNodeFolder(join(folder, own))))
      return void notes.push(`${shownName(own)}: ${NODE_STAYS}`)
    entries.push({ path: own, type, sizeBytes: type === 'file' ? info.size : 0 })
    for (const child of children) await add(`${own}/${nameOf(child)}`)
  }
  await add(name)
  notes.push(...filter.notes())
  const bytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  const files = entries.filter(({ type }) => type !== 'folder').length
  const written = { files: 0, bytes: 0, leftOut: notes }
  return { files, bytes, notes, entries: entries.length, stream: writeTar(folder, entries, written, true) }
}

/** The directories that the files of a result go into. */
import fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { hasLinkAbove, namesIn, parentsOf, statOf } from '../../files/tree/disk.ts'
import type { Decision } from './plan.ts'

/** Python and macOS leave these in a directory that was merely read. */
export const LITTER = ['__pycache__', '.DS_Store']

export interface Folder {
  path: string
  isNew: boolean
  /** As in the result, if that has the directory. */
  mode?: number
  mtimeMs?: number
}

/** The directories that these writes create or add to. */
export function foldersAboveWrites(writes: readonly Decision[]): Folder[] {
  const deleted = new Set(writes.flatMap(({ path, action }) => (action === 'delete' ? path : [])))
  const folders: Folder[] = []
  const seen = new Set<string>()
  const entries = new Set(writes.flatMap(({ path, type, from }) => (type === 'folder' && from !== '' ? path : [])))
  for (const file of writes.filter(({ action }) => action !== 'delete'))
    for (let { path, from } = file; !seen.has(dirname(path)); ) {
      path = dirname(path)
      from = basename(dirname(from)) === basename(path) ? dirname(from) : ''
      seen.add(path)
      if (entries.has(path)) break
      const isNew = statOf(path) === undefined || [...parentsOf(path), path].some((each) => deleted.has(each))
      const returned = from === '' ? undefined : statOf(from)
      if (returned?.isDirectory() === true)
        folders.push({ path, isNew, mode: returned.mode, mtimeMs: returned.mtimeMs })
      else if (isNew) folders.push({ path, isNew })
      if (!isNew) break
    }
  return folders
}

/** Removes the new directories whose files were not written after all. */
export function removeEmptyFolders(folders: readonly Folder[], writes: readonly Decision[]): void {
  // A directory is known to have moved only by its files.
  const moved = writes.filter(
    ({ type, action, origin }) => type === 'folder' && action === 'add' && origin !== undefined
  )
  const paths = [...folders.filter(({ isNew }) => isNew), ...moved].map(({ path }) => path)
  for (const path of paths.toSorted((a, b) => b.length - a.length))
    try {
      if (!hasLinkAbove(path)) fs.rmdirSync(bytesOf(path))
    } catch {
      // It has files.
    }
}

/** Empties a directory that has nothing else. */
export function removeLitter(folder: string): void {
  const names = namesIn(folder)
  if (names.every((name) => LITTER.includes(name)))
    for (const name of names) fs.rmSync(bytesOf(join(folder, name)), { recursive: true })
}

/** Describes files for a transfer in either direction. */
import { existsSync, lstatSync, type Stats } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { namesIn, targetOf } from '../../files/tree/disk.ts'
import type { Entry } from './wire.ts'

export function entryOf(path: string, info: Stats): Entry {
  if (info.isDirectory()) return { type: 'folder', path }
  if (info.isSymbolicLink()) return { type: 'link', path, target: targetOf(path) }
  return { type: 'file', path, sizeBytes: info.size, mode: info.mode & 0o777, mtimeMs: Math.round(info.mtimeMs) }
}

/** Returns each N for which the backup directory `FOLDER.earlier-N` exists. */
export async function earlierBackupNumbers(folder: string): Promise<number[]> {
  const prefix = `${basename(folder)}.earlier-`
  const names = existsSync(dirname(folder)) ? await readdir(dirname(folder)) : []
  return names.flatMap((name) => (name.startsWith(prefix) ? Number(name.slice(prefix.length)) || [] : []))
}

/** Everything below a directory, parents first, with relative paths. Empty if it does not exist. */
export async function entriesBelow(folder: string): Promise<Entry[]> {
  const entries: Entry[] = []
  const queue = existsSync(folder) ? [''] : []
  const pause = pacer()
  for (const parent of queue)
    for (const name of namesIn(join(folder, parent))) {
      await pause()
      const path = join(parent, name)
      const info = lstatSync(bytesOf(join(folder, path)))
      const entry = entryOf(join(folder, path), info)
      // Only here do directories need their modes, and links their times. An upload's ID covers all of its fields.
      const attributes = entry.type === 'file' ? {} : { mode: info.mode & 0o777, mtimeMs: info.mtimeMs }
      entries.push({ ...entry, ...attributes, path })
      if (entry.type === 'folder') queue.push(path)
    }
  return entries
}

/** Describes files for a transfer in either direction. */
import { existsSync } from 'node:fs'
import { lstat, readdir, readlink, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { bytesOf, nameOf } from '../../files/archive/byte-names.ts'
import type { Entry } from './wire.ts'

export async function entryAt(path: string, followsLink = false): Promise<Entry> {
  const info = await (followsLink ? stat : lstat)(bytesOf(path))
  if (info.isDirectory()) return { type: 'folder', path }
  if (info.isSymbolicLink()) return { type: 'link', path, target: nameOf(await readlink(bytesOf(path), 'buffer')) }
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
  for (const parent of queue)
    for (const name of await readdir(bytesOf(join(folder, parent)), 'buffer')) {
      const path = join(parent, nameOf(name))
      const entry = await entryAt(join(folder, path))
      // Only here do directories need their modes, and links their times. An upload's ID covers all of its fields.
      const info = entry.type === 'file' ? undefined : await lstat(bytesOf(entry.path))
      entries.push({ ...entry, ...(info && { mode: info.mode & 0o777, mtimeMs: info.mtimeMs }), path })
      if (entry.type === 'folder') queue.push(path)
    }
  return entries
}

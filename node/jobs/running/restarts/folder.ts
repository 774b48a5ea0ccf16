/** A provider's downloaded result, with its notes on restored files. `_swarm_files/restored.py` writes those. */
import { lstat, readdir, readFile, rmdir, unlink } from 'node:fs/promises'
import { posix } from 'node:path'
import * as z from 'zod'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import { nameOf, pathIn } from '../../../files/archive/byte-names.ts'
import { RESTORED_NOTE } from '../../../files/transfer/result-notes.ts'
import { RETURNED_FOLDER } from '../../../lease/scaling/files.ts'

const MAX_NOTE_BYTES = 128 * 1024 * 1024

const Note = z.object({
  /** The version of each restored file that the member returns as it got it. */
  unchanged: z.record(z.string(), z.string()),
  /** The restored versions that it has changed or deleted. */
  replaced: z.array(z.string()),
  /** Those of them that it has appended to. */
  appended: z.array(z.string()).default([]),
  /** Those of `unchanged` that were still being written in their backup. `lines` is text that ends with a whole line. */
  torn: z.record(z.string(), z.enum(['lines', 'torn'])).default({}),
  /** The files that the backup lacked, and that it did not write again. Both paths begin with their area. */
  missing: z.array(z.object({ path: z.string(), directory: z.string() }))
})
export type Note = z.infer<typeof Note> & {
  /** Where the member's files lie in the folder. The lead also has those of idle workers that have left. */
  prefix: string
}
export type MissingFile = Note['missing'][number]

export interface ResultFolder {
  folder: string
  /** Its files and links. */
  paths: Set<string>
  notes: Note[]
}

export async function readResultFolder(folder: string): Promise<ResultFolder> {
  const paths = new Set<string>()
  const notes: Note[] = []
  const prefixes = ['']
  for (const prefix of prefixes)
    for (const entry of await readdir(pathIn(folder, prefix), { withFileTypes: true, encoding: 'buffer' })) {
      const path = prefix + nameOf(entry.name)
      if (entry.isDirectory()) prefixes.push(`${path}/`)
      else paths.add(path)
      const isNote = path === prefix + RESTORED_NOTE && (prefix === '' || posix.dirname(prefix) === RETURNED_FOLDER)
      const note = isNote && entry.isFile() ? await readNote(pathIn(folder, path)) : undefined
      if (note !== undefined) notes.push({ ...note, prefix })
    }
  return { folder, paths, notes }
}

async function readNote(file: string | Buffer): Promise<z.infer<typeof Note> | undefined> {
  if ((await lstat(file)).size > MAX_NOTE_BYTES) return undefined
  return Note.safeParse(tryParseJsonObject(await readFile(file, 'utf8'))).data
}

/** Removes files, and the directories that are empty then. */
export async function removeFiles(folder: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) await unlink(pathIn(folder, path))
  for (let directory of new Set(paths.map(posix.dirname))) {
    const remove = async (): Promise<boolean> =>
      await rmdir(pathIn(folder, directory)).then(
        () => true,
        () => false
      )
    while (directory !== '.' && (await remove())) directory = posix.dirname(directory)
  }
}

export async function sizeOfFiles(folder: string, paths: readonly string[]): Promise<number> {
  let sizeBytes = 0
  for (const path of paths) {
    const info = await lstat(pathIn(folder, path))
    if (info.isFile()) sizeBytes += info.size
  }
  return sizeBytes
}

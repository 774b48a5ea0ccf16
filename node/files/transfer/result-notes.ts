/** Notes are text files in a result that say how it differs from what the program left. */
import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import { joinLeftBehind } from '../../core/text/left-behind.ts'

/**
 * These two list a result's missing files. The packer (`pack.py`) writes them, or the provider if packing failed. This
 * node appends the entries that it does not unpack to the second one.
 */
export const LOST_NOTE = 'swarm-lost.txt'
export const LEFT_OUT_NOTE = 'swarm-left-out.txt'
/**
 * Lists the files of the working directory that `pack.py` could not fit in the result. A program may leave anything
 * there, such as a downloaded dataset, so the result counts as complete without them.
 */
const LEFT_BEHIND_NOTE = 'swarm-left-behind.txt'
/** Lists the uploaded files that the program deleted or renamed. */
const DELETED_NOTE = 'swarm-deleted.txt'
/** Lists the files whose local names differ from their names on the provider. */
export const RENAMED_NOTE = 'swarm-renamed.txt'
/** Says what a restarted job has done with its restored files. The requester reads and removes it. */
export const RESTORED_NOTE = 'swarm-restored.txt'

export const NOTES = [LOST_NOTE, LEFT_OUT_NOTE, LEFT_BEHIND_NOTE, DELETED_NOTE, RENAMED_NOTE, RESTORED_NOTE]

/** The maximum number of missing files listed in `reason`. The rest appear only in the notes. */
const MAX_LISTED_FILES = 10
const MAX_REASON_LENGTH = 2000
/** The read limit for a note. `pack.py` stays below it, but a provider can send anything. */
const MAX_NOTE_BYTES = 1024 * 1024

/** A one-line summary of the files missing from a result; '' if there are none. */
export async function summarizeMissing(folder: string, leftOut: readonly string[]): Promise<string> {
  const texts = await Promise.all([LOST_NOTE, LEFT_OUT_NOTE].map(async (note) => await readNote(folder, note)))
  return summarize([...texts.join('\n').split('\n'), ...leftOut], `${LOST_NOTE} and ${LEFT_OUT_NOTE}`)
}

/** A one-line summary of the working directory's files that the result omits; '' if there are none. */
export async function summarizeLeftBehind(folder: string): Promise<string> {
  const lineOf = async (note: string): Promise<string> => summarize((await readNote(folder, note)).split('\n'), note)
  const [left, deleted] = await Promise.all([lineOf(LEFT_BEHIND_NOTE), lineOf(DELETED_NOTE)])
  return joinLeftBehind(left, deleted)
}

/** The lines of the note about deleted files. */
export async function readDeleted(folder: string): Promise<string[]> {
  return (await readNote(folder, DELETED_NOTE)).split('\n').filter((line) => line !== '')
}

function summarize(allLines: readonly string[], noteNames: string): string {
  const lines = allLines.filter((line) => line !== '')
  const suffix = lines.length > MAX_LISTED_FILES ? `; ${noteNames} name all ${lines.length}` : ''
  return `${lines.slice(0, MAX_LISTED_FILES).join('; ').slice(0, MAX_REASON_LENGTH)}${suffix}`
}

async function readNote(folder: string, note: string): Promise<string> {
  try {
    await using handle = await open(join(folder, note), constants.O_RDONLY | constants.O_NOFOLLOW)
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(MAX_NOTE_BYTES), 0, MAX_NOTE_BYTES, 0)
    return buffer.toString('utf8', 0, bytesRead)
  } catch {
    return ''
  }
}

/**
 * Adds lines to a note. The result matters more, so it is no error if the provider sent a folder or link with this name.
 */
export async function addToNote(folder: string, note: string, lines: readonly string[]): Promise<void> {
  if (lines.length === 0) return
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW } = constants
  try {
    await using handle = await open(join(folder, note), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW)
    await handle.appendFile(`${lines.join('\n')}\n`)
  } catch {}
}

/** Notes are text files in a result that say how it differs from what the program left. */
import { constants, open } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { joinLeftBehind } from '../../core/text/left-behind.ts'
import { bytesOf, nameOf } from '../archive/byte-names.ts'

/**
 * These two list a result's missing files. The packer (`pack.py`) writes them, or the provider if packing failed. This
 * node appends the entries that it does not unpack to the second one.
 */
export const LOST_NOTE = 'swarm-lost.txt'
export const LEFT_OUT_NOTE = 'swarm-left-out.txt'
/** Lists sockets and dangling links outside of `$SWARM_OUTPUT`, with which no content is lost. */
const LEFT_BEHIND_NOTE = 'swarm-left-behind.txt'
/** Lists the uploaded files that the program deleted or renamed. */
const DELETED_NOTE = 'swarm-deleted.txt'
/** Follows a directory in that list if the program has made another of the same name. */
export const REMADE_MARK = '*'
/** Lists the files whose local names differ from their names on the provider. */
export const RENAMED_NOTE = 'swarm-renamed.txt'
/** Says what a restarted job has done with its restored files. The requester reads and removes it. */
export const RESTORED_NOTE = 'swarm-restored.txt'
/** Lists the files that were in `$SWARM_OUTPUT`, in a backup and in the result of a provider that has come back. */
const OUTPUT_NOTE = 'swarm-output.txt'
/** The one note that is a directory. It has the backup's version of each file that an incomplete result lacks. */
export const BACKUP_NOTE = 'swarm-last-backup'

export const NOTES = [
  LOST_NOTE,
  LEFT_OUT_NOTE,
  LEFT_BEHIND_NOTE,
  DELETED_NOTE,
  RENAMED_NOTE,
  RESTORED_NOTE,
  OUTPUT_NOTE,
  BACKUP_NOTE
]

/** The maximum number of missing files listed in `reason`. The rest appear only in the notes. */
const MAX_LISTED_FILES = 10
const MAX_REASON_LENGTH = 2000
/** The read limit for a note. `pack.py` stays below it, but a provider can send anything. */
const MAX_NOTE_BYTES = 1024 * 1024
/** The note about deleted files is never cut. This is enough for the longest paths of the largest upload. */
const MAX_DELETED_BYTES = 128 * 1024 * 1024
const ESCAPES: Record<string, string> = { '\\': '\\', n: '\n', r: '\r', t: '\t' }

/** A one-line summary of the files missing from a result; '' if there are none. */
export async function summarizeMissing(folder: string, leftOut: readonly string[]): Promise<string> {
  const texts = await Promise.all([LOST_NOTE, LEFT_OUT_NOTE].map(async (note) => await readNote(folder, note)))
  return summarize([...texts.join('\n').split('\n'), ...leftOut], `${LOST_NOTE} and ${LEFT_OUT_NOTE}`)
}

/** A one-line summary of the working directory's files that the result omits; '' if there are none. */
export async function summarizeLeftBehind(folder: string): Promise<string> {
  const left = summarize((await readNote(folder, LEFT_BEHIND_NOTE)).split('\n'), LEFT_BEHIND_NOTE)
  const deleted = new Set((await readNote(folder, DELETED_NOTE, MAX_DELETED_BYTES)).split('\n'))
  const tops = [...deleted].filter((path) => !deleted.has(posix.dirname(path)) && posix.basename(path) !== REMADE_MARK)
  return joinLeftBehind(left, summarize(tops, DELETED_NOTE))
}

/**
 * The uploaded files, links and directories that the job deleted, relative to its working directory. A directory comes
 * before its entries. The paths are the provider's word, and may lead anywhere.
 */
export async function readDeleted(folder: string): Promise<string[]> {
  return await readPaths(folder, DELETED_NOTE)
}

/** Relative to the result's folder. The packer cuts a long list. */
export async function readOutputs(folder: string): Promise<string[]> {
  return await readPaths(folder, OUTPUT_NOTE)
}

async function readPaths(folder: string, note: string): Promise<string[]> {
  // What follows the last line feed is empty, or a part of a path.
  const lines = (await readNote(folder, note, MAX_DELETED_BYTES)).split('\n').slice(0, -1)
  return lines.filter((line) => line !== '').map(unescapeName)
}

/** Writes what `readDeleted` and `readOutputs` read. */
export async function notePaths(folder: string, deleted: readonly string[], outputs: readonly string[]): Promise<void> {
  const escape = (char: string): string =>
    [...bytesOf(char)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('')
  const lineOf = (path: string): string => path.replaceAll(/[\\\p{Cc}\p{Cs}]/gu, escape)
  await addToNote(folder, DELETED_NOTE, deleted.map(lineOf))
  await addToNote(folder, OUTPUT_NOTE, outputs.map(lineOf))
}

/** The inverse of `shown` in `result_notes.py`. */
function unescapeName(line: string): string {
  const bytes = Buffer.from(line)
    .toString('latin1')
    .replaceAll(/\\(x[0-9a-f]{2}|[\\nrt])/g, (_, code: string) => {
      return ESCAPES[code] ?? String.fromCharCode(Number.parseInt(code.slice(1), 16))
    })
  return nameOf(Buffer.from(bytes, 'latin1'))
}

function summarize(allLines: readonly string[], noteNames: string): string {
  const lines = allLines.filter((line) => line !== '')
  const suffix = lines.length > MAX_LISTED_FILES ? `; ${noteNames} name all ${lines.length}` : ''
  return `${lines.slice(0, MAX_LISTED_FILES).join('; ').slice(0, MAX_REASON_LENGTH)}${suffix}`
}

async function readNote(folder: string, note: string, maxBytes = MAX_NOTE_BYTES): Promise<string> {
  try {
    await using handle = await open(join(folder, note), constants.O_RDONLY | constants.O_NOFOLLOW)
    const length = Math.min(maxBytes, (await handle.stat()).size)
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, 0)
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

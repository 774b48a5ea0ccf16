/** The folder that a provider's output is unpacked into, on the requester's disk. */
import { constants, cp, lstat, open, rm } from 'node:fs/promises'
import { join, parse } from 'node:path'
import type { Output } from '../../../protocol/messages/messages.ts'
import { joinLeftBehind } from '../../core/text/left-behind.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { LOG_NAME } from './job-files.ts'
import { copyLogFile } from '../logs/log-segments.ts'
import { moveIntoPlace, syncAll } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { ReportedOutside, type WrittenOutside } from '../output-schema.ts'
import { type ListedFile, listingOf } from './unshared/listing.ts'

export type Provider = Pick<Output, 'peer' | 'name'>

/**
 * Notes are text files in a result. These two list its missing files. The packer (`pack.py`) writes them, or the
 * provider if packing failed. This node appends the entries that it does not unpack to the second one.
 */
export const LOST_NOTE = 'swarm-lost.txt'
const LEFT_OUT_NOTE = 'swarm-left-out.txt'
/**
 * Lists the files of the working directory that `pack.py` could not fit in the result. A program may leave anything
 * there, such as a downloaded dataset, so the result counts as complete without them.
 */
const LEFT_BEHIND_NOTE = 'swarm-left-behind.txt'
/** Lists the uploaded files that the program deleted or renamed. */
const DELETED_NOTE = 'swarm-deleted.txt'
/** Lists the files whose local names differ from their names on the provider. */
const RENAMED_NOTE = 'swarm-renamed.txt'
/** Says what a restarted job has done with its restored files. The requester reads and removes it. */
export const RESTORED_NOTE = 'swarm-restored.txt'

export const NOTES = [LOST_NOTE, LEFT_OUT_NOTE, LEFT_BEHIND_NOTE, DELETED_NOTE, RENAMED_NOTE, RESTORED_NOTE]

/** The maximum ratio of unpacked size to actual data. Holes in sparse files are stored as zeros in the archive. */
export const MAX_SPARSE_RATIO = 8

/** The maximum number of missing files listed in `reason`. The rest appear only in the notes. */
const MAX_LISTED_FILES = 10
const MAX_REASON_LENGTH = 2000
/** The read limit for a note. `pack.py` stays below it, but a provider can send anything. */
const MAX_NOTE_BYTES = 1024 * 1024

/** A one-line summary of the files missing from a result; '' if there are none. */
async function summarizeMissing(folder: string, leftOut: readonly string[]): Promise<string> {
  const texts = await Promise.all([LOST_NOTE, LEFT_OUT_NOTE].map(async (note) => await readNote(folder, note)))
  return summarize([...texts.join('\n').split('\n'), ...leftOut], `${LOST_NOTE} and ${LEFT_OUT_NOTE}`)
}

/** A one-line summary of the working directory's files that the result omits; '' if there are none. */
async function summarizeLeftBehind(folder: string): Promise<string> {
  const lineOf = async (note: string): Promise<string> => summarize((await readNote(folder, note)).split('\n'), note)
  const [left, deleted] = await Promise.all([lineOf(LEFT_BEHIND_NOTE), lineOf(DELETED_NOTE)])
  return joinLeftBehind(left, deleted)
}

/** The lines of the note about deleted files. */
export async function readDeleted(folder: string): Promise<string[]> {
  return (await readNote(folder, DELETED_NOTE)).split('\n').filter((line) => line !== '')
}

/** What the program wrote outside of its results. `pack.py` names it after the end of the archive. */
export function writtenOutsideOf(trailer: Buffer): WrittenOutside | undefined {
  return ReportedOutside.parse(tryParseJsonObject(trailer.toString())?.['writtenOutside'])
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
async function addToNote(folder: string, note: string, lines: readonly string[]): Promise<void> {
  if (lines.length === 0) return
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW } = constants
  try {
    await using handle = await open(join(folder, note), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW)
    await handle.appendFile(`${lines.join('\n')}\n`)
  } catch {}
}

/** `name`, `name-2` and so on, for `count` from 1. */
function nthName(count: number, name: string, extension = ''): string {
  return `${name}${count === 1 ? '' : `-${count}`}${extension}`
}

const MAX_NAME_LENGTH = 64

/**
 * The folder name for one of `outputs`: the provider's name without unsafe characters. If two providers share a name,
 * the end of the peer ID is appended. Both values are untrusted, and must not allow path traversal.
 */
export function outputFolderName(output: Provider, outputs: readonly Provider[]): string {
  const name = safeName(output)
  const isShared = outputs.some(
    (other) => other.peer !== output.peer && safeName(other).toLowerCase() === name.toLowerCase()
  )
  return isShared ? `${name}-${peerSuffix(output.peer)}` : name
}

function safeName({ name, peer }: Provider): string {
  const safe = name
    .replaceAll(/[^A-Za-z0-9._-]/g, '-')
    .replace(/^[.-]+/, '')
    .slice(0, MAX_NAME_LENGTH)
  return safe === '' || safe.toLowerCase() === 'log.txt' ? `provider-${peerSuffix(peer)}` : safe
}

function peerSuffix(peer: string): string {
  return peer.replaceAll(/[^A-Za-z0-9]/g, '').slice(-6)
}

/**
 * Copies a result's log to `parent/log.txt`, or to `log-2.txt` and so on if that name or one of the result's `folders`
 * is taken. Matching numbers show which log belongs to which folder. Resolves with the file name; `logNumberOf`
 * extracts its number.
 */
export async function placeLog(
  file: string,
  parent: string,
  folders: readonly string[],
  hasMarks = false
): Promise<string> {
  const { name, ext } = parse(LOG_NAME)
  for (let number = 1; ; number++) {
    const taken = await Promise.all(folders.map(async (folder) => await exists(join(parent, nthName(number, folder)))))
    if (taken.includes(true)) continue
    const logName = nthName(number, name, ext)
    try {
      await copyLogFile(file, join(parent, logName), hasMarks, true)
      await syncAll(parent, [join(parent, logName), parent])
      return logName
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}

/** The number in the name of a log. */
export function logNumberOf(logName = LOG_NAME): number {
  return Number(/-([0-9]+)\.txt$/.exec(logName)?.[1] ?? 1)
}

async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined)) !== undefined
}

/** A result with this note can neither stay with its provider nor go straight to a bucket. */
export async function refuseRestored(folder: string): Promise<void> {
  if (await exists(join(folder, RESTORED_NOTE))) throw new Error('the requester has to check its restored files')
}

/** One queue per temporary folder, since two jobs' results may have the same destination. */
const queues = new KeyedQueue()

/** An output that was unpacked. */
export interface UnpackedFolder {
  folder: string
  /** The size of the files. */
  sizeBytes: number
  /** A summary of the missing files; '' if there are none. */
  reason: string
  /** A summary of the working directory's files that were not returned. Absent if there are none. */
  leftBehind?: string
  writtenOutside?: WrittenOutside
  listing: ListedFile[]
}

/**
 * Unpacks an archive into `parent/name`, or `name-2` and so on if that exists. Creates `parent` if needed. Unsafe
 * entries, such as links that point outside the folder, are skipped and reported.
 * @param firstNumber the first number to try
 * @param maxBytes the size limit for its files, excluding holes in sparse files
 */
export async function unpackToNewFolder(
  archive: string,
  parent: string,
  name: string,
  firstNumber = 1,
  maxBytes = Infinity
): Promise<UnpackedFolder> {
  const unpack = async (tempDir: string) => await unpackInto(archive, tempDir, maxBytes)
  const { folder, filled } = await fillNewFolder(parent, name, firstNumber, unpack)
  return { ...filled, folder }
}

/** Copies an unpacked output to a new folder, named as in `unpackToNewFolder`. Resolves with its path. */
export async function copyToNewFolder(
  folder: string,
  parent: string,
  name: string,
  firstNumber: number
): Promise<string> {
  const copy = async (tempDir: string): Promise<void> => {
    await cp(folder, tempDir, {
      recursive: true,
      verbatimSymlinks: true,
      preserveTimestamps: true,
      mode: constants.COPYFILE_FICLONE
    })
  }
  return (await fillNewFolder(parent, name, firstNumber, copy)).folder
}

/** Fills a temporary folder, then renames it to the first free name. */
export async function fillNewFolder<T>(
  parent: string,
  name: string,
  firstNumber: number,
  fill: (tempDir: string) => Promise<T>
): Promise<{ folder: string; filled: T }> {
  checkGranted(parent, 'write', '; if it was deleted, run `swarm job result JOB --output DIR`')
  const tempDir = join(parent, `.${name}.unpacking`)
  return await queues.run(tempDir, async () => {
    await makeFolder(parent)
    let folder = join(parent, nthName(firstNumber, name))
    for (let next = firstNumber + 1; await exists(folder); next++) folder = join(parent, nthName(next, name))
    await rm(tempDir, { recursive: true, force: true })
    const filled = await fill(tempDir)
    // The move must be durable, because the providers delete their copies once the result is stored here.
    await moveIntoPlace(tempDir, folder)
    return { folder, filled }
  })
}

/** Unpacks a result into a folder that does not exist yet. */
export async function unpackInto(
  archive: string,
  tempDir: string,
  maxBytes: number,
  signal?: AbortSignal
): Promise<Omit<UnpackedFolder, 'folder'>> {
  const { unpackArchive } = await import('../archive/unpack.ts')
  const limits = { maxBytes: Infinity, maxUnpackedBytes: MAX_SPARSE_RATIO * maxBytes, maxDataBytes: maxBytes }
  let writtenOutside: WrittenOutside | undefined
  const { entries, unpackedBytes, leftOut, renamed } = await unpackArchive(archive, tempDir, {
    ...limits,
    ...(signal && { signal }),
    unsafe: 'leaveOut',
    keepsModes: true,
    onTrailer: (trailer) => (writtenOutside = writtenOutsideOf(trailer))
  })
  const reason = await summarizeMissing(tempDir, leftOut)
  const leftBehind = await summarizeLeftBehind(tempDir)
  await addToNote(tempDir, LEFT_OUT_NOTE, leftOut)
  await addToNote(tempDir, RENAMED_NOTE, renamed)
  return {
    sizeBytes: unpackedBytes,
    reason,
    listing: listingOf(entries),
    ...(leftBehind === '' ? {} : { leftBehind }),
    ...(writtenOutside && { writtenOutside })
  }
}

/** The folder that a provider's output is unpacked into, on the requester's disk. */
import { constants, cp, lstat, open, rm } from 'node:fs/promises'
import { join, parse } from 'node:path'
import type { Output } from '../../../protocol/messages/messages.ts'
import { joinLeftBehind } from '../../core/text/left-behind.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { LOG_NAME } from './job-files.ts'
import { copyLogFile } from './log-marks.ts'
import { moveIntoPlace, syncAll } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { checkGranted } from '../../core/disk/granted.ts'

export type Provider = Pick<Output, 'peer' | 'name'>

/**
 * Files in a result that name what is missing from it. The packer (`pack.py`) writes them, or the provider if packing
 * failed. This node adds to the second what it does not unpack.
 */
export const LOST_NOTE = 'swarm-lost.txt'
const LEFT_OUT_NOTE = 'swarm-left-out.txt'
/**
 * Names what `pack.py` had no room for in the working directory. A program may leave anything there, such as a data set
 * that it has fetched, so the result is complete without it.
 */
const LEFT_BEHIND_NOTE = 'swarm-left-behind.txt'
/** Names the uploaded files that the program deleted or renamed. */
const DELETED_NOTE = 'swarm-deleted.txt'
/** Names the files that have other names here than at the provider. */
const RENAMED_NOTE = 'swarm-renamed.txt'

/** Holes are zeros in the archive, so it can unpack to so many times what its files take. */
export const MAX_WITH_HOLES = 8

/** So many missing files are named by the reason, and the others by the notes alone. */
const MAX_NAMED = 10
const MAX_REASON_LENGTH = 2000
/** So much of a note is read. `pack.py` writes no longer ones, but a provider can send anything. */
const MAX_NOTE_BYTES = 1024 * 1024

/** What is missing from a result, in one line; '' if nothing is. */
async function missingFrom(folder: string, leftOut: readonly string[]): Promise<string> {
  const texts = await Promise.all([LOST_NOTE, LEFT_OUT_NOTE].map(async (note) => await readNote(folder, note)))
  return inOneLine([...texts.join('\n').split('\n'), ...leftOut], `${LOST_NOTE} and ${LEFT_OUT_NOTE}`)
}

/** What the result lacks of the working directory, in one line; '' if nothing. */
async function leftBehindIn(folder: string): Promise<string> {
  const lineOf = async (note: string): Promise<string> => inOneLine((await readNote(folder, note)).split('\n'), note)
  const [left, deleted] = await Promise.all([lineOf(LEFT_BEHIND_NOTE), lineOf(DELETED_NOTE)])
  return joinLeftBehind(left, deleted)
}

function inOneLine(all: readonly string[], notes: string): string {
  const lines = all.filter((line) => line !== '')
  const more = lines.length > MAX_NAMED ? `; ${notes} name all ${lines.length}` : ''
  return `${lines.slice(0, MAX_NAMED).join('; ').slice(0, MAX_REASON_LENGTH)}${more}`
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
 * The folder's name for one of `outputs`: the provider's own name without unsafe characters. If two providers share one,
 * the end of the peer id follows. Both are a stranger's words and must not lead out of the result.
 */
export function outputFolderName(output: Provider, outputs: readonly Provider[]): string {
  const name = safeName(output)
  const isShared = outputs.some(
    (other) => other.peer !== output.peer && safeName(other).toLowerCase() === name.toLowerCase()
  )
  return isShared ? `${name}-${endOf(output.peer)}` : name
}

function safeName({ name, peer }: Provider): string {
  const safe = name
    .replaceAll(/[^A-Za-z0-9._-]/g, '-')
    .replace(/^[.-]+/, '')
    .slice(0, MAX_NAME_LENGTH)
  return safe === '' || safe.toLowerCase() === 'log.txt' ? `provider-${endOf(peer)}` : safe
}

function endOf(peer: string): string {
  return peer.replaceAll(/[^A-Za-z0-9]/g, '').slice(-6)
}

/**
 * Copies the log of a result to `parent/log.txt`, or to `log-2.txt` and so on if that or one of the result's `folders` is
 * taken. So it is plain which log belongs to which folder. Resolves with the name, of which `numberOf` gives the number.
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
export function numberOf(logName = LOG_NAME): number {
  return Number(/-([0-9]+)\.txt$/.exec(logName)?.[1] ?? 1)
}

async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined)) !== undefined
}

/** A queue for each temporary folder: results of two jobs may go into the same place. */
const queues = new KeyedQueue()

/** An output that was unpacked. */
export interface FreshOutput {
  folder: string
  /** The size of the files. */
  sizeBytes: number
  /** What is missing from it; '' if nothing is. */
  reason: string
  /** What did not come back of the working directory. Absent if all of it came back. */
  leftBehind?: string
}

/**
 * Unpacks an archive into `parent/name`, or `name-2` and so on if that exists. Creates `parent` if needed. Unsafe
 * entries, such as links that lead out of the folder, are left out and named.
 * @param first the first number to try
 * @param maxBytes the largest size of its files, without their holes
 */
export async function unpackFresh(
  archive: string,
  parent: string,
  name: string,
  first = 1,
  maxBytes = Infinity
): Promise<FreshOutput> {
  return await fillFresh(parent, name, first, async (partial) => await unpackInto(archive, partial, maxBytes))
}

/** Copies an output that was unpacked, to a folder as `unpackFresh` chooses it. Resolves with its path. */
export async function copyFresh(folder: string, parent: string, name: string, first: number): Promise<string> {
  const copy = async (partial: string): Promise<object> => {
    await cp(folder, partial, {
      recursive: true,
      verbatimSymlinks: true,
      preserveTimestamps: true,
      mode: constants.COPYFILE_FICLONE
    })
    return {}
  }
  return (await fillFresh(parent, name, first, copy)).folder
}

/** Fills a temporary folder, which then gets the first free name. */
export async function fillFresh<T extends object>(
  parent: string,
  name: string,
  first: number,
  fill: (partial: string) => Promise<T>
): Promise<T & { folder: string }> {
  checkGranted(parent, 'write', '; if it was deleted, run `swarm job result JOB --output DIR`')
  const partial = join(parent, `.${name}.unpacking`)
  return await queues.run(partial, async () => {
    await makeFolder(parent)
    let folder = join(parent, nthName(first, name))
    for (let next = first + 1; await exists(folder); next++) folder = join(parent, nthName(next, name))
    await rm(partial, { recursive: true, force: true })
    const filled = await fill(partial)
    // Its providers delete their copies once it is here.
    await moveIntoPlace(partial, folder)
    return { ...filled, folder }
  })
}

/** Unpacks a result into a folder that does not exist yet. */
export async function unpackInto(
  archive: string,
  partial: string,
  maxBytes: number,
  signal?: AbortSignal
): Promise<Omit<FreshOutput, 'folder'>> {
  const { unpackArchive } = await import('../archive/unpack.ts')
  const limits = { maxBytes: Infinity, maxUnpackedBytes: MAX_WITH_HOLES * maxBytes, maxDataBytes: maxBytes }
  const { unpackedBytes, leftOut, renamed } = await unpackArchive(archive, partial, {
    ...limits,
    ...(signal && { signal }),
    unsafe: 'leaveOut',
    keepsModes: true
  })
  const reason = await missingFrom(partial, leftOut)
  const leftBehind = await leftBehindIn(partial)
  await addToNote(partial, LEFT_OUT_NOTE, leftOut)
  await addToNote(partial, RENAMED_NOTE, renamed)
  return { sizeBytes: unpackedBytes, reason, ...(leftBehind === '' ? {} : { leftBehind }) }
}

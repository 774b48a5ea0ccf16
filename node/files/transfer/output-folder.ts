/** The folder that a provider's output is unpacked into, on the requester's disk. */
import { constants, cp, lstat, lutimes, readlink, rm, stat } from 'node:fs/promises'
import { isAbsolute, join, parse } from 'node:path'
import type { Output } from '../../../protocol/messages/messages.ts'
import type { ArchiveSource } from '../archive/read-tar.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { LOG_NAME } from './job-files.ts'
import { copyLogFile } from '../logs/log-segments.ts'
import { moveIntoPlace, syncAll } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { type Appends, AppendsSchema, ReportedOutside, type WrittenOutside } from '../output-schema.ts'
import {
  addToNote,
  LEFT_OUT_NOTE,
  RENAMED_NOTE,
  RESTORED_NOTE,
  summarizeLeftBehind,
  summarizeMissing
} from './result-notes.ts'
import { type ListedFile, listingOf } from './unshared/listing.ts'

export type Provider = Pick<Output, 'peer' | 'name'>

/** The maximum ratio of unpacked size to actual data. Holes in sparse files are stored as zeros in the archive. */
export const MAX_SPARSE_RATIO = 8

/** What the program wrote outside of its results. `pack.py` names it after the end of the archive. */
export function writtenOutsideOf(trailer: Buffer): WrittenOutside | undefined {
  return ReportedOutside.parse(tryParseJsonObject(trailer.toString())?.['writtenOutside'])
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
  appends?: Appends
  listing: ListedFile[]
}

/**
 * Unpacks an archive into `parent/name`, or `name-2` and so on if that exists. Creates `parent` if needed. Unsafe
 * entries, such as links that point outside the folder, are skipped and reported.
 * @param firstNumber the first number to try
 * @param maxBytes the size limit for its files, excluding holes in sparse files
 */
export async function unpackToNewFolder(
  archive: ArchiveSource,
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
    const times = new Map<string, number>()
    await cp(folder, tempDir, {
      recursive: true,
      verbatimSymlinks: true,
      mode: constants.COPYFILE_FICLONE,
      // Only an apply leaves an absolute link, for a large file that it has moved. The next job may replace that file.
      filter: async (from, to) => {
        const isMoved = isAbsolute(await readlink(from).catch(() => ''))
        times.set(to, (await (isMoved ? stat : lstat)(from)).mtimeMs / 1000)
        if (isMoved) await cp(from, to, { dereference: true, mode: constants.COPYFILE_FICLONE })
        return !isMoved
      }
    })
    // `cp` would keep only the times of files, and only to the millisecond. Not every file system takes a time.
    for (const [path, time] of times) await lutimes(path, time, time).catch(() => {})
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
  archive: ArchiveSource,
  tempDir: string,
  maxBytes: number,
  signal?: AbortSignal
): Promise<Omit<UnpackedFolder, 'folder'>> {
  const { unpackArchive } = await import('../archive/unpack.ts')
  const limits = { maxBytes: Infinity, maxUnpackedBytes: MAX_SPARSE_RATIO * maxBytes, maxDataBytes: maxBytes }
  let trailer: Buffer = Buffer.alloc(0)
  const { entries, unpackedBytes, leftOut, renamed } = await unpackArchive(archive, tempDir, {
    ...limits,
    ...(signal && { signal }),
    unsafe: 'leaveOut',
    keepsModes: true,
    isDurable: true,
    onTrailer: (bytes) => (trailer = bytes)
  })
  const writtenOutside = writtenOutsideOf(trailer)
  const appends = AppendsSchema.safeParse(tryParseJsonObject(trailer.toString())?.['appends']).data
  const reason = await summarizeMissing(tempDir, leftOut)
  const leftBehind = await summarizeLeftBehind(tempDir)
  await addToNote(tempDir, LEFT_OUT_NOTE, leftOut)
  await addToNote(tempDir, RENAMED_NOTE, renamed)
  return {
    sizeBytes: unpackedBytes,
    reason,
    listing: listingOf(entries),
    ...(leftBehind === '' ? {} : { leftBehind }),
    ...(writtenOutside && { writtenOutside }),
    ...(appends && { appends })
  }
}

/** Reads the files of one member from a job's backup. `_swarm_saving/index.py` describes the format. */
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import * as z from 'zod'
import { makeFolder } from '../../core/disk/folder.ts'
import { ArchiveScan } from '../archive/inspect.ts'
import { ARCHIVE_LIMITS } from '../archive/limits.ts'
import { pathProblem } from '../archive/names.ts'
import { ByteReader } from '../archive/read-tar.ts'
import { EntryWriter } from '../archive/write-entries.ts'
import { OUTSIDE_FOLDERS } from '../output-schema.ts'
import { MAX_SPARSE_RATIO } from '../transfer/output-folder.ts'
import type { DiskStore } from './disk-store.ts'

/** In a backup, the numbers of workers that joined a running attempt start here. The other members have their rank. */
export const FIRST_ADDED = 100_000
const MAX_LIST_BYTES = 128 * 1024 * 1024
const CHUNK_BYTES = 1 << 20

/** The types of tar entries. */
const FILE = '0'
const HARD_LINK = '1'
const LINK = '2'
const FOLDER = '5'

const Count = z.int().min(0)
/** A link has neither `key` nor `parts`. A part is the key of an object, an offset in it and a number of bytes. */
const SavedFile = z.object({
  by: z.array(Count).default([]),
  crc: Count.optional(),
  /** In nanoseconds. */
  mtime: z.number().optional(),
  mode: Count.optional(),
  /** Set if the file was still being written: `lines` for text that ends with a whole line, or else `torn`. */
  open: z.string().optional(),
  link: z.string().optional(),
  /** The same for all hard links to one file. */
  twin: z.string().optional(),
  key: z.string().optional(),
  parts: z.array(z.tuple([z.string(), Count, Count])).optional(),
  size: Count.optional(),
  /** Of a sparse file: the start and the end of each piece of data. Only these are stored. */
  pieces: z.array(z.tuple([Count, Count])).optional()
})
export type SavedFile = z.infer<typeof SavedFile>
const SavedFiles = z.record(z.string(), SavedFile).default({})

export const MemberList = z
  .object({
    lead: z.boolean().default(true),
    files: SavedFiles,
    experiments: SavedFiles,
    parted: SavedFiles,
    replaced: z.array(z.string()).default([]),
    deleted: z.array(z.string()).default([]),
    /** The time, the mode, and whether it is empty. */
    folders: z.record(z.string(), z.tuple([z.number(), Count, z.boolean()])).default({}),
    /** In the lead's list: the lists of the other members at the same moment. */
    others: z.array(z.object({ peer: z.string(), key: z.string() })).default([]),
    leftOut: z.record(z.string(), z.boolean()).default({})
  })
  .transform(({ files, experiments, parted, ...rest }) => ({ ...rest, files: { ...files, ...experiments, ...parted } }))
export type MemberList = z.infer<typeof MemberList>

/** The objects of a backup, on this node or another. */
export interface BackupObjects {
  /** Undefined if there is no such object. */
  sizeOf(key: string): number | undefined
  /** Resolves with the path of a local copy. */
  fetch(key: string): Promise<string>
}

export function objectsOf(store: DiskStore): BackupObjects {
  return { sizeOf: (key) => store.get(key)?.sizeBytes, fetch: async (key) => store.path(store.get(key)?.sha256 ?? '') }
}

export async function readObject<T>(objects: BackupObjects, key: string, schema: z.ZodType<T>): Promise<T | undefined> {
  const sizeBytes = objects.sizeOf(key)
  if (sizeBytes === undefined) return undefined
  if (sizeBytes > MAX_LIST_BYTES) throw new Error('it lists too many files')
  return schema.parse(JSON.parse(await readFile(await objects.fetch(key), 'utf8')))
}

/** Names one content of a saved file by the attempt and member that wrote it, as in `2-0:work/rows.csv`. */
export function versionOf(savedPath: string, { by }: SavedFile): string {
  return `${by.join('-')}:${savedPath}`
}

export function parseVersion(version: string): { attempt: number; savedPath: string } {
  return { attempt: Number.parseInt(version, 10), savedPath: version.slice(version.indexOf(':') + 1) }
}

/** The areas whose files lie side by side in a result. The first keeps a path that several have. */
const MERGED_AREAS = ['output', 'work', 'image']

/** Where a saved path is in a result, unless another file has taken that name. */
export function resultPathOf(savedPath: string): string {
  const [area = '', ...rest] = savedPath.split('/')
  return MERGED_AREAS.includes(area) ? rest.join('/') : savedPath
}

/** The files outside of `~/ray_results`, by their paths in a result. By default, only the regular ones. */
export function byResultPath(files: Record<string, SavedFile>, isWanted = isWritable): Map<string, SavedFile> {
  const found = new Map<string, SavedFile>()
  for (const area of [...MERGED_AREAS, 'repository', ...OUTSIDE_FOLDERS])
    for (const [savedPath, file] of Object.entries(files)) {
      let path = resultPathOf(savedPath)
      if (!savedPath.startsWith(`${area}/`) || !isWanted(path, file)) continue
      while (found.has(path)) path = `${area}/${path}`
      found.set(path, file)
    }
  return found
}

export function isWritable(path: string, { key, parts }: SavedFile): boolean {
  return (key ?? parts) !== undefined && pathProblem(path) === undefined
}

/** False if an object of the file is gone. A stored backup's list may name objects that were deleted to make room. */
export function isStored(objects: BackupObjects, { key, parts = [] }: SavedFile): boolean {
  return [key ?? [], parts.map(([each]) => each)].flat().every((each) => objects.sizeOf(each) !== undefined)
}

/** Without holes. */
export function totalBytes(objects: BackupObjects, files: Iterable<SavedFile>): number {
  const sizes = [...files].flatMap((file) => partsOf(objects, file).map(([, , size]) => size))
  return sizes.reduce((sum, size) => sum + size, 0)
}

/** Returns `totalBytes`. @throws if the files are too large for a result */
export function checkedBytes(objects: BackupObjects, files: readonly SavedFile[], maxBytes: number): number {
  const sizeBytes = totalBytes(objects, files)
  const withHoles = files.reduce((sum, file) => sum + lengthOf(objects, file), 0)
  if (sizeBytes > maxBytes || withHoles > MAX_SPARSE_RATIO * maxBytes) throw new Error('it exceeds --max-result')
  return sizeBytes
}

function lengthOf(objects: BackupObjects, file: SavedFile): number {
  return file.pieces === undefined ? totalBytes(objects, [file]) : (file.size ?? 0)
}

/**
 * Writes the files into a new folder, with the checks of an archive. Returns a message for each one that is left out.
 * @param emptyFolders paths in the result
 */
export async function writeSavedFiles(
  objects: BackupObjects,
  files: Map<string, SavedFile>,
  folder: string,
  emptyFolders: readonly string[] = []
): Promise<string[]> {
  await makeFolder(folder)
  const scan = new ArchiveScan(ARCHIVE_LIMITS.maxEntries, 'leaveOut')
  const writer = new EntryWriter(folder, true, true)
  const add = async (flag: string, path: string, file: SavedFile, target = ''): Promise<void> => {
    const mode = ((file.mode ?? 0o644) & 0o755) | 0o600
    const entry = { flag, path, target, mode, isExecutable: false, sizeBytes: lengthOf(objects, file) }
    const accepted = scan.contents.entries.length
    scan.add(entry)
    if (scan.contents.entries.length === accepted) return
    await writer.add({ ...entry, content: () => contentOf(objects, file) })
    if (file.mtime !== undefined) await writer.setTime(path, file.mtime / 1e9)
  }
  const firstNames = new Map<string | undefined, string>()
  for (const [path, file] of files) {
    const target = file.link ?? firstNames.get(file.twin)
    await add(target === undefined ? FILE : file.link === undefined ? HARD_LINK : LINK, path, file, target)
    if (file.twin !== undefined && target === undefined) firstNames.set(file.twin, path)
  }
  for (const path of emptyFolders) await add(FOLDER, path, { by: [], mode: 0o755 })
  return [...scan.contents.leftOut, ...writer.leftOut]
}

/** Where the bytes of a file are: the key of an object, an offset in it and a number of bytes. */
export function partsOf(objects: BackupObjects, { key, parts = [] }: SavedFile): Array<[string, number, number]> {
  return key === undefined ? parts : [[key, 0, objects.sizeOf(key) ?? 0]]
}

export async function* contentOf(objects: BackupObjects, file: SavedFile): AsyncGenerator<Buffer> {
  const { pieces, size = 0 } = file
  if (pieces === undefined) return yield* dataOf(objects, file)
  await using data = new ByteReader(dataOf(objects, file))
  let at = 0
  for (const [start, end] of pieces) {
    if (start < at || end < start || end > size) throw new Error('its list is damaged')
    yield* zeros(start - at)
    yield* data.take(end - start)
    at = end
  }
  yield* zeros(size - at)
}

function* zeros(count: number): Generator<Buffer> {
  const chunk = Buffer.alloc(Math.min(count, CHUNK_BYTES))
  for (let left = count; left > 0; left -= CHUNK_BYTES) yield chunk.subarray(0, left)
}

async function* dataOf(objects: BackupObjects, file: SavedFile): AsyncGenerator<Buffer> {
  for (const [key, start, size] of partsOf(objects, file))
    if (size > 0) yield* readRange(await objects.fetch(key), start, size)
}

export function readRange(file: string, start: number, size: number): AsyncIterable<Buffer> {
  return createReadStream(file, { start, end: start + size - 1, highWaterMark: CHUNK_BYTES })
}

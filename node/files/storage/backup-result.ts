/** A provider that was lost returns no files, so the requester's backup of them is its result. */
import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { syncToDisk, syncTree } from '../../core/disk/sync.ts'
import { roughly } from '../../core/text/duration.ts'
import { someNames } from '../../core/text/some-names.ts'
import { RAY_RESULTS } from '../../core/text/unshared.ts'
import type { JobRecord, UnpackedOutput } from '../transfer/job-files.ts'
import { fillNewFolder, logNumberOf, outputFolderName, type Provider } from '../transfer/output-folder.ts'
import { addToNote, BACKUP_NOTE, LEFT_OUT_NOTE, notePaths, NOTES, summarizeMissing } from '../transfer/result-notes.ts'
import { isByProduct } from '../transfer/unshared/by-products.ts'
import { statOf, versionOf } from '../tree/disk.ts'
import {
  type BackupObjects,
  byResultPath,
  checkedBytes,
  contentOf,
  isStored,
  isWritable,
  MemberList,
  objectsOf,
  readObject,
  resultPathOf,
  type SavedFile,
  totalBytes,
  writeSavedFiles
} from './backup-list.ts'
import type { DiskStore } from './disk-store.ts'

const MAX_NAMES = 5

export interface BackupOptions extends Pick<JobRecord, 'logName' | 'localPaths' | 'subdir'> {
  /** Set if the provider is not the job's lead. */
  isWorker?: boolean
  /** All providers of the job. */
  members?: readonly Provider[]
  endedAt?: number
  /** Whether a backup without files counts as a result. */
  mayBeEmpty?: boolean
}

/**
 * Restores the backed-up files of a provider into a new folder in `parent`. Returns undefined if it has none. After
 * `hasFailed`, it is worth another try.
 */
export async function unpackBackup(
  store: DiskStore,
  { peer, name }: Provider,
  parent: string,
  maxBytes: number,
  options: BackupOptions = {}
): Promise<(UnpackedOutput & { hasFailed?: true }) | undefined> {
  const row = { peer, name, folder: '', sha256: '', sizeBytes: 0 }
  const { members = [row], endedAt = Date.now(), subdir = '' } = options
  try {
    const objects = objectsOf(store)
    const latest = await latestList(store, options.isWorker === true ? peer : undefined)
    if (latest === undefined) return undefined
    const { list, at } = latest
    const files = asInResult(selectFiles(objects, list.files, maxBytes), options)
    const deleted = list.deleted.map((path) => fromWorkingDir(path, subdir))
    const backup = `its last backup, taken ${roughly(Math.max(0, endedAt - at))} before the job ended`
    if (files.size === 0 && deleted.length === 0 && options.mayBeEmpty !== true)
      return { ...row, missing: true, reason: `there are no files in ${backup}` }
    const sizeBytes = checkedBytes(objects, [...files.values()], maxBytes)
    const emptyFolders = Object.entries(list.folders).flatMap(([path, [, , isEmpty]]) =>
      isEmpty ? resultPathOf(path) : []
    )
    const outputs = Object.keys(list.files).flatMap((path) => (path.startsWith('output/') ? resultPathOf(path) : []))
    const fill = async (partial: string): Promise<string> => {
      const leftOut = await writeSavedFiles(objects, files, partial, emptyFolders)
      const summary = await summarizeMissing(partial, leftOut)
      await addToNote(partial, LEFT_OUT_NOTE, leftOut)
      await notePaths(partial, deleted, outputs)
      return summary && `, without ${summary}`
    }
    const place = [parent, outputFolderName(row, members), logNumberOf(options.logName)] as const
    const { folder, filled } = await fillNewFolder(...place, fill)
    const doubt = doubtAbout(files)
    const reason = `these files are ${backup}${filled}${doubt}`
    return {
      ...row,
      folder,
      sizeBytes,
      missing: false,
      reason,
      ...(doubt === '' && filled === '' && { isBackup: true })
    }
  } catch (error) {
    const reason = `its backup cannot be restored: ${(error as Error).message}`
    return { ...row, missing: true, reason, hasFailed: true }
  }
}

/**
 * A crash may have cut a file that the backup has whole. So each saved file that differs from the provider's own result
 * in `folder` is written to its `BACKUP_NOTE`. Returns a sentence that names them, or '' if there are none.
 */
export async function keepBackupVersions(
  store: DiskStore,
  { peer, folder }: UnpackedOutput,
  maxBytes: number,
  options: BackupOptions
): Promise<string> {
  const objects = objectsOf(store)
  const latest = await latestList(store, options.isWorker === true ? peer : undefined)
  const files = asInResult(selectFiles(objects, latest?.list.files ?? {}, maxBytes), options)
  for (const [path, file] of files)
    if (file.link !== undefined || (await hasContent(join(folder, path), contentOf(objects, file)))) files.delete(path)
  if (files.size === 0) return ''
  checkedBytes(objects, [...files.values()], maxBytes)
  // A temporary name in the result would be applied as one of the program's.
  const note = join(folder, BACKUP_NOTE)
  await rm(note, { recursive: true, force: true })
  await writeSavedFiles(objects, files, note)
  await syncTree(note)
  await syncToDisk(folder)
  const names = someNames([...files.keys()], MAX_NAMES)
  return `${BACKUP_NOTE}/ in the result has the last backup of ${names}${doubtAbout(files)}`
}

function doubtAbout(files: Map<string, SavedFile>): string {
  const torn = [...files].flatMap(([path, { open }]) => (open === 'torn' && !isByProduct(path) ? path : []))
  return torn.length === 0 ? '' : `; it may have only a part of ${someNames(torn, MAX_NAMES)}`
}

async function hasContent(path: string, content: AsyncIterable<Buffer>): Promise<boolean> {
  if (statOf(path)?.isFile() !== true) return false
  const digest = createHash('sha256')
  for await (const chunk of content) digest.update(chunk)
  return (await versionOf(path)).endsWith(`:${digest.digest('hex')}`)
}

/** The list of the lead, or of a worker at the same moment, and when it was written. */
export async function latestList(
  store: DiskStore,
  worker?: string
): Promise<{ list: MemberList; at: number } | undefined> {
  const read = async (key = ''): Promise<MemberList | undefined> => await readObject(objectsOf(store), key, MemberList)
  const attemptOf = (key: string): number => Number(key.split('/')[1])
  const keys = store.below('index/').filter((key) => !key.endsWith('/'))
  for (const key of keys.toSorted((a, b) => attemptOf(b) - attemptOf(a))) {
    const lead = await read(key)
    if (lead?.lead !== true) continue
    const list = worker === undefined ? lead : await read(lead.others.findLast(({ peer }) => peer === worker)?.key)
    return list && { list, at: store.get(key)?.at ?? 0 }
  }
  return undefined
}

function fromWorkingDir(savedPath: string, subdir: string): string {
  const path = savedPath.slice(savedPath.indexOf('/') + 1)
  return savedPath.startsWith('work/') ? path : posix.relative(`/${subdir}`, `/${path}`)
}

/** As the packer does, it makes links within the working directory relative, and keeps the names of notes free. */
function asInResult(files: Map<string, SavedFile>, { localPaths, subdir = '' }: BackupOptions): Map<string, SavedFile> {
  const roots = [localPaths?.project ?? [], '/work'].flat().map((root) => posix.join(root, subdir, '/'))
  return new Map(
    [...files].map(([path, file]) => {
      const { link = '' } = file
      const root = roots.find((each) => link.startsWith(each))
      const relative = root && { link: posix.relative(posix.dirname(root + path), link) || '.' }
      return [NOTES.includes(path.split('/')[0] ?? '') ? `program-${path}` : path, { ...file, ...relative }]
    })
  )
}

/** The files by their paths in the result. `~/ray_results` gets a free name, if all of it is there and fits. */
function selectFiles(objects: BackupObjects, saved: MemberList['files'], maxBytes: number): Map<string, SavedFile> {
  const files = new Map(
    [...byResultPath(saved, (path, file) => file.link !== undefined || isWritable(path, file))].filter(([, file]) =>
      isStored(objects, file)
    )
  )
  const taken = new Set([...files.keys()].map((path) => path.split('/')[0]))
  let name: string = RAY_RESULTS
  for (let number = 2; taken.has(name); number++) name = `${RAY_RESULTS}${number}`
  const all = new Map(files)
  for (const [path, file] of Object.entries(saved)) {
    if (!path.startsWith(`${RAY_RESULTS}/`) || !isWritable(path, file)) continue
    if (!isStored(objects, file)) return files
    all.set(path.replace(RAY_RESULTS, name), file)
  }
  return totalBytes(objects, all.values()) > maxBytes ? files : all
}

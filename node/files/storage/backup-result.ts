/**
 * A job that ends while waiting for a new provider has no result, so the requester's backup of its files is returned
 * instead.
 */
import { RAY_RESULTS } from '../../core/text/unshared.ts'
import type { UnpackedOutput } from '../transfer/job-files.ts'
import { fillNewFolder, outputFolderName, type Provider } from '../transfer/output-folder.ts'
import {
  type BackupObjects,
  byResultPath,
  isStored,
  isWritable,
  MemberList,
  objectsOf,
  readObject,
  type SavedFile,
  totalBytes,
  writeSavedFiles
} from './backup-list.ts'
import type { DiskStore } from './disk-store.ts'

const ENDED_REASON = 'the job ended before it could restart'

/**
 * Restores the backed-up files of a job's lead into a new folder in `parent`. Returns undefined if the backup
 * has no files.
 */
export async function unpackBackup(
  store: DiskStore,
  { peer, name }: Provider,
  parent: string,
  maxBytes: number
): Promise<UnpackedOutput | undefined> {
  const row = { peer, name, folder: '', sha256: '', sizeBytes: 0 }
  try {
    const objects = objectsOf(store)
    const files = selectFiles(objects, (await latestLeadList(store))?.files ?? {}, maxBytes)
    if (files.size === 0) return undefined
    const sizeBytes = totalBytes(objects, files.values())
    if (sizeBytes > maxBytes) throw new Error('it exceeds --max-result')
    const fill = async (partial: string): Promise<void> => await writeSavedFiles(objects, files, partial)
    const { folder } = await fillNewFolder(parent, outputFolderName(row, [row]), 1, fill)
    return { ...row, folder, sizeBytes, missing: false, reason: `${ENDED_REASON}, so these files are its last backup` }
  } catch (error) {
    return {
      ...row,
      missing: true,
      reason: `${ENDED_REASON}, and its backup cannot be restored: ${(error as Error).message}`
    }
  }
}

async function latestLeadList(store: DiskStore): Promise<MemberList | undefined> {
  const attemptOf = (key: string): number => Number(key.split('/')[1])
  const keys = store.below('index/').filter((key) => !key.endsWith('/'))
  for (const key of keys.toSorted((a, b) => attemptOf(b) - attemptOf(a))) {
    const list = await readObject(objectsOf(store), key, MemberList)
    if (list?.lead === true) return list
  }
  return undefined
}

/** The files by their paths in the result. `~/ray_results` gets a free name, if all of it is there and fits. */
function selectFiles(objects: BackupObjects, saved: MemberList['files'], maxBytes: number): Map<string, SavedFile> {
  const files = new Map([...byResultPath(saved)].filter(([, file]) => isStored(objects, file)))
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

/** A job that ends while it waits for a new provider has no result. It returns the requester's backup of its files. */
import { constants } from 'node:fs'
import { copyFile, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { makeFolder } from '../../core/disk/folder.ts'
import { pathProblem } from '../archive/names.ts'
import type { UnpackedOutput } from '../transfer/job-files.ts'
import { fillFresh, outputFolderName, type Provider } from '../transfer/output-folder.ts'
import type { DiskStore } from './disk-store.ts'
import type { StorageEntry } from './entry.ts'

const MAX_INDEX_BYTES = 64 * 1024 * 1024
/** Written by `_swarm_saving/index.py`. Links have no key. */
const IndexSchema = z.object({ files: z.record(z.string(), z.object({ key: z.string().optional() })) })
/** As in any result, $SWARM_OUTPUT overrides the working directory. */
const AREAS = ['work/', 'output/']
const ENDED = 'the job ended before it could restart'

/** Copies the files of a job's only provider to a new folder in `parent`. Undefined if the backup has none. */
export async function unpackBackup(
  store: DiskStore,
  { peer, name }: Provider,
  parent: string,
  maxBytes: number
): Promise<UnpackedOutput | undefined> {
  const row = { peer, name, folder: '', sha256: '', sizeBytes: 0 }
  try {
    const files = await listFiles(store)
    if (files.size === 0) return undefined
    const sizeBytes = [...files.values()].reduce((sum, entry) => sum + entry.sizeBytes, 0)
    if (sizeBytes > maxBytes) throw new Error('it exceeds --max-result')
    const { folder } = await fillFresh(parent, outputFolderName(row, [row]), 1, async (partial) => {
      for (const [path, { sha256 }] of files) {
        await makeFolder(dirname(join(partial, path)))
        await copyFile(store.path(sha256), join(partial, path), constants.COPYFILE_FICLONE)
      }
      return {}
    })
    return { ...row, folder, sizeBytes, missing: false, reason: `${ENDED}, so these files are its last backup` }
  } catch (error) {
    return { ...row, missing: true, reason: `${ENDED}, and its backup cannot be restored: ${(error as Error).message}` }
  }
}

/** The regular files of the latest attempt, by their paths in the result. */
async function listFiles(store: DiskStore): Promise<Map<string, StorageEntry>> {
  const attemptOf = (key: string): number => Number(key.split('/')[1])
  const [latest = ''] = store
    .below('index/')
    .filter((key) => !key.endsWith('/'))
    .toSorted((a, b) => attemptOf(b) - attemptOf(a))
  const index = store.get(latest)
  const found = new Map<string, StorageEntry>()
  if (index === undefined) return found
  if (index.sizeBytes > MAX_INDEX_BYTES) throw new Error('it lists too many files')
  const { files } = IndexSchema.parse(JSON.parse(await readFile(store.path(index.sha256), 'utf8')))
  for (const area of AREAS)
    for (const [saved, { key }] of Object.entries(files)) {
      const path = saved.slice(area.length)
      if (!saved.startsWith(area) || key === undefined || pathProblem(path) !== undefined) continue
      const entry = store.get(key)
      if (entry === undefined) throw new Error('it is incomplete')
      found.set(path, entry)
    }
  return found
}

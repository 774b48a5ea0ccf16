/**
 * A job that ends while waiting for a new provider has no result, so the requester's backup of its files is returned
 * instead.
 */
import { constants } from 'node:fs'
import { copyFile, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { makeFolder } from '../../core/disk/folder.ts'
import { RAY_RESULTS } from '../../core/text/unshared.ts'
import { pathProblem } from '../archive/names.ts'
import type { UnpackedOutput } from '../transfer/job-files.ts'
import { fillNewFolder, outputFolderName, type Provider } from '../transfer/output-folder.ts'
import type { DiskStore } from './disk-store.ts'
import type { StorageEntry } from './entry.ts'

const MAX_INDEX_BYTES = 64 * 1024 * 1024
const FilesSchema = z.record(z.string(), z.object({ key: z.string().optional() }))
/**
 * The backup's index, written by `_swarm_saving/index.py`. It maps each path to the storage key of its content. Links
 * have no key.
 */
const IndexSchema = z.object({
  lead: z.boolean().default(true),
  files: FilesSchema,
  experiments: FilesSchema.default({})
})
/** Files above the working directory keep this prefix in the result. */
const ABOVE_PREFIX = 'repository/'
/**
 * The path prefixes of the working directory and of $SWARM_OUTPUT in the backup. As in any result, a file in
 * $SWARM_OUTPUT keeps a path that both have, and the other file goes below `work/`.
 */
const SOURCE_PREFIXES = ['output/', 'work/', ABOVE_PREFIX]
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
    const files = await listFiles(store, maxBytes)
    if (files.size === 0) return undefined
    const sizeBytes = sizeOf(files)
    if (sizeBytes > maxBytes) throw new Error('it exceeds --max-result')
    const { folder } = await fillNewFolder(parent, outputFolderName(row, [row]), 1, async (partial) => {
      for (const [path, { sha256 }] of files) {
        await makeFolder(dirname(join(partial, path)))
        await copyFile(store.path(sha256), join(partial, path), constants.COPYFILE_FICLONE)
      }
      return {}
    })
    return { ...row, folder, sizeBytes, missing: false, reason: `${ENDED_REASON}, so these files are its last backup` }
  } catch (error) {
    return {
      ...row,
      missing: true,
      reason: `${ENDED_REASON}, and its backup cannot be restored: ${(error as Error).message}`
    }
  }
}

async function latestLeadIndex(store: DiskStore): Promise<z.infer<typeof IndexSchema> | undefined> {
  const attemptOf = (key: string): number => Number(key.split('/')[1])
  const keys = store
    .below('index/')
    .filter((key) => !key.endsWith('/'))
    .toSorted((a, b) => attemptOf(b) - attemptOf(a))
  for (const index of keys.flatMap((key) => store.get(key) ?? [])) {
    if (index.sizeBytes > MAX_INDEX_BYTES) throw new Error('it lists too many files')
    const parsed = IndexSchema.parse(JSON.parse(await readFile(store.path(index.sha256), 'utf8')))
    if (parsed.lead) return parsed
  }
  return undefined
}

/** The regular files of the latest attempt, keyed by their path in the result. */
async function listFiles(store: DiskStore, maxBytes: number): Promise<Map<string, StorageEntry>> {
  const { files = {}, experiments = {} } = (await latestLeadIndex(store)) ?? {}
  const filesByPath = new Map<string, StorageEntry>()
  for (const prefix of SOURCE_PREFIXES)
    for (const [savedPath, { key }] of Object.entries(files)) {
      let path = prefix === ABOVE_PREFIX ? savedPath : savedPath.slice(prefix.length)
      if (!savedPath.startsWith(prefix) || key === undefined || pathProblem(path) !== undefined) continue
      const entry = store.get(key)
      if (entry === undefined) throw new Error('it is incomplete')
      while (filesByPath.has(path)) path = `work/${path}`
      filesByPath.set(path, entry)
    }
  const all = withExperiments(filesByPath, experiments, store)
  return sizeOf(all) > maxBytes ? filesByPath : all
}

/** Adds `~/ray_results` under a free name, unless it has given up its room to other files. */
function withExperiments(
  files: Map<string, StorageEntry>,
  experiments: z.infer<typeof FilesSchema>,
  store: DiskStore
): Map<string, StorageEntry> {
  const taken = new Set([...files.keys()].map((path) => path.split('/')[0]))
  let name: string = RAY_RESULTS
  for (let number = 2; taken.has(name); number++) name = `${RAY_RESULTS}${number}`
  const all = new Map(files)
  for (const [path, { key }] of Object.entries(experiments)) {
    if (key === undefined || pathProblem(path) !== undefined) continue
    const entry = store.get(key)
    if (entry === undefined) return files
    all.set(path.replace(/^[^/]*/, name), entry)
  }
  return all
}

function sizeOf(files: Map<string, StorageEntry>): number {
  return [...files.values()].reduce((sum, entry) => sum + entry.sizeBytes, 0)
}

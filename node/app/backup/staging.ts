/**
 * Makes a restore all-or-nothing. A single rename cannot do that: the data directory may be a mount point, or contain
 * the environments from `swarm setup`. Instead, no node starts while the staging directory exists, and a list inside it
 * records what to roll back.
 */
import { existsSync } from 'node:fs'
import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { restoringFolder } from '../../core/disk/restored.ts'
import { syncToDisk, syncTree } from '../../core/disk/sync.ts'
import { readJson } from '../../core/text/json.ts'
import { KEY_FILE } from '../../files/archive/node-folder.ts'
import { ignoreMissingFile } from './contents.ts'
import { BackupError } from './format.ts'
import { checkOwnership } from '../../core/store/ownership.ts'
import { RESTORED_FILES } from '../../core/state/node-files.ts'

const STAGED_FILES_DIR = 'files'
const MOVE_LIST_FILE = 'moving.json'
const NODE_FILES = ['store', ...RESTORED_FILES]

/**
 * @throws BackupError if the directory contains a node or one of `names`. Leftovers of an interrupted restore are
 * ignored.
 */
export async function checkVacant(dataDir: string, names: readonly string[] = []): Promise<void> {
  const moved = await movedNames(dataDir)
  const present = (await readdir(dataDir).catch(ignoreMissingFile)) ?? []
  const conflicts = present.filter((name) => [...NODE_FILES, ...names].includes(name) && !moved.includes(name))
  if (conflicts.length === 0) return checkOwnership(dataDir, moved)
  const problem = conflicts.includes(KEY_FILE)
    ? 'a node, so nothing was restored: stop it and move the directory away'
    : `${conflicts.join(', ')}, so nothing was restored: move that away`
  throw new BackupError(
    'ERR_BACKUP_OCCUPIED',
    `${dataDir} already has ${problem}, or choose another directory with --data-dir`
  )
}

/** Calls `fill` with an empty staging directory, then moves its contents into the data directory. */
export async function withStaging<T>(dataDir: string, fill: (dir: string) => Promise<T>): Promise<T> {
  const isNew = !existsSync(dataDir)
  const staging = restoringFolder(dataDir)
  const throwLocked = (pid: number): never => {
    throw new BackupError('ERR_BACKUP_OCCUPIED', `process ${pid} is restoring into ${dataDir}: wait for it to finish`)
  }
  const stageAndCommit = async (): Promise<T> => {
    // Check before deleting anything: even a directory with the staging directory's name may belong to the user.
    checkOwnership(dataDir, await movedNames(dataDir))
    await undo(dataDir)
    await checkVacant(dataDir)
    try {
      await makeFolder(join(staging, STAGED_FILES_DIR), 0o700)
      const result = await fill(join(staging, STAGED_FILES_DIR))
      await commit(dataDir)
      return result
    } finally {
      await undo(dataDir)
    }
  }
  await makeFolder(dataDir, 0o700)
  return await withFileLock(`${staging}.lock`, stageAndCommit, throwLocked).catch(async (error: unknown) => {
    if (isNew) await rmdir(dataDir).catch(() => {})
    throw error
  })
}

async function commit(dataDir: string): Promise<void> {
  const staging = restoringFolder(dataDir)
  const names = await readdir(join(staging, STAGED_FILES_DIR))
  await syncTree(staging)
  await checkVacant(dataDir, names)
  await replaceFile(join(staging, MOVE_LIST_FILE), JSON.stringify(names))
  for (const name of names) await rename(join(staging, STAGED_FILES_DIR, name), join(dataDir, name))
  await syncToDisk(dataDir)
  await rm(join(staging, MOVE_LIST_FILE))
}

async function movedNames(dataDir: string): Promise<string[]> {
  const staging = restoringFolder(dataDir)
  const names = (await readJson<string[]>(join(staging, MOVE_LIST_FILE))) ?? []
  return names.filter((name) => !existsSync(join(staging, STAGED_FILES_DIR, name)))
}

/** Removes the staging directory, and any files that an unfinished commit has moved out of it. */
async function undo(dataDir: string): Promise<void> {
  const staging = restoringFolder(dataDir)
  for (const name of await movedNames(dataDir)) await rm(join(dataDir, name), { recursive: true, force: true })
  await rm(join(staging, MOVE_LIST_FILE), { force: true })
  await rm(staging, { recursive: true, force: true })
  await syncToDisk(dataDir)
}

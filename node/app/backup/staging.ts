/**
 * Puts a node into a data directory entirely or not at all. One rename cannot do that: the directory may be a mount point, or
 * have the environments of `swarm setup`. So no node starts while the staging folder exists, and a list in it says what to undo.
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
import { unlessGone } from './contents.ts'
import { BackupError } from './format.ts'
import { checkOwnership } from '../../core/store/ownership.ts'

const FILES = 'files'
const MOVING = 'moving.json'
const OF_NODE = [KEY_FILE, 'store', 'config.json', 'people.json', 'networks.json']

/** @throws BackupError if the directory has a node or one of these names, except from an interrupted restore */
export async function checkVacant(dataDir: string, names: readonly string[] = []): Promise<void> {
  const moved = await movedNames(dataDir)
  const present = (await readdir(dataDir).catch(unlessGone)) ?? []
  const taken = present.filter((name) => [...OF_NODE, ...names].includes(name) && !moved.includes(name))
  if (taken.length === 0) return checkOwnership(dataDir, moved)
  const what = taken.includes(KEY_FILE)
    ? 'a node, so nothing was restored: stop it and move the directory away'
    : `${taken.join(', ')}, so nothing was restored: move that away`
  throw new BackupError(
    'ERR_BACKUP_OCCUPIED',
    `${dataDir} already has ${what}, or choose another directory with --data-dir`
  )
}

/** Lets `fill` write into an empty folder, whose content then moves into the data directory. */
export async function withStaging<T>(dataDir: string, fill: (dir: string) => Promise<T>): Promise<T> {
  const isNew = !existsSync(dataDir)
  const staging = restoringFolder(dataDir)
  const refuse = (pid: number): never => {
    throw new BackupError('ERR_BACKUP_OCCUPIED', `process ${pid} is restoring into ${dataDir}: wait for it to finish`)
  }
  const work = async (): Promise<T> => {
    // Even the staging folder may be the user's.
    checkOwnership(dataDir, await movedNames(dataDir))
    await undo(dataDir)
    await checkVacant(dataDir)
    try {
      await makeFolder(join(staging, FILES), 0o700)
      const result = await fill(join(staging, FILES))
      await commit(dataDir)
      return result
    } finally {
      await undo(dataDir)
    }
  }
  await makeFolder(dataDir, 0o700)
  return await withFileLock(`${staging}.lock`, work, refuse).catch(async (error: unknown) => {
    if (isNew) await rmdir(dataDir).catch(() => {})
    throw error
  })
}

async function commit(dataDir: string): Promise<void> {
  const staging = restoringFolder(dataDir)
  const names = await readdir(join(staging, FILES))
  await syncTree(staging)
  await checkVacant(dataDir, names)
  await replaceFile(join(staging, MOVING), JSON.stringify(names))
  for (const name of names) await rename(join(staging, FILES, name), join(dataDir, name))
  await syncToDisk(dataDir)
  await rm(join(staging, MOVING))
}

async function movedNames(dataDir: string): Promise<string[]> {
  const staging = restoringFolder(dataDir)
  const names = (await readJson<string[]>(join(staging, MOVING))) ?? []
  return names.filter((name) => !existsSync(join(staging, FILES, name)))
}

/** Removes the staging folder, and what an unfinished commit has moved out of it. */
async function undo(dataDir: string): Promise<void> {
  const staging = restoringFolder(dataDir)
  for (const name of await movedNames(dataDir)) await rm(join(dataDir, name), { recursive: true, force: true })
  await rm(join(staging, MOVING), { force: true })
  await rm(staging, { recursive: true, force: true })
  await syncToDisk(dataDir)
}

/**
 * Reference-counted directories that several processes share, and that are removed once unused.
 * Each has a `users` subdirectory with one file per process. It may be removed only after `rmdir users` succeeds, which
 * fails while any file is in there. So no process can acquire a directory that another is about to remove. The lock
 * only prevents duplicate work by processes that start together.
 * Directories are named by number, so that paths are reused: the Node.js compile cache is keyed by path.
 */
import { randomUUID } from 'node:crypto'
import { mkdirSync, renameSync, rmdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isAlive as isPidAlive, withFileLock } from '../disk/file-lock.ts'
import { identifyProcess, isAlive } from '../../machine/privileged/host/process-table.ts'
import { namesIn } from '../../machine/privileged/host/read.ts'
import { isIntact, recordIntegrity } from './integrity.ts'

/** The content that a shared directory should have. */
export interface Content {
  /** Whether a directory already has the current content. The first check, without `isThorough`, must be fast. */
  isIn: (folder: string, isThorough: boolean) => boolean
  /** Populates a new directory. Returns false if the source changed during the copy, in which case it is retried. */
  fill: (folder: string) => boolean
}

/** The maximum number of tries to populate a directory while a `git pull` or `npm install` is in progress. */
const MAX_ATTEMPTS = 20
const RETRY_MS = 250
/** The name prefix of directories that are being deleted. */
const REMOVED_PREFIX = 'removed-'

/** Acquires a directory with this content, and holds it until this process exits. */
export async function useFolder(parentDir: string, content: Content): Promise<string> {
  const folder =
    acquireMatching(parentDir, (candidate) => content.isIn(candidate, false) && isIntact(candidate, false)) ??
    (await withFileLock(
      join(parentDir, 'lock'),
      async () =>
        acquireMatching(parentDir, (candidate) => isIntact(candidate, true) && content.isIn(candidate, true)) ??
        (await createFolder(parentDir, content)),
      () => {}
    ))
  process.on('exit', () => releaseFolder(folder))
  await removeUnused(parentDir, folder).catch(() => {})
  return folder
}

/** Acquires the first directory that matches. */
function acquireMatching(parentDir: string, matches: (folder: string) => boolean): string | undefined {
  return foldersIn(parentDir).find((folder) => {
    if (!acquireFolder(folder)) return false
    if (matches(folder)) return true
    releaseFolder(folder)
    return false
  })
}

async function createFolder(parentDir: string, content: Content): Promise<string> {
  await removeUnused(parentDir)
  const stagingDir = join(parentDir, 'next')
  for (let attempt = 1; !tryFill(stagingDir, content); attempt++) {
    if (attempt === MAX_ATTEMPTS) throw new Error('the files keep changing')
    await sleep(RETRY_MS)
  }
  recordIntegrity(stagingDir)
  for (let number = 0; ; number++) {
    const folder = join(parentDir, String(number))
    try {
      renameSync(stagingDir, folder)
      return folder
    } catch (error) {
      if (!['ENOTEMPTY', 'EEXIST'].includes(codeOf(error))) throw error
    }
  }
}

function tryFill(stagingDir: string, { fill }: Content): boolean {
  rmSync(stagingDir, { recursive: true, force: true })
  mkdirSync(join(stagingDir, 'users'), { recursive: true })
  acquireFolder(stagingDir)
  try {
    return fill(stagingDir)
  } catch (error) {
    // A file was removed after it had been listed.
    if (codeOf(error) === 'ENOENT') return false
    throw error
  }
}

/**
 * Removes unused directories, including those whose processes were killed.
 * @param currentFolder the directory that this process uses. Its markers elsewhere are left from before a restart,
 * which keeps the pid
 */
export async function removeUnused(parentDir: string, currentFolder?: string): Promise<void> {
  for (const folder of foldersIn(parentDir))
    for (const name of namesIn(join(folder, 'users')))
      if (!isRunning(name) || (name === processMarkerName() && folder !== currentFolder))
        rmSync(join(folder, 'users', name), { force: true })
  await removeReleased(parentDir)
}

/**
 * Removes the directories that all their users have released. It checks no pids, so it is safe for those of another
 * machine.
 * @param beforeMs keeps the directories that were released after this time
 */
export async function removeReleased(parentDir: string, beforeMs = Infinity): Promise<void> {
  for (const folder of foldersIn(parentDir)) {
    const users = join(folder, 'users')
    try {
      if (statSync(users).mtimeMs > beforeMs) continue
      rmdirSync(users)
    } catch (error) {
      // If `users` is missing, a process exited before it could rename the directory. Finish the removal.
      if (codeOf(error) !== 'ENOENT') continue
    }
    try {
      // Rename first, because another process may need the number before all files are deleted.
      renameSync(folder, join(parentDir, `${REMOVED_PREFIX}${randomUUID()}`))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }
  for (const name of namesIn(parentDir))
    if (name.startsWith(REMOVED_PREFIX)) await rm(join(parentDir, name), { recursive: true, force: true })
}

export function foldersIn(parentDir: string): string[] {
  return namesIn(parentDir)
    .filter((name) => /^\d+$/.test(name))
    .map((name) => join(parentDir, name))
}

/** Registers this process as a user of the directory. Returns false if it is being removed. */
function acquireFolder(folder: string): boolean {
  try {
    writeFileSync(join(folder, 'users', processMarkerName()), '')
    return true
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false
    throw error
  }
}

/** Unregisters this process. The directory may then be removed at any moment. */
export function releaseFolder(folder: string): void {
  rmSync(join(folder, 'users', processMarkerName()), { force: true })
}

/** The pid and, on Linux, the start time, since pids are reused. */
function processMarkerName(): string {
  return `${process.pid}-${identifyProcess(process.pid)?.startTime ?? ''}`
}

function isRunning(name: string): boolean {
  const [pid = '', startTime = ''] = name.split('-')
  return startTime === '' ? isPidAlive(Number(pid)) : isAlive({ pid: Number(pid), startTime })
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? ''
}

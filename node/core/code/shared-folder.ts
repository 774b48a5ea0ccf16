/**
 * Folders that several processes use, and that go when none does.
 *
 * Such a folder has a subfolder `users` with a file for each process. It may be removed only after `rmdir users`, which the
 * system refuses while a file is in there: so no process can begin to use a folder that another one is about to remove. The
 * lock only keeps processes that start together from doing the same work.
 *
 * The folders have numbers as names. Node's compile cache knows a module by its path, so paths should come again.
 */
import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isAlive as isPidAlive, withFileLock } from '../disk/file-lock.ts'
import { identify, isAlive } from '../../machine/privileged/host/process-table.ts'
import { moveIntoPlace } from '../disk/sync.ts'

/** What is kept in the folders of one place. */
export interface Content {
  /** Whether a folder has what is wanted now. The first question, without `isThorough`, has to be answered quickly. */
  isIn: (folder: string, isThorough: boolean) => boolean
  /** Fills a new folder. Returns false if what it has copied changed in the meantime: it is called again then. */
  fill: (folder: string) => boolean
}

/** How often to fill a folder anew while a `git pull` or `npm install` is under way. */
const ATTEMPTS = 20
const RETRY_MS = 250
/** How the names of folders begin that are being deleted. */
const REMOVED = 'removed-'

/** Returns a folder with this content. It stays until this process ends. */
export async function useFolder(place: string, content: Content): Promise<string> {
  const folder =
    find(place, (one) => content.isIn(one, false)) ??
    (await withFileLock(
      join(place, 'lock'),
      async () => find(place, (one) => content.isIn(one, true)) ?? (await make(place, content)),
      () => {}
    ))
  process.on('exit', () => leave(folder))
  await removeUnused(place, folder).catch(() => {})
  return folder
}

/** Finds a folder and begins to use it. */
function find(place: string, fits: (folder: string) => boolean): string | undefined {
  return foldersIn(place).find((folder) => {
    if (!enter(folder)) return false
    if (fits(folder)) return true
    leave(folder)
    return false
  })
}

async function make(place: string, content: Content): Promise<string> {
  await removeUnused(place)
  const next = join(place, 'next')
  for (let attempt = 1; !isFilled(next, content); attempt++) {
    if (attempt === ATTEMPTS) throw new Error('the files keep changing')
    await sleep(RETRY_MS)
  }
  for (let number = 0; ; number++) {
    const folder = join(place, String(number))
    try {
      await moveIntoPlace(next, folder)
      return folder
    } catch (error) {
      if (!['ENOTEMPTY', 'EEXIST'].includes(codeOf(error))) throw error
    }
  }
}

function isFilled(next: string, { fill }: Content): boolean {
  rmSync(next, { recursive: true, force: true })
  mkdirSync(join(next, 'users'), { recursive: true })
  enter(next)
  try {
    return fill(next)
  } catch (error) {
    // A file was removed after it had been listed.
    if (codeOf(error) === 'ENOENT') return false
    throw error
  }
}

/**
 * Removes the folders that no process uses, also those whose users were killed.
 * @param own the folder that this process uses. Before a restart, in which a process keeps its pid, it was another one
 */
export async function removeUnused(place: string, own?: string): Promise<void> {
  for (const folder of foldersIn(place)) {
    const users = join(folder, 'users')
    try {
      for (const name of readdirSync(users))
        if (!isRunning(name) || (name === ownName() && folder !== own)) rmSync(join(users, name), { force: true })
      rmdirSync(users)
    } catch (error) {
      // Without `users`, a process ended before it could rename the folder.
      if (codeOf(error) !== 'ENOENT') continue
    }
    try {
      // Another process may need the number for a new folder before all files are deleted.
      renameSync(folder, join(place, `${REMOVED}${randomUUID()}`))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }
  for (const name of namesIn(place))
    if (name.startsWith(REMOVED)) await rm(join(place, name), { recursive: true, force: true })
}

export function foldersIn(place: string): string[] {
  return namesIn(place)
    .filter((name) => /^\d+$/.test(name))
    .map((name) => join(place, name))
}

function namesIn(place: string): string[] {
  return existsSync(place) ? readdirSync(place) : []
}

/** Returns false if the folder is being removed. */
function enter(folder: string): boolean {
  try {
    writeFileSync(join(folder, 'users', ownName()), '')
    return true
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false
    throw error
  }
}

/** Notes that this process no longer uses a folder, which may then go at any moment. */
export function leave(folder: string): void {
  rmSync(join(folder, 'users', ownName()), { force: true })
}

/** Pid and, on Linux, start time, since a pid is used again. */
function ownName(): string {
  return `${process.pid}-${identify(process.pid)?.startTime ?? ''}`
}

function isRunning(name: string): boolean {
  const [pid = '', startTime = ''] = name.split('-')
  return startTime === '' ? isPidAlive(Number(pid)) : isAlive({ pid: Number(pid), startTime })
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? ''
}

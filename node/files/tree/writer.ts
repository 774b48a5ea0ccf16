/**
 * Puts returned files on the user's disk. All files are first written under other names and synced, and only then
 * renamed. So a full disk replaces nothing, and after a crash each file is whole, in its old or its new version.
 */
import { randomUUID } from 'node:crypto'
import fs, { type Stats } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { pacer } from '../../core/disk/file-calls.ts'
import { isAlive } from '../../core/disk/file-lock.ts'
import { syncAll } from '../../core/disk/sync.ts'
import { bytesOf } from '../archive/byte-names.ts'
import { hasLinkAbove, isExecutable, namesIn, nativePath, statOf } from './disk.ts'

/** What a real, absolute path is to hold. `nothing` removes a file, a link or an empty directory. */
export type Write = { path: string; mtimeMs?: number | undefined } & (
  | { type: 'file'; create: (staged: string) => Promise<void> }
  /** A finished file on the same file system. It stays at `from` if it cannot get its name. */
  | { type: 'move'; from: string }
  | { type: 'link'; target: string }
  | { type: 'folder'; mode?: number | undefined }
  | { type: 'nothing' }
)

export interface WriteOptions<W> {
  /** Where an entry is written before it gets its name. By default, that is beside its destination. */
  stagingPath?: (path: string) => string
  /** Runs once all files are staged and synced. */
  prepare?: (batch: Batch<W>) => Promise<void>
  /** Runs just before a path is replaced or removed. It compares again, and throws to keep what is there. */
  makeWay?: (write: W, staged: string) => Promise<void>
  signal?: AbortSignal | undefined
}

export interface Batch<W> {
  writes: readonly W[]
  /** Why each write that is left out was not made. */
  errors: Map<W, unknown>
  /** Runs a step for each write that is still to be made. A write whose step throws is left out. */
  forEach: (step: (write: W) => Promise<void> | void) => Promise<void>
}

export class LinkAboveError extends Error {}

/**
 * What was written survives a power cut once this resolves, so the caller may then record it. One write that fails does
 * not stop the others.
 * @returns the error of each write that was not made
 * @throws if the disk is full, or if `signal` aborts
 */
export async function writeTree<W extends Write>(
  writes: readonly W[],
  { stagingPath = besideOf, prepare, makeWay, signal }: WriteOptions<W> = {}
): Promise<Map<W, unknown>> {
  const errors = new Map<W, unknown>()
  const pause = pacer()
  const forEach = async (some: readonly W[], step: (write: W) => Promise<void> | void): Promise<void> => {
    let checkedFolder = ''
    for (const write of some) {
      await pause()
      if (signal?.aborted === true) break
      if (errors.has(write)) continue
      try {
        if (dirname(write.path) !== checkedFolder && hasLinkAbove(write.path))
          throw new LinkAboveError(`${write.path} would be written through a link`)
        checkedFolder = dirname(write.path)
        await step(write)
      } catch (error) {
        if (isDiskFull(error)) throw error
        errors.set(write, error)
      }
    }
    signal?.throwIfAborted()
  }

  const folders = writes.filter(({ type }) => type === 'folder').toSorted((a, b) => a.path.length - b.path.length)
  const removals = writes.filter(({ type }) => type === 'nothing').toSorted((a, b) => b.path.length - a.path.length)
  const entries = writes.filter(({ type }) => type !== 'folder' && type !== 'nothing')
  const changedFolders = new Set(writes.map(({ path }) => dirname(path)))
  const existing = new Set<string>()
  const makeFolder = (path: string, mode = 0o777): void => {
    if (!existing.has(path) && statOf(path)?.isDirectory() !== true) {
      makeFolder(dirname(path))
      fs.mkdirSync(bytesOf(path), (mode & 0o777) | 0o700)
      changedFolders.add(dirname(path))
    }
    existing.add(path)
  }
  const staged = new Map<W, string>()
  const stage = async (write: W): Promise<void> => {
    if (write.type === 'folder') return makeFolder(write.path, write.mode)
    if (write.type !== 'move') makeFolder(dirname(write.path))
    const path = write.type === 'move' ? write.from : stagingPath(write.path)
    staged.set(write, path)
    if (write.type === 'link') fs.symlinkSync(bytesOf(write.target), bytesOf(path))
    if (write.type === 'file') await write.create(path)
    setTime(path, write.mtimeMs)
  }
  const commit = async (write: W): Promise<void> => {
    const path = staged.get(write) ?? ''
    await makeWay?.(write, path)
    if (write.type === 'move') makeFolder(dirname(write.path))
    if (write.type !== 'nothing') fs.renameSync(nativePath(path), nativePath(write.path))
    else if (statOf(write.path)?.isDirectory() === true) fs.rmdirSync(bytesOf(write.path))
    else fs.unlinkSync(bytesOf(write.path))
    staged.delete(write)
  }

  try {
    await forEach(folders, stage)
    await forEach(entries, stage)
    await syncFiles([...staged].flatMap(([write, path]) => (write.type !== 'link' && !errors.has(write) ? path : [])))
    await prepare?.({ writes, errors, forEach: async (step) => await forEach([...removals, ...entries], step) })
    await forEach([...removals, ...entries], commit)
  } finally {
    for (const [write, path] of staged) if (write.type !== 'move') removeLeftover(path)
  }
  // Each new entry has changed the time of its directory.
  await forEach(folders, ({ path, mtimeMs }) => setTime(path, mtimeMs))
  await syncPaths([...changedFolders])
  return errors
}

function besideOf(path: string): string {
  return stagingPathIn(dirname(path))
}

export function stagingPathIn(folder: string): string {
  return join(folder, `.swarm-partial-${process.pid}-${randomUUID()}`)
}

/** Removes the files that a killed process has staged in this directory. */
export function removeAbandoned(folder: string): void {
  for (const name of namesIn(folder)) {
    const [, pid] = /^\.swarm-partial-(\d+)-/.exec(name) ?? []
    if (pid !== undefined && !isAlive(Number(pid))) fs.rmSync(bytesOf(join(folder, name)), { force: true })
  }
}

/**
 * Opens a staged file. It gets `mode` less the umask. If it replaces a file, it gets that file's mode instead, as if a
 * program had overwritten it, and only its executable bit follows `mode`.
 */
export function createFile(staged: string, mode: number, replaced?: Stats): number {
  const fd = fs.openSync(nativePath(staged), 'wx', mode & 0o777)
  try {
    if (replaced?.isFile() === true) fs.fchmodSync(fd, withExecutableBit(replaced.mode & 0o777, isExecutable(mode)))
    return fd
  } catch (error) {
    fs.closeSync(fd)
    throw error
  }
}

function withExecutableBit(mode: number, isSet: boolean): number {
  if (isExecutable(mode) === isSet) return mode
  return isSet ? mode | ((mode & 0o444) >> 2) : mode & 0o666
}

export function setTime(path: string, mtimeMs: number | undefined): void {
  try {
    if (mtimeMs !== undefined) fs.lutimesSync(nativePath(path), Date.now() / 1000, mtimeMs / 1000)
  } catch {
    // A file system that cannot hold the time still gets the content.
  }
}

export function removeLeftover(path: string): void {
  if (statOf(path) !== undefined && !hasLinkAbove(path)) fs.unlinkSync(bytesOf(path))
}

/** `syncAll` syncs one file system, and the project, the home and `/tmp` may lie on three. */
export async function syncPaths(
  paths: readonly string[],
  deviceOf = (path: string) => statOf(path)?.dev
): Promise<void> {
  for (const [device, group] of Map.groupBy(paths, deviceOf))
    if (device !== undefined) await syncAll(group[0] ?? '', group.map(nativePath))
}

/** Like `syncPaths`, with one `lstat` for each directory. The staged files of a directory share their file system. */
async function syncFiles(files: readonly string[]): Promise<void> {
  const devices = new Map<string, number | undefined>()
  await syncPaths(files, (file) => {
    const device = devices.get(dirname(file)) ?? statOf(file)?.dev
    devices.set(dirname(file), device)
    return device
  })
}

/** A map's result directory. Moves the pieces' files into it, and removes those that a fresh run would not produce. */
import { existsSync, globSync, statSync } from 'node:fs'
import { open, readdir, realpath, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { hasLinkAbove, statOf } from '../../../files/tree/disk.ts'
import { writeTree } from '../../../files/tree/writer.ts'
import { WorkloadError } from '../../base/errors.ts'
import type { MapSetup } from '../setup.ts'
import { filesInJournal } from './outcomes.ts'
import { RESULTS_FILE } from './outputs.ts'
import { PieceFolders } from './piece-folders.ts'
import { TABLE_FILE, TABLE_START } from './table.ts'
import { type WrittenFile, WrittenFiles } from '../../base/reruns/written-files.ts'

const SUMMARY_FILES = [RESULTS_FILE, TABLE_FILE]
export const ALL_RESULTS = [...SUMMARY_FILES, 'files', 'failed']
/** The limit on warnings about conflicting files. */
const MAX_WARNINGS = 5

/** A piece, and the ID of its result, which owns files in the directory. */
export interface Owner {
  piece: number
  owner: string
}

/** A file on its way from the temporary path `at` into the directory. */
export interface Arrival extends Owner, Pick<WrittenFile, 'keep'> {
  at: string
  topDir: 'files' | 'failed'
  /** Its name in the piece. A failed piece's log has none. */
  path?: string
  mtimeMs?: number | undefined
  /** Its name in the directory, once it is there. */
  name?: string
}

class NameTakenError extends Error {}

/** Whether a result directory is in Swarm's default location. */
export function isDefaultFolder(folder: string): boolean {
  return basename(dirname(folder)) === 'swarm-results'
}

/**
 * The path prefix for backups of earlier results. It is a sibling of the result directory only if Swarm created the
 * parent.
 */
export function backupPrefixOf(folder: string): string {
  return isDefaultFolder(folder) ? `${folder}.earlier` : join(folder, 'earlier')
}

/**
 * The paths that input patterns must not match. The result entries are also listed individually, for inputs that are in
 * the same directory.
 * @param steps a pipeline's steps, each of which has a subdirectory
 */
export function resultPaths(folder: string, steps?: ReadonlyArray<{ name: string }>): string[] {
  const names = [
    ...(steps?.map(({ name }) => name) ?? ALL_RESULTS),
    ...globSync('earlier-{+([0-9]),of-*}', { cwd: folder })
  ]
  return [folder, ...names.map((name) => join(folder, name))]
}

export class ResultFolder {
  /**
   * The manifest of the files that the map has written. A file with `keep` is backed up instead of deleted. `once`: it
   * belongs to a different run. `always`: it may have been edited before it was recorded.
   */
  readonly written: WrittenFiles
  readonly folders: PieceFolders
  readonly #dir: string
  readonly #folder: string
  /** The file names of each result, keyed by its ID. */
  readonly #names = new Map<string, string[]>()
  /** Files that are being renamed, keyed by their temporary path (`at`). */
  readonly #moving = new Map<string, Arrival>()
  readonly #conflictingFiles = new Set<string>()
  /** A file name that several pieces wrote. The file looks like a combined result, but is only the first piece's. */
  #contestedName: string | undefined

  /** @param dir the map's state directory */
  constructor(dir: string, { output, earlier = backupPrefixOf(output) }: Pick<MapSetup, 'output' | 'earlier'>) {
    this.#dir = dir
    this.#folder = output
    this.written = new WrittenFiles({ record: join(dir, 'written'), folder: output, earlier })
    this.folders = new PieceFolders(dir, join(output, 'files'))
  }

  /** Warnings about existing files that conflicted with results. */
  get warnings(): string[] {
    const conflictWarnings = [...this.#conflictingFiles].map(
      (name) =>
        `${this.written.pathOf(name)} was not written by this map and was left in place; ${TABLE_FILE} lists where the new file is`
    )
    if (this.#contestedName === undefined) return [...this.written.warnings, ...conflictWarnings]
    const contestedWarning = `several pieces wrote ${this.#contestedName}: files/ has the first piece's, and files/piece-N/ has the others`
    return [...this.written.warnings, ...conflictWarnings, contestedWarning]
  }

  /** Whether all results are unmodified since the map wrote them. */
  get isIntact(): boolean {
    const { written } = this
    return written.files.has(TABLE_FILE) && [...written.files.keys()].every((name) => written.isIntact(name))
  }

  /** Whether the map has results, but no manifest of their files. */
  get #isUnrecorded(): boolean {
    return !this.written.isRecorded && existsSync(join(this.#dir, 'outputs'))
  }

  /** A read-only check. @throws WorkloadError DIFFERS if a user's file has the name of a result file */
  async check(): Promise<void> {
    const { written } = this
    const userFile = SUMMARY_FILES.find((name) => !written.files.has(name) && written.isTaken(name))
    if (userFile === undefined || this.#isUnrecorded || (await this.#hasTable())) return
    const message = `${written.pathOf(userFile)} was not written by this map: move it away, or choose another directory with --output`
    throw new WorkloadError('map', 'DIFFERS', message)
  }

  /** Adds the files of unrecorded results to the manifest, while the journal still lists them. */
  async adoptUnrecorded(): Promise<void> {
    if (!this.#isUnrecorded) return
    const { written } = this
    for (const [name, owner] of filesInJournal(this.#dir))
      written.adopt(name, { owner, path: name.replace(/^\w+\/(piece-[\d-]+\/)?/, ''), keep: 'always' })
    const logs = (await readdir(written.pathOf('failed')).catch(() => [])).filter((name) =>
      /^piece-\d+\.log$/.test(name)
    )
    for (const name of [...SUMMARY_FILES, ...logs.map((log) => join('failed', log))])
      written.adopt(name, { keep: 'always' })
    await written.save()
  }

  /** Marks the current results to be backed up instead of deleted, because the next run is not a re-run. */
  async markForBackup(): Promise<void> {
    for (const file of this.written.files.values()) file.keep ??= 'once'
    await this.written.save()
  }

  /** Prepares the directory for a run. @throws WorkloadError DIFFERS */
  async open(): Promise<void> {
    const { written } = this
    await this.check()
    await this.adoptUnrecorded()
    // The directory was used by another map, or by this one before it was removed.
    if (!SUMMARY_FILES.some((name) => written.isIntact(name)) && (await this.#hasTable()))
      for (const name of ALL_RESULTS) await written.moveToBackup(name)
    for (const name of SUMMARY_FILES) await written.discard(name)
    for (const [name, { owner }] of written.files)
      if (owner !== undefined && written.isIntact(name)) this.#add(owner, name)
  }

  /** A result's files that are still in the directory, unmodified. */
  namesOf(owner: string): string[] {
    return this.#names.get(owner) ?? []
  }

  /** Removes all piece files except those of the given results. */
  async retain(owners: readonly Owner[]): Promise<void> {
    const { written } = this
    const retainedOwners = new Set(owners.flatMap(({ owner }) => [owner, logOwner(owner)]))
    for (const [name, file] of written.files) {
      if (SUMMARY_FILES.includes(name)) continue
      if (!retainedOwners.has(file.owner ?? '')) await written.discard(name)
      else if (file.keep === 'once') file.keep = undefined
    }
    for (const owner of this.#names.keys()) if (!retainedOwners.has(owner)) this.#names.delete(owner)
    await this.folders.retain(owners)
    await written.save()
  }

  /**
   * Moves files into the directory, where they survive a power cut. One whose name is taken goes into a `piece-N`
   * subdirectory. After an error, another call resumes.
   */
  async place(files: readonly Arrival[]): Promise<void> {
    const { written } = this
    const realDirs = new Map<string, string>()
    for (const topDir of new Set(files.map((file) => file.topDir))) {
      // Create this first: if it fails, every candidate name would fail too.
      await makeFolder(written.pathOf(topDir))
      realDirs.set(topDir, await realpath(written.pathOf(topDir)))
    }
    // Of the files that want the same name, the first gets it, and the others wait for the next round.
    for (let left = files; (left = left.filter(({ name }) => name === undefined)).length > 0; ) {
      const writes = left.map((file) => {
        const target = this.#freeName(file, realDirs.get(file.topDir) ?? '')
        return { ...target, type: 'move' as const, from: file.at, mtimeMs: file.mtimeMs, file }
      })
      const makeWay = async ({ name, file: { owner, path, keep, at } }: (typeof writes)[number]): Promise<void> => {
        if (written.isTaken(name)) throw new NameTakenError()
        written.recordOnDisk(name, { owner, keep, ...(path !== undefined && { path }) }, at)
      }
      const errors = await writeTree(writes, { makeWay }).finally(() => {
        for (const { name, file } of writes)
          if (statOf(file.at) === undefined && written.files.get(name)?.owner === file.owner)
            this.#add(file.owner, (file.name = name))
      })
      for (const error of errors.values()) if (!(error instanceof NameTakenError)) throw error
    }
  }

  /**
   * Assigns a name that several pieces use to the first of them, so that the layout depends on neither the order of
   * arrival nor earlier runs. After an error, another call resumes.
   * @param owners the completed pieces' results, in piece order
   * @param tempDir an empty temporary directory on the same file system
   */
  async arrange(owners: readonly Owner[], tempDir: string): Promise<void> {
    const { written } = this
    const resultFiles = owners.flatMap((one) =>
      this.namesOf(one.owner).map((name) => ({ ...one, name, path: written.files.get(name)?.path ?? '' }))
    )
    const paths = new Set<string>()
    for (const { path } of resultFiles) {
      if (paths.has(path)) this.#contestedName ??= path
      paths.add(path)
    }
    const topOf = (path: string): string => path.split('/', 1)[0] ?? ''
    const contestedTopNames = new Set(
      resultFiles.flatMap(({ name, path }) => (name === join('files', path) ? [] : topOf(path)))
    )
    for (const [at, { name, ...file }] of contestedTopNames.size === 0 ? [] : resultFiles.entries()) {
      if (!(contestedTopNames.has(topOf(file.path)) || file.path.startsWith('piece-')) || !written.isIntact(name))
        continue
      const moving = {
        ...file,
        topDir: 'files' as const,
        at: join(tempDir, `moving-${this.#moving.size}-${at}`),
        keep: written.files.get(name)?.keep
      }
      await rename(written.pathOf(name), moving.at)
      this.#moving.set(moving.at, moving)
      this.#names.set(
        file.owner,
        this.namesOf(file.owner).filter((other) => other !== name)
      )
      await written.forget(name)
    }
    await this.place([...this.#moving.values()])
    this.#moving.clear()
  }

  /** @param realDir the real path of the file's `topDir` */
  #freeName(file: Arrival, realDir: string): { name: string; path: string } {
    const { written } = this
    for (const candidate of namesFor(file)) {
      const name = join(file.topDir, candidate)
      const path = join(realDir, candidate)
      if (written.isTaken(name)) {
        if (!written.files.has(name) && this.#conflictingFiles.size < MAX_WARNINGS && isFile(path))
          this.#conflictingFiles.add(name)
        continue
      }
      // If the user deleted another piece's file while the map was running, that piece still owns the name.
      if ((written.files.get(name)?.owner ?? file.owner) === file.owner && !hasLinkAbove(path)) return { name, path }
    }
    throw new Error(`${file.at} has no place in ${this.#folder}`)
  }

  #add(owner: string, name: string): void {
    if (this.#names.get(owner)?.push(name) === undefined) this.#names.set(owner, [name])
  }

  /** Whether the directory contains the `pieces.csv` of any map. */
  async #hasTable(): Promise<boolean> {
    try {
      await using file = await open(this.written.pathOf(TABLE_FILE))
      const { buffer } = await file.read(Buffer.alloc(TABLE_START.length))
      return buffer.toString() === TABLE_START
    } catch {
      return false
    }
  }
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile()
}

export function logOwner(owner: string): string {
  return `${owner} log`
}

/** Yields candidate names without end, because other pieces may have written into this piece's subdirectory too. */
function* namesFor({ piece, topDir, path }: Arrival): Generator<string> {
  if (topDir === 'files' && path !== undefined) yield path
  for (let next = 1; ; next++) {
    const own = `piece-${piece + 1}${next === 1 ? '' : `-${next}`}`
    yield path === undefined ? `${own}.log` : join(own, path)
  }
}

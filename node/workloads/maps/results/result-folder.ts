/** The result folder of a map: places the files of pieces, and removes those that a run from scratch would not have. */
import { existsSync, globSync, statSync } from 'node:fs'
import { open, readdir, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { WorkloadError } from '../../base/errors.ts'
import type { MapSetup } from '../setup.ts'
import { filesInJournal } from './outcomes.ts'
import { RESULTS_FILE } from './outputs.ts'
import { TABLE_FILE, TABLE_START } from './table.ts'
import { type WrittenFile, WrittenFiles } from '../../base/reruns/written-files.ts'

const SUMMARIES = [RESULTS_FILE, TABLE_FILE]
export const ALL_RESULTS = [...SUMMARIES, 'files', 'failed']
/** More of them would tell nobody more. */
const MAX_WARNINGS = 5

/** The answer of a piece whose files are in the folder. */
export interface Owner {
  piece: number
  owner: string
}

/** Whether a result folder lies where Swarm puts it if the user names none. */
export function isDefaultFolder(folder: string): boolean {
  return basename(dirname(folder)) === 'swarm-results'
}

/** Where earlier results of a folder go. Swarm writes beside a folder only if it has made the one above. */
export function earlierResultsOf(folder: string): string {
  return isDefaultFolder(folder) ? `${folder}.earlier` : join(folder, 'earlier')
}

/**
 * What the wildcards of inputs do not match. The results count by themselves if the inputs lie in the same folder.
 * @param steps those of a pipeline, each of which has a folder in it
 */
export function resultPaths(folder: string, steps?: ReadonlyArray<{ name: string }>): string[] {
  const names = [...(steps?.map(({ name }) => name) ?? ALL_RESULTS), ...globSync('earlier-+([0-9])', { cwd: folder })]
  return [folder, ...names.map((name) => join(folder, name))]
}

export class ResultFolder {
  readonly written: WrittenFiles
  readonly #dir: string
  readonly #folder: string
  /** The names of the files of each answer. */
  readonly #names = new Map<string, string[]>()
  /** Files on their way to another name, by their old one. */
  readonly #moving = new Map<string, Owner & { path: string; at: string; keep: 'once' | 'always' | undefined }>()
  readonly #blocked = new Set<string>()
  /** A name that several pieces have written. Its file looks like the result of all, but has only the first piece's. */
  #shared: string | undefined

  /** @param dir the folder of the map */
  constructor(dir: string, { output, earlier = earlierResultsOf(output) }: Pick<MapSetup, 'output' | 'earlier'>) {
    this.#dir = dir
    this.#folder = output
    this.written = new WrittenFiles({ record: join(dir, 'written'), folder: output, earlier })
  }

  /** What the user has to know about files that were in the way. */
  get warnings(): string[] {
    const blocked = [...this.#blocked].map(
      (name) =>
        `${this.written.pathOf(name)} was not written by this map and was left in place; ${TABLE_FILE} lists where the new file is`
    )
    if (this.#shared === undefined) return [...this.written.warnings, ...blocked]
    const shared = `several pieces wrote ${this.#shared}: files/ has the first piece's, and files/piece-N/ has the others`
    return [...this.written.warnings, ...blocked, shared]
  }

  /** Whether all results are still as the map left them. */
  get isIntact(): boolean {
    const { written } = this
    return written.files.has(TABLE_FILE) && [...written.files.keys()].every((name) => written.isIntact(name))
  }

  get #isOfOldVersion(): boolean {
    return !this.written.isRecorded && existsSync(join(this.#dir, 'outputs'))
  }

  /** Changes nothing. @throws EntryError DIFFERS if a file of the user has the name of a result */
  async check(): Promise<void> {
    const { written } = this
    const foreign = SUMMARIES.find((name) => !written.files.has(name) && written.isTaken(name))
    if (foreign === undefined || this.#isOfOldVersion || (await this.#hasTable())) return
    const message = `${written.pathOf(foreign)} was not written by this map: move it away, or choose another directory with --output`
    throw new WorkloadError('map', 'DIFFERS', message)
  }

  /** Records what 0.3.0 has written, while the journal still names it. */
  async upgrade(): Promise<void> {
    if (!this.#isOfOldVersion) return
    const { written } = this
    for (const [name, owner] of filesInJournal(this.#dir))
      written.adopt(name, { owner, path: name.replace(/^\w+\/(piece-[\d-]+\/)?/, ''), keep: 'always' })
    const logs = (await readdir(written.pathOf('failed')).catch(() => [])).filter((name) =>
      /^piece-\d+\.log$/.test(name)
    )
    for (const name of [...SUMMARIES, ...logs.map((log) => join('failed', log))])
      written.adopt(name, { keep: 'always' })
    await written.save()
  }

  /** The next run is other work, so it moves the present results aside and deletes none. */
  async keepPresent(): Promise<void> {
    for (const file of this.written.files.values()) file.keep ??= 'once'
    await this.written.save()
  }

  /** Makes room for a run. @throws EntryError DIFFERS */
  async open(): Promise<void> {
    const { written } = this
    await this.check()
    await this.upgrade()
    // Another map has used the folder, or this one before it was removed.
    if (!SUMMARIES.some((name) => written.isIntact(name)) && (await this.#hasTable()))
      for (const name of ALL_RESULTS) await written.moveAside(name)
    for (const name of SUMMARIES) await written.discard(name)
    for (const [name, { owner }] of written.files)
      if (owner !== undefined && written.isIntact(name)) this.#add(owner, name)
  }

  /** The files of an answer that are in the folder, as it has written them. */
  namesOf(owner: string): string[] {
    return this.#names.get(owner) ?? []
  }

  /** Removes all files of pieces except those of these answers. */
  async retain(owners: readonly Owner[]): Promise<void> {
    const { written } = this
    const kept = new Set(owners.flatMap(({ owner }) => [owner, logOwner(owner)]))
    for (const [name, file] of written.files) {
      if (SUMMARIES.includes(name)) continue
      if (!kept.has(file.owner ?? '')) await written.discard(name)
      else if (file.keep === 'once') file.keep = undefined
    }
    for (const owner of this.#names.keys()) if (!kept.has(owner)) this.#names.delete(owner)
    await written.save()
  }

  /** Moves a file of a piece into the folder. If its name is taken, it goes into a folder of the piece's own. */
  async place({ piece, owner }: Owner, top: 'files' | 'failed', path: string, from: string): Promise<string> {
    // If this fails, so would all names.
    await makeFolder(this.written.pathOf(top))
    return await this.#move(namesFor(piece, top, path), { owner, path }, from)
  }

  async placeLog({ piece, owner }: Owner, from: string): Promise<void> {
    await makeFolder(this.written.pathOf('failed'))
    await this.#move(logNamesFor(piece), { owner: logOwner(owner) }, from)
  }

  /**
   * Gives a name that several pieces use to the first of them, so that the folder depends neither on the order of arrival nor on
   * earlier runs. After an error, another call goes on.
   * @param owners of the pieces that are done, in their order
   * @param through an empty folder on the same disk
   */
  async arrange(owners: readonly Owner[], through: string): Promise<void> {
    const { written } = this
    const all = owners.flatMap((one) =>
      this.namesOf(one.owner).map((name) => ({ ...one, name, path: written.files.get(name)?.path ?? '' }))
    )
    const paths = new Set<string>()
    for (const { path } of all) {
      if (paths.has(path)) this.#shared ??= path
      paths.add(path)
    }
    const topOf = (path: string): string => path.split('/', 1)[0] ?? ''
    const contested = new Set(all.flatMap(({ name, path }) => (name === join('files', path) ? [] : topOf(path))))
    for (const [at, { name, ...file }] of contested.size === 0 ? [] : all.entries()) {
      if (!(contested.has(topOf(file.path)) || file.path.startsWith('piece-')) || !written.isIntact(name)) continue
      const moving = {
        ...file,
        at: join(through, `moving-${this.#moving.size}-${at}`),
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
    for (const [key, { piece, at, ...about }] of this.#moving) {
      await this.#move(namesFor(piece, 'files', about.path), about, at)
      this.#moving.delete(key)
    }
  }

  async #move(names: Iterable<string>, about: Omit<WrittenFile, 'stamp'> & { owner: string }, from: string) {
    const { written } = this
    for (const name of names) {
      if (written.isTaken(name)) {
        if (!written.files.has(name) && this.#blocked.size < MAX_WARNINGS && isFile(written.pathOf(name)))
          this.#blocked.add(name)
        continue
      }
      // The user has removed the file of another piece while the map runs. That piece still owns the name.
      if ((written.files.get(name)?.owner ?? about.owner) !== about.owner) continue
      await makeFolder(dirname(written.pathOf(name)))
      written.note(name, about, from)
      await rename(from, written.pathOf(name))
      this.#add(about.owner, name)
      return name
    }
    throw new Error(`${from} has no place in ${this.#folder}`)
  }

  #add(owner: string, name: string): void {
    if (this.#names.get(owner)?.push(name) === undefined) this.#names.set(owner, [name])
  }

  /** Whether the folder has the table of some map. */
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

function logOwner(owner: string): string {
  return `${owner} log`
}

/** Other pieces can have written into the folder of this one too, so there is always a next name. */
function* namesFor(piece: number, top: string, path: string): Generator<string> {
  const own = `piece-${piece + 1}`
  if (top === 'files') yield join(top, path)
  yield join(top, own, path)
  for (let next = 2; ; next++) yield join(top, `${own}-${next}`, path)
}

function* logNamesFor(piece: number): Generator<string> {
  yield join('failed', `piece-${piece + 1}.log`)
  for (let next = 2; ; next++) yield join('failed', `piece-${piece + 1}-${next}.log`)
}

/**
 * The record of the files that a map or a step has written into its result folder. Only a file that is recorded and unchanged is
 * ever deleted. Anything else that has to make room is moved to a folder for earlier results.
 */
import { appendFileSync, existsSync, lstatSync, readFileSync } from 'node:fs'
import { rename, rm, rmdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { RESULT_MARK } from '../../../files/archive/git-ignored.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncAll } from '../../../core/disk/sync.ts'

export interface WrittenFile {
  /** Its size and modification time. */
  stamp: string
  /** The answer of a piece that it belongs to, and its path in that piece's working directory. */
  owner?: string
  path?: string
  /** It is moved and not deleted: `once` it belongs to other work, `always` it may have been edited before it was recorded. */
  keep?: 'once' | 'always' | undefined
}

export interface ResultPlace {
  /** The file with the record. */
  record: string
  /** The result folder. */
  folder: string
  /** With a number behind it, the folder for earlier results. */
  earlier: string
}

export class WrittenFiles {
  /** By their names in the folder. */
  readonly files = new Map<string, WrittenFile>()
  /** False before the first run, and for what 0.3.0 has written. */
  readonly isRecorded: boolean
  readonly #place: ResultPlace
  #movedTo: string | undefined

  constructor(place: ResultPlace) {
    this.#place = place
    this.isRecorded = existsSync(place.record)
    for (const line of this.isRecorded ? readFileSync(place.record, 'utf8').split('\n') : [])
      try {
        this.files.set(...(JSON.parse(line) as [string, WrittenFile]))
      } catch {
        // A crash or a full disk has cut the line off. Its file counts as the user's.
      }
  }

  /** For the user, if files were moved. */
  get warnings(): string[] {
    if (this.#movedTo === undefined) return []
    return [`earlier or edited results in ${this.#place.folder} were moved to ${this.#movedTo}`]
  }

  pathOf(name: string): string {
    return join(this.#place.folder, name)
  }

  /** Whether something has this name, or a file stands where one of its folders would be. */
  isTaken(name: string): boolean {
    try {
      lstatSync(this.pathOf(name))
      return true
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOTDIR'
    }
  }

  isIntact(name: string): boolean {
    const stamp = stampOf(this.pathOf(name))
    return stamp !== undefined && stamp === this.files.get(name)?.stamp
  }

  /** Records a file in memory, until `save`. @param from where it lies now */
  adopt(name: string, about: Omit<WrittenFile, 'stamp'> = {}, from = this.pathOf(name)): void {
    const stamp = stampOf(from)
    if (stamp !== undefined) this.files.set(name, { ...about, stamp })
  }

  /** Records a file on the disk. Called before it is moved into the folder, so that a crash leaves no unknown file there. */
  note(name: string, about: Omit<WrittenFile, 'stamp'> = {}, from = this.pathOf(name)): void {
    const before = this.files.get(name)
    this.adopt(name, about, from)
    const now = this.files.get(name)
    if (JSON.stringify(now) !== JSON.stringify(before))
      appendFileSync(this.#place.record, `\n${JSON.stringify([name, now])}`, { mode: 0o600 })
  }

  /** Waits until these files of the folder, the folders on their way and the record are on the disk. */
  async sync(names: readonly string[]): Promise<void> {
    if (names.length === 0) return
    const all = new Set(['.'])
    for (const name of names) for (let at = name; !all.has(at); at = dirname(at)) all.add(at)
    const paths = [...all].map((name) => this.pathOf(name))
    await syncAll(this.pathOf('.'), paths)
    await syncAll(dirname(this.#place.record), [this.#place.record])
  }

  /** Removes a recorded file from the folder. */
  async discard(name: string): Promise<void> {
    if (!this.isIntact(name) || this.files.get(name)?.keep !== undefined) return await this.moveAside(name)
    await rm(this.pathOf(name), { force: true })
    await this.forget(name)
  }

  /** Moves a file or folder to the earlier results, if it exists. */
  async moveAside(name: string): Promise<void> {
    if (stampOf(this.pathOf(name)) !== undefined) {
      this.#movedTo ??= await makeNumbered(this.#place.earlier)
      await makeFolder(dirname(join(this.#movedTo, name)))
      await rename(this.pathOf(name), join(this.#movedTo, name))
    }
    await this.forget(name)
  }

  /** A file has left the folder. The folders that it leaves empty go too. */
  async forget(name: string): Promise<void> {
    this.files.delete(name)
    try {
      for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) await rmdir(this.pathOf(folder))
    } catch {
      // It has other files.
    }
  }

  async save(): Promise<void> {
    await makeFolder(dirname(this.#place.record), 0o700)
    await replaceFile(this.#place.record, [...this.files].map((entry) => JSON.stringify(entry)).join('\n'))
  }
}

/** Makes the first of `PREFIX-1`, `PREFIX-2` and so on that does not exist. Git and uploads leave it out. */
async function makeNumbered(prefix: string): Promise<string> {
  for (let number = 1; ; number++) {
    const folder = `${prefix}-${number}`
    if (existsSync(folder)) continue
    await makeFolder(folder)
    await writeFile(join(folder, '.gitignore'), RESULT_MARK)
    return folder
  }
}

function stampOf(path: string): string | undefined {
  try {
    const { size, mtimeNs } = lstatSync(path, { bigint: true })
    return `${size} ${mtimeNs}`
  } catch {
    return undefined
  }
}

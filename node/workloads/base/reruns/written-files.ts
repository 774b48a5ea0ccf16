/**
 * A manifest of the files that a map or step has written to its result directory. Only files that are recorded and
 * unchanged are ever deleted. Any other file that is in the way is moved to a backup directory.
 */
import { appendFileSync, existsSync, lstatSync, readFileSync } from 'node:fs'
import { rm, rmdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncToDisk } from '../../../core/disk/sync.ts'
import { Backups } from '../../../files/tree/backups.ts'

export interface WrittenFile {
  /** Its size and modification time. */
  stamp: string
  /** The ID of the piece result that the file belongs to, and its path in that piece's working directory. */
  owner?: string
  path?: string
  /**
   * If set, the file is backed up instead of deleted. `once`: it belongs to a different run. `always`: it may have been
   * edited before it was recorded.
   */
  keep?: 'once' | 'always' | undefined
}

export interface ResultPaths {
  /** The path of the manifest. */
  record: string
  /** The result directory. */
  folder: string
  /** The path prefix of the backup directories, to which a number is appended. */
  earlier: string
}

export class WrittenFiles {
  /** Keyed by path relative to the result directory. */
  readonly files = new Map<string, WrittenFile>()
  /** Whether a manifest exists. False before the first run, and for results that were never recorded. */
  readonly isRecorded: boolean
  readonly #paths: ResultPaths
  readonly #backups: Backups

  constructor(resultPaths: ResultPaths) {
    this.#paths = resultPaths
    this.#backups = new Backups(resultPaths.folder, resultPaths.earlier)
    this.isRecorded = existsSync(resultPaths.record)
    for (const line of this.isRecorded ? readFileSync(resultPaths.record, 'utf8').split('\n') : [])
      try {
        this.files.set(...(JSON.parse(line) as [string, WrittenFile]))
      } catch {
        // A crash or a full disk truncated this line. Its file is treated as the user's.
      }
  }

  /** A warning for the user, if files were moved. */
  get warnings(): string[] {
    return this.#backups.warnings
  }

  pathOf(name: string): string {
    return join(this.#paths.folder, name)
  }

  /** Whether this path exists, or one of its parent directories is a file. */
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

  /**
   * Records a file in memory only, until `save`.
   * @param from the file's current path
   */
  adopt(name: string, details: Omit<WrittenFile, 'stamp'> = {}, from = this.pathOf(name)): void {
    const stamp = stampOf(from)
    if (stamp !== undefined) this.files.set(name, { ...details, stamp })
  }

  /**
   * Records a file in the manifest on disk. Call it before moving the file into the result directory, so that a crash
   * leaves no unrecorded file there.
   */
  recordOnDisk(name: string, details: Omit<WrittenFile, 'stamp'> = {}, from = this.pathOf(name)): void {
    const previous = this.files.get(name)
    this.adopt(name, details, from)
    const current = this.files.get(name)
    if (JSON.stringify(current) !== JSON.stringify(previous))
      appendFileSync(this.#paths.record, `\n${JSON.stringify([name, current])}`, { mode: 0o600 })
  }

  /** Syncs the manifest to disk. */
  async sync(): Promise<void> {
    await syncToDisk(this.#paths.record)
  }

  /** Deletes a recorded file, or backs it up if it was edited or is marked `keep`. */
  async discard(name: string): Promise<void> {
    if (!this.isIntact(name) || this.files.get(name)?.keep !== undefined) return await this.moveToBackup(name)
    await rm(this.pathOf(name), { force: true })
    await this.forget(name)
  }

  /** Moves a file or directory to the backup directory, if it exists. */
  async moveToBackup(name: string): Promise<void> {
    if (stampOf(this.pathOf(name)) !== undefined) await this.#backups.take(name)
    await this.forget(name)
  }

  /** Drops the record of a removed file, and deletes the parent directories that are now empty. */
  async forget(name: string): Promise<void> {
    this.files.delete(name)
    try {
      for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) await rmdir(this.pathOf(folder))
    } catch {
      // The directory is not empty.
    }
  }

  async save(): Promise<void> {
    await makeFolder(dirname(this.#paths.record), 0o700)
    await replaceFile(this.#paths.record, [...this.files].map((entry) => JSON.stringify(entry)).join('\n'))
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

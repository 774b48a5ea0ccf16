/** A directory for the files of a result directory that are in the way, and that may be the user's. */
import { existsSync } from 'node:fs'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { makeFolder } from '../../core/disk/folder.ts'
import { bytesOf } from '../archive/byte-names.ts'
import { RESULT_MARK } from '../archive/git-ignored.ts'
import { parentsOf } from './disk.ts'
import { syncPaths } from './writer.ts'

export class Backups {
  readonly #root: string
  readonly #prefix: string
  #number: number
  #folder: string | undefined

  /** The directory is the first `PREFIX-NUMBER` that does not exist. Git and uploads ignore it. */
  constructor(root: string, prefix: string, firstNumber = 1) {
    this.#root = root
    this.#prefix = prefix
    this.#number = firstNumber
  }

  /** A warning for the user, if files were moved. */
  get warnings(): string[] {
    return this.#folder === undefined
      ? []
      : [`earlier or edited results in ${this.#root} were moved to ${this.#folder}`]
  }

  /** @param into another backup directory */
  async take(name: string, into?: string): Promise<void> {
    const destination = join(into ?? (this.#folder ??= await this.#create()), name)
    const created = await mkdir(bytesOf(dirname(destination)), { recursive: true })
    if (created !== undefined) await syncPaths(parentsOf(dirname(destination)).slice(-name.split('/').length))
    await rename(bytesOf(join(this.#root, name)), bytesOf(destination))
  }

  async #create(): Promise<string> {
    while (existsSync(`${this.#prefix}-${this.#number}`)) this.#number++
    const folder = `${this.#prefix}-${this.#number}`
    await makeFolder(folder)
    await writeFile(join(folder, '.gitignore'), RESULT_MARK)
    return folder
  }
}

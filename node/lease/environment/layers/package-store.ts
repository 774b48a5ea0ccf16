/**
 * Keeps each installed wheel once, with its bytecode. Environments consist of hard links to these files, so removing a
 * package here breaks none of them. `LayerIndex.sweep` removes those that no environment has.
 *
 *     packages/<key>/prefix/        what installing this wheel alone has written, and later its bytecode
 *     packages/<key>/about.json
 */
import { execFile } from 'node:child_process'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type IndexNeeds, indexesOf } from '../../../../protocol/fit/indexes.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncTree } from '../../../core/disk/sync.ts'
import { readJson } from '../../../core/text/json.ts'
import { lastLineOf } from '../command.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { digestOfText } from '../layer-names.ts'
import { formatLock, type LockEntry } from '../packages/requirements.ts'
import type { LayerIndex } from './layer-index.ts'

const PROGRAM = fileURLToPath(new URL('package_files.py', import.meta.url))

export interface StoredPackage {
  key: string
  files: number
  sizeBytes: number
  /** Its part of the time of the build that installed it. */
  buildMs: number
  /** Set until `addBytecode`. */
  lacksBytecode?: boolean
}

export interface InstalledPackage {
  entry: LockEntry
  prefix: string
}

/** The store as one build sees it. Only one build runs on a host at a time. */
export class PackageStore {
  readonly #index: LayerIndex
  readonly #python: string
  readonly #indexes: IndexNeeds
  readonly #signal: AbortSignal

  constructor(index: LayerIndex, python: string, indexes: IndexNeeds, signal: AbortSignal) {
    this.#index = index
    this.#python = python
    this.#indexes = indexes
    this.#signal = signal
  }

  /**
   * All hashes count, since the installer may have taken any of them. So do the job's indexes: knowing a hash must not be
   * enough to get a package from the index of another job.
   */
  keyOf(entry: LockEntry): string {
    const line = formatLock([{ ...entry, marker: '' }])
    return this.#index.keyOf(digestOfText(JSON.stringify([line, indexesOf(this.#indexes)])))
  }

  async find(entry: LockEntry): Promise<StoredPackage | undefined> {
    return await this.#about(this.keyOf(entry))
  }

  /** Undefined if one of them is gone. */
  async findAll(keys: readonly string[]): Promise<StoredPackage[] | undefined> {
    const found = await Promise.all(keys.map(async (key) => await this.#about(key)))
    return found.every((each) => each !== undefined) ? found : undefined
  }

  /**
   * Moves packages here. Nobody may be able to write to them any more.
   * @param drafts a new directory on the same file system
   */
  async add(installed: readonly InstalledPackage[], buildMs: number, drafts: string): Promise<StoredPackage[]> {
    const sealed = await this.#walk<Array<[number, number]>>('seal', ...installed.map(({ prefix }) => prefix))
    const totalBytes = sealed.reduce((sum, [, sizeBytes]) => sum + sizeBytes, 1)
    const added: StoredPackage[] = []
    for (const [at, { entry, prefix }] of installed.entries()) {
      const [files = 0, sizeBytes = 0] = sealed[at] ?? []
      const key = this.keyOf(entry)
      const ownMs = Math.round((buildMs * sizeBytes) / totalBytes)
      const about = { key, files, sizeBytes, buildMs: ownMs, lacksBytecode: true }
      await mkdir(join(drafts, key), { recursive: true })
      await rename(prefix, join(drafts, key, 'prefix'))
      await writeFile(join(drafts, key, 'about.json'), JSON.stringify(about))
      added.push(about)
    }
    await syncTree(drafts)
    await mkdir(this.#index.packagePath(''), { recursive: true, mode: 0o700 })
    for (const { key } of added) {
      await this.#index.removePackage(key)
      await rename(join(drafts, key), this.#index.packagePath(key))
    }
    return added
  }

  /**
   * Makes an environment. Of two packages with the same path the later one wins.
   * @returns the size of its directories, or undefined if packages had lost files. Those are no longer in the store then.
   */
  async link(packages: readonly StoredPackage[], target: string): Promise<number | undefined> {
    const prefixes = packages.map(({ key }) => this.#prefix(key))
    const { counts, sizeBytes } = await this.#walk<{ counts: number[]; sizeBytes: number }>('link', target, ...prefixes)
    const damaged = packages.filter(({ files }, at) => files !== counts[at])
    for (const { key } of damaged) await this.#index.removePackage(key)
    return damaged.length === 0 ? sizeBytes : undefined
  }

  /** Links the files of each package to `dir/KEY`, where a sandbox can read them without seeing the other packages. */
  async show(packages: readonly StoredPackage[], dir: string): Promise<void> {
    await this.#walk('merge', ...packages.flatMap(({ key }) => [this.#prefix(key), join(dir, key)]))
  }

  /**
   * Adds the files in `dir/KEY` to each package. Nobody may be able to write to them any more. After a crash in between,
   * a package has another number of files than it should, and so counts as damaged.
   * @returns false if they take more than `maxBytes`, and are left out
   */
  async addBytecode(packages: readonly StoredPackage[], dir: string, maxBytes: number): Promise<boolean> {
    const [[, addedBytes = 0] = []] = await this.#walk<Array<[number, number]>>('seal', dir)
    if (addedBytes > maxBytes) return false
    const prefixes = packages.map(({ key }) => this.#prefix(key))
    const before = await this.#walk<Array<[number, number]>>('seal', ...prefixes)
    // Counting the files anew must not hide that some were lost.
    const intact = packages.filter(({ files }, at) => files === before[at]?.[0])
    await syncTree(dir)
    await this.#walk('merge', ...intact.flatMap(({ key }) => [join(dir, key), this.#prefix(key)]))
    const after = await this.#walk<Array<[number, number]>>('seal', ...intact.map(({ key }) => this.#prefix(key)))
    for (const [at, { key, buildMs }] of intact.entries()) {
      const [files = 0, sizeBytes = 0] = after[at] ?? []
      await replaceFile(this.#aboutFile(key), JSON.stringify({ key, files, sizeBytes, buildMs }), { mode: 0o644 })
    }
    return true
  }

  async #about(key: string): Promise<StoredPackage | undefined> {
    return await readJson(this.#aboutFile(key))
  }

  #aboutFile(key: string): string {
    return join(this.#index.packagePath(key), 'about.json')
  }

  #prefix(key: string): string {
    return join(this.#index.packagePath(key), 'prefix')
  }

  async #walk<T>(...args: string[]): Promise<T> {
    const running = promisify(execFile)(this.#python, ['-I', '-S', PROGRAM, ...args], { signal: this.#signal })
    const closed = new Promise((resolve) => running.child.on('close', resolve))
    try {
      return JSON.parse((await running).stdout) as T
    } catch (cause) {
      // It must no longer write when its directory is removed.
      await closed
      this.#signal.throwIfAborted()
      const reason = lastLineOf(cause).slice(0, 500)
      throw new LayerError(LayerErrorCode.failed, `the packages cannot be installed: ${reason}`, { cause })
    }
  }
}

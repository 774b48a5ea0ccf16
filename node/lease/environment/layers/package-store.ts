/**
 * Stores each installed wheel once, with its bytecode. Environments consist of hard links to these files, so removing a
 * package here breaks none of them. `LayerIndex.sweep` removes the packages that no environment uses. The layout is:
 * - `packages/<key>/prefix/`: the files from installing this wheel alone, and later its bytecode.
 * - `packages/<key>/about.json`: its metadata.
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

const FILES_SCRIPT = fileURLToPath(new URL('package_files.py', import.meta.url))

export interface StoredPackage {
  key: string
  files: number
  sizeBytes: number
  /** Its share of the duration of the build that installed it. */
  buildMs: number
  /** True until `addBytecode` has run. */
  lacksBytecode?: boolean
}

export interface InstalledPackage {
  entry: LockEntry
  prefix: string
}

/** One build's handle on the store. Only one build runs on a host at a time. */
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
   * The key includes all of the entry's hashes, since the installer may have chosen any of them. It also includes the
   * job's indexes: knowing a hash must not be enough to get a package from another job's index.
   */
  keyOf(entry: LockEntry): string {
    const line = formatLock([{ ...entry, marker: '' }])
    return this.#index.keyOf(digestOfText(JSON.stringify([line, indexesOf(this.#indexes)])))
  }

  async find(entry: LockEntry): Promise<StoredPackage | undefined> {
    return await this.#readMetadata(this.keyOf(entry))
  }

  /** Returns undefined if any of the packages is missing. */
  async findAll(keys: readonly string[]): Promise<StoredPackage[] | undefined> {
    const found = await Promise.all(keys.map(async (key) => await this.#readMetadata(key)))
    return found.every((each) => each !== undefined) ? found : undefined
  }

  /**
   * Moves packages into the store. No process may still be able to write to them.
   * @param stagingDir a new staging directory on the same file system
   */
  async add(installed: readonly InstalledPackage[], buildMs: number, stagingDir: string): Promise<StoredPackage[]> {
    const sealed = await this.#runFilesScript<Array<[number, number]>>('seal', ...installed.map(({ prefix }) => prefix))
    const totalBytes = sealed.reduce((sum, [, sizeBytes]) => sum + sizeBytes, 1)
    const added: StoredPackage[] = []
    for (const [at, { entry, prefix }] of installed.entries()) {
      const [files = 0, sizeBytes = 0] = sealed[at] ?? []
      const key = this.keyOf(entry)
      const shareMs = Math.round((buildMs * sizeBytes) / totalBytes)
      const metadata = { key, files, sizeBytes, buildMs: shareMs, lacksBytecode: true }
      await mkdir(join(stagingDir, key), { recursive: true })
      await rename(prefix, join(stagingDir, key, 'prefix'))
      await writeFile(join(stagingDir, key, 'about.json'), JSON.stringify(metadata))
      added.push(metadata)
    }
    await syncTree(stagingDir)
    await mkdir(this.#index.packagePath(''), { recursive: true, mode: 0o700 })
    for (const { key } of added) {
      await this.#index.removePackage(key)
      await rename(join(stagingDir, key), this.#index.packagePath(key))
    }
    return added
  }

  /**
   * Creates an environment from hard links. If two packages have the same path, the later one wins.
   * @returns the size of its directories, or undefined if packages were missing files. Such packages are removed from
   * the store.
   */
  async link(packages: readonly StoredPackage[], target: string): Promise<number | undefined> {
    const prefixes = packages.map(({ key }) => this.#prefix(key))
    const { counts, sizeBytes } = await this.#runFilesScript<{ counts: number[]; sizeBytes: number }>(
      'link',
      target,
      ...prefixes
    )
    const damaged = packages.filter(({ files }, at) => files !== counts[at])
    for (const { key } of damaged) await this.#index.removePackage(key)
    return damaged.length === 0 ? sizeBytes : undefined
  }

  /** Links the files of each package to `dir/KEY`, where a sandbox can read them without seeing the other packages. */
  async exposeIn(packages: readonly StoredPackage[], dir: string): Promise<void> {
    await this.#runFilesScript('merge', ...packages.flatMap(({ key }) => [this.#prefix(key), join(dir, key)]))
  }

  /**
   * Adds the files in `dir/KEY` to each package. No process may still be able to write to them. After a crash midway, a
   * package has the wrong file count, and so is treated as damaged.
   * @returns false, without adding anything, if the files take more than `maxBytes`
   */
  async addBytecode(packages: readonly StoredPackage[], dir: string, maxBytes: number): Promise<boolean> {
    const [[, addedBytes = 0] = []] = await this.#runFilesScript<Array<[number, number]>>('seal', dir)
    if (addedBytes > maxBytes) return false
    const prefixes = packages.map(({ key }) => this.#prefix(key))
    const countsBefore = await this.#runFilesScript<Array<[number, number]>>('seal', ...prefixes)
    // Skip damaged packages: recounting their files would hide the damage.
    const intact = packages.filter(({ files }, at) => files === countsBefore[at]?.[0])
    await syncTree(dir)
    await this.#runFilesScript('merge', ...intact.flatMap(({ key }) => [join(dir, key), this.#prefix(key)]))
    const countsAfter = await this.#runFilesScript<Array<[number, number]>>(
      'seal',
      ...intact.map(({ key }) => this.#prefix(key))
    )
    for (const [at, { key, buildMs }] of intact.entries()) {
      const [files = 0, sizeBytes = 0] = countsAfter[at] ?? []
      await replaceFile(this.#metadataFile(key), JSON.stringify({ key, files, sizeBytes, buildMs }), { mode: 0o644 })
    }
    return true
  }

  async #readMetadata(key: string): Promise<StoredPackage | undefined> {
    return await readJson(this.#metadataFile(key))
  }

  #metadataFile(key: string): string {
    return join(this.#index.packagePath(key), 'about.json')
  }

  #prefix(key: string): string {
    return join(this.#index.packagePath(key), 'prefix')
  }

  /**
   * Runs a subcommand of `package_files.py`, and returns its JSON output. `seal` takes ownership of directories away
   * from the installer's user, and returns the file count and size of each. `link` and `merge` hard-link files into
   * another directory.
   */
  async #runFilesScript<T>(...args: string[]): Promise<T> {
    const running = promisify(execFile)(this.#python, ['-I', '-S', FILES_SCRIPT, ...args], { signal: this.#signal })
    const closed = new Promise((resolve) => running.child.on('close', resolve))
    try {
      return JSON.parse((await running).stdout) as T
    } catch (cause) {
      // Wait for the process to exit, so that it is not still writing when its directory is removed.
      await closed
      this.#signal.throwIfAborted()
      const reason = lastLineOf(cause).slice(0, 500)
      throw new LayerError(LayerErrorCode.failed, `the packages cannot be installed: ${reason}`, { cause })
    }
  }
}

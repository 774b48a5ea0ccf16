/**
 * Tracks the environments on this disk in small metadata files. All of a user's nodes share these files, so nothing
 * that another node may change is cached in memory. The layout is:
 * - `<digest of lock>-<tag>/`: an environment. See `layerTag` for the tag.
 * - `<digest of lock>-<tag>.json`: its stamp file, which exists once it is complete. The mtime is the time of last use.
 * - `<digest of lock>-uncompiled-<tag>[.json]`: the same, until all of its packages have bytecode. See `Bytecode`.
 * - `locks/<digest of lock>`: the lock from which it was built.
 * - `requirements/<id>-<tag>.json`: the lock of a requirements file. See `packagesId` for the id.
 * - `packages/<key>/`: a package whose files environments share. See `PackageStore`.
 * - `uses/<environment>~<pid>~<lease>`: a marker that a lease uses the environment. A build's marker lists its
 *   packages.
 * - `.queued-<pid>-…`, `.building-<pid>-…`: a waiting or active pip run. See `BuildQueue`.
 * - `.compiling-<pid>-<environment>`: the environment is being compiled to bytecode, or deleted after that.
 */
import { readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { isAlive, isCreatorAlive, withFileLock } from '../../../core/disk/file-lock.ts'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { readJson } from '../../../core/text/json.ts'

// The user chooses the directory and may keep other files in it, so only names that match these patterns are touched.
const USE_MARK = /~\d+~/
const PACKAGE_KEY = /^[0-9a-f]{64}-/

/**
 * The metadata of a complete environment. `lock` is the digest of its lock: the exact package list, with hashes, that a
 * requirements file resolves to.
 */
export interface LayerStamp {
  /** The name of its folder. */
  key: string
  lock: Digest
  /** The total size, including shared packages. */
  sizeBytes: number
  /** The sizes of its shared packages, keyed by package key. */
  packages?: Record<string, number>
  /** The build time if none of its packages is cached. */
  buildMs: number
  /** The fingerprint of the package list (`packageSketch`) of the job for which it was built. */
  sketch?: string
  /** Whether it overrides the versions of packages in the managed environment. */
  replacesRayPackages?: boolean
  /** When it was last used, wall clock in ms. */
  usedAt: number
}

/** The lock of a requirements file. */
export interface KnownLock {
  lock: Digest
  /** True if this host resolved the lock itself, false if another member sent it. */
  resolved: boolean
  /** The architectures for which it has wheels besides this host's own. */
  architectures?: readonly string[]
  /** How the lock differs from the optional requirements, as text for the user. */
  changes?: readonly string[]
  /** The lock's source packages, as returned by `splitLock`. */
  builds?: readonly string[]
  /** When the lock was recorded, wall clock in ms. */
  at: number
}

/** The files of one folder of environments. */
export class LayerIndex {
  readonly dir: string
  readonly #tag: string

  /** @param tag what an environment depends on besides its lock, see `layerTag` */
  constructor(dir: string, tag: string) {
    this.dir = dir
    this.#tag = tag
  }

  /** Creates the folders, and removes the leftovers of dead processes. */
  async open(): Promise<void> {
    for (const folder of ['locks', 'requirements', 'uses']) await makeFolder(join(this.dir, folder), 0o755)
    for (const name of await readdir(join(this.dir, 'uses')))
      if (USE_MARK.test(name)) await removeAbandoned(join(this.dir, 'uses', name), Number(name.split('~')[1]))
    for (const name of await readdir(this.dir)) {
      const pid = /^\.(?:building|compiling|removing|queued)-(\d+)-/.exec(name)?.[1]
      if (pid !== undefined) await removeAbandoned(join(this.dir, name), Number(pid))
    }
  }

  /** The name of a lock's environment. */
  keyOf(lock: Digest): string {
    return `${lock}-${this.#tag}`
  }

  /** The name of the environment that is used until a lock's packages have bytecode. */
  uncompiledKeyOf(lock: Digest): string {
    return `${lock}-uncompiled-${this.#tag}`
  }

  /** The possible names of a lock's environment, the compiled one first. */
  keysOf(lock: Digest): string[] {
    return [this.keyOf(lock), this.uncompiledKeyOf(lock)]
  }

  /** The metadata of a lock's complete environment, preferring the compiled one. */
  async stampOf(lock: Digest): Promise<LayerStamp | undefined> {
    return (await this.stamp(this.keyOf(lock))) ?? (await this.stamp(this.uncompiledKeyOf(lock)))
  }

  path(key: string): string {
    return join(this.dir, key)
  }

  packagePath(key: string): string {
    return join(this.dir, 'packages', key)
  }

  /** An environment's metadata, or undefined if it is not complete. */
  async stamp(key: string): Promise<LayerStamp | undefined> {
    try {
      const file = this.#stampFile(key)
      const [text, { mtimeMs }] = await Promise.all([readFile(file, 'utf8'), stat(file), stat(this.path(key))])
      return { ...(JSON.parse(text) as LayerStamp), key, usedAt: mtimeMs }
    } catch {
      return undefined
    }
  }

  /** All complete environments, including those for other Python versions, since they share one size limit. */
  async stamps(): Promise<LayerStamp[]> {
    const names = (await readdir(this.dir)).filter((name) => /^[0-9a-f]{64}-.+\.json$/.test(name))
    const found = await Promise.all(names.map(async (name) => await this.stamp(name.slice(0, -'.json'.length))))
    return found.filter((stamp) => stamp !== undefined)
  }

  async writeStamp(stamp: Omit<LayerStamp, 'usedAt'>): Promise<void> {
    await replaceFile(this.#stampFile(stamp.key), JSON.stringify(stamp), { mode: 0o644 })
  }

  async touch(key: string): Promise<void> {
    const now = new Date()
    await utimes(this.#stampFile(key), now, now).catch(() => {})
  }

  /** Removes an environment. It counts as incomplete at once, before its files are gone. */
  async remove(key: string): Promise<void> {
    await rm(this.#stampFile(key), { force: true })
    await this.#discard(this.path(key), () => {})
  }

  /** Like `remove`, but leaves it to the caller to delete the files at `target`. */
  async moveAway(key: string, target: string): Promise<void> {
    await rm(this.#stampFile(key), { force: true })
    await rename(this.path(key), target).catch(unlessMissing)
  }

  async removePackage(key: string): Promise<void> {
    await this.#discard(this.packagePath(key), unlessMissing)
  }

  /**
   * The paths of packages that no environment or build uses, and of environments that a crash left without a stamp
   * file.
   */
  async orphans(): Promise<string[]> {
    // Read the use markers first, because a build removes its marker only after it has written its stamp file.
    const referencedKeys = new Set<string>()
    for (const name of await readdir(join(this.dir, 'uses'))) {
      if (!USE_MARK.test(name) || !isAlive(Number(name.split('~')[1]))) continue
      const text = await readFile(join(this.dir, 'uses', name), 'utf8').catch(unlessMissing)
      for (const key of [name.replace(/~.*/, ''), ...(text?.split('\n') ?? [])]) referencedKeys.add(key)
    }
    for (const { packages = {} } of await this.stamps())
      for (const key of Object.keys(packages)) referencedKeys.add(key)
    const packages = (await readdir(this.packagePath('')).catch(unlessMissing)) ?? []
    const names = new Set(await readdir(this.dir))
    const unstamped = [...names].filter((name) => /^[0-9a-f]{64}-.+-venv$/.test(name) && !names.has(`${name}.json`))
    return [
      ...packages.flatMap((key) => (referencedKeys.has(key) || !PACKAGE_KEY.test(key) ? [] : this.packagePath(key))),
      ...unstamped.flatMap((key) => (referencedKeys.has(key) ? [] : this.path(key)))
    ]
  }

  /** Runs `work` while no other process marks or removes environments. */
  async exclusively<T>(work: () => Promise<T>): Promise<T> {
    return await withFileLock(join(this.dir, '.lock'), work, () => {})
  }

  /** Removes the orphans. No other process may mark environments meanwhile. */
  async sweep(): Promise<void> {
    for (const path of await this.orphans()) await this.#discard(path, unlessMissing)
  }

  /**
   * Records that a lease uses an environment, or that a build uses these packages. Returns the marker file's path, for
   * `unmark`.
   */
  async markUse(key: string, lease: string, packages: readonly string[] = []): Promise<string> {
    const markerFile = join(this.dir, 'uses', `${key}~${process.pid}~${lease}`)
    await writeFile(markerFile, packages.join('\n'))
    return markerFile
  }

  async unmark(mark: string): Promise<void> {
    await rm(mark, { force: true })
  }

  /** The environments that leases of running nodes use. */
  async inUse(): Promise<Set<string>> {
    const marks = (await readdir(join(this.dir, 'uses'))).map((name) => name.split('~'))
    return new Set(marks.flatMap(([key = '', pid]) => (isAlive(Number(pid)) ? [key] : [])))
  }

  /** The lock of a requirements file, if it is known. */
  async knownLock(id: string): Promise<KnownLock | undefined> {
    return await readJson(this.#knownFile(id))
  }

  /** Remembers the lock of a requirements file. */
  async remember(id: string, entry: KnownLock, text: string): Promise<void> {
    await replaceFile(join(this.dir, 'locks', entry.lock), text, { mode: 0o644 })
    await replaceFile(this.#knownFile(id), JSON.stringify(entry), { mode: 0o644 })
  }

  async lockText(lock: Digest): Promise<string | undefined> {
    return await readFile(join(this.dir, 'locks', lock), 'utf8').catch(() => undefined)
  }

  /** All requirements files with a known lock. */
  async allKnownLocks(): Promise<Array<{ id: string } & KnownLock>> {
    const names = await readdir(join(this.dir, 'requirements'))
    const suffix = `-${this.#tag}.json`
    const found = await Promise.all(
      names
        .filter((name) => name.endsWith(suffix))
        .map(async (name) => {
          const id = name.slice(0, -suffix.length)
          const entry = await this.knownLock(id)
          return entry === undefined ? [] : [{ id, ...entry }]
        })
    )
    return found.flat()
  }

  /** Forgets a requirements file, and also its lock unless another file resolves to it. */
  async forget(id: string): Promise<void> {
    const entry = await this.knownLock(id)
    await rm(this.#knownFile(id), { force: true })
    if (entry === undefined || (await this.allKnownLocks()).some(({ lock }) => lock === entry.lock)) return
    await rm(join(this.dir, 'locks', entry.lock), { force: true })
  }

  /**
   * Renames a directory before deleting it, so that a crash never leaves a partial directory under the original name.
   */
  async #discard(path: string, onRenameError: (error: unknown) => void): Promise<void> {
    const trashPath = join(this.dir, `.removing-${process.pid}-${basename(path)}`)
    await rename(path, trashPath).catch(onRenameError)
    await rm(trashPath, { recursive: true, force: true })
  }

  #stampFile(key: string): string {
    return join(this.dir, `${key}.json`)
  }

  #knownFile(id: string): string {
    return join(this.dir, 'requirements', `${id}-${this.#tag}.json`)
  }
}

/** Removes a file or folder if the process that created it is gone. */
async function removeAbandoned(path: string, pid: number): Promise<void> {
  const found = await stat(path).catch(() => undefined)
  if (found !== undefined && !isCreatorAlive(pid, found.mtimeMs)) await rm(path, { recursive: true, force: true })
}

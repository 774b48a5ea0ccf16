/**
 * Watches the working directory for `swarm dev`, and tracks the version (type and content hash) of every file that an
 * upload would include.
 */
import { type FSWatcher, watch } from 'node:fs'
import { basename, dirname, join, matchesGlob } from 'node:path'
import { nameOf, pathIn } from '../../../files/archive/byte-names.ts'
import { pathsOverlap } from '../../../machine/privileged/host/within.ts'
import { isCredentialFile } from '../../../files/archive/credential-files.ts'
import { IGNORE_FILES, type IgnoreRules } from '../../../files/archive/ignore-rules.ts'
import { ARCHIVE_LIMITS, formatMib } from '../../../files/archive/limits.ts'
import { KEY_FILE } from '../../../files/archive/node-folder.ts'
import { isGone, selectEntries, unreadableFileError } from '../../../files/archive/select.ts'
import { ABSENT_VERSION, blocksOf, DIRECTORY_VERSION, lstatIfExists, versionOf } from './version.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import type { Repository } from '../../../files/archive/upload-root.ts'
import { hasSettled } from '../../../files/settled.ts'

/** Temporary files of Vim, Emacs, JetBrains, Kate, GNOME, Chrome, Jupyter, macOS, Python and Swarm. */
const TEMP_FILE_PATTERN =
  /(^|\/)(\.[^/]*\.sw[a-px]|#[^/]*#|(\.#|\.~|\.goutputstream-|\.swarm-(dev|copy|partial)-)[^/]*|[^/]*(~|___jb_(tmp|old)___|\.kate-swp|\.crswap)|\.DS_Store|__pycache__)(\/|$)/
/** A change to a larger file triggers a full scan, which checks the size limits. */
const MAX_INCREMENTAL_BYTES = 16 << 20
/**
 * Use one recursive watcher on macOS, which restarts its single event stream for each new watcher. Linux has no native
 * recursive watcher.
 */
const IS_RECURSIVE = process.platform === 'darwin'

export function isTemporary(path: string): boolean {
  return TEMP_FILE_PATTERN.test(path)
}

export class LocalTree {
  /** The absolute paths and patterns of `--include`. */
  included: readonly string[] = []
  readonly dir: string
  /**
   * Keyed by relative path. `stamp` is a fingerprint of the file's metadata, used to skip rehashing. An empty stamp
   * forces a rehash.
   */
  readonly entries = new Map<string, { version: string; stamp: string; sizeBytes: number; mtimeNs: bigint }>()
  /** The paths whose modification times the session has yet to get. */
  readonly retimed = new Set<string>()
  /** The paths that the last scan excluded, with reasons. */
  leftOut: string[] = []
  /** Warnings from the last refresh: git ignore rules that were not applied. */
  warnings: string[] = []
  /** Set if a directory cannot be watched. */
  watchProblem: string | undefined
  needsScan = true
  readonly #excludedPaths: readonly string[]
  readonly #repository: Repository | undefined
  readonly #onChange: () => void
  readonly #watchers = new Map<string, FSWatcher>()
  readonly #rules = new Map<string, IgnoreRules>()
  #touched = new Set<string>()

  /** @param dir a path with symlinks resolved, like those in `excludedPaths` */
  constructor(dir: string, excludedPaths: readonly string[], onChange: () => void, repository?: Repository) {
    this.#repository = repository
    this.dir = dir
    this.#excludedPaths = excludedPaths
    this.#onChange = onChange
  }

  version(path: string): string {
    return this.entries.get(path)?.version ?? ABSENT_VERSION
  }

  /**
   * Rereads the touched files. Anything other than an ordinary file triggers a full scan, with the same selection rules
   * as an upload.
   */
  async refresh(): Promise<void> {
    const touched = this.#touched
    this.#touched = new Set()
    this.#rules.clear()
    try {
      for (const path of touched) {
        const entry = this.entries.get(path)
        if (entry !== undefined) entry.stamp = ''
        if (entry?.version === DIRECTORY_VERSION) this.#unwatch(path)
        if (!this.needsScan && !(await this.#refreshFile(path))) this.needsScan = true
      }
      this.warnings = []
      if (this.needsScan) await this.#scan()
    } catch (error) {
      this.needsScan = true
      throw error
    }
  }

  /** Whether the ignore files or the job's flags exclude a path, which need not exist. */
  async ignores(path: string, isFolder = false): Promise<boolean> {
    if (path === '.') return false
    if (this.#excludedPaths.includes(join(this.dir, path)) || (await this.ignores(dirname(path), true))) return true
    return (await this.#rulesIn(dirname(path))).ignores(basename(path), isFolder)
  }

  /**
   * Streams a file, and ends early if it cannot be read. The receiver then rejects it, and the next scan finds the
   * cause.
   */
  *content(path: string): Generator<Buffer> {
    try {
      yield* blocksOf(join(this.dir, path), this.entries.get(path)?.sizeBytes ?? 0)
    } catch {
      this.needsScan = true
    }
  }

  /** Whether the session got this path only through `--include`. It is not synced, and must not be deleted there. */
  isOnlyIncluded(path: string): boolean {
    const file = join(this.dir, path)
    const covers = (each: string): boolean => pathsOverlap(file, each) || matchesGlob(file, `${each}{,/**}`)
    if (this.entries.has(path) || !this.included.some(covers)) return false
    return lstatIfExists(pathIn(this.dir, path)) !== undefined
  }

  touch(path: string): void {
    if (isTemporary(path)) return
    this.#touched.add(path)
    this.#onChange()
  }

  close(): void {
    for (const watcher of this.#watchers.values()) watcher.close()
  }

  /** Returns false if a full scan is needed. */
  async #refreshFile(path: string): Promise<boolean> {
    const parent = dirname(path)
    if (parent !== '.' && this.version(parent) !== DIRECTORY_VERSION) return true
    if ([...IGNORE_FILES, KEY_FILE].includes(basename(path)) || this.version(path) === DIRECTORY_VERSION) return false
    const info = lstatIfExists(pathIn(this.dir, path))
    if (await this.ignores(path, info?.isDirectory())) return !this.entries.has(path)
    if (info !== undefined && (!info.isFile() || info.size > MAX_INCREMENTAL_BYTES || info.nlink > 1)) return false
    await this.#read(path)
    return !(await isCredentialFile(join(this.dir, path)))
  }

  async #scan(): Promise<void> {
    this.needsScan = false
    this.watchProblem = undefined
    // Re-watch the root: no parent watcher would report that it was replaced.
    if (!IS_RECURSIVE) this.#unwatch('')
    this.#watch('')
    const { maxEntries, maxUnpackedBytes } = ARCHIVE_LIMITS
    const links = this.included.filter((path) => lstatIfExists(path)?.isSymbolicLink())
    const { entries, leftOut, warnings } = await selectEntries(this.dir, {
      maxEntries,
      without: this.#excludedPaths,
      included: { paths: links, large: links },
      repository: this.#repository
    })
    if (entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > maxUnpackedBytes)
      throw new Error(`${this.dir} has more than ${formatMib(maxUnpackedBytes)}; list large files in .swarmignore`)
    this.leftOut = leftOut
    this.warnings = warnings
    const selected = new Set(entries.map(({ path }) => path).filter((path) => !isTemporary(path)))
    for (const [path, { version }] of this.entries) {
      if (selected.has(path)) continue
      this.entries.delete(path)
      if (version === DIRECTORY_VERSION) this.#unwatch(path)
    }
    for (const { path, target } of entries) {
      if (!selected.has(path)) continue
      await this.#read(path, target)
      // Files may have appeared between the listing and the start of the watcher.
      if (!IS_RECURSIVE && this.version(path) === DIRECTORY_VERSION && this.#watch(path)) this.needsScan = true
    }
    if (this.needsScan) this.#onChange()
  }

  /** @param target what the session gets instead of a link's own target */
  async #read(path: string, target?: string): Promise<void> {
    const info = lstatIfExists(pathIn(this.dir, path))
    if (info === undefined) return void this.entries.delete(path)
    // Programs can restore the mtime, but not the ctime.
    const stamp = [info.ino, info.mode, info.size, info.mtimeNs, info.ctimeNs].join()
    if (this.entries.get(path)?.stamp === stamp) return
    const isSettled = hasSettled(Number(info.ctimeMs), Date.now())
    const ownVersion = await versionOf(join(this.dir, path), info).catch((cause: unknown) => {
      throw unreadableFileError(this.dir, path, cause)
    })
    const version = target === undefined ? ownVersion : `l${target}`
    const sizeBytes = info.isFile() ? Number(info.size) : 0
    const { mtimeNs } = info
    if ((this.entries.get(path)?.mtimeNs ?? mtimeNs) !== mtimeNs) this.retimed.add(path)
    this.entries.set(path, { version, stamp: isSettled ? stamp : '', sizeBytes, mtimeNs })
  }

  async #rulesIn(folder: string): Promise<IgnoreRules> {
    const cached = this.#rules.get(folder)
    if (cached !== undefined) return cached
    const parentRules =
      folder === '.' ? undefined : { rules: await this.#rulesIn(dirname(folder)), name: basename(folder) }
    const rules = await readRules(join(this.dir, folder), parentRules)
    this.#rules.set(folder, rules)
    return rules
  }

  /** Returns whether a new watcher was started. */
  #watch(folder: string): boolean {
    if (this.#watchers.has(folder)) return false
    const rescan = (): void => {
      this.needsScan = true
      this.#onChange()
    }
    try {
      const watcher = watch(pathIn(this.dir, folder), { encoding: 'buffer', recursive: IS_RECURSIVE }, (_, name) =>
        name === null ? rescan() : this.touch(join(folder, nameOf(name)))
      )
      watcher.on('error', () => {
        this.#unwatch(folder)
        rescan()
      })
      this.#watchers.set(folder, watcher)
      return true
    } catch (error) {
      if (!isGone(error)) this.watchProblem = (error as NodeJS.ErrnoException).code
      return false
    }
  }

  /**
   * Closes the watchers of a directory tree. A watcher follows its directory when that is moved or deleted, so it would
   * miss a new directory with the same name.
   */
  #unwatch(folder: string): void {
    for (const [path, watcher] of this.#watchers) {
      if (path !== folder && !path.startsWith(`${folder}/`)) continue
      watcher.close()
      this.#watchers.delete(path)
    }
  }
}

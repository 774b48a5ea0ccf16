/** Watches the working directory, and knows the version of everything that an upload would contain. */
import { type FSWatcher, watch } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { nameOf, pathIn } from '../../../files/archive/byte-names.ts'
import { isCredentialFile } from '../../../files/archive/credential-files.ts'
import { IGNORE_FILES, type IgnoreRules } from '../../../files/archive/ignore-rules.ts'
import { ARCHIVE_LIMITS, formatMib } from '../../../files/archive/limits.ts'
import { KEY_FILE } from '../../../files/archive/node-folder.ts'
import { isGone, selectEntries, unreadable } from '../../../files/archive/select.ts'
import { ABSENT, blocksOf, FOLDER, infoOf, versionOf } from './version.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import { passwordWarnings } from '../../../files/archive/passwords.ts'

/** Of Vim, Emacs, JetBrains, Kate, GNOME, Chrome, Jupyter, macOS, Python and Swarm. */
const TEMPORARY =
  /(^|\/)(\.[^/]*\.sw[a-px]|#[^/]*#|(\.#|\.~|\.goutputstream-|\.swarm-(dev|copy)-)[^/]*|[^/]*(~|___jb_(tmp|old)___|\.kate-swp|\.crswap)|\.DS_Store|__pycache__)(\/|$)/
/** A file can change again within one tick of its file system's clock. FAT has the longest. */
const TICK_MS = 2000
/** A larger file causes a scan, which checks the limits. */
const SMALL_BYTES = 16 << 20
/** macOS restarts its one event stream for each new watcher. Linux has no recursive watcher of its own. */
const IS_RECURSIVE = process.platform === 'darwin'

export function isTemporary(path: string): boolean {
  return TEMPORARY.test(path)
}

export class LocalTree {
  readonly dir: string
  readonly entries = new Map<string, { version: string; stamp: string; sizeBytes: number }>()
  /** What the last scan left out, and why. */
  leftOut: string[] = []
  /** From the last refresh: rules of git that were not applied, and secrets in changed files. */
  warnings: string[] = []
  /** Set if a directory cannot be watched. */
  watchProblem: string | undefined
  needsScan = true
  readonly #without: readonly string[]
  readonly #onChange: () => void
  readonly #watchers = new Map<string, FSWatcher>()
  readonly #rules = new Map<string, IgnoreRules>()
  #touched = new Set<string>()
  readonly #changed = new Map<string, { path: string; sizeBytes: number }>()

  /** @param dir a real path, as are those in `without` */
  constructor(dir: string, without: readonly string[], onChange: () => void) {
    this.dir = dir
    this.#without = without
    this.#onChange = onChange
  }

  version(path: string): string {
    return this.entries.get(path)?.version ?? ABSENT
  }

  /** Reads the files that were touched. Whatever is more than an ordinary file is left to the upload's selection. */
  async refresh(): Promise<void> {
    const touched = this.#touched
    this.#touched = new Set()
    this.#rules.clear()
    try {
      for (const path of touched) {
        const entry = this.entries.get(path)
        if (entry !== undefined) entry.stamp = ''
        if (entry?.version === FOLDER) this.#unwatch(path)
        if (!this.needsScan && !(await this.#refreshFile(path))) this.needsScan = true
      }
      this.warnings = []
      if (this.needsScan) await this.#scan()
      const secrets = await passwordWarnings(
        this.dir,
        [...this.#changed.values()].filter(({ path }) => this.entries.has(path))
      )
      this.warnings.push(...secrets)
      this.#changed.clear()
    } catch (error) {
      this.needsScan = true
      throw error
    }
  }

  /** Whether the ignore files or the job's flags exclude a path, which need not exist. */
  async ignores(path: string, isFolder = false): Promise<boolean> {
    if (path === '.') return false
    if (this.#without.includes(join(this.dir, path)) || (await this.ignores(dirname(path), true))) return true
    return (await this.#rulesIn(dirname(path))).ignores(basename(path), isFolder)
  }

  /** Ends early if the file cannot be read. The receiver then refuses it, and the next scan finds the reason. */
  async *content(path: string): AsyncGenerator<Buffer> {
    try {
      yield* blocksOf(pathIn(this.dir, path), this.entries.get(path)?.sizeBytes ?? 0)
    } catch {
      this.needsScan = true
    }
  }

  touch(path: string): void {
    if (isTemporary(path)) return
    this.#touched.add(path)
    this.#onChange()
  }

  close(): void {
    for (const watcher of this.#watchers.values()) watcher.close()
  }

  /** False if only a scan can decide. */
  async #refreshFile(path: string): Promise<boolean> {
    const parent = dirname(path)
    if (parent !== '.' && this.version(parent) !== FOLDER) return true
    if ([...IGNORE_FILES, KEY_FILE].includes(basename(path)) || this.version(path) === FOLDER) return false
    const info = infoOf(pathIn(this.dir, path))
    if (await this.ignores(path, info?.isDirectory())) return !this.entries.has(path)
    if (info !== undefined && (!info.isFile() || info.size > SMALL_BYTES || info.nlink > 1)) return false
    await this.#read(path)
    return !(await isCredentialFile(join(this.dir, path)))
  }

  async #scan(): Promise<void> {
    this.needsScan = false
    this.watchProblem = undefined
    // No parent reports that the directory itself was replaced.
    if (!IS_RECURSIVE) this.#unwatch('')
    this.#watch('')
    const { maxEntries, maxUnpackedBytes } = ARCHIVE_LIMITS
    const { entries, leftOut, warnings } = await selectEntries(this.dir, { maxEntries, without: this.#without })
    if (entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > maxUnpackedBytes)
      throw new Error(`${this.dir} has more than ${formatMib(maxUnpackedBytes)}; list large files in .swarmignore`)
    this.leftOut = leftOut
    this.warnings = warnings
    const selected = new Set(entries.map(({ path }) => path).filter((path) => !isTemporary(path)))
    for (const [path, { version }] of this.entries) {
      if (selected.has(path)) continue
      this.entries.delete(path)
      if (version === FOLDER) this.#unwatch(path)
    }
    for (const path of selected) {
      await this.#read(path)
      // Files may have appeared between the listing and the start of the watcher.
      if (!IS_RECURSIVE && this.version(path) === FOLDER && this.#watch(path)) this.needsScan = true
    }
    if (this.needsScan) this.#onChange()
  }

  async #read(path: string): Promise<void> {
    const file = pathIn(this.dir, path)
    const info = infoOf(file)
    if (info === undefined) return void this.entries.delete(path)
    // Programs can restore the mtime, but not the ctime.
    const stamp = [info.ino, info.mode, info.size, info.mtimeNs, info.ctimeNs].join()
    if (this.entries.get(path)?.stamp === stamp) return
    const isSettled = Date.now() - Number(info.ctimeMs) > TICK_MS
    const version = await versionOf(file, info).catch((cause: unknown) => {
      throw unreadable(this.dir, path, cause)
    })
    const sizeBytes = info.isFile() ? Number(info.size) : 0
    if (version !== this.version(path)) this.#changed.set(path, { path, sizeBytes })
    this.entries.set(path, { version, stamp: isSettled ? stamp : '', sizeBytes })
  }

  async #rulesIn(folder: string): Promise<IgnoreRules> {
    const known = this.#rules.get(folder)
    if (known !== undefined) return known
    const above = folder === '.' ? undefined : { rules: await this.#rulesIn(dirname(folder)), name: basename(folder) }
    const rules = await readRules(join(this.dir, folder), above)
    this.#rules.set(folder, rules)
    return rules
  }

  /** Whether a new watcher was started. */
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

  /** A watcher stays with its directory when that is moved or deleted, and misses a new one of the same name. */
  #unwatch(folder: string): void {
    for (const [path, watcher] of this.#watchers) {
      if (path !== folder && !path.startsWith(`${folder}/`)) continue
      watcher.close()
      this.#watchers.delete(path)
    }
  }
}

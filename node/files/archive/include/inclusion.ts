/** Decides which ignored entries `--include` adds to an archive. */
import { type Dirent, lstatSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../byte-names.ts'
import { type Included, isGenerated, isWithheld } from './included.ts'

const MAX_SOURCE_BYTES = 1 << 20
const MAX_EXECUTABLE_BYTES = 64 << 20

/** Its methods take paths relative to the packed directory. */
export class Inclusion {
  readonly #dir: string
  /** Whether each included path is large. */
  readonly #named: Map<string, boolean>
  readonly #excepted: Set<string>
  readonly #parents = new Set<string>()
  readonly #generated: string[] = []
  readonly #secrets: string[] = []
  /** Some file systems mark all files as executable. */
  #executableRoomBytes = MAX_EXECUTABLE_BYTES

  constructor(dir: string, { paths, large, excepted = [] }: Included) {
    this.#dir = dir
    this.#excepted = new Set(excepted.map((path) => relative(dir, path)))
    const inDatasets = new Set(large)
    this.#named = new Map(paths.map((path) => [relative(dir, path), inDatasets.has(path)]))
    for (const path of this.#named.keys())
      for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) this.#parents.add(parent)
  }

  covers(path: string): boolean {
    return this.#isLarge(path) !== undefined
  }

  /** Whether to pack an entry that git ignores. */
  takes(path: string, isFolder: boolean): boolean {
    if (this.#named.has(path)) return true
    if (!this.covers(path)) return isFolder && this.#parents.has(path)
    const file = join(this.#dir, path)
    if (isGenerated(file, isFolder)) {
      this.#generated.push(path)
      return false
    }
    if (!isWithheld(file, isFolder)) return true
    this.#secrets.push(path)
    return false
  }

  /** Whether a dataset carries the entry instead. */
  isInDataset(path: string, entry: Dirent<Buffer>, isIgnored: boolean): boolean {
    if (this.#isLarge(path) !== true || entry.isDirectory()) return false
    if (entry.isSymbolicLink() && this.#excepted.has(path)) return false
    const info = lstatSync(pathIn(this.#dir, path), { throwIfNoEntry: false })
    if (info?.isFile() !== true) return true
    // What the dataset leaves out is uploaded as it would be without `--include`.
    if (!isIgnored && (info.size <= MAX_SOURCE_BYTES || this.#isExcepted(path))) return false
    if ((info.mode & 0o100) === 0 || info.size > this.#executableRoomBytes) return true
    this.#executableRoomBytes -= info.size
    return false
  }

  notes(): string[] {
    const note = (paths: string[], why: string): string[] =>
      paths.length === 0 ? [] : [`${someNames(paths.map(shownName), 10)}: ${why}`]
    return [
      ...note(this.#secrets, 'may contain secrets; to send one, name it with --include'),
      ...note(this.#generated, '--include skips caches, virtualenvs and results; to send one, use --data')
    ]
  }

  #isExcepted(path: string): boolean {
    return path !== '.' && (this.#excepted.has(path) || this.#isExcepted(dirname(path)))
  }

  #isLarge(path: string): boolean | undefined {
    if (path === '.' || this.#named.size === 0) return undefined
    return this.#named.get(path) ?? this.#isLarge(dirname(path))
  }
}

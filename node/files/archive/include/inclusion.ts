/** Decides which ignored entries `--include` adds to an archive. */
import { type Dirent, lstatSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../byte-names.ts'
import { type Included, isGenerated, looksSecret } from './included.ts'

const MAX_SOURCE_BYTES = 1 << 20
const MAX_EXECUTABLE_BYTES = 64 << 20

/** Its methods take paths relative to the packed directory. */
export class Inclusion {
  readonly #dir: string
  /** Whether each included path is large. */
  readonly #named: Map<string, boolean>
  readonly #parents = new Set<string>()
  readonly #secrets: string[] = []
  /** Some file systems mark all files as executable. */
  #executableRoomBytes = MAX_EXECUTABLE_BYTES

  constructor(dir: string, { paths, large }: Included) {
    this.#dir = dir
    this.#named = new Map(paths.map((path) => [relative(dir, path), large.includes(path)]))
    for (const path of this.#named.keys())
      for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) this.#parents.add(parent)
  }

  covers(path: string): boolean {
    return this.#isLarge(path) !== undefined
  }

  /** Whether to pack an entry that git ignores. */
  takes(path: string, isFolder: boolean): boolean {
    if (this.#named.has(path) || (isFolder && this.#parents.has(path) && !this.covers(path))) return true
    if (!this.covers(path) || isGenerated(join(this.#dir, path), isFolder)) return false
    if (!looksSecret(join(this.#dir, path), isFolder)) return true
    this.#secrets.push(path)
    return false
  }

  /** Whether a dataset carries the entry instead. */
  isInDataset(path: string, entry: Dirent<Buffer>, isIgnored: boolean): boolean {
    if (this.#isLarge(path) !== true || entry.isDirectory()) return false
    const info = lstatSync(pathIn(this.#dir, path), { throwIfNoEntry: false })
    if (info?.isFile() !== true) return true
    if (!isIgnored && info.size <= MAX_SOURCE_BYTES) return false
    if ((info.mode & 0o100) === 0 || info.size > this.#executableRoomBytes) return true
    this.#executableRoomBytes -= info.size
    return false
  }

  notes(): string[] {
    if (this.#secrets.length === 0) return []
    return [`${someNames(this.#secrets.map(shownName), 10)}: may contain secrets; to send one, name it with --include`]
  }

  #isLarge(path: string): boolean | undefined {
    if (path === '.' || this.#named.size === 0) return undefined
    return this.#named.get(path) ?? this.#isLarge(dirname(path))
  }
}

/**
 * Decides which paths and links an archive may contain. Nothing may lead out of the folder that it is unpacked into, on
 * Linux or macOS.
 */
import { bytesOf, shownName } from './byte-names.ts'
import { MAX_NAME_BYTES, MAX_PATH_BYTES } from './limits.ts'

/** `link` is a symbolic link, `hardLink` another name for a file that comes earlier in the archive. */
export type EntryType = 'file' | 'folder' | 'link' | 'hardLink'

/** One entry of an archive. Names are strings as `byte-names.ts` makes them. `path` has no leading `./` and no trailing `/`. Only links have a `target`. */
export interface ArchiveEntry {
  type: EntryType
  path: string
  sizeBytes: number
  target?: string
}

/** `./a/b/` becomes `a/b`, and the root ''. */
export function trimPath(path: string): string {
  return path
    .replace(/^(\.\/)+/, '')
    .replace(/\/+$/, '')
    .replace(/^\.$/, '')
}

/** Why an entry may not have this path, or undefined. */
export function pathProblem(path: string): string | undefined {
  if (path.startsWith('/')) return 'it is absolute'
  if (path.includes('\0')) return 'it contains a NUL byte'
  if (byteLength(path) > MAX_PATH_BYTES) return `it is longer than ${MAX_PATH_BYTES} bytes`
  for (const name of path.split('/')) {
    if (name === '..') return "it contains '..'"
    if (name === '' || name === '.') return "it has an empty or '.' path component"
    if (byteLength(name) > MAX_NAME_BYTES) return `a path component is longer than ${MAX_NAME_BYTES} bytes`
  }
  return undefined
}

/**
 * Why a symbolic link at `path` may not point to `target`, or undefined. Steps upwards may only be at the beginning of
 * the target. After a name that is a link itself, they would start somewhere else than the text says.
 */
export function targetProblem(path: string, target: string): string | undefined {
  if (target === '' || target.includes('\0') || byteLength(target) > MAX_PATH_BYTES)
    return 'its target is not a valid path'
  if (target.startsWith('/')) return `it points to an absolute path, ${shownName(target)}`
  const steps = target.split('/').filter((name) => name !== '' && name !== '.')
  const ups = steps.findIndex((name) => name !== '..')
  const first = ups < 0 ? steps.length : ups
  if (steps.slice(first).includes('..') || first > path.split('/').length - 1)
    return `it points outside, to ${shownName(target)}`
  return undefined
}

function byteLength(name: string): number {
  return name.isWellFormed() ? Buffer.byteLength(name) : bytesOf(name).length
}

/** Names with the same result are one name on a file system that ignores case or decomposes accents (macOS). */
function fold(path: string): string {
  return path.normalize('NFC').toLowerCase()
}

/** The folder that a path is in, or ''. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

/** The tree of an archive's entries, which are added one by one. */
export class ArchiveTree {
  readonly #types = new Map<string, EntryType>()
  /** For each folded name, whether it is a symbolic link. */
  readonly #folded = new Map<string, 'link' | 'other'>()

  /** Number of files, folders and links, including folders that are only part of paths. */
  get size(): number {
    return this.#types.size
  }

  /** Adds an entry, or returns why it may not be unpacked and changes nothing. */
  add(entry: ArchiveEntry): string | undefined {
    const problem = this.#problem(entry)
    if (problem !== undefined) return problem
    for (const parent of this.#newParents(entry.path)) this.#set(parent, 'folder')
    this.#set(entry.path, entry.type)
    return undefined
  }

  #problem({ path, type, target = '' }: ArchiveEntry): string | undefined {
    const wrong = pathProblem(path) ?? (type === 'link' ? targetProblem(path, target) : undefined)
    if (wrong !== undefined) return wrong
    for (const parent of this.#newParents(path)) {
      const above = this.#types.get(parent)
      if ((above !== undefined && above !== 'folder') || this.#folded.get(fold(parent)) === 'link')
        return `it is inside ${shownName(parent)}, which is not a directory`
    }
    const before = this.#types.get(path)
    if (before !== undefined)
      return before === 'folder' && type === 'folder' ? undefined : 'it appears twice in the archive'
    const alike = this.#folded.get(fold(path))
    if (alike !== undefined && (alike === 'link' || type === 'link'))
      return 'it only differs from another name in case or accents, and one of them is a link'
    if (type === 'hardLink' && this.#types.get(trimPath(target)) !== 'file')
      return `it is a hard link to ${shownName(target)}, which is not an earlier file of the archive`
    return undefined
  }

  /** The parents of a path from the top down, without those that are folders of the tree and so were checked before. */
  #newParents(path: string): string[] {
    const parents: string[] = []
    for (let at = parentOf(path); at !== '' && this.#types.get(at) !== 'folder'; at = parentOf(at)) parents.push(at)
    return parents.reverse()
  }

  #set(path: string, type: EntryType): void {
    this.#types.set(path, type)
    this.#folded.set(fold(path), type === 'link' ? 'link' : 'other')
  }
}

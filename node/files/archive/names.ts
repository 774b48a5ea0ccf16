/** Validates the paths and links in an archive. None may escape the destination folder, on Linux or macOS. */
import { bytesOf, shownName } from './byte-names.ts'
import { MAX_NAME_BYTES, MAX_PATH_BYTES } from './limits.ts'

/** `link` is a symbolic link, `hardLink` another name for a file that comes earlier in the archive. */
export type EntryType = 'file' | 'folder' | 'link' | 'hardLink'

/**
 * One entry of an archive. Names are encoded as in `byte-names.ts`. `path` has no leading `./` and no trailing `/`.
 * Only links have a `target`.
 */
export interface ArchiveEntry {
  type: EntryType
  path: string
  sizeBytes: number
  target?: string
  comment?: string
}

/** `./a/b/` becomes `a/b`, and the root ''. */
export function trimPath(path: string): string {
  return path
    .replace(/^(\.\/)+/, '')
    .replace(/\/+$/, '')
    .replace(/^\.$/, '')
}

/** Returns the reason why a path is invalid, or undefined if it is valid. */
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
 * Returns the reason why a symlink at `path` may not point to `target`, or undefined if it may. `..` is allowed only at
 * the start of the target: after a component that is itself a symlink, it would resolve differently than the text
 * suggests.
 */
export function targetProblem(path: string, target: string): string | undefined {
  if (target === '' || target.includes('\0') || byteLength(target) > MAX_PATH_BYTES)
    return 'its target is not a valid path'
  if (target.startsWith('/')) return `it points to an absolute path, ${shownName(target)}`
  const components = target.split('/').filter((name) => name !== '' && name !== '.')
  const firstNameIndex = components.findIndex((name) => name !== '..')
  const levelsUp = firstNameIndex < 0 ? components.length : firstNameIndex
  if (components.slice(levelsUp).includes('..') || levelsUp > path.split('/').length - 1)
    return `it points outside, to ${shownName(target)}`
  return undefined
}

function byteLength(name: string): number {
  return name.isWellFormed() ? Buffer.byteLength(name) : bytesOf(name).length
}

/** Normalizes a path to detect collisions on file systems that ignore case or decompose accents (macOS). */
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

  /** Number of files, folders and links, including implicit parent folders. */
  get size(): number {
    return this.#types.size
  }

  /** Adds an entry. If the entry is unsafe, returns the reason and leaves the tree unchanged. */
  add(entry: ArchiveEntry): string | undefined {
    const problem = this.#problem(entry)
    if (problem !== undefined) return problem
    for (const parent of this.#newParents(entry.path)) this.#set(parent, 'folder')
    this.#set(entry.path, entry.type)
    return undefined
  }

  #problem({ path, type, target = '' }: ArchiveEntry): string | undefined {
    const nameProblem = pathProblem(path) ?? (type === 'link' ? targetProblem(path, target) : undefined)
    if (nameProblem !== undefined) return nameProblem
    for (const parent of this.#newParents(path)) {
      const parentType = this.#types.get(parent)
      if ((parentType !== undefined && parentType !== 'folder') || this.#folded.get(fold(parent)) === 'link')
        return `it is inside ${shownName(parent)}, which is not a directory`
    }
    const existingType = this.#types.get(path)
    if (existingType !== undefined)
      return existingType === 'folder' && type === 'folder' ? undefined : 'it appears twice in the archive'
    const collidingType = this.#folded.get(fold(path))
    if (collidingType !== undefined && (collidingType === 'link' || type === 'link'))
      return 'it only differs from another name in case or accents, and one of them is a link'
    if (type === 'hardLink' && this.#types.get(trimPath(target)) !== 'file')
      return `it is a hard link to ${shownName(target)}, which is not an earlier file of the archive`
    return undefined
  }

  /**
   * The ancestors of a path, outermost first. Omits those already in the tree as folders, which were checked earlier.
   */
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

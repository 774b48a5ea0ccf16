/**
 * Lists a mounted directory, including the metadata that a dataset upload loses: links, empty directories and
 * executable bits.
 */
import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { targetProblem } from '../archive/names.ts'

/** Paths are relative to the mount. */
export interface MountTree {
  files: string[]
  /** The executables among `files`. */
  programs: string[]
  /** Directories that are empty or contain only links. */
  emptyFolders: string[]
  /** Links whose targets are in the mount. */
  links: Array<{ path: string; target: string }>
  /**
   * Links that point outside the mount. They are followed, so the other lists include their targets under the link's
   * path.
   */
  outwardLinks: string[]
}

/**
 * If `source` is a single file, its path is ''. An unreadable entry is listed as a file, so that the node reports the
 * error.
 */
export function readMountTree(source: string): MountTree {
  const tree: MountTree = { files: [], programs: [], emptyFolders: [], links: [], outwardLinks: [] }
  /**
   * @param linkRoot the directory that links must not leave
   * @param ancestors real paths of the enclosing directories
   */
  const add = (path: string, linkRoot: string, ancestors: readonly string[]): void => {
    const stats = tryOrUndefined(() => statSync(join(source, path)))
    if (stats?.isDirectory() !== true) {
      tree.files.push(path)
      if (stats !== undefined && (stats.mode & 0o100) !== 0) tree.programs.push(path)
      return
    }
    const realPath = realpathSync(join(source, path))
    if (ancestors.includes(realPath)) return
    const entries = tryOrUndefined(() => readdirSync(realPath, { withFileTypes: true }))
    if (entries === undefined) return void tree.files.push(path)
    const enclosing = [...ancestors, realPath]
    let isEmpty = true
    for (const entry of entries) {
      const child = posix.join(path, entry.name)
      const target = entry.isSymbolicLink() ? readlinkSync(join(realPath, entry.name)) : undefined
      if (target !== undefined && targetProblem(posix.relative(linkRoot, child), target) === undefined) {
        tree.links.push({ path: child, target })
        continue
      }
      isEmpty = false
      if (target !== undefined) tree.outwardLinks.push(child)
      add(child, target === undefined ? linkRoot : child, enclosing)
    }
    if (isEmpty && path !== '') tree.emptyFolders.push(path)
  }
  add('', '', [])
  return tree
}

function tryOrUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

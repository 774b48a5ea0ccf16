/** Lists a mounted directory, with what its upload as a dataset loses: links, empty directories and executable bits. */
import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { targetProblem } from '../archive/names.ts'

/** Paths are relative to the mount. */
export interface MountTree {
  files: string[]
  /** The executable ones among `files`. */
  programs: string[]
  /** Directories that have nothing but links, if anything. */
  emptyFolders: string[]
  /** Links whose targets are in the mount. */
  links: Array<{ path: string; target: string }>
  /** Links that lead out of the mount. The other lists have their targets under their names. */
  outwardLinks: string[]
}

/** The tree of a single file has the path ''. What cannot be read counts as a file, and the node reports it. */
export function readMountTree(source: string): MountTree {
  const tree: MountTree = { files: [], programs: [], emptyFolders: [], links: [], outwardLinks: [] }
  /** @param top the directory that links must not leave @param above real paths of the enclosing directories */
  const add = (path: string, top: string, above: readonly string[]): void => {
    const stats = attempt(() => statSync(join(source, path)))
    if (stats?.isDirectory() !== true) {
      tree.files.push(path)
      if (stats !== undefined && (stats.mode & 0o100) !== 0) tree.programs.push(path)
      return
    }
    const real = realpathSync(join(source, path))
    if (above.includes(real)) return
    const entries = attempt(() => readdirSync(real, { withFileTypes: true }))
    if (entries === undefined) return void tree.files.push(path)
    const enclosing = [...above, real]
    let isEmpty = true
    for (const entry of entries) {
      const child = posix.join(path, entry.name)
      const target = entry.isSymbolicLink() ? readlinkSync(join(real, entry.name)) : undefined
      if (target !== undefined && targetProblem(posix.relative(top, child), target) === undefined) {
        tree.links.push({ path: child, target })
        continue
      }
      isEmpty = false
      if (target !== undefined) tree.outwardLinks.push(child)
      add(child, target === undefined ? top : child, enclosing)
    }
    if (isEmpty && path !== '') tree.emptyFolders.push(path)
  }
  add('', '', [])
  return tree
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

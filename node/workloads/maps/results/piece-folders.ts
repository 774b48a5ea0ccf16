/**
 * The directories of a map's results. Many pieces may write into one, so they belong to none: they are created, and get
 * their times, once all files are in place.
 */
import { realpath, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { writeTree } from '../../../files/tree/writer.ts'
import { Journal } from '../../base/journal.ts'
import type { WrittenFolder } from '../workers/answers.ts'

/** The ID of a piece's result, and its directories. */
type Row = readonly [owner: string, folders: readonly WrittenFolder[]]

export class PieceFolders {
  readonly #journal: Journal
  readonly #root: string

  /**
   * @param dir the map's state directory
   * @param root the directory of the pieces' files
   */
  constructor(dir: string, root: string) {
    this.#journal = new Journal(join(dir, 'folders'))
    this.#root = root
  }

  add(rows: readonly Row[]): void {
    const filled = rows.filter(([, folders]) => folders.length > 0)
    if (filled.length > 0) this.#journal.append(JSON.stringify(filled))
  }

  /** Removes the empty directories of all other results, since a fresh run would not make them. */
  async retain(owners: ReadonlyArray<{ owner: string }>): Promise<void> {
    const retained = new Set(owners.map(({ owner }) => owner))
    const { true: kept = [], false: stale = [] } = Object.groupBy(this.#rows(), ([owner]) => `${retained.has(owner)}`)
    if (stale.length === 0) return
    for (const path of [...newestTimes(stale).keys()].sort().reverse())
      await rmdir(join(this.#root, path)).catch(() => {})
    await replaceFile(this.#journal.file, `${JSON.stringify(kept)}\n`)
  }

  async create(): Promise<void> {
    const times = newestTimes(this.#rows())
    if (times.size === 0) return
    await makeFolder(this.#root)
    const root = await realpath(this.#root)
    // Errors are no loss: a file of another piece may have taken the name.
    await writeTree([...times].map(([path, mtimeMs]) => ({ type: 'folder', path: join(root, path), mtimeMs })))
  }

  #rows(): Row[] {
    const rows: Row[][] = []
    this.#journal.replay('map', (line) => rows.push(JSON.parse(line) as Row[]))
    return rows.flat()
  }
}

function newestTimes(rows: readonly Row[]): Map<string, number> {
  const times = new Map<string, number>()
  for (const [, folders] of rows)
    for (const { path, mtimeMs } of folders) times.set(path, Math.max(mtimeMs, times.get(path) ?? 0))
  return times
}

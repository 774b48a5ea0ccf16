/** Lists a storage folder row by row, so that a long listing is never entirely in memory. */
import type { DiskStore } from './disk-store.ts'
import type { StorageEntry } from './entry.ts'

/** One row: a file or a folder. */
export interface StorageListingRow {
  /** The full key, without a trailing slash for a folder. */
  name: string
  type: 'file' | 'directory'
  /** Bytes; 0 for a folder. */
  size: number
  /** In epoch ms. 0 for a folder that was not created explicitly. */
  mtime: number
}

/**
 * Lists a folder (`''`, or a key that ends in `/`), recursively if `deep` is set. Rows are sorted by key, with a folder
 * before its contents. Entries deleted during the listing are skipped.
 */
export function* listFolder(
  store: Pick<DiskStore, 'below' | 'get'>,
  folder: string,
  deep: boolean
): Generator<StorageListingRow> {
  let previousKey = ''
  for (const key of store.below(folder)) {
    const entry = store.get(key)
    if (entry === undefined || key === folder) continue
    yield* rowsOf(folder, entry, deep, previousKey)
    previousKey = key
  }
}

/** The rows for one key: the folders that the previous key was not in, then the file itself. */
function* rowsOf(
  folder: string,
  { key, sizeBytes, at }: StorageEntry,
  deep: boolean,
  previousKey: string
): Generator<StorageListingRow> {
  for (let slash = key.indexOf('/', folder.length); slash >= 0; slash = key.indexOf('/', slash + 1)) {
    // A folder that was created explicitly sorts before everything in it.
    const mtime = slash === key.length - 1 ? at : 0
    if (!previousKey.startsWith(key.slice(0, slash + 1)))
      yield { name: key.slice(0, slash), type: 'directory', size: 0, mtime }
    if (!deep) return
  }
  if (!key.endsWith('/')) yield { name: key, type: 'file', size: sizeBytes, mtime: at }
}

/** What is known about the content of local files, so that they are not read again. Its keys in the store are `file PATH`. */
import { type Section, storedJson } from '../../core/store/database.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { SEARCH_VERSION, SecretSearch, type Secrets } from '../archive/secret-search.ts'
import { hashFile } from './in-place.ts'
import { type FileStamp, type FoundFile, isSettledStamp, sameStamp } from './scan.ts'

/** The store is read and written for this many files at a time. */
const BATCH_FILES = 1000
/** Digests are stored after this much reading, so that a restart does not lose them. */
const MAX_UNSAVED_BYTES = 64 * 2 ** 20

/** A hashed file. `digests` is the base64 text of 32 bytes for each chunk. */
interface HashedFile extends FileStamp {
  chunkBytes: number
  digests: string
  /** Whether the file had settled when it was read. If not, it may have changed without getting a new stamp. */
  isSettled?: boolean
  /** The `SEARCH_VERSION` of `secrets`. A file with another one is read again. */
  searchedWith?: string
  secrets?: Secrets | undefined
}

export type StampedFile = Pick<FoundFile, 'file' | 'stamp' | 'isLocal'>

export class FileRecords {
  readonly #section: Section
  readonly #now: () => number

  constructor(section: Section, now: () => number) {
    this.#section = section
    this.#now = now
  }

  /** The record of each file. Reads only those that are new, have changed, or had not settled. */
  async *hashed<File extends StampedFile>(
    files: readonly File[],
    chunkBytes: number
  ): AsyncGenerator<{ found: File; record: HashedFile; wasRead: boolean }> {
    const unsaved: Array<{ type: 'put'; key: string; value: Buffer }> = []
    let unsavedBytes = 0
    try {
      for await (const { found, record: known } of this.stored(files, chunkBytes)) {
        if (known?.isSettled === true && known.searchedWith === SEARCH_VERSION) {
          yield { found, record: known, wasRead: false }
          continue
        }
        const record = await readRecord(found, chunkBytes, this.#now())
        unsaved.push({ type: 'put', key: `file ${found.file}`, value: Buffer.from(JSON.stringify(record)) })
        unsavedBytes += record.sizeBytes
        if (unsaved.length === BATCH_FILES || unsavedBytes >= MAX_UNSAVED_BYTES) {
          await this.#section.batch(unsaved.splice(0))
          unsavedBytes = 0
        }
        yield { found, record, wasRead: true }
      }
    } finally {
      await this.#section.batch(unsaved)
    }
  }

  /** The stored record of each file, unless its stamp has changed. */
  async *stored<File extends StampedFile>(
    files: readonly File[],
    chunkBytes: number
  ): AsyncGenerator<{ found: File; record: HashedFile | undefined }> {
    for (let start = 0; start < files.length; start += BATCH_FILES) {
      const batch = files.slice(start, start + BATCH_FILES)
      const stored = await this.#section.getMany(batch.map(({ file }) => `file ${file}`))
      for (const [at, found] of batch.entries()) yield { found, record: currentRecord(stored[at], found, chunkBytes) }
    }
  }

  /** Like `stored`, for one file. */
  async get(found: StampedFile, chunkBytes: number): Promise<HashedFile | undefined> {
    return currentRecord(await this.#section.get(`file ${found.file}`), found, chunkBytes)
  }

  async forget(files: readonly string[]): Promise<void> {
    await this.#section.batch(files.map((file) => ({ type: 'del' as const, key: `file ${file}` })))
  }

  /** The files at or below a path that have a record. */
  async filesBelow(root: string, isWanted: (file: string) => boolean): Promise<string[]> {
    const keys = await this.#section.keys({ gte: `file ${root}`, lt: `file ${root}0` }).all()
    return keys.map((key) => key.slice('file '.length)).filter((file) => isWanted(file) && isWithin(file, root))
  }
}

/** A stored record, unless its file has changed. */
function currentRecord(
  stored: Uint8Array | undefined,
  { stamp }: StampedFile,
  chunkBytes: number
): HashedFile | undefined {
  const record = stored && storedJson<HashedFile>(stored)
  return record && sameStamp(record, stamp) && record.chunkBytes === chunkBytes ? record : undefined
}

/**
 * Hashes a file, and searches it for secrets.
 * @param nowAt a time before the file is read
 */
async function readRecord(found: StampedFile, chunkBytes: number, nowAt: number): Promise<HashedFile> {
  const search = new SecretSearch()
  const digests = Buffer.from(await hashFile(found, chunkBytes, (chunk) => search.add(chunk))).toString('base64')
  const isSettled = isSettledStamp(found.stamp, nowAt)
  return { ...found.stamp, chunkBytes, digests, isSettled, searchedWith: SEARCH_VERSION, secrets: search.secrets }
}

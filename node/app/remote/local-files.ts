/**
 * Reads the files of an upload. Each is read twice, to hash it and to send it, and programs may write to it in between.
 */
import { createHash } from 'node:crypto'
import { constants, createReadStream } from 'node:fs'
import { lstat, mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { bytesOf, shownName } from '../../files/archive/byte-names.ts'
import { deletedFileMessage, isGone, unreadableFileError } from '../../files/archive/select.ts'
import { ChangedError, changeWarning, readChunk } from '../../files/archive/write-tar.ts'
import { entryAt } from './entries.ts'
import type { Entry, FileEntry } from './wire.ts'

const CHUNK_BYTES = 1 << 20

/** Rejects with ERR_USAGE if the content does not have the entry's digest. */
export type SendFile = (entry: FileEntry, content: Readable) => Promise<unknown>

export class LocalFiles {
  readonly #files = new Map<string, FileEntry>()
  readonly #data = new Set<string>()
  readonly #notes: Set<string>
  readonly #signal: AbortSignal | undefined

  constructor(notes: Set<string>, signal?: AbortSignal) {
    this.#notes = notes
    this.#signal = signal
  }

  /**
   * Undefined if the path has been deleted.
   * @param isData follows links, and fails the upload if the file changes
   */
  async describe(path: string, isData: boolean): Promise<Entry | undefined> {
    if (isData) this.#data.add(path)
    try {
      const entry = await entryAt(path, isData)
      if (entry.type !== 'file') return { ...entry, mtimeMs: (await lstat(bytesOf(path))).mtimeMs }
      return this.#files.get(path) ?? (await this.#hash(path))
    } catch (error) {
      if (isData || this.#signal?.aborted) throw error
      if (!isGone(error)) throw unreadableFileError('', path, error)
      return this.#drop(path)
    }
  }

  /** The entries with each file as it was sent. */
  asSent(entries: readonly Entry[]): Entry[] {
    return entries.flatMap<Entry>((entry) => (entry.type === 'file' ? (this.#files.get(entry.path) ?? []) : entry))
  }

  /** Sends the part of a file that was hashed, since a log only grows. A rewritten file is sent from a copy. */
  async send(entry: FileEntry, sendFile: SendFile): Promise<void> {
    const { path, sizeBytes } = entry
    const isData = this.#data.has(path)
    const end = isData ? Infinity : sizeBytes - 1
    try {
      await sendFile(
        entry,
        end < 0 ? Readable.from([]) : createReadStream(bytesOf(path), { end, signal: this.#signal })
      )
    } catch (error) {
      if (isData || !(isGone(error) || (error as { code?: string }).code === 'ERR_USAGE')) throw error
      await this.#sendCopy(path, sendFile)
    }
  }

  async #sendCopy(path: string, sendFile: SendFile): Promise<void> {
    const folder = await mkdtemp(join(tmpdir(), 'swarm-on-'))
    const copy = join(folder, 'copy')
    try {
      await sendFile(await this.#hash(path, copy), createReadStream(copy, { signal: this.#signal }))
    } catch (error) {
      if (!isGone(error)) throw error
      this.#drop(path)
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  }

  /** Hashes as many bytes as the file has when it is opened, and writes them to `copy`. */
  async #hash(path: string, copy?: string): Promise<FileEntry> {
    const noFollow = this.#data.has(path) ? 0 : constants.O_NOFOLLOW
    await using file = await open(bytesOf(path), constants.O_RDONLY | constants.O_NONBLOCK | noFollow)
    const info = await file.stat()
    if (!info.isFile()) throw new ChangedError(path)
    await using target = copy === undefined ? undefined : await open(copy, 'w')
    const digest = createHash('sha256')
    let sizeBytes = 0
    while (sizeBytes < info.size) {
      this.#signal?.throwIfAborted()
      const chunk = await readChunk(file, Math.min(info.size - sizeBytes, CHUNK_BYTES))
      if (chunk.length === 0) break
      digest.update(chunk)
      await target?.appendFile(chunk)
      sizeBytes += chunk.length
    }
    const change = changeWarning(info, sizeBytes, await file.stat())
    if (change !== '') this.#notes.add(`${shownName(path)}: ${change}`)
    const { mode, mtimeMs } = info
    const entry: FileEntry = {
      type: 'file',
      path,
      sizeBytes,
      mode: mode & 0o777,
      mtimeMs,
      sha256: digest.digest('hex')
    }
    this.#files.set(path, entry)
    return entry
  }

  #drop(path: string): undefined {
    this.#files.delete(path)
    this.#notes.add(deletedFileMessage(path))
  }
}

/**
 * Reads the files of an upload. Each is read twice, to hash it and to send it, and programs may write to it in between.
 */
import { createHash } from 'node:crypto'
import {
  appendFileSync,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  type Stats,
  statSync,
  writeFileSync
} from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { addAbortSignal, type Readable } from 'node:stream'
import { pacer } from '../../core/disk/file-calls.ts'
import { bytesOf, shownName } from '../../files/archive/byte-names.ts'
import { deletedFileMessage, isGone, unreadableFileError } from '../../files/archive/select.ts'
import { ChangedError, changeWarning } from '../../files/archive/write-tar.ts'
import { UsageError } from '../command/errors.ts'
import { entryOf } from './entries.ts'
import { type FileToSend, joinFiles } from './joined-files.ts'
import type { KnownDigests } from './known-digests.ts'
import type { Entry, FileEntry } from './wire.ts'

const CHUNK_BYTES = 1 << 20

/** Sends joined files, with their entries as the header. Resolves with those whose content had another digest. */
export type SendFiles = (content: Readable) => Promise<FileEntry[]>

export interface ReadOptions {
  digests?: KnownDigests | undefined
  signal?: AbortSignal | undefined
}

export class LocalFiles {
  readonly #files = new Map<string, FileEntry>()
  readonly #data = new Set<string>()
  readonly #notes: Set<string>
  readonly #options: ReadOptions
  readonly #buffer = Buffer.allocUnsafe(CHUNK_BYTES)
  readonly #pause = pacer()

  constructor(notes: Set<string>, options: ReadOptions) {
    this.#notes = notes
    this.#options = options
  }

  /**
   * Undefined if the path has been deleted.
   * @param isData follows links, and fails the upload if the file changes
   */
  async describe(path: string, isData: boolean): Promise<Entry | undefined> {
    if (isData) this.#data.add(path)
    await this.#pause()
    this.#options.signal?.throwIfAborted()
    try {
      const info = (isData ? statSync : lstatSync)(bytesOf(path))
      const entry = entryOf(path, info)
      if (entry.type !== 'file') return { ...entry, mtimeMs: lstatSync(bytesOf(path)).mtimeMs }
      const sha256 = this.#options.digests?.get(info)
      return this.#files.get(path) ?? (sha256 === undefined ? await this.#hash(path) : this.#add(path, info, sha256))
    } catch (error) {
      if (isData || this.#options.signal?.aborted) throw error
      if (!isGone(error)) throw unreadableFileError('', path, error)
      return this.#drop(path)
    }
  }

  /** The entries with each file as it was sent. */
  asSent(entries: readonly Entry[]): Entry[] {
    return entries.flatMap<Entry>((entry) => (entry.type === 'file' ? (this.#files.get(entry.path) ?? []) : entry))
  }

  /** Sends the part of a file that was hashed, since a log only grows. A rewritten file is sent from a copy. */
  async send(entries: readonly FileEntry[], sendFiles: SendFiles): Promise<void> {
    await this.#options.digests?.save()
    // One more byte shows that data has grown.
    const files = entries.map(({ path, sizeBytes }) => ({ path, maxBytes: sizeBytes + (this.#data.has(path) ? 1 : 0) }))
    const changed = await this.#sendJoined(entries, files, sendFiles)
    if (changed.length > 0) await this.#options.digests?.clear()
    // The host may name only files that were sent.
    const changedPaths = new Set(changed.map(({ path }) => path))
    const paths = entries.map(({ path }) => path).filter((path) => changedPaths.has(path))
    const changedData = paths.find((path) => this.#data.has(path))
    if (changedData !== undefined) throw changedError(changedData)
    for (const path of paths) await this.#sendCopy(path, sendFiles)
  }

  async #sendJoined(entries: readonly FileEntry[], files: FileToSend[], sendFiles: SendFiles): Promise<FileEntry[]> {
    if (entries.length === 0) return []
    const content = joinFiles(files, entries)
    const { signal } = this.#options
    try {
      return await sendFiles(signal === undefined ? content : addAbortSignal(signal, content))
    } finally {
      content.destroy()
    }
  }

  async #sendCopy(path: string, sendFiles: SendFiles): Promise<void> {
    const folder = await mkdtemp(join(tmpdir(), 'swarm-on-'))
    const copy = join(folder, 'copy')
    try {
      writeFileSync(copy, '')
      const entry = await this.#hash(path, (chunk) => appendFileSync(copy, chunk))
      const changed = await this.#sendJoined([entry], [{ path: copy, maxBytes: entry.sizeBytes }], sendFiles)
      if (changed.length > 0) throw changedError(path)
    } catch (error) {
      if (!isGone(error)) throw error
      this.#drop(path)
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  }

  /** Hashes as many bytes as the file has when it is opened. */
  async #hash(path: string, onChunk?: (chunk: Buffer) => void): Promise<FileEntry> {
    const noFollow = this.#data.has(path) ? 0 : constants.O_NOFOLLOW
    const fd = openSync(bytesOf(path), constants.O_RDONLY | constants.O_NONBLOCK | noFollow)
    try {
      const info = fstatSync(fd)
      if (!info.isFile()) throw new ChangedError(path)
      const digest = createHash('sha256')
      let sizeBytes = 0
      while (sizeBytes < info.size) {
        await this.#pause()
        this.#options.signal?.throwIfAborted()
        const length = readSync(fd, this.#buffer, 0, Math.min(info.size - sizeBytes, CHUNK_BYTES), sizeBytes)
        if (length === 0) break
        const chunk = this.#buffer.subarray(0, length)
        digest.update(chunk)
        onChunk?.(chunk)
        sizeBytes += length
      }
      const sha256 = digest.digest('hex')
      const change = changeWarning(info, sizeBytes, fstatSync(fd))
      if (change !== '') this.#notes.add(`${shownName(path)}: ${change}`)
      // A file that has changed meanwhile never has this stamp again.
      this.#options.digests?.add(path, info, sha256)
      return this.#add(path, { mode: info.mode, mtimeMs: info.mtimeMs, size: sizeBytes }, sha256)
    } finally {
      closeSync(fd)
    }
  }

  #add(path: string, { size, mode, mtimeMs }: Pick<Stats, 'size' | 'mode' | 'mtimeMs'>, sha256: string): FileEntry {
    const entry: FileEntry = { type: 'file', path, sizeBytes: size, mode: mode & 0o777, mtimeMs, sha256 }
    this.#files.set(path, entry)
    return entry
  }

  #drop(path: string): undefined {
    this.#files.delete(path)
    this.#notes.add(deletedFileMessage(path))
  }
}

function changedError(path: string): UsageError {
  return new UsageError(`${path} changed while it was uploaded`, 'run the command again')
}

/**
 * The on-disk copy of a job's storage, the file store where its program saves checkpoints. It has objects addressed by
 * SHA-256, and an index that maps the program's keys to them. The index is a journal, and a change is committed once
 * its line is synced, so a crash never leaves a partial object. Keys are never used as host paths. An entry whose
 * object is not on this disk stays in the index and is reported as missing.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { JobApiRefusal } from '../job-api/route.ts'
import { keysOf, type StorageEntry, type StorageOp, type StorageVersion } from './entry.ts'
import { checkDiskHeadroom, storageClosed, writeBody } from './object-writer.ts'
import { IndexFile } from './index-file.ts'
import { Queue } from '../../core/queues.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** Maximum entries per storage. A checkpoint of a sharded model has a few hundred files. */
export const MAX_ENTRIES = 20_000

/** A received object, which is pinned until an entry refers to it. */
export interface ReceivedObject {
  sha256: string
  sizeBytes: number
  /** Unpins the object. It is deleted unless an entry refers to it by now. Idempotent. */
  release: () => Promise<void>
}

/** The size and digest that the sender declares in advance. */
export interface ExpectedObject {
  /** This much space is reserved before the first byte is read. */
  sizeBytes?: number | undefined
  /** Digest that the bytes must have. */
  sha256?: string | undefined
}

interface ObjectRef {
  /** The reference count: entries plus pinned `ReceivedObject`s. */
  count: number
  sizeBytes: number
  /** Whether the bytes are on this disk. */
  isOnDisk: boolean
}

/** Only one process may have a folder open. Calls of `apply` and `reset` run one after the other. */
export class DiskStore {
  readonly #dir: string
  readonly #entries = new Map<string, StorageEntry>()
  readonly #refs = new Map<string, ObjectRef>()
  readonly #index: IndexFile
  readonly #closing = new AbortController()
  /** Work that `close` waits for. */
  readonly #pending = new Set<Promise<unknown>>()
  #version: StorageVersion = { attempt: 0, seq: 0 }
  #bytes = 0
  #refusal = storageClosed
  /** Space reserved for uploads in progress. */
  #reservedBytes = 0
  readonly #changeQueue = new Queue()
  /** Serializes moves and deletions of objects, so that a deletion cannot race with a new upload of the same object. */
  readonly #fileQueue = new Queue()

  private constructor(dir: string) {
    this.#dir = dir
    this.#index = new IndexFile(dir)
  }

  /**
   * Opens the storage in a folder, or creates an empty one. A half-written last line is dropped: its change was never
   * confirmed.
   */
  static async open(dir: string): Promise<DiskStore> {
    const store = new DiskStore(dir)
    await makeFolder(join(dir, 'objects'), 0o700)
    await rm(join(dir, 'tmp'), { recursive: true, force: true })
    await mkdir(join(dir, 'tmp'), { mode: 0o700 })
    await store.#load()
    return store
  }

  get version(): StorageVersion {
    return this.#version
  }

  /** Bytes of all objects. Missing ones count too, so that there is space when they arrive. */
  get bytes(): number {
    return this.#bytes
  }

  entries(): StorageEntry[] {
    return [...this.#entries.values()]
  }

  get(key: string): StorageEntry | undefined {
    return this.#entries.get(key)
  }

  /** Sorted keys that begin with `prefix`. */
  below(prefix: string): string[] {
    return [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).sort()
  }

  hasBelow(prefix: string): boolean {
    return [...this.#entries.keys()].some((key) => key.startsWith(prefix))
  }

  /** Whether the bytes of an object are on this disk. */
  has(sha256: string): boolean {
    return this.#refs.get(sha256)?.isOnDisk ?? false
  }

  /** Entries whose bytes are not on this disk. */
  missing(): StorageEntry[] {
    return this.entries().filter(({ sha256 }) => sha256 !== '' && !this.has(sha256))
  }

  /** The path of an object's file. */
  path(sha256: string): string {
    if (!/^[0-9a-f]{64}$/.test(sha256)) throw new Error('an object is named by 64 hex digits')
    return join(this.#dir, 'objects', sha256)
  }

  /**
   * Writes an object to the disk. Rejects with `JobApiRefusal`: 507 if the storage and everything that is arriving would
   * exceed `maxBytes`, 400 if the body ends early or does not match `sha256`, 503 if the storage is closed.
   */
  receive(body: Readable, maxBytes: number, { sizeBytes = 0, sha256 }: ExpectedObject = {}): Promise<ReceivedObject> {
    // The space of a missing object is already counted in `bytes`.
    const ref = sha256 === undefined ? undefined : this.#refs.get(sha256)
    const limitBytes = maxBytes + (ref?.isOnDisk === false ? ref.sizeBytes : 0)
    let ownReservedBytes = 0
    const reserve = (bytes: number): void => {
      const availableBytes = Math.max(0, limitBytes - this.#bytes - this.#reservedBytes) + ownReservedBytes
      if (bytes > availableBytes)
        throw new JobApiRefusal(
          507,
          `the storage is full: ${availableBytes} bytes are left; delete old checkpoints first`
        )
      this.#reservedBytes += Math.max(0, bytes - ownReservedBytes)
      ownReservedBytes = Math.max(ownReservedBytes, bytes)
    }
    return this.#track(async () => {
      try {
        reserve(sizeBytes)
        return await this.#receive(body, reserve, sha256)
      } finally {
        this.#reservedBytes -= ownReservedBytes
      }
    })
  }

  /** Rejects if an object of this size would leave too little disk space for programs. See `object-writer.ts`. */
  async spareDisk(sizeBytes = 0): Promise<void> {
    await checkDiskHeadroom(this.#dir, sizeBytes)
  }

  /** Journals one change, which increments the version. */
  apply(op: StorageOp): Promise<void> {
    return this.#enqueue(async () => {
      const version = { ...this.#version, seq: this.#version.seq + 1 }
      await this.#index.append(version, op)
      this.#version = version
      await this.#releaseRefs(this.#applyInMemory(op))
      // The change is already committed. If compaction fails on a full disk, the old journal stays.
      if (this.#index.needsCompaction(this.#entries.size))
        await this.#index.rewrite(version, this.entries()).catch(() => {})
    })
  }

  /**
   * Replaces the whole index, with another node's copy or to start a new attempt. Objects that are not on this disk
   * count as missing.
   */
  reset(version: StorageVersion, entries: readonly StorageEntry[]): Promise<void> {
    return this.#enqueue(async () => {
      await this.#index.rewrite(version, entries)
      this.#version = version
      const newKeys = new Set(entries.map(({ key }) => key))
      const unreferenced = entries.flatMap((entry) => this.#put(entry))
      for (const key of [...this.#entries.keys()]) if (!newKeys.has(key)) unreferenced.push(...this.#drop(key))
      await this.#releaseRefs(unreferenced)
    })
  }

  /** Waits for started changes, aborts uploads in progress, and rejects all further calls. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.allSettled(this.#pending)
    await this.#fileQueue.idle()
  }

  /** Closes a store that is about to be deleted from a full disk. */
  async giveWay(): Promise<void> {
    this.#refusal = () => new JobApiRefusal(507, 'the disk of this provider was full, so it takes no more backups')
    await this.close()
  }

  #track<T>(work: () => Promise<T>): Promise<T> {
    if (this.#closing.signal.aborted) return Promise.reject(this.#refusal())
    const running = work()
    this.#pending.add(running)
    const onEnd = (): void => void this.#pending.delete(running)
    running.then(onEnd, onEnd)
    return running
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    return this.#track(() => this.#changeQueue.run(work))
  }

  async #receive(body: Readable, reserve: (bytes: number) => void, sha256?: string): Promise<ReceivedObject> {
    const file = join(this.#dir, 'tmp', randomBytes(8).toString('hex'))
    try {
      const written = await writeBody(body, file, reserve, this.#closing.signal)
      if (sha256 !== undefined && written.sha256 !== sha256)
        throw new JobApiRefusal(400, `these bytes are not ${sha256}`)
      return await this.#fileQueue.run(async () => {
        if (!this.has(written.sha256)) await moveIntoPlace(file, this.path(written.sha256))
        return this.#pinObject(written)
      })
    } finally {
      await rm(file, { force: true })
    }
  }

  #pinObject({ sha256, sizeBytes }: { sha256: string; sizeBytes: number }): ReceivedObject {
    this.#addRef(sha256, sizeBytes).isOnDisk = true
    let isPinned = true
    const release = async (): Promise<void> => {
      if (!isPinned) return
      isPinned = false
      await this.#releaseRef(sha256)
    }
    return { sha256, sizeBytes, release }
  }

  #addRef(sha256: string, sizeBytes: number): ObjectRef {
    const ref = this.#refs.get(sha256) ?? { count: 0, sizeBytes, isOnDisk: false }
    if (ref.count === 0) {
      this.#refs.set(sha256, ref)
      this.#bytes += sizeBytes
    }
    ref.count += 1
    return ref
  }

  async #releaseRef(sha256: string): Promise<void> {
    const ref = this.#refs.get(sha256)
    if (ref === undefined) return
    ref.count -= 1
    if (ref.count > 0) return
    this.#refs.delete(sha256)
    this.#bytes -= ref.sizeBytes
    // A file that is not deleted here, for example because the storage is closed, is deleted when it is opened again.
    await this.#fileQueue
      .run(async () => {
        if (!this.has(sha256) && !this.#closing.signal.aborted) await rm(this.path(sha256), { force: true })
      })
      .catch(() => {})
  }

  /**
   * Applies a change to the in-memory entries, synchronously. Returns the digests of the objects that lost a reference.
   */
  #applyInMemory(op: StorageOp): string[] {
    if (op.op === 'put') return this.#put(op.entry)
    return keysOf(op, this.#entries.keys()).flatMap((key) => this.#drop(key))
  }

  #put(entry: StorageEntry): string[] {
    const previous = this.#entries.get(entry.key)
    if (entry.sha256 !== '') this.#addRef(entry.sha256, entry.sizeBytes)
    this.#entries.set(entry.key, entry)
    return previous === undefined ? [] : [previous.sha256]
  }

  #drop(key: string): string[] {
    const entry = this.#entries.get(key)
    if (entry === undefined) return []
    this.#entries.delete(key)
    return [entry.sha256]
  }

  async #releaseRefs(objects: readonly string[]): Promise<void> {
    for (const sha256 of objects) await this.#releaseRef(sha256)
  }

  async #load(): Promise<void> {
    const { version, entries } = await this.#index.read()
    const objects = new Set(await readdir(join(this.#dir, 'objects')))
    this.#version = version
    for (const entry of entries.values()) this.#put(entry)
    for (const [sha256, ref] of this.#refs) ref.isOnDisk = objects.has(sha256)
    for (const name of objects) if (!this.has(name)) await rm(join(this.#dir, 'objects', name), { force: true })
    await this.#index.rewrite(version, this.entries())
  }
}

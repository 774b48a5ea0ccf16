/**
 * One run's storage on this disk: objects named by their SHA-256 digest, and an index of the program's names for them.
 * The index is a journal, and a change counts once its line is synced. A crash at any moment therefore leaves an object
 * whole or not at all. The program's names never become paths of the host. An entry whose object is not on this disk
 * stays in the index and is reported as missing.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { JobApiRefusal } from '../job-api/route.ts'
import { keysOf, type StorageEntry, type StorageOp, type StorageVersion } from './entry.ts'
import { spareDisk, storageClosed, writeBody } from './object-writer.ts'
import { IndexFile } from './index-file.ts'
import { Queue } from '../../core/queues.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** Most entries in one storage. A checkpoint of a sharded model has some hundreds of files. */
export const MAX_ENTRIES = 20_000

/** An object that has arrived and is held until an entry names it. */
export interface ReceivedObject {
  sha256: string
  sizeBytes: number
  /** Lets go of the object; it is deleted unless an entry names it by now. Idempotent. */
  release: () => Promise<void>
}

/** What the sender says of an object before its bytes arrive. */
export interface ExpectedObject {
  /** This much space is reserved before the first byte is read. */
  sizeBytes?: number | undefined
  /** Digest that the bytes must have. */
  sha256?: string | undefined
}

interface ObjectUse {
  /** Number of entries and of held objects that need these bytes. */
  count: number
  sizeBytes: number
  /** Whether the bytes are on this disk. */
  isHere: boolean
}

/** Only one process may have a folder open. Calls of `apply` and `reset` run one after the other. */
export class DiskStore {
  readonly #dir: string
  readonly #entries = new Map<string, StorageEntry>()
  readonly #uses = new Map<string, ObjectUse>()
  readonly #index: IndexFile
  readonly #closing = new AbortController()
  /** Work that `close` waits for. */
  readonly #pending = new Set<Promise<unknown>>()
  #version: StorageVersion = { attempt: 0, seq: 0 }
  #bytes = 0
  /** Space that is reserved for objects that are arriving. */
  #comingBytes = 0
  readonly #changes = new Queue()
  /** Moves and deletions of objects, so that an object that arrives again is not deleted at that moment. */
  readonly #moves = new Queue()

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
    return this.#uses.get(sha256)?.isHere ?? false
  }

  /** Entries whose bytes are not on this disk. */
  missing(): StorageEntry[] {
    return this.entries().filter(({ sha256 }) => sha256 !== '' && !this.has(sha256))
  }

  /** File of an object. */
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
    const use = sha256 === undefined ? undefined : this.#uses.get(sha256)
    const limitBytes = maxBytes + (use?.isHere === false ? use.sizeBytes : 0)
    let mine = 0
    const claim = (bytes: number): void => {
      const leftBytes = Math.max(0, limitBytes - this.#bytes - this.#comingBytes) + mine
      if (bytes > leftBytes)
        throw new JobApiRefusal(507, `the storage is full: ${leftBytes} bytes are left; delete old checkpoints first`)
      this.#comingBytes += Math.max(0, bytes - mine)
      mine = Math.max(mine, bytes)
    }
    return this.#during(async () => {
      try {
        claim(sizeBytes)
        return await this.#receive(body, claim, sha256)
      } finally {
        this.#comingBytes -= mine
      }
    })
  }

  /** See `spareDisk`. */
  async spareDisk(sizeBytes = 0): Promise<void> {
    await spareDisk(this.#dir, sizeBytes)
  }

  /** Journals one change, which makes it the next version. */
  apply(op: StorageOp): Promise<void> {
    return this.#next(async () => {
      const version = { ...this.#version, seq: this.#version.seq + 1 }
      await this.#index.append(version, op)
      this.#version = version
      await this.#free(this.#change(op))
      // The change counts already. If the disk has no room for a new index, the old one stays.
      if (this.#index.isWasteful(this.#entries.size)) await this.#index.rewrite(version, this.entries()).catch(() => {})
    })
  }

  /**
   * Replaces the whole index, by that of another holder or with the number of a new attempt. Objects that are not on
   * this disk are missing from then on.
   */
  reset(version: StorageVersion, entries: readonly StorageEntry[]): Promise<void> {
    return this.#next(async () => {
      await this.#index.rewrite(version, entries)
      this.#version = version
      const kept = new Set(entries.map(({ key }) => key))
      const gone = entries.flatMap((entry) => this.#put(entry))
      for (const key of [...this.#entries.keys()]) if (!kept.has(key)) gone.push(...this.#drop(key))
      await this.#free(gone)
    })
  }

  /** Waits for changes that have begun, breaks off what is arriving, and refuses everything after that. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.allSettled(this.#pending)
    await this.#moves.idle()
    await this.#index.close()
  }

  #during<T>(work: () => Promise<T>): Promise<T> {
    if (this.#closing.signal.aborted) return Promise.reject(storageClosed())
    const running = work()
    this.#pending.add(running)
    const onEnd = (): void => void this.#pending.delete(running)
    running.then(onEnd, onEnd)
    return running
  }

  #next<T>(work: () => Promise<T>): Promise<T> {
    return this.#during(() => this.#changes.run(work))
  }

  async #receive(body: Readable, claim: (bytes: number) => void, sha256?: string): Promise<ReceivedObject> {
    const file = join(this.#dir, 'tmp', randomBytes(8).toString('hex'))
    try {
      const written = await writeBody(body, file, claim, this.#closing.signal)
      if (sha256 !== undefined && written.sha256 !== sha256)
        throw new JobApiRefusal(400, `these bytes are not ${sha256}`)
      return await this.#moves.run(async () => {
        if (!this.has(written.sha256)) await moveIntoPlace(file, this.path(written.sha256))
        return this.#hold(written)
      })
    } finally {
      await rm(file, { force: true })
    }
  }

  #hold({ sha256, sizeBytes }: { sha256: string; sizeBytes: number }): ReceivedObject {
    this.#use(sha256, sizeBytes).isHere = true
    let held = true
    const release = async (): Promise<void> => {
      if (held) await this.#unuse(sha256)
      held = false
    }
    return { sha256, sizeBytes, release }
  }

  #use(sha256: string, sizeBytes: number): ObjectUse {
    const use = this.#uses.get(sha256) ?? { count: 0, sizeBytes, isHere: false }
    if (use.count === 0) {
      this.#uses.set(sha256, use)
      this.#bytes += sizeBytes
    }
    use.count += 1
    return use
  }

  async #unuse(sha256: string): Promise<void> {
    const use = this.#uses.get(sha256)
    if (use === undefined) return
    use.count -= 1
    if (use.count > 0) return
    this.#uses.delete(sha256)
    this.#bytes -= use.sizeBytes
    // A file that is not deleted here, for example because the storage is closed, is deleted when it is opened again.
    await this.#moves
      .run(async () => {
        if (!this.has(sha256) && !this.#closing.signal.aborted) await rm(this.path(sha256), { force: true })
      })
      .catch(() => {})
  }

  /** Changes the entries in memory, synchronously. Returns the objects that have one use less. */
  #change(op: StorageOp): string[] {
    if (op.op === 'put') return this.#put(op.entry)
    return keysOf(op, this.#entries.keys()).flatMap((key) => this.#drop(key))
  }

  #put(entry: StorageEntry): string[] {
    const before = this.#entries.get(entry.key)
    if (entry.sha256 !== '') this.#use(entry.sha256, entry.sizeBytes)
    this.#entries.set(entry.key, entry)
    return before === undefined ? [] : [before.sha256]
  }

  #drop(key: string): string[] {
    const entry = this.#entries.get(key)
    if (entry === undefined) return []
    this.#entries.delete(key)
    return [entry.sha256]
  }

  async #free(objects: readonly string[]): Promise<void> {
    for (const sha256 of objects) await this.#unuse(sha256)
  }

  async #load(): Promise<void> {
    const { version, entries } = await this.#index.read()
    const objects = new Set(await readdir(join(this.#dir, 'objects')))
    this.#version = version
    for (const entry of entries.values()) this.#put(entry)
    for (const [sha256, use] of this.#uses) use.isHere = objects.has(sha256)
    for (const name of objects) if (!this.has(name)) await rm(join(this.#dir, 'objects', name), { force: true })
    await this.#index.rewrite(version, this.entries())
  }
}

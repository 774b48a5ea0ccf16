/**
 * The folder of one dataset in a job's sandbox, `$SWARM_DATA/NAME`. It appears with all file names and sizes. The files
 * are hard links into the node's cache and are filled while the job runs. The gate (`FileGate`) blocks a program that
 * opens a file until it is complete. Without a gate, the folder appears only once all files are complete.
 */
import { rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { isLinkUnsupported } from '../../core/disk/hard-link.ts'
import type { FileGate } from '../../machine/privileged/mounts/gate.ts'
import { COMPLETE_MARK } from './scan.ts'
import { createTree } from './set-tree.ts'

/** About what it costs to create a file before its content, hold it at the gate, and release it. */
const GATE_MS_PER_FILE = 0.5
/** How long a download has to get up to speed. */
const MAX_HEAD_START_MS = 1000
const POLL_MS = 5
/** A smaller tree is built again in a few milliseconds. */
const MIN_KEPT_FILES = 200
/** The cache charges for files alone, with enough to spare for this share of directories and links. */
const MAX_KEPT_FOLDER_SHARE = 0.25

export interface SetFolderOptions {
  /** Host path of the folder. */
  folder: string
  /** Host folder on the same disk, in which the files are created before it is renamed to `folder`. */
  staging: string
  /** Resolves with the gate, or with undefined if none is available. */
  gate: () => Promise<FileGate | undefined>
  /** Stops the creation of the folder. */
  signal: AbortSignal
  /** Monotonic clock, for tests. */
  monoMs?: () => number
}

/** Builds the folder and tracks which of its files are complete. Call `show` once. */
export class SetFolder {
  readonly #options: SetFolderOptions
  /** The indices of the complete files. */
  readonly #completeFiles = new Set<number>()
  readonly #waiters = new Map<number, PromiseWithResolvers<void>>()
  /** Unblocks a file. Undefined until the folder exists. */
  #release: ((file: number) => void) | undefined
  #isWorthKeeping = false

  constructor(options: SetFolderOptions) {
    this.#options = options
  }

  /**
   * Creates the folder with all its files. `blob.sealed` is the manifest that lists them.
   * @param allFilesComplete resolves once all files are complete
   */
  async show(blob: CachedBlob, allFilesComplete: Promise<void>): Promise<void> {
    const { folder, staging, signal } = this.#options
    this.#isWorthKeeping = await blob.takeTree(folder)
    if (this.#isWorthKeeping) return this.#open(blob, new Set())
    // Start the gate first, because it takes a moment.
    const gateStarting = blob.have.isFull ? undefined : this.#options.gate()
    const linked = await this.#link(blob)
    const gate = linked === undefined || blob.have.isFull ? undefined : await gateStarting
    const blockedFiles = new Set<number>()
    if (gate === undefined) await allFilesComplete
    else {
      for (const file of linked ?? []) if (!blob.hasFile(file)) blockedFiles.add(file)
      await gate.hold([...blockedFiles].map((file) => blob.filePath(file)))
    }
    if (linked === undefined)
      await this.#populate(blob, async (file, to) => {
        await blob.linkFile(file, to)
        blob.setAttributes(file, to)
      })
    signal.throwIfAborted()
    await rename(staging, folder)
    this.#open(blob, blockedFiles, gate)
  }

  #open(blob: CachedBlob, blockedFiles: Set<number>, gate?: FileGate): void {
    this.#release = (file) => {
      if (blockedFiles.delete(file)) gate?.release(blob.filePath(file))
      this.#waiters.get(file)?.resolve()
      this.#waiters.delete(file)
    }
    for (const file of this.#completeFiles) this.#release(file)
  }

  /** Whether programs can open a file without waiting. */
  has(file: number): boolean {
    return this.#release !== undefined && this.#completeFiles.has(file)
  }

  /** Resolves when a file can be opened. If that never happens, the promise stays pending. */
  async whenComplete(file: number): Promise<void> {
    if (this.has(file)) return
    const waiter = this.#waiters.get(file) ?? Promise.withResolvers<void>()
    this.#waiters.set(file, waiter)
    await waiter.promise
  }

  /** Marks a file as complete. A resumed fetch reports the same file again. */
  complete(file: number): void {
    this.#completeFiles.add(file)
    this.#release?.(file)
  }

  /** Marks the set as complete. */
  async finish(): Promise<void> {
    await writeFile(join(this.#options.folder, COMPLETE_MARK), '', { mode: 0o644 })
  }

  /** Gives the finished folder to the cache, which saves the next lease linking each file, and this one removing it. */
  async keepIn(blob: CachedBlob): Promise<void> {
    if (this.#isWorthKeeping) await blob.keepTree(this.#options.folder)
  }

  /**
   * Links the files from the cache, and resolves with them. Those that a symlink stands for are not among them.
   * Undefined if the file system has no hard links.
   */
  async #link(blob: CachedBlob): Promise<number[] | undefined> {
    const linked: number[] = []
    const isWorthWaiting = this.#patience(blob)
    try {
      const folderCount = await this.#populate(blob, async (file, to) => {
        while (!blob.hasFile(file) && isWorthWaiting())
          await delay(POLL_MS, undefined, { signal: this.#options.signal })
        blob.linkEarly(file, to)
        linked.push(file)
      })
      this.#isWorthKeeping = linked.length >= MIN_KEPT_FILES && folderCount <= MAX_KEPT_FOLDER_SHARE * linked.length
      return linked
    } catch (error) {
      if (isLinkUnsupported(error)) return undefined
      throw error
    }
  }

  /**
   * Returns a check of whether files arrive faster than the gate could take them, as small ones do over a good link.
   * While they do, the program starts sooner if each is linked only once it is complete.
   */
  #patience(blob: CachedBlob): () => boolean {
    const { monoMs = () => performance.now() } = this.#options
    const missingCount = blob.sealed.files.filter((_, file) => !blob.hasFile(file)).length
    const cachedCount = blob.sealed.files.length - missingCount
    const startMs = monoMs() + Math.min(MAX_HEAD_START_MS, missingCount * GATE_MS_PER_FILE)
    return () => monoMs() < startMs + (this.#completeFiles.size - cachedCount) * GATE_MS_PER_FILE
  }

  async #populate(blob: CachedBlob, addFile: (file: number, to: string) => Promise<void> | void): Promise<number> {
    const { staging, signal } = this.#options
    await rm(staging, { recursive: true, force: true })
    return await createTree(staging, blob.sealed, { addFile, signal })
  }
}

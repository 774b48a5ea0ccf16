/**
 * The folder of one data set in a job's sandbox, `$SWARM_DATA/NAME`. All names and sizes are there from its first moment.
 * Its files are those of the node's cache, which are filled while the job runs; the gate makes a program that opens one
 * wait until it is complete. Where programs cannot wait, the folder appears once all files are complete.
 */
import { chmodSync, mkdirSync } from 'node:fs'
import { rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { isNoLink } from '../../core/disk/hard-link.ts'
import type { FileGate } from '../../machine/privileged/mounts/gate.ts'
import { COMPLETE_MARK } from './scan.ts'

/** How long names are made before the node does something else. */
const SLICE_MS = 5

export interface SetFolderOptions {
  /** Host path of the folder. */
  folder: string
  /** Host folder on the same disk, where the names are made. */
  staging: string
  /** Resolves with what makes programs wait, or with undefined where nothing can. */
  gate: () => Promise<FileGate | undefined>
  /** Nothing is made after this aborts. */
  signal: AbortSignal
}

/** Call `show` once. */
export class SetFolder {
  readonly #options: SetFolderOptions
  /** Files that are complete, by their index. */
  readonly #complete = new Set<number>()
  readonly #waiting = new Map<number, PromiseWithResolvers<void>>()
  /** Lets programs open a file. Undefined until the folder is there. */
  #release: ((file: number) => void) | undefined

  constructor(options: SetFolderOptions) {
    this.#options = options
  }

  /**
   * Makes the folder with all its names.
   * @param arrived resolves once all files are complete
   */
  async show(blob: CachedBlob, arrived: Promise<void>): Promise<void> {
    const { folder, staging, signal } = this.#options
    // It takes a moment to make, so that begins first.
    const making = blob.have.isFull ? undefined : this.#options.gate()
    const hasLinks = await this.#link(blob)
    const gate = hasLinks ? await making : undefined
    const held = new Set<number>()
    if (gate === undefined) await arrived
    else {
      for (const file of blob.sealed.files.keys()) if (!blob.hasFile(file)) held.add(file)
      await gate.hold([...held].map((file) => blob.filePath(file)))
    }
    if (!hasLinks) await this.#make(blob, async (file, to) => await blob.linkFile(file, to))
    signal.throwIfAborted()
    await rename(staging, folder)
    this.#release = (file) => {
      if (held.delete(file)) gate?.release(blob.filePath(file))
      this.#waiting.get(file)?.resolve()
      this.#waiting.delete(file)
    }
    for (const file of this.#complete) this.#release(file)
  }

  /** Whether programs can open a file without waiting. */
  has(file: number): boolean {
    return this.#release !== undefined && this.#complete.has(file)
  }

  /** Resolves when a file can be opened. If that never happens, the promise stays pending. */
  async whenComplete(file: number): Promise<void> {
    if (this.has(file)) return
    const waiting = this.#waiting.get(file) ?? Promise.withResolvers<void>()
    this.#waiting.set(file, waiting)
    await waiting.promise
  }

  /** A file is complete. A fetch that continues an earlier one says so again. */
  complete(file: number): void {
    this.#complete.add(file)
    this.#release?.(file)
  }

  /** Marks the set as complete. */
  async finish(): Promise<void> {
    await writeFile(join(this.#options.folder, COMPLETE_MARK), '', { mode: 0o644 })
  }

  /** Links all files from the cache. Resolves with false if the file system has no hard links. */
  async #link(blob: CachedBlob): Promise<boolean> {
    try {
      await this.#make(blob, (file, to) => blob.linkEarly(file, to))
      return true
    } catch (error) {
      if (isNoLink(error)) return false
      throw error
    }
  }

  /**
   * Makes the names in `staging`. The job's start waits for them, and synchronous calls in short slices take a tenth of the
   * time of asynchronous ones.
   */
  async #make(blob: CachedBlob, add: (file: number, to: string) => Promise<void> | void): Promise<void> {
    const { staging, signal } = this.#options
    await rm(staging, { recursive: true, force: true })
    const makeFolder = folderMaker(staging)
    let sliceMonoMs = performance.now()
    for (const [file, { path }] of blob.sealed.files.entries()) {
      makeFolder(dirname(path))
      await add(file, join(staging, path))
      if (performance.now() - sliceMonoMs < SLICE_MS) continue
      await yieldToEventLoop()
      signal.throwIfAborted()
      sliceMonoMs = performance.now()
    }
  }
}

/** Makes folders below `root`, each once. The job's user has to enter them, whatever the umask of this process is. */
function folderMaker(root: string): (path: string) => void {
  const made = new Set<string>()
  const make = (path: string): void => {
    if (made.has(path)) return
    made.add(path)
    if (path !== '.') make(dirname(path))
    mkdirSync(join(root, path), { recursive: true })
    chmodSync(join(root, path), 0o755)
  }
  return make
}

/**
 * Runs at most one pip per user on this host, because each takes up to 4 GiB of memory, and all cores while it
 * compiles. Within a node, runs are in FIFO order. Across nodes, a lock file serializes them.
 */
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isAlive, withFileLock } from '../../../core/disk/file-lock.ts'
import { unlessAborted } from '../../../core/shared-work.ts'
import { Queue } from '../../../core/queues.ts'

/** A queue for one kind of work. */
export class BuildQueue {
  readonly #dir: string
  readonly #name: string
  readonly #runs = new Queue()

  /**
   * @param dir a folder that all nodes of this user share
   * @param name the queue's name, used in the names of its files
   */
  constructor(dir: string, name: string) {
    this.#dir = dir
    this.#name = name
  }

  /**
   * Runs `work` after all queued work. Rejects with the signal's reason if it aborts before `work` starts. After that,
   * `work` must watch the signal itself.
   * @param onWait called once if the work has to wait
   */
  async run<T>(key: string, work: () => Promise<T>, signal: AbortSignal, onWait: () => void): Promise<T> {
    const markerFile = join(this.#dir, `.queued-${process.pid}-${this.#name}-${key}`)
    const previousRuns = this.#runs.idle()
    const done = Promise.withResolvers<void>()
    void this.#runs.run(() => done.promise)
    const notifyWait = once(onWait)
    try {
      await writeFile(markerFile, '')
      await unlessAborted(waitFor(previousRuns, notifyWait), signal)
      return await withFileLock(join(this.#dir, `.${this.#name}.lock`), work, notifyWait, signal)
    } finally {
      await rm(markerFile, { force: true })
      done.resolve()
    }
  }

  /** The number of active and waiting runs, across all processes. */
  async length(): Promise<number> {
    const pattern = new RegExp(`^\\.queued-(\\d+)-${this.#name}-`)
    const pids = (await readdir(this.#dir)).flatMap((name) => pattern.exec(name)?.[1] ?? [])
    return pids.filter((pid) => isAlive(Number(pid))).length
  }
}

/** Waits for the previous runs. Calls `onWait` unless they have already finished. */
async function waitFor(previousRuns: Promise<void>, onWait: () => void): Promise<void> {
  const timer = setImmediate(onWait)
  await previousRuns
  clearImmediate(timer)
}

function once(callback: () => void): () => void {
  let isDone = false
  return () => {
    if (!isDone) callback()
    isDone = true
  }
}

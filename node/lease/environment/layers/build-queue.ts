/**
 * Lets only one pip of this user run at a time on this host, because each takes up to 4 GiB of memory and all cores
 * while it compiles. Within a node they run in the order in which they came. Between nodes a lock file decides.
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
   * @param name part of the names of the queue's files in it
   */
  constructor(dir: string, name: string) {
    this.#dir = dir
    this.#name = name
  }

  /**
   * Does `work` after the work that is queued. If `signal` aborts before, rejects with its reason. After that, `work`
   * has to watch the signal itself.
   * @param onWait called once if others come first
   */
  async run<T>(key: string, work: () => Promise<T>, signal: AbortSignal, onWait: () => void): Promise<T> {
    const mark = join(this.#dir, `.queued-${process.pid}-${this.#name}-${key}`)
    const before = this.#runs.idle()
    const done = Promise.withResolvers<void>()
    void this.#runs.run(() => done.promise)
    const notifyWait = once(onWait)
    try {
      await writeFile(mark, '')
      await unlessAborted(waitFor(before, notifyWait), signal)
      return await withFileLock(join(this.#dir, `.${this.#name}.lock`), work, notifyWait, signal)
    } finally {
      await rm(mark, { force: true })
      done.resolve()
    }
  }

  /** The number of runs that are under way or wait, in all processes. */
  async length(): Promise<number> {
    const pattern = new RegExp(`^\\.queued-(\\d+)-${this.#name}-`)
    const pids = (await readdir(this.#dir)).flatMap((name) => pattern.exec(name)?.[1] ?? [])
    return pids.filter((pid) => isAlive(Number(pid))).length
  }
}

/** Waits for the run before. Calls `onWait` unless that run is over already. */
async function waitFor(before: Promise<void>, onWait: () => void): Promise<void> {
  const timer = setImmediate(onWait)
  await before
  clearImmediate(timer)
}

function once(callback: () => void): () => void {
  let isDone = false
  return () => {
    if (!isDone) callback()
    isDone = true
  }
}

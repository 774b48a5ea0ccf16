/**
 * Distributes an experiment's runs over worker threads. Runs are independent, so the thread count does not affect the
 * results.
 */
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { SwarmError } from '../../protocol/errors.ts'
import type { FromWorker, RunOutcome, RunTask, ToWorker } from './outcome.ts'

/** A run failed. The message names cell and seed, and the stack is the worker's. */
export class RunError extends SwarmError {
  readonly task: RunTask

  constructor(task: RunTask, { code, message, stack }: { code: string; message: string; stack: string }) {
    super('RunError', code === '' ? 'ERR_RUN' : code, `cell ${task.cell}, seed ${task.seed}: ${message}`)
    this.stack = stack
    this.task = task
  }
}

/** A run in progress. */
export interface ActiveRun {
  task: RunTask
  nowMs: number
  endMs: number
  events: number
  startedAt: number
}

/** Callbacks of `runAll`. */
export interface PoolListener {
  onProgress?: (activeRuns: readonly ActiveRun[]) => void
  onDone?: (outcome: RunOutcome) => void
  /**
   * Called for the first run that fails. The active runs are then aborted, and `runAll` resolves with the finished
   * ones. Without this callback, it rejects.
   */
  onFailure?: (error: RunError) => void
}

/**
 * How often `onProgress` is called even if no run reports progress. Creating a network of a million nodes takes
 * minutes.
 */
const PROGRESS_INTERVAL_MS = 1_000

/** The default thread count for this many runs. */
export function defaultWorkers(runs: number): number {
  return Math.max(1, Math.min(availableParallelism(), runs))
}

/**
 * Runs all tasks and resolves with their outcomes, in the order of the tasks. If `signal` is aborted, the active runs
 * end at once and the outcomes are those of the finished runs.
 * @throws RunError for the first run that fails, if there is no `onFailure`
 */
export async function runAll(
  tasks: readonly RunTask[],
  workers: number,
  listener: PoolListener = {},
  signal?: AbortSignal
): Promise<RunOutcome[]> {
  const done = new Map<number, RunOutcome>()
  const activeRuns = new Map<number, ActiveRun>()
  let nextIndex = 0
  const failed = new AbortController()
  const stopSignal = signal === undefined ? failed.signal : AbortSignal.any([signal, failed.signal])
  const reportProgress = (): void => listener.onProgress?.([...activeRuns.values()])
  const shouldStop = (): boolean => nextIndex >= tasks.length || stopSignal.aborted
  const runWorker = async (): Promise<void> => {
    if (shouldStop()) return
    const worker = new Worker(new URL('worker.ts', import.meta.url))
    try {
      while (!shouldStop()) {
        const id = nextIndex++
        const task = tasks[id] as RunTask
        activeRuns.set(id, { task, nowMs: 0, endMs: 1, events: 0, startedAt: performance.now() })
        reportProgress()
        const outcome = await runInWorker(worker, { task, id }, stopSignal, (progress) => {
          activeRuns.set(id, { ...(activeRuns.get(id) as ActiveRun), ...progress })
          reportProgress()
        })
        activeRuns.delete(id)
        if (outcome === undefined) return
        done.set(id, outcome)
        listener.onDone?.(outcome)
      }
    } catch (error) {
      // A run that was aborted, by another run's failure or by the signal, does not count as failed.
      if (!stopSignal.aborted) failed.abort(error)
    } finally {
      await worker.terminate()
    }
  }
  const progressTimer = setInterval(reportProgress, PROGRESS_INTERVAL_MS)
  await Promise.all(Array.from({ length: workers }, runWorker)).finally(() => clearInterval(progressTimer))
  if (failed.signal.aborted) {
    const error = failed.signal.reason as RunError
    if (listener.onFailure === undefined) throw error
    listener.onFailure(error)
  }
  return [...done].sort(([a], [b]) => a - b).map(([, outcome]) => outcome)
}

/** Runs one task in a worker; resolves with undefined if `signal` ended it. */
function runInWorker(
  worker: Worker,
  message: ToWorker,
  signal: AbortSignal,
  onProgress: (progress: { nowMs: number; endMs: number; events: number }) => void
): Promise<RunOutcome | undefined> {
  return new Promise((resolve, reject) => {
    const finish = (settle: () => void): void => {
      worker.off('message', onMessage)
      worker.off('error', onError)
      signal.removeEventListener('abort', onAbort)
      settle()
    }
    const fail = (error: { code: string; message: string; stack: string }): void =>
      finish(() => reject(new RunError(message.task, error)))
    const onMessage = (reply: FromWorker): void => {
      if (reply.kind === 'progress') onProgress(reply)
      else if (reply.kind === 'done') finish(() => resolve(reply.outcome))
      else fail(reply.error)
    }
    const onError = (error: Error & { code?: string }): void =>
      fail({ code: error.code ?? '', message: error.message, stack: error.stack ?? '' })
    const onAbort = (): void => finish(() => resolve(undefined))
    worker.on('message', onMessage)
    worker.on('error', onError)
    signal.addEventListener('abort', onAbort)
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
    worker.postMessage(message)
  })
}

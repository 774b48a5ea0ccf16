/** A worker thread of `pool.ts`. It executes the runs that it receives, one at a time. */
import { parentPort } from 'node:worker_threads'
import type { FromWorker, ToWorker } from './outcome.ts'
import { runOne } from './run-one.ts'

/** Progress is sent at most this often. */
const PROGRESS_INTERVAL_MS = 200

function send(message: FromWorker): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  parentPort?.postMessage(message)
}

parentPort?.on('message', ({ task, id }: ToWorker) => {
  let sentAt = 0
  const onProgress = (nowMs: number, endMs: number, events: number): void => {
    const now = performance.now()
    if (now - sentAt < PROGRESS_INTERVAL_MS) return
    sentAt = now
    send({ id, kind: 'progress', nowMs, endMs, events })
  }
  runOne(task, { onProgress }).then(
    (outcome) => send({ id, kind: 'done', outcome }),
    (thrown: unknown) => {
      const { name, code = '', message, stack = '' } = thrown as Error & { code?: string }
      send({ id, kind: 'failed', error: { name, code, message, stack } })
    }
  )
})

/** Retries requests while the node restarts, for example for an update. Jobs keep running meanwhile. */
import { setTimeout as delay } from 'node:timers/promises'
import { NodeAnswerError } from '../http/client.ts'
import { NodeUnreachableError } from '../http/unix-fetch.ts'

/** The Python client uses the same limit. */
const MAX_DOWNTIME_MS = 60_000
const RETRY_MS = 500

/**
 * Returns an error handler that pauses before a retry. It rethrows if the error is not an outage, or if the node has
 * been down too long.
 */
export function restartHandler(): (error: unknown) => Promise<void> {
  let requestedAt = performance.now()
  let downSince: number | undefined
  return async (error) => {
    const now = performance.now()
    // If the request stayed open this long, the node was up in between, so this is a new outage.
    if (downSince === undefined || now - requestedAt > MAX_DOWNTIME_MS / 10) downSince = now
    if (!isNodeDown(error) || now - downSince > MAX_DOWNTIME_MS) throw error
    await delay(RETRY_MS)
    requestedAt = performance.now()
  }
}

/** @param request must be safe to repeat */
export async function acrossRestarts<T>(request: () => Promise<T>): Promise<T> {
  const onError = restartHandler()
  for (;;) {
    try {
      return await request()
    } catch (error) {
      await onError(error)
    }
  }
}

function isNodeDown(error: unknown): boolean {
  if (error instanceof NodeAnswerError) return error.code === 'ERR_NODE_STOPPING'
  return error instanceof NodeUnreachableError || (error as { code?: unknown }).code === 'ECONNRESET'
}

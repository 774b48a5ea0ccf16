/** Limits the memory that one job API server uses for request bodies and for responses. */
import type { IncomingMessage } from 'node:http'
import type { Semaphore } from '../../core/semaphore.ts'
import { JobApiRefusal } from './refusal.ts'

/**
 * The memory budgets of one job API server. Responses have a separate one, so that a slow reader does not block other
 * clients' requests.
 */
export interface BodyMemory {
  requests: Semaphore
  responses: Semaphore
}

interface TrackedRequest extends BodyMemory {
  waitMs: number
  /** Aborts when the client is no longer reading the response. */
  gone: AbortSignal
  reservedBytes: number
}

const tracked = new WeakMap<IncomingMessage, TrackedRequest>()

/**
 * Starts tracking a request's memory. Call the returned function when the request is done, to release all of it.
 * @param gone aborts when the client is no longer reading the response
 */
export function trackBodies(
  request: IncomingMessage,
  gone: AbortSignal,
  memory: BodyMemory,
  waitMs: number
): () => void {
  const info: TrackedRequest = { ...memory, waitMs, gone, reservedBytes: 0 }
  tracked.set(request, info)
  return () => {
    tracked.delete(request)
    if (info.reservedBytes > 0) memory.requests.release(info.reservedBytes)
  }
}

/**
 * Reserves memory for a part of a body until its request is done. It never waits, because bodies that arrive in parts
 * would then wait for each other. Throws a `JobApiRefusal` 503 if there is not enough memory.
 */
export function reserveBody(request: IncomingMessage, bytes: number): void {
  const info = tracked.get(request)
  if (info === undefined) return
  if (!info.requests.tryAcquire(bytes)) throw memoryLimitError(info.requests)
  info.reservedBytes += bytes
}

/**
 * Reserves `bytes` of response memory, waiting if necessary, and then runs `work`. Rejects with a `JobApiRefusal` 503 if
 * the wait takes too long.
 */
export async function withResponseMemory<T>(
  request: IncomingMessage,
  bytes: number,
  work: () => Promise<T>
): Promise<T> {
  const info = tracked.get(request)
  if (info === undefined) return await work()
  const { responses, waitMs, gone } = info
  if (!(await responses.acquire(bytes, waitMs, gone))) throw memoryLimitError(responses)
  try {
    return await work()
  } finally {
    responses.release(bytes)
  }
}

function memoryLimitError({ capacity }: Semaphore): JobApiRefusal {
  return new JobApiRefusal(
    503,
    `the job API is already buffering ${capacity} bytes of request bodies; try again in a moment`
  )
}

/** Limits the total memory used by request bodies. Requests over the limit wait for memory to be released. */
import type { IncomingMessage } from 'node:http'
import { Semaphore } from '../../../core/semaphore.ts'
import type { Refusal } from '../../base/api-errors.ts'
import { bodyLimits, MAX_BODY_BYTES } from '../../base/body-limits.ts'
import { readBufferedBody, readRequestBody } from './question.ts'

const MAX_WAIT_MS = 10_000
/** The timeout for receiving a body, since other requests may be waiting for its memory. */
const BODY_TIMEOUT_MS = 300_000

export interface HeldBody {
  body: Buffer
  /** Call this when the body is no longer needed. */
  release: () => void
}

export class BodyMemoryBudget {
  readonly #total = new Semaphore(bodyLimits().totalBytes)

  /** @param callerQuota the caller's own memory quota, if it may not use the whole budget */
  async read(
    req: IncomingMessage,
    callerQuota: Semaphore | undefined,
    signal: AbortSignal
  ): Promise<HeldBody | Refusal> {
    // The size of a chunked body is unknown until it ends.
    const isChunked = req.headers['transfer-encoding'] !== undefined
    let reservedBytes = isChunked
      ? MAX_BODY_BYTES
      : Math.min(MAX_BODY_BYTES, Number(req.headers['content-length'] ?? 0))
    const release = (bytes = reservedBytes): void => {
      this.#total.release(bytes)
      callerQuota?.release(bytes)
    }
    if ((await callerQuota?.acquire(reservedBytes, MAX_WAIT_MS, signal)) === false) return BUDGET_EXHAUSTED
    if (!(await this.#total.acquire(reservedBytes, MAX_WAIT_MS, signal))) {
      callerQuota?.release(reservedBytes)
      return BUDGET_EXHAUSTED
    }
    const bufferedBody = readBufferedBody(req)
    if (bufferedBody !== undefined) return { body: bufferedBody, release }
    const timer = setTimeout(() => req.destroy(), BODY_TIMEOUT_MS)
    try {
      const body = await readRequestBody(req)
      if (body === undefined) {
        release()
        return TOO_LARGE
      }
      release(reservedBytes - body.length)
      reservedBytes = body.length
      return { body, release }
    } catch (error) {
      release()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

const TOO_LARGE: Refusal = {
  status: 413,
  code: 'request_too_large',
  message: `a request is limited to ${MAX_BODY_BYTES / 1024 / 1024} MiB; pass large files to the service as datasets`
}
const BUDGET_EXHAUSTED: Refusal = {
  status: 429,
  code: 'busy',
  message: 'too many concurrent large requests; try again',
  retryAfterMs: 1000
}

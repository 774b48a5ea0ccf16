/** The memory for the bodies of all requests under way. Further requests wait for room. */
import type { IncomingMessage } from 'node:http'
import { Semaphore } from '../../../core/semaphore.ts'
import type { Refusal } from '../../base/api-errors.ts'
import { bodyAtHand, bodyOf, MAX_BODY_BYTES } from './question.ts'

const MAX_BYTES = 512 * 1024 * 1024
const WAIT_MS = 10_000
/** So long a body may take to arrive. Others wait for its room. */
const BODY_MS = 300_000

export interface HeldBody {
  body: Buffer
  /** To be called when nobody needs the body any more. */
  release: () => void
}

export class BodyRoom {
  readonly #all = new Semaphore(MAX_BYTES)

  /** @param own the room of somebody who may not take all of it */
  async read(req: IncomingMessage, own: Semaphore | undefined, signal: AbortSignal): Promise<HeldBody | Refusal> {
    // A body in chunks says its size only at its end.
    const isChunked = req.headers['transfer-encoding'] !== undefined
    let room = isChunked ? MAX_BODY_BYTES : Math.min(MAX_BODY_BYTES, Number(req.headers['content-length'] ?? 0))
    const release = (bytes = room): void => {
      this.#all.release(bytes)
      own?.release(bytes)
    }
    if ((await own?.acquire(room, WAIT_MS, signal)) === false) return NO_ROOM
    if (!(await this.#all.acquire(room, WAIT_MS, signal))) {
      own?.release(room)
      return NO_ROOM
    }
    const whole = bodyAtHand(req)
    if (whole !== undefined) return { body: whole, release }
    const late = setTimeout(() => req.destroy(), BODY_MS)
    try {
      const body = await bodyOf(req)
      if (body === undefined) {
        release()
        return TOO_LARGE
      }
      release(room - body.length)
      room = body.length
      return { body, release }
    } catch (error) {
      release()
      throw error
    } finally {
      clearTimeout(late)
    }
  }
}

const TOO_LARGE: Refusal = {
  status: 413,
  code: 'request_too_large',
  message: `a request is limited to ${MAX_BODY_BYTES / 1024 / 1024} MiB; pass large files to the service as datasets`
}
const NO_ROOM: Refusal = {
  status: 429,
  code: 'busy',
  message: 'too many concurrent large requests; try again',
  retryAfterMs: 1000
}

/** Errors as OpenAI's API reports them, so that its clients show them and know when to try again. */
import type { ServerResponse } from 'node:http'
import { SwarmError } from '../../../protocol/errors.ts'

/** An answer that a client of the API understands. */
export interface Refusal {
  status: number
  /** A word for programs, such as `model_not_found`. */
  code: string
  message: string
  /** The field of the request that is wrong. */
  param?: string
  /** After this time the client may try again. */
  retryAfterMs?: number
  /** How many requests the client may have at one time. */
  mostRequests?: number
}

/** A request that is answered with an error in the shape of OpenAI's API. */
export class RefusedError extends SwarmError {
  readonly refusal: Refusal

  /** @param param the field of the request that is wrong */
  constructor(status: number, code: string, message: string, param?: string) {
    super('RefusedError', code, message)
    this.refusal = { status, code, message, ...(param === undefined ? {} : { param }) }
  }
}

export function errorBody({ status, code, message, param }: Refusal): string {
  const type = status >= 500 ? 'server_error' : status === 429 ? 'rate_limit_error' : 'invalid_request_error'
  return JSON.stringify({ error: { message, type, param: param ?? null, code } })
}

/** Answers with an error, or breaks off an answer that has begun. */
export function refuse(res: ServerResponse, refusal: Refusal): void {
  if (res.headersSent) return void res.destroy()
  res.writeHead(refusal.status, { 'content-type': 'application/json', ...retryHeaders(refusal) })
  res.end(errorBody(refusal))
}

/** Clients try again by themselves, and those of OpenAI do that within seconds if the time is longer. */
const LONG_MS = 60_000

function retryHeaders({ status, retryAfterMs, mostRequests }: Refusal): Record<string, string> {
  if (retryAfterMs === undefined) return {}
  return {
    'retry-after': String(Math.max(1, Math.ceil(retryAfterMs / 1000))),
    'retry-after-ms': String(Math.ceil(retryAfterMs)),
    ...(retryAfterMs > LONG_MS ? { 'x-should-retry': 'false' } : {}),
    ...(status === 429 && mostRequests !== undefined ? limitHeaders('requests', mostRequests, 0, retryAfterMs) : {})
  }
}

/** How much is left of a limit, as OpenAI's API says it. @param resetMs when all of it is there again */
export function limitHeaders(
  of: 'requests' | 'tokens',
  most: number,
  left: number,
  resetMs: number
): Record<string, string> {
  return {
    [`x-ratelimit-limit-${of}`]: String(most),
    [`x-ratelimit-remaining-${of}`]: String(Math.max(0, left)),
    [`x-ratelimit-reset-${of}`]: `${Math.ceil(resetMs / 1000)}s`
  }
}

/** Errors in the format of OpenAI's API, so that its clients display them and know when to retry. */
import type { ServerResponse } from 'node:http'
import { SwarmError } from '../../../protocol/errors.ts'

/** An error response in OpenAI's format. */
export interface Refusal {
  status: number
  /** A machine-readable error code, such as `model_not_found`. */
  code: string
  message: string
  /** The invalid field of the request. */
  param?: string
  /** The client may retry after this delay. */
  retryAfterMs?: number
  /** The client's limit on concurrent requests. */
  mostRequests?: number
}

/** An error that is sent to the client in OpenAI's format. */
export class RefusedError extends SwarmError {
  readonly refusal: Refusal

  /** @param param the invalid field of the request */
  constructor(status: number, code: string, message: string, param?: string) {
    super('RefusedError', code, message)
    this.refusal = { status, code, message, ...(param === undefined ? {} : { param }) }
  }
}

export function errorBody({ status, code, message, param }: Refusal): string {
  const type = status >= 500 ? 'server_error' : status === 429 ? 'rate_limit_error' : 'invalid_request_error'
  return JSON.stringify({ error: { message, type, param: param ?? null, code } })
}

/** Sends an error response, or aborts the response if its headers have been sent. */
export function refuse(res: ServerResponse, refusal: Refusal): void {
  if (res.headersSent) return void res.destroy()
  res.writeHead(refusal.status, { 'content-type': 'application/json', ...retryHeaders(refusal) })
  res.end(errorBody(refusal))
}

/**
 * OpenAI's clients ignore a `retry-after` longer than this, and would retry within seconds. So they are told not to
 * retry.
 */
const MAX_AUTO_RETRY_DELAY_MS = 60_000

function retryHeaders({ status, retryAfterMs, mostRequests }: Refusal): Record<string, string> {
  if (retryAfterMs === undefined) return {}
  return {
    'retry-after': String(Math.max(1, Math.ceil(retryAfterMs / 1000))),
    'retry-after-ms': String(Math.ceil(retryAfterMs)),
    ...(retryAfterMs > MAX_AUTO_RETRY_DELAY_MS ? { 'x-should-retry': 'false' } : {}),
    ...(status === 429 && mostRequests !== undefined ? limitHeaders('requests', mostRequests, 0, retryAfterMs) : {})
  }
}

/**
 * OpenAI's `x-ratelimit-*` headers.
 * @param resetMs the time until the full limit is available again
 */
export function limitHeaders(
  resource: 'requests' | 'tokens',
  limit: number,
  remaining: number,
  resetMs: number
): Record<string, string> {
  return {
    [`x-ratelimit-limit-${resource}`]: String(limit),
    [`x-ratelimit-remaining-${resource}`]: String(Math.max(0, remaining)),
    [`x-ratelimit-reset-${resource}`]: `${Math.ceil(resetMs / 1000)}s`
  }
}

/** Forwards a request to a replica, and retries on another one if it fails before the response starts. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { abortResponse, relayResponse, type RelayContext } from './answer.ts'
import { type Refusal, refuse } from '../../base/api-errors.ts'
import { type ReplicaRequest, isConnectionLimitError } from '../../base/replicas/connections.ts'
import { pickFastestReplica, type InFlightRequest } from '../../base/replicas/load.ts'
import { type Backend, BackendGoneError, BackendRefusedError, type Limits } from './backend.ts'
import { llamaCppChecks, NO_TOOL_CALL } from './llama-cpp.ts'
import type { Prefixes } from './prefixes.ts'
import type { Spare } from './spare.ts'
import type { FairQueue } from './fair-queue.ts'

/** The replicas of one service. */
export interface Backends {
  ready: () => readonly Backend[]
  /** Remembers which replica last served each prompt prefix. */
  prefixes: Prefixes
  queue: FairQueue
  /** Runs batches on the replicas' spare capacity. It is notified when a request starts (`came`) and ends (`went`). */
  spare: Spare
  /** A function, because the limits can change while requests wait. */
  limits: () => Limits
  /** Called if no replica is ready. Resolves when there is one, or with the reason why the request cannot wait for it. */
  hold: (signal: AbortSignal) => Promise<Refusal | undefined>
}

/** A client's request, before a replica is chosen. */
export interface ClientRequest extends Omit<ReplicaRequest, 'body' | 'hasOthers'>, RelayContext {
  /** Called if the client gets an error in place of a response that a replica has computed. */
  onWithheld?: () => void
  /** The name of the caller's API key, or '' for local clients. */
  key: string
  /** Returns the body for a replica. Replicas can have different models during a rolling update. */
  bodyFor: (backend: Backend) => Buffer
  /** Hashes of the prompt's prefixes, for prefix-aware routing. */
  digests: () => readonly string[]
}

/** Status codes after which another replica is tried. */
const RETRYABLE_STATUSES = new Set([429, 502, 503])
const BUSY_RETRY_MS = 1_000
/** How long a request waits while all replicas are full. OpenAI clients time out after 10 minutes. */
const MAX_WAIT_MS = 9 * 60_000

/** A request slot on a replica. Empty if no replica is left to try. */
interface Slot {
  backend?: Backend
  inFlight?: InFlightRequest
  /** Whether other replicas can be tried after this one. */
  hasOthers?: boolean
}

/**
 * Resolves when the response is complete or aborted. Never rejects.
 * @returns whether the client received a replica's complete response
 */
export async function forward(backends: Backends, request: ClientRequest, res: ServerResponse): Promise<boolean> {
  const { queue } = backends
  const { key, digests, bodyFor, method, path, signal } = request
  const tried = new Set<Backend>()
  let refusal: Refusal | undefined
  const tryAcquire = (): Slot | undefined => {
    const untried = backends.ready().filter((backend) => !tried.has(backend))
    if (untried.length === 0) return {}
    const prefixReplicaId = untried.length > 1 ? backends.prefixes.find(digests()) : undefined
    const prefixReplica = untried.find(({ id }) => id === prefixReplicaId)
    const { maxRequests, parallelRequests } = backends.limits()
    const backend = pickFastestReplica(untried, prefixReplica, Math.min(maxRequests, parallelRequests))
    return backend && { backend, inFlight: backend.load.begin(), hasOthers: untried.length > 1 }
  }
  const leaveQueue = queue.enter(key)
  try {
    for (;;) {
      const slot = tryAcquire() ?? (await waitForSlot(tryAcquire, backends, request))
      if (slot === undefined || 'status' in slot) return giveUp(res, signal, slot ?? busyError(backends))
      const { backend, inFlight, hasOthers = false } = slot
      if (backend === undefined || inFlight === undefined) {
        refusal ??= backends.ready().length === 0 ? await backends.hold(signal) : busyError(backends)
        if (refusal === undefined) continue
        return giveUp(res, signal, refusal)
      }
      tried.add(backend)
      let upstream: IncomingMessage | undefined
      try {
        const body = bodyFor(backend)
        const checks = llamaCppChecks(backend, path, body)
        if (checks.refusal !== undefined) return giveUp(res, signal, checks.refusal)
        // Only an uncompressed response can be checked.
        const isChecked = (checks.marker ?? checks.toolCall) !== undefined
        const headers = isChecked ? { ...request.headers, 'accept-encoding': 'identity' } : request.headers
        backends.spare.came(backend)
        request.metrics?.sentTo(backend.id)
        upstream = await backend.ask({ method, path, headers, signal, hasOthers, body })
        if (RETRYABLE_STATUSES.has(upstream.statusCode ?? 0) && hasOthers) {
          upstream.resume()
          continue
        }
        // Deferred, so that the client first gets the data that has already arrived.
        setImmediate(() => backends.prefixes.remember(digests(), backend.id))
        // Do not record the latency of errors: a replica that fails instantly would look fast and attract more
        // requests.
        const isRefusal = (upstream.statusCode ?? 0) >= 400
        const onFirstByte = isRefusal ? (): void => {} : inFlight.answered
        const context = { ...request, ...(upstream.statusCode === 200 && checks) }
        await relayResponse(upstream, res, context, onFirstByte, async () => await backend.isThere())
        if (context.toolCall?.isAwaited === true) {
          request.onWithheld?.()
          return giveUp(res, signal, NO_TOOL_CALL)
        }
        return true
      } catch (error) {
        const { message } = error as Error
        if (res.headersSent && upstream !== undefined) {
          abortResponse(res, upstream, reasonOf(signal) ?? replicaLostError(message), path)
          return false
        }
        if (signal.aborted) return giveUp(res, signal, replicaLostError(message))
        if (error instanceof BackendGoneError) {
          tried.delete(backend)
          continue
        }
        if (error instanceof BackendRefusedError) return giveUp(res, signal, error.refusal)
        if (isConnectionLimitError(error)) {
          refusal ??= busyError(backends)
          continue
        }
        backend.onRequestFailed(error)
        refusal = { status: 502, code: 'replica_failed', message: `no replica responded; the last one: ${message}` }
      } finally {
        inFlight.end()
        backends.spare.went(backend)
        queue.next()
      }
    }
  } finally {
    leaveQueue()
  }
}

/** Waits in the queue for a slot, unless this key exceeds its fair share. Returns undefined on timeout. */
async function waitForSlot(
  tryAcquire: () => Slot | undefined,
  backends: Backends,
  { key, signal }: ClientRequest
): Promise<Slot | Refusal | undefined> {
  const capacity = backends.ready().length * backends.limits().maxRequests
  if (backends.queue.isOver(key, capacity)) return busyError(backends)
  return await backends.queue.wait(key, tryAcquire, signal, MAX_WAIT_MS)
}

function giveUp(res: ServerResponse, signal: AbortSignal, refusal: Refusal): false {
  refuse(res, reasonOf(signal) ?? refusal)
  return false
}

/** Returns the `Refusal` that the signal was aborted with, if any. It is set when the client is still connected. */
function reasonOf({ reason }: AbortSignal): Refusal | undefined {
  const { status, code } = (reason ?? {}) as Partial<Refusal>
  return status === undefined || code === undefined ? undefined : (reason as Refusal)
}

function replicaLostError(reason: string): Refusal {
  const message = `the replica was lost in the middle of its response (${reason}); retry the request`
  return { status: 502, code: 'replica_lost', message }
}

function busyError(backends: Backends): Refusal {
  const ready = backends.ready()
  const loads = ready.map(({ load }) => load)
  const count = loads.reduce((sum, { outstanding }) => sum + outstanding, 0)
  const delays = loads.flatMap(({ delayMs }) => delayMs ?? [])
  return {
    status: 429,
    code: 'busy',
    message: `all replicas are busy (${count} requests); try again, or add replicas with swarm serve scale`,
    retryAfterMs: Math.max(BUSY_RETRY_MS, ...delays),
    mostRequests: backends.queue.shareOf(ready.length * backends.limits().maxRequests)
  }
}

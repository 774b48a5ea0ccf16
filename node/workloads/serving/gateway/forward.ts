/** Passes a request to a replica, and to another one if that fails before anything of the answer has come. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { breakOff, pass, type Passed } from './answer.ts'
import { type Refusal, refuse } from '../../base/api-errors.ts'
import { type Asked, isFull } from '../../base/replicas/connections.ts'
import { quickest, type InFlightRequest } from '../../base/replicas/load.ts'
import type { Backend, Limits } from './backend.ts'
import type { Prefixes } from './prefixes.ts'
import type { Spare } from './spare.ts'
import type { FairQueue } from './fair-queue.ts'

/** The replicas of one service. */
export interface Backends {
  ready: () => readonly Backend[]
  prefixes: Prefixes
  queue: FairQueue
  /** For batches. */
  spare: Spare
  /** They can change while requests wait. */
  limits: () => Limits
  /** Called if no replica is ready. Resolves when there is one, or with the reason why the request cannot wait for it. */
  hold: (signal: AbortSignal) => Promise<Refusal | undefined>
}

/** A request of a client, for any replica. */
export interface ClientRequest extends Omit<Asked, 'body' | 'hasOthers'>, Passed {
  /** Whose request it is: '' for programs of this machine. */
  key: string
  /** Replicas can have different models while the program is being changed. */
  bodyFor: (backend: Backend) => Buffer
  /** Of the beginning of the prompt. */
  digests: () => readonly string[]
}

/** Answers with which a replica says that another one should be asked. */
const ELSEWHERE = new Set([429, 502, 503])
const BUSY_RETRY_MS = 1_000
/** How long a request waits while all replicas are full. Clients of OpenAI's API give up after 10 minutes. */
const MAX_WAIT_MS = 9 * 60_000

/** A place at a replica, or none because there is no further one to ask. */
interface Place {
  backend?: Backend
  inFlight?: InFlightRequest
  /** Whether others could be asked after this one. */
  hasOthers?: boolean
}

/**
 * Resolves when the answer is complete or broken off. Never rejects.
 * @returns whether a replica has answered, and the client got all of it
 */
export async function forward(backends: Backends, asked: ClientRequest, res: ServerResponse): Promise<boolean> {
  const { queue } = backends
  const { key, digests, bodyFor, method, path, headers, signal } = asked
  const tried = new Set<Backend>()
  let refusal: Refusal | undefined
  const take = (): Place | undefined => {
    const left = backends.ready().filter((backend) => !tried.has(backend))
    if (left.length === 0) return {}
    const known = left.length > 1 ? backends.prefixes.find(digests()) : undefined
    const knowing = left.find(({ id }) => id === known)
    const { maxRequests, parallelRequests } = backends.limits()
    const backend = quickest(left, knowing, Math.min(maxRequests, parallelRequests))
    return backend && { backend, inFlight: backend.load.begin(), hasOthers: left.length > 1 }
  }
  const leave = queue.enter(key)
  try {
    for (;;) {
      const place = take() ?? (await waitFor(take, backends, asked))
      if (place === undefined || 'status' in place) return giveUp(res, signal, place ?? busy(backends))
      const { backend, inFlight, hasOthers = false } = place
      if (backend === undefined || inFlight === undefined) {
        refusal ??= backends.ready().length === 0 ? await backends.hold(signal) : busy(backends)
        if (refusal === undefined) continue
        return giveUp(res, signal, refusal)
      }
      tried.add(backend)
      let answer: IncomingMessage | undefined
      try {
        backends.spare.came(backend)
        asked.metrics?.sentTo(backend.id)
        answer = await backend.ask({ method, path, headers, signal, hasOthers, body: bodyFor(backend) })
        if (ELSEWHERE.has(answer.statusCode ?? 0) && hasOthers) {
          answer.resume()
          continue
        }
        // The client gets what there is of the answer first.
        setImmediate(() => backends.prefixes.remember(digests(), backend.id))
        // A replica that refuses at once would look quick, and get more and more of the requests.
        const isRefusal = (answer.statusCode ?? 0) >= 400
        const onFirst = isRefusal ? (): void => {} : inFlight.answered
        await pass(answer, res, asked, onFirst, async () => await backend.isThere())
        return true
      } catch (error) {
        const { message } = error as Error
        if (res.headersSent && answer !== undefined) {
          breakOff(res, answer, reasonOf(signal) ?? lost(message), path)
          return false
        }
        if (signal.aborted) return giveUp(res, signal, lost(message))
        if (isFull(error)) {
          refusal ??= busy(backends)
          continue
        }
        backend.failed(error)
        refusal = { status: 502, code: 'replica_failed', message: `no replica responded; the last one: ${message}` }
      } finally {
        inFlight.end()
        backends.spare.went(backend)
        queue.next()
      }
    }
  } finally {
    leave()
  }
}

/** Waits in the queue for a slot, unless this key has more than its share. Undefined if there was none for too long. */
async function waitFor(
  take: () => Place | undefined,
  backends: Backends,
  { key, signal }: ClientRequest
): Promise<Place | Refusal | undefined> {
  const places = backends.ready().length * backends.limits().maxRequests
  if (backends.queue.isOver(key, places)) return busy(backends)
  return await backends.queue.wait(key, take, signal, MAX_WAIT_MS)
}

function giveUp(res: ServerResponse, signal: AbortSignal, refusal: Refusal): false {
  refuse(res, reasonOf(signal) ?? refusal)
  return false
}

/** Whoever ends the request of a client that is still there says why. */
function reasonOf({ reason }: AbortSignal): Refusal | undefined {
  const { status, code } = (reason ?? {}) as Partial<Refusal>
  return status === undefined || code === undefined ? undefined : (reason as Refusal)
}

function lost(reason: string): Refusal {
  const message = `the replica was lost in the middle of its response (${reason}); retry the request`
  return { status: 502, code: 'replica_lost', message }
}

function busy(backends: Backends): Refusal {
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

/**
 * Simulates inference engines behind the service load balancer, in virtual time. The engines differ in speed, and have
 * prefix caches.
 */
import { Load, type HasLoad, pickFastestReplica } from '../../../node/workloads/base/replicas/load.ts'
import { digestsOf, Prefixes } from '../../../node/workloads/serving/gateway/prefixes.ts'
import { Kernel } from '../../../testnet/sim/kernel.ts'
import { lognormal } from '../../../testnet/sim/math/distribution.ts'

/** The number of requests that an engine processes concurrently. It queues the rest. */
const SLOTS = 8
/** The prefill rate of an engine with speed 1, in tokens per second. `DECODE_RATE` is its output rate per request. */
export const PREFILL_RATE = 2000
export const DECODE_RATE = 12
/** Prompt and response lengths in tokens, as in Azure's 2023 conversation trace. */
export const PROMPT_TOKENS = lognormal(930, 0.9)
export const ANSWER_TOKENS = lognormal(130, 1)
/** An engine caches prompts in blocks of 256 characters, which are about 64 tokens. */
const CHARS_PER_TOKEN = 4
const BLOCK_TOKENS = 64
/** The maximum number of concurrent requests that the load balancer sends to one engine. */
const MAX_REQUESTS = 256

const Event = { arrives: 1, firstToken: 2, ends: 3 } as const

export interface ModelRequest {
  atMs: number
  prompt: string
  answerTokens: number
}

/**
 * Chooses the engine for a request. `cachedEngine` is the engine that has already served a prompt with the same prefix,
 * if any.
 */
export type Balancer = (
  engines: readonly ModelEngine[],
  cachedEngine: ModelEngine | undefined,
  request: ModelRequest
) => ModelEngine

interface ActiveRequest {
  request: ModelRequest
  digests: string[]
  inFlight: ReturnType<Load['begin']>
  engine: ModelEngine
}

export interface ModelEngine extends HasLoad {
  id: string
  speed: number
  /** The number of slots in use. */
  busy: number
  queue: number[]
  /** The prefix cache: digests of prompt blocks. */
  kept: Set<string>
  /** When each slot will have finished all work assigned to the engine so far. */
  freeAtMs: number[]
}

/** Swarm's production load balancer. */
export const swarmBalancer: Balancer = (engines, cachedEngine) =>
  pickFastestReplica(engines, cachedEngine, MAX_REQUESTS) as ModelEngine

/** Chooses the engine with the fewest outstanding requests. */
export const leastOutstanding: Balancer = (engines) =>
  engines.reduce((best, engine) => (engine.load.outstanding < best.load.outstanding ? engine : best))

/** An ideal baseline that knows each engine's speed and each response's length in advance. */
export const oracleBalancer: Balancer = (engines, _, request) =>
  engines.reduce((best, engine) => (doneAtMs(engine, request) < doneAtMs(best, request) ? engine : best))

function doneAtMs({ speed, freeAtMs }: ModelEngine, { atMs, prompt, answerTokens }: ModelRequest): number {
  const tookS = prompt.length / CHARS_PER_TOKEN / PREFILL_RATE + answerTokens / DECODE_RATE
  return Math.max(atMs, Math.min(...freeAtMs)) + (tookS / speed) * 1000
}

/**
 * Runs all requests to completion.
 * @returns the mean latency, and the fraction of prompt tokens that hit a prefix cache (`keptShare`)
 */
export function simulateServing(
  requests: readonly ModelRequest[],
  speeds: readonly number[],
  choose: Balancer
): { meanMs: number; keptShare: number } {
  const kernel = new Kernel()
  const prefixes = new Prefixes()
  const engines = speeds.map((speed, index): ModelEngine => {
    const load = new Load(() => kernel.now)
    return {
      id: String(index),
      load,
      speed,
      busy: 0,
      queue: [],
      kept: new Set(),
      freeAtMs: Array.from({ length: SLOTS }, () => 0)
    }
  })
  const activeRequests = new Map<number, ActiveRequest>()
  let totalMs = 0
  let promptTokens = 0
  let totalHitTokens = 0

  const begin = (index: number): void => {
    const { request, digests, engine } = activeRequests.get(index) as ActiveRequest
    engine.busy += 1
    const firstMissIndex = digests.findIndex((digest) => !engine.kept.has(digest))
    const hitTokens = (firstMissIndex < 0 ? digests.length : firstMissIndex) * BLOCK_TOKENS
    const tokens = Math.ceil(request.prompt.length / CHARS_PER_TOKEN)
    promptTokens += tokens
    totalHitTokens += hitTokens
    for (const digest of digests) engine.kept.add(digest)
    kernel.after(Math.ceil(((tokens - hitTokens) / PREFILL_RATE / engine.speed) * 1000) + 1, Event.firstToken, 0, index)
  }
  const handle = (kind: number, _: number, index: number): void => {
    if (kind === Event.arrives) {
      const request = requests[index] as ModelRequest
      const digests = digestsOf(request.prompt)
      const cachedEngineId = prefixes.find(digests)
      const engine = choose(
        engines,
        engines.find(({ id }) => id === cachedEngineId),
        request
      )
      engine.freeAtMs[engine.freeAtMs.indexOf(Math.min(...engine.freeAtMs))] = doneAtMs(engine, request)
      activeRequests.set(index, { request, digests, engine, inFlight: engine.load.begin() })
      if (engine.busy < SLOTS) begin(index)
      else engine.queue.push(index)
      return
    }
    const { request, digests, engine, inFlight } = activeRequests.get(index) as ActiveRequest
    if (kind === Event.firstToken) {
      inFlight.answered()
      prefixes.remember(digests, engine.id)
      kernel.after(Math.ceil((request.answerTokens / DECODE_RATE / engine.speed) * 1000), Event.ends, 0, index)
      return
    }
    inFlight.end()
    activeRequests.delete(index)
    totalMs += kernel.now - request.atMs
    engine.busy -= 1
    const next = engine.queue.shift()
    if (next !== undefined) begin(next)
  }
  for (const [index, { atMs }] of requests.entries()) kernel.at(Math.round(atMs), Event.arrives, 0, index)
  kernel.run(Infinity, handle)
  return { meanMs: totalMs / requests.length, keptShare: totalHitTokens / promptTokens }
}

/** Engines in virtual time, behind the balancer of services. They have unequal speeds, and keep the beginnings of prompts. */
import { Load, type Loaded, quickest } from '../../../node/workloads/base/replicas/load.ts'
import { digestsOf, Prefixes } from '../../../node/workloads/serving/gateway/prefixes.ts'
import { Kernel } from '../../../testnet/sim/kernel.ts'
import { lognormal } from '../../../testnet/sim/math/distribution.ts'

/** Requests that an engine computes at one time. Others wait in it. */
const SLOTS = 8
/** Tokens in a second of an engine with speed 1: of prompts, and of each answer. */
export const PREFILL_RATE = 2000
export const DECODE_RATE = 12
/** Tokens of questions and answers as in Azure's trace of conversations of 2023. */
export const PROMPT_TOKENS = lognormal(930, 0.9)
export const ANSWER_TOKENS = lognormal(130, 1)
/** An engine keeps prompts in blocks of 256 characters, which are about 64 tokens. */
const CHARS_PER_TOKEN = 4
const BLOCK_TOKENS = 64
/** The most requests that the balancer gives to an engine at one time. */
const MAX_REQUESTS = 256

const Event = { arrives: 1, firstToken: 2, ends: 3 } as const

export interface ModelRequest {
  atMs: number
  prompt: string
  answerTokens: number
}

/** Chooses the engine for a request. `knowing` had a prompt with the same beginning. */
export type Balancer = (
  engines: readonly ModelEngine[],
  knowing: ModelEngine | undefined,
  request: ModelRequest
) => ModelEngine

interface Waiting {
  request: ModelRequest
  digests: string[]
  inFlight: ReturnType<Load['begin']>
  engine: ModelEngine
}

export interface ModelEngine extends Loaded {
  id: string
  speed: number
  busy: number
  queue: number[]
  kept: Set<string>
  /** When each slot will have done all that the engine was given. */
  freeAtMs: number[]
}

/** The balancer of services. */
export const ours: Balancer = (engines, knowing) => quickest(engines, knowing, MAX_REQUESTS) as ModelEngine

/** The engine with the fewest requests. */
export const leastOutstanding: Balancer = (engines) =>
  engines.reduce((best, engine) => (engine.load.outstanding < best.load.outstanding ? engine : best))

/** Knows what no balancer can know: how fast the engines are, and how long each answer will be. */
export const allKnowing: Balancer = (engines, _, request) =>
  engines.reduce((best, engine) => (doneAtMs(engine, request) < doneAtMs(best, request) ? engine : best))

function doneAtMs({ speed, freeAtMs }: ModelEngine, { atMs, prompt, answerTokens }: ModelRequest): number {
  const tookS = prompt.length / CHARS_PER_TOKEN / PREFILL_RATE + answerTokens / DECODE_RATE
  return Math.max(atMs, Math.min(...freeAtMs)) + (tookS / speed) * 1000
}

/** Runs all requests to their ends. @returns the mean time of a request, and the part of all prompts that engines had kept */
export function serve(
  requests: readonly ModelRequest[],
  speeds: readonly number[],
  choose: Balancer
): { meanMs: number; keptShare: number } {
  const kernel = new Kernel()
  const prefixes = new Prefixes()
  const engines = speeds.map((speed, at): ModelEngine => {
    const load = new Load(() => kernel.now)
    return {
      id: String(at),
      load,
      speed,
      busy: 0,
      queue: [],
      kept: new Set(),
      freeAtMs: Array.from({ length: SLOTS }, () => 0)
    }
  })
  const waiting = new Map<number, Waiting>()
  let totalMs = 0
  let promptTokens = 0
  let keptTokens = 0

  const begin = (at: number): void => {
    const { request, digests, engine } = waiting.get(at) as Waiting
    engine.busy += 1
    const missing = digests.findIndex((digest) => !engine.kept.has(digest))
    const kept = (missing < 0 ? digests.length : missing) * BLOCK_TOKENS
    const tokens = Math.ceil(request.prompt.length / CHARS_PER_TOKEN)
    promptTokens += tokens
    keptTokens += kept
    for (const digest of digests) engine.kept.add(digest)
    kernel.after(Math.ceil(((tokens - kept) / PREFILL_RATE / engine.speed) * 1000) + 1, Event.firstToken, 0, at)
  }
  const handle = (kind: number, _: number, at: number): void => {
    if (kind === Event.arrives) {
      const request = requests[at] as ModelRequest
      const digests = digestsOf(request.prompt)
      const known = prefixes.find(digests)
      const engine = choose(
        engines,
        engines.find(({ id }) => id === known),
        request
      )
      engine.freeAtMs[engine.freeAtMs.indexOf(Math.min(...engine.freeAtMs))] = doneAtMs(engine, request)
      waiting.set(at, { request, digests, engine, inFlight: engine.load.begin() })
      if (engine.busy < SLOTS) begin(at)
      else engine.queue.push(at)
      return
    }
    const { request, digests, engine, inFlight } = waiting.get(at) as Waiting
    if (kind === Event.firstToken) {
      inFlight.answered()
      prefixes.remember(digests, engine.id)
      kernel.after(Math.ceil((request.answerTokens / DECODE_RATE / engine.speed) * 1000), Event.ends, 0, at)
      return
    }
    inFlight.end()
    waiting.delete(at)
    totalMs += kernel.now - request.atMs
    engine.busy -= 1
    const next = engine.queue.shift()
    if (next !== undefined) begin(next)
  }
  for (const [at, { atMs }] of requests.entries()) kernel.at(Math.round(atMs), Event.arrives, 0, at)
  kernel.run(Infinity, handle)
  return { meanMs: totalMs / requests.length, keptShare: keptTokens / promptTokens }
}

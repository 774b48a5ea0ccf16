/**
 * Evaluates the service load balancer in virtual time. Measures its mean latency on engines of unequal speed, divided
 * by that of least-outstanding-requests routing. Also measures the prefix cache hit rate with two engines, divided by
 * that of a single engine.
 */
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Bench } from '../bench.ts'
import {
  oracleBalancer,
  ANSWER_TOKENS,
  type Balancer,
  leastOutstanding,
  type ModelRequest,
  swarmBalancer,
  PROMPT_TOKENS,
  simulateServing
} from './model.ts'

const LATENCY = 'unequal_over_least_outstanding'
const LATENCY_060 = 'unequal_over_least_outstanding_060'
const PREFIX_CACHE_HITS = 'kept_prompts_two_over_one'
const SEEDS = 5

const SPEEDS = [1, 1, 2, 4]
const REQUESTS = 3000
/** The mean time between requests, for a load of 25% of the engines' capacity (as in the Azure trace) or of 60%. */
const GAPS_MS = { [LATENCY]: 1100, [LATENCY_060]: 485 }

/** Generates requests whose prompts share no prefix. */
function independentRequests(seed: number, gapMs: number): ModelRequest[] {
  const stream = new Stream(seed, Purpose.workload)
  let atMs = 0
  return Array.from({ length: REQUESTS }, (_, at) => {
    atMs += gapMs * stream.exponential()
    const prompt = `${at} `.repeat(Math.ceil((PROMPT_TOKENS.sample(stream) * 4) / `${at} `.length))
    return { atMs, prompt, answerTokens: Math.ceil(ANSWER_TOKENS.sample(stream)) }
  })
}

/** The number of client applications, each with its own system prompt. */
const APPLICATIONS = 12
const CONVERSATIONS = 400
const TURNS = 6

/**
 * Generates multi-turn conversations, in which each prompt includes all earlier turns. Conversations of the same
 * application share their first 500 tokens.
 */
function conversations(seed: number): ModelRequest[] {
  const stream = new Stream(seed, Purpose.workload)
  let beginMs = 0
  return Array.from({ length: CONVERSATIONS }, (_, at) => {
    beginMs += 6000 * stream.exponential()
    let atMs = beginMs
    let prompt = `program ${stream.below(APPLICATIONS)} `.repeat(200).slice(0, 2000)
    return Array.from({ length: TURNS }, (__, turn) => {
      prompt += `question ${turn} of ${at} `.repeat(20)
      atMs += 30_000 * (0.5 + stream.exponential())
      return { atMs, prompt, answerTokens: Math.ceil(ANSWER_TOKENS.sample(stream)) }
    })
  }).flat()
}

export const bench: Bench = {
  measurements: [
    { name: LATENCY, unit: '', goal: 0.65, better: 'less' },
    { name: LATENCY_060, unit: '', goal: 0.75, better: 'less' },
    { name: PREFIX_CACHE_HITS, unit: '', goal: 0.9, better: 'more' }
  ],
  async run(report) {
    const runs: Record<string, number[]> = { [LATENCY]: [], [LATENCY_060]: [], [PREFIX_CACHE_HITS]: [] }
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const [name, gapMs] of Object.entries(GAPS_MS)) {
        const requests = independentRequests(seed, gapMs)
        const meanMs = (choose: Balancer): number => simulateServing(requests, SPEEDS, choose).meanMs
        const baselineMs = meanMs(leastOutstanding)
        const swarmRatio = meanMs(swarmBalancer) / baselineMs
        const oracleRatio = meanMs(oracleBalancer) / baselineMs
        runs[name]?.push(swarmRatio)
        report(
          `one request every ${gapMs} ms: ${swarmRatio.toFixed(2)}, and ${oracleRatio.toFixed(2)} with all requests known in advance`
        )
      }
      const chatRequests = conversations(seed)
      const twoEngineHitRate = simulateServing(chatRequests, [2, 2], swarmBalancer).keptShare
      const oneEngineHitRate = simulateServing(chatRequests, [4], swarmBalancer).keptShare
      runs[PREFIX_CACHE_HITS]?.push(twoEngineHitRate / oneEngineHitRate)
      report(
        `prefix cache hit rate: ${(twoEngineHitRate * 100).toFixed(0)} % with two engines, ${(oneEngineHitRate * 100).toFixed(0)} % with one`
      )
    }
    return runs
  }
}

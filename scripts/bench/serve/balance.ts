/**
 * How well the balancer of services spreads requests, in virtual time: with engines of unequal speeds, over the usual rule that
 * the engine with the fewest requests is next; and what two engines keep of prompts, over one that gets all.
 */
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Bench } from '../bench.ts'
import {
  allKnowing,
  ANSWER_TOKENS,
  type Balancer,
  leastOutstanding,
  type ModelRequest,
  ours,
  PROMPT_TOKENS,
  serve
} from './model.ts'

const LATENCY = 'unequal_over_least_outstanding'
const LATENCY_060 = 'unequal_over_least_outstanding_060'
const KEPT = 'kept_prompts_two_over_one'
const SEEDS = 5

const SPEEDS = [1, 1, 2, 4]
const QUESTIONS = 3000
/** Between two questions: they are a quarter of what the engines can do, as in Azure's trace, or 60 %. */
const GAPS_MS = { [LATENCY]: 1100, [LATENCY_060]: 485 }

/** Questions that have nothing in common. */
function questions(seed: number, gapMs: number): ModelRequest[] {
  const stream = new Stream(seed, Purpose.workload)
  let atMs = 0
  return Array.from({ length: QUESTIONS }, (_, at) => {
    atMs += gapMs * stream.exponential()
    const prompt = `${at} `.repeat(Math.ceil((PROMPT_TOKENS.sample(stream) * 4) / `${at} `.length))
    return { atMs, prompt, answerTokens: Math.ceil(ANSWER_TOKENS.sample(stream)) }
  })
}

const PROGRAMS = 12
const CONVERSATIONS = 400
const TURNS = 6

/** Conversations, in which each question has all before it. Those of one program begin with the same 500 tokens. */
function conversations(seed: number): ModelRequest[] {
  const stream = new Stream(seed, Purpose.workload)
  let beginMs = 0
  return Array.from({ length: CONVERSATIONS }, (_, at) => {
    beginMs += 6000 * stream.exponential()
    let atMs = beginMs
    let prompt = `program ${stream.below(PROGRAMS)} `.repeat(200).slice(0, 2000)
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
    { name: KEPT, unit: '', goal: 0.9, better: 'more' }
  ],
  async run(report) {
    const runs: Record<string, number[]> = { [LATENCY]: [], [LATENCY_060]: [], [KEPT]: [] }
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const [name, gapMs] of Object.entries(GAPS_MS)) {
        const asked = questions(seed, gapMs)
        const meanMs = (choose: Balancer): number => serve(asked, SPEEDS, choose).meanMs
        const least = meanMs(leastOutstanding)
        const own = meanMs(ours) / least
        const best = meanMs(allKnowing) / least
        runs[name]?.push(own)
        report(
          `one request every ${gapMs} ms: ${own.toFixed(2)}, and ${best.toFixed(2)} with all requests known in advance`
        )
      }
      const talks = conversations(seed)
      const two = serve(talks, [2, 2], ours).keptShare
      const one = serve(talks, [4], ours).keptShare
      runs[KEPT]?.push(two / one)
      report(
        `prefix cache hit rate: ${(two * 100).toFixed(0)} % with two engines, ${(one * 100).toFixed(0)} % with one`
      )
    }
    return runs
  }
}

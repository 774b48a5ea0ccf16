/**
 * Simulates a day of bursty demand, and measures the share of an autoscaling pool's GPU time that goes unused. Compares
 * it with a fixed-size pool that has the same queueing delay.
 */
import { createHash } from 'node:crypto'
import { type JobRequest, poolNode, providerNode, scenarioWith } from '../../../protocol/simulate/pool-scenario.ts'
import { simulate } from '../../../protocol/simulate/run.ts'
import type { NodePlan } from '../../../protocol/simulate/scenario.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { mean } from '../../../testnet/sim/math/statistics.ts'
import type { Bench } from '../bench.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
/** No job is submitted after this time, so that all jobs end within the day. */
const LAST_SUBMISSION_MS = 22 * HOUR_MS
/** The default idle time and start timeout. */
const POLICY = { max: 16, idleMs: 2 * MINUTE_MS, startTimeoutMs: 10 * MINUTE_MS }
const POOL = poolNode('pool', POLICY, { queueMs: 5000, bootMs: 30_000 })
const SEEDS = [1, 2, 3]

const hash = (data: Uint8Array): Uint8Array => createHash('sha256').update(data).digest()

/** On average once an hour, one of four users submits 1 to 8 jobs. One job in five has two nodes. */
function burstyDay(seed: number, meanRunMs: number): JobRequest[] {
  const random = new Stream(seed, Purpose.workload)
  const draw = (meanMs: number): number => Math.ceil(meanMs * random.exponential())
  const requests: JobRequest[] = []
  for (let atMs = draw(HOUR_MS); atMs < LAST_SUBMISSION_MS; atMs += draw(HOUR_MS)) {
    const burst = { atMs, requester: `r${random.below(4)}`, spec: { waitMs: DAY_MS } }
    for (let left = 1 + random.below(8); left > 0; left--)
      requests.push({ ...burst, runMs: draw(meanRunMs), needs: { nodes: random.below(5) === 0 ? 2 : 1 } })
  }
  return requests
}

/**
 * Simulates the day, and returns the unused percentage of reserved GPU time and the jobs' mean wait. Only a program's
 * own run time counts as used.
 */
function measure(seed: number, providers: NodePlan[], requests: JobRequest[]): { unusedPct: number; waitS: number } {
  const scenario = { ...scenarioWith(seed, hash, providers, requests), healAtMs: DAY_MS - HOUR_MS / 2 }
  const { problems, log, clusters } = simulate(seed, { hash, faulty: false, keepLog: true, scenario })
  if (problems.length > 0) throw new Error(`seed ${seed}: ${problems.join('; ')}`)
  const started = new Map(log.filter(({ event }) => event === 'job:started').map((line) => [line.job, line['at']]))
  const usedMs = requests.reduce((sum, { runMs, needs }) => sum + runMs * (needs?.nodes ?? 1), 0)
  return {
    unusedPct: 100 * (1 - usedMs / (clusters[POOL.self]?.heldMs ?? providers.length * DAY_MS)),
    waitS: mean(scenario.jobs.map(({ job, atMs }) => Number(started.get(job)) - atMs)) / 1000
  }
}

/** The unused percentage of the smallest fixed-size pool whose mean wait is at most `waitS`. */
function fixedUnusedPct(seed: number, requests: JobRequest[], waitS: number): number {
  let tooFew = 1
  let enough = POLICY.max + 4
  let unusedPct = NaN
  while (enough - tooFew > 1) {
    const length = Math.ceil((tooFew + enough) / 2)
    const providers = Array.from({ length }, (_, at) => providerNode(`p${at}`))
    const fixed = measure(seed, providers, requests)
    if (fixed.waitS > waitS) tooFew = length
    else [enough, unusedPct] = [length, fixed.unusedPct]
  }
  return unusedPct
}

export const bench: Bench = {
  measurements: [
    { name: 'pool_unused_pct', unit: '%', goal: 15, better: 'less' },
    { name: 'pool_wait_s', unit: 's', better: 'less' },
    { name: 'pool_fixed_unused_pct', unit: '%', better: 'less' },
    { name: 'pool_short_jobs_unused_pct', unit: '%', better: 'less' }
  ],
  async run(report) {
    const days = SEEDS.map((seed) => {
      report(`seed ${seed}`)
      const requests = burstyDay(seed, 20 * MINUTE_MS)
      const pool = measure(seed, [POOL], requests)
      const short = measure(seed, [POOL], burstyDay(seed, 5 * MINUTE_MS))
      return { pool, short, fixedPct: fixedUnusedPct(seed, requests, pool.waitS) }
    })
    return {
      pool_unused_pct: days.map(({ pool }) => pool.unusedPct),
      pool_wait_s: days.map(({ pool }) => pool.waitS),
      pool_fixed_unused_pct: days.map(({ fixedPct }) => fixedPct),
      pool_short_jobs_unused_pct: days.map(({ short }) => short.unusedPct)
    }
  }
}

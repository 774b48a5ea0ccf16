/**
 * `path_near_best_pct`: among 12 members on links with random delays, the percentage of pairs whose mean path latency
 * is at most 1.1 times that of the best direct or relayed path. It runs on a virtual clock, with one seed per run.
 */
import { judgePaths } from '../../../testnet/sim/paths/judge.ts'
import type { Bench } from '../bench.ts'

const SEEDS = [1, 2, 3, 4, 5]

export const bench: Bench = {
  measurements: [{ name: 'path_near_best_pct', unit: '%', goal: 95, better: 'more' }],
  run: async (report) => {
    const runs = SEEDS.map((seed) => {
      const { nearBest, pairs, ratio } = judgePaths({ seed })
      report(`seed ${seed}: ${(nearBest * 100).toFixed(1)} % of ${pairs}, 95th percentile ${ratio.p95.toFixed(2)}`)
      return nearBest * 100
    })
    return await Promise.resolve({ path_near_best_pct: runs })
  }
}

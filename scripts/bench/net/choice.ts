/**
 * `path_near_best_pct`: among 12 members on lines with random delays, the pairs whose path is on average at most 1.1
 * times as long as the best direct or relayed one. This runs under a virtual clock, with a seed for each run.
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

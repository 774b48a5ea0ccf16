/**
 * `placement_replace_slow`: the duration of multi-node training jobs when a straggling provider can be replaced,
 * divided by the duration when it cannot. Two of ten providers are slow, and requesters do not know which in advance.
 * All protocol messages are simulated.
 */
import { hash } from 'node:crypto'
import { runTraining } from '../../../protocol/simulate/training.ts'
import { meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Bench } from '../bench.ts'

const SEEDS = 12
const MARKET = { providers: 10, slow: 2, slowSpeed: 0.4, jobs: 2, nodes: 3, steps: 1_800 }

export const bench: Bench = {
  measurements: [
    {
      name: 'placement_replace_slow',
      unit: '1',
      goal: 0.9,
      better: 'less',
      pick: (seeds) => meanInterval(seeds).value
    }
  ],
  async run(report) {
    const sha256 = (data: Uint8Array): Uint8Array => hash('sha256', data, 'buffer')
    const minutes = (seed: number, replaceSlow: boolean): number =>
      runTraining({ ...MARKET, seed, replaceSlow, hash: sha256 }).meanMs / 60_000
    const ratios: number[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      const baselineMinutes = minutes(seed, false)
      const replacedMinutes = minutes(seed, true)
      report(
        `seed ${seed}: ${baselineMinutes.toFixed(1)} min, ${replacedMinutes.toFixed(1)} min if slow providers are replaced`
      )
      ratios.push(replacedMinutes / baselineMinutes)
    }
    return { placement_replace_slow: ratios }
  }
}

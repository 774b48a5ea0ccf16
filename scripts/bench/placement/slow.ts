/**
 * `placement_replace_slow`: how long gangs train if another provider may take the place of one that holds up the others, as
 * part of the time without that. Two of ten providers are slow, which nobody knows before. All messages are simulated.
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
    const parts: number[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      const kept = minutes(seed, false)
      const replaced = minutes(seed, true)
      report(`seed ${seed}: ${kept.toFixed(1)} min, ${replaced.toFixed(1)} min if slow providers are replaced`)
      parts.push(replaced / kept)
    }
    return { placement_replace_slow: parts }
  }
}

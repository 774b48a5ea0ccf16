/**
 * Simulates a map's spot checks, which rerun a sample of the pieces and compare the results, in virtual time. Three of
 * ten providers return a wrong result for one piece in five. There are 1,000 pieces per provider, and 5% of the pieces
 * are checked.
 */
import { simulateMap } from '../../../protocol/map/_simulate.ts'
import { createRng } from '../../../protocol/rng.ts'
import type { Bench } from '../bench.ts'

const SEEDS = [1, 2, 3, 4, 5]
const PIECES = 10_000

export const bench: Bench = {
  measurements: [
    { name: 'map_wrong_results_pct', unit: '%', goal: 0.1, better: 'less', pick: (runs) => Math.max(...runs) },
    { name: 'map_extra_work_pct', unit: '%', goal: 15, better: 'less', pick: (runs) => Math.max(...runs) }
  ],
  run: async () => {
    const results = SEEDS.map((seed) => {
      const rng = createRng(seed)
      const random = (): number => rng.uint32() / 2 ** 32
      return simulateMap({
        pieces: PIECES,
        pieceMs: () => 100,
        workers: Array.from({ length: 10 }, (_, at) => ({ provider: `${at < 3 ? 'bad' : 'good'}-${at}` })),
        lies: (_, provider) => provider.startsWith('bad') && random() < 0.2,
        check: { share: 0.05, random }
      })
    })
    return {
      map_wrong_results_pct: results.map(({ wrong }) => (100 * wrong) / PIECES),
      map_extra_work_pct: results.map(({ runs }) => 100 * (runs / PIECES - 1))
    }
  }
}

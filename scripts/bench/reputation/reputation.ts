/**
 * `reputation_*`: whether contributors (peers that provide a GPU) are served first when GPUs are scarce. It simulates
 * 500 peers, 150 of them contributors, for 40 days, and measures only the second half. It uses the production ledger,
 * but no protocol messages.
 */
import type { Bench, MeasurementSpec } from '../bench.ts'
import { runReputationMarket, type ReputationMarketResult } from './market.ts'

const SEEDS = 3
const LOAD = 0.7
const FULL_LOAD = 0.95

const pick = (runs: number[]): number => runs.reduce((sum, value) => sum + value, 0) / runs.length
const lowerIsBetter = (name: string, unit: string, goal: number): MeasurementSpec => ({
  name,
  unit,
  goal,
  better: 'less',
  pick
})
const higherIsBetter = (name: string, goal: number): MeasurementSpec => ({
  name,
  unit: '1',
  goal,
  better: 'more',
  pick
})

function formatResult({ waitP50, waitP95, fakes, newcomers }: ReputationMarketResult): string {
  const waits = `contributors wait ${waitP50.toFixed(1)} min, p95 ${waitP95.toFixed(0)}`
  return `${waits}; Sybil identities get ${(100 * fakes).toFixed(1)} %; ${(100 * newcomers).toFixed(0)} % of new peers are served`
}

export const bench: Bench = {
  measurements: [
    lowerIsBetter('reputation_wait_min', 'min', 10),
    lowerIsBetter('reputation_wait_p95_min', 'min', 45),
    /** The fraction of all GPU time used by 100 Sybil identities that contribute nothing. */
    lowerIsBetter('reputation_fakes', '1', 0.025),
    /**
     * The fraction of newcomers without reputation whose first job is served within a day. `reputation_newcomers_full`
     * is the same at a load of 0.95.
     */
    higherIsBetter('reputation_newcomers', 0.97),
    higherIsBetter('reputation_newcomers_full', 0.75)
  ],
  async run(report) {
    const results: ReputationMarketResult[] = []
    const fullLoadResults: ReputationMarketResult[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const [load, target] of [
        [LOAD, results],
        [FULL_LOAD, fullLoadResults]
      ] as const) {
        const result = runReputationMarket({ seed, load })
        target.push(result)
        report(`seed ${seed} of ${SEEDS}, load ${load}: ${formatResult(result)}`)
      }
    }
    return {
      reputation_wait_min: results.map(({ waitP50 }) => waitP50),
      reputation_wait_p95_min: results.map(({ waitP95 }) => waitP95),
      reputation_fakes: results.map(({ fakes }) => fakes),
      reputation_newcomers: results.map(({ newcomers }) => newcomers),
      reputation_newcomers_full: fullLoadResults.map(({ newcomers }) => newcomers)
    }
  }
}

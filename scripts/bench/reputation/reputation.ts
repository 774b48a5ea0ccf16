/**
 * `reputation_*`: whether those who give are served first when GPUs are short, with 500 peers of whom 150 give, for 40
 * days. Only the second half counts. It has the ledger of nodes, and none of their messages.
 */
import type { Bench, MeasurementSpec } from '../bench.ts'
import { runReputationMarket, type ReputationMarketResult } from './market.ts'

const SEEDS = 3
const LOAD = 0.7
const FULL_LOAD = 0.95

const pick = (runs: number[]): number => runs.reduce((sum, value) => sum + value, 0) / runs.length
const less = (name: string, unit: string, goal: number): MeasurementSpec => ({ name, unit, goal, better: 'less', pick })
const more = (name: string, goal: number): MeasurementSpec => ({ name, unit: '1', goal, better: 'more', pick })

function textOf({ waitP50, waitP95, fakes, newcomers }: ReputationMarketResult): string {
  const waits = `contributors wait ${waitP50.toFixed(1)} min, p95 ${waitP95.toFixed(0)}`
  return `${waits}; Sybil identities get ${(100 * fakes).toFixed(1)} %; ${(100 * newcomers).toFixed(0)} % of new peers are served`
}

export const bench: Bench = {
  measurements: [
    less('reputation_wait_min', 'min', 10),
    less('reputation_wait_p95_min', 'min', 45),
    /** The part of all GPU time that 100 fake identities take, which give nothing. */
    less('reputation_fakes', '1', 0.025),
    /** The part of those who come with nothing and get their first job done within a day, also at a load of 0.95. */
    more('reputation_newcomers', 0.97),
    more('reputation_newcomers_full', 0.75)
  ],
  async run(report) {
    const results: ReputationMarketResult[] = []
    const full: ReputationMarketResult[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const [load, into] of [
        [LOAD, results],
        [FULL_LOAD, full]
      ] as const) {
        const result = runReputationMarket({ seed, load })
        into.push(result)
        report(`seed ${seed} of ${SEEDS}, load ${load}: ${textOf(result)}`)
      }
    }
    return {
      reputation_wait_min: results.map(({ waitP50 }) => waitP50),
      reputation_wait_p95_min: results.map(({ waitP95 }) => waitP95),
      reputation_fakes: results.map(({ fakes }) => fakes),
      reputation_newcomers: results.map(({ newcomers }) => newcomers),
      reputation_newcomers_full: full.map(({ newcomers }) => newcomers)
    }
  }
}

/**
 * `trust_*`: what cheaters earn in a paid market under each defense: none, a GPU benchmark, or the trust rule (a cap on
 * payments to each provider, which rises with good jobs). It also measures what that rule costs honest users:
 * `hindered` is the share of jobs that a cap obstructed, and `newcomer_days` is the time until new providers earn half
 * as much as established ones.
 */
import type { Bench } from '../bench.ts'
import { CHEATS, type PaidMarketResult, runPaidMarket } from './paid-market.ts'

const SEEDS = [1, 2, 3]
const DAYS = 60
const MARKETS = {
  short: { meanJobHours: 1, undercuts: false },
  long: { meanJobHours: 8, undercuts: false },
  undercut: { meanJobHours: 1, undercuts: true }
}
const MEASUREMENTS = ['cheats_none', 'cheats_benchmark', 'cheats', 'hindered', 'newcomer_days']

const mean = (runs: number[]): number => runs.reduce((sum, value) => sum + value, 0) / runs.length

function formatResults(results: PaidMarketResult[]): string {
  const percent = (valueOf: (result: PaidMarketResult) => number): string =>
    `${(100 * mean(results.map(valueOf))).toFixed(1)} %`
  const kinds = CHEATS.map((kind) => `${kind} ${percent(({ shares }) => shares[kind])}`).join(', ')
  return `cheats get ${percent(({ shares }) => 1 - shares.honest)} (${kinds}); ${percent(({ lost }) => lost)} buys nothing`
}

export const bench: Bench = {
  measurements: Object.keys(MARKETS).flatMap((market) =>
    MEASUREMENTS.map((name) => ({
      name: `trust_${market}_${name}`,
      unit: name.endsWith('days') ? 'days' : '1',
      better: 'less' as const,
      pick: mean
    }))
  ),
  async run(report) {
    const runs: Record<string, number[]> = {}
    for (const [market, options] of Object.entries(MARKETS)) {
      for (const defense of ['none', 'benchmark', 'trust'] as const) {
        const results = SEEDS.map((seed) => runPaidMarket({ seed, defense, ...options, days: DAYS }))
        report(`seeds ${SEEDS.join()}, market ${market}, defense ${defense}: ${formatResults(results)}`)
        const prefix = `trust_${market}`
        runs[`${prefix}_cheats${defense === 'trust' ? '' : `_${defense}`}`] = results.map(
          ({ shares }) => 1 - shares.honest
        )
        if (defense !== 'trust') continue
        runs[`${prefix}_hindered`] = results.map(({ hindered }) => hindered)
        runs[`${prefix}_newcomer_days`] = results.map(({ newcomerDays }) => newcomerDays)
      }
    }
    return runs
  }
}

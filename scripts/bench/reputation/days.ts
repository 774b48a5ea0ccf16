/**
 * `reputation_network_*`: measures whether contributors (peers that provide a GPU) are served first when GPUs are
 * scarce, like `reputation_*`, but with the full protocol. It simulates two days of 64 peers with ten days of shared
 * history, and compares with a network of only the contributors.
 */
import type { Bench } from '../bench.ts'
import type { ReputationMarketResult } from './market.ts'
import { runReputationNetwork } from './network.ts'

const SEED = 1
const HISTORY_DAYS = 10
const SIMULATED_HOURS = 48

export const bench: Bench = {
  measurements: [
    { name: 'reputation_network_wait_min', unit: 'min', goal: 10, better: 'less' },
    { name: 'reputation_network_wait_p95_min', unit: 'min', goal: 45, better: 'less' },
    /** The fraction of GPU time used by ten Sybil identities, which make up a sixth of all peers. */
    { name: 'reputation_network_fakes', unit: '1', goal: 0.1, better: 'less' }
  ],
  async run(report) {
    const run = (name: string, onlyGivers: boolean): ReputationMarketResult => {
      const onHour = (hour: number): void => report(`${name}: hour ${hour} of ${SIMULATED_HOURS}`)
      const result = runReputationNetwork({
        seed: SEED,
        days: HISTORY_DAYS,
        hours: SIMULATED_HOURS,
        onlyGivers,
        onHour
      })
      report(`${name}: contributors wait ${result.waitP50.toFixed(1)} min, p95 ${result.waitP95.toFixed(0)}`)
      return result
    }
    run('contributors only', true)
    const { waitP50, waitP95, fakes, newcomers } = run('all peers', false)
    report(`${(100 * newcomers).toFixed(0)} % of new peers were served`)
    return {
      reputation_network_wait_min: [waitP50],
      reputation_network_wait_p95_min: [waitP95],
      reputation_network_fakes: [fakes]
    }
  }
}

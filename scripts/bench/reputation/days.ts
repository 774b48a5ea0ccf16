/**
 * `reputation_network_*`: the same question as `reputation_*`, asked of the whole protocol: two days of 64 peers that have
 * known each other for ten days, beside the same givers without anybody who only takes.
 */
import type { Bench } from '../bench.ts'
import type { ReputationMarketResult } from './market.ts'
import { runReputationNetwork } from './network.ts'

const SEED = 1
const DAYS = 10
const HOURS = 48

export const bench: Bench = {
  measurements: [
    { name: 'reputation_network_wait_min', unit: 'min', goal: 10, better: 'less' },
    { name: 'reputation_network_wait_p95_min', unit: 'min', goal: 45, better: 'less' },
    /** The part of the GPU time that ten fakes take, which are a sixth of all peers. */
    { name: 'reputation_network_fakes', unit: '1', goal: 0.1, better: 'less' }
  ],
  async run(report) {
    const run = (name: string, onlyGivers: boolean): ReputationMarketResult => {
      const onHour = (hour: number): void => report(`${name}: hour ${hour} of ${HOURS}`)
      const result = runReputationNetwork({ seed: SEED, days: DAYS, hours: HOURS, onlyGivers, onHour })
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

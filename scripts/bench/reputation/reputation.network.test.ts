import test from 'ava'
import { runReputationMarket } from './market.ts'
import { runPaidMarket } from './paid-market.ts'
import { REPUTATION_BENCHES } from './registry.ts'

test('without free riders nobody waits, and with them the fakes get little', (t) => {
  const short = { seed: 1, load: 0.7, days: 6 }
  const alone = runReputationMarket({ ...short, onlyGivers: true })
  t.true(alone.waitP95 < 5, String(alone.waitP95))
  const { fakes } = runReputationMarket(short)
  t.true(fakes > 0 && fakes < 0.06, String(fakes))
})

test('with trust, less than half as much money buys nothing, and newcomers still get work (seed 1)', (t) => {
  const market = { seed: 1, meanJobHours: 8, undercuts: false, days: 60 }
  const trusting = runPaidMarket({ ...market, defense: 'trust' })
  t.true(trusting.lost < runPaidMarket({ ...market, defense: 'none' }).lost / 2, String(trusting.lost))
  t.true(trusting.newcomerDays <= 21, String(trusting.newcomerDays))
})

test('the benches of reputation take the measurements that their list names', async (t) => {
  for (const { names, load } of REPUTATION_BENCHES) {
    const { measurements } = await load()
    t.deepEqual(
      measurements.map(({ name }) => name),
      names
    )
  }
})

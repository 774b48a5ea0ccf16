import test from 'ava'
import { runReputationMarket } from './market.ts'
import { REPUTATION_BENCHES } from './registry.ts'

test('without free riders nobody waits, and with them the fakes get little', (t) => {
  const short = { seed: 1, load: 0.7, days: 6 }
  const alone = runReputationMarket({ ...short, onlyGivers: true })
  t.true(alone.waitP95 < 5, String(alone.waitP95))
  const { fakes } = runReputationMarket(short)
  t.true(fakes > 0 && fakes < 0.06, String(fakes))
})

test('the benches of reputation measure the figures that their list names', async (t) => {
  for (const { names, load } of REPUTATION_BENCHES) {
    const { figures } = await load()
    t.deepEqual(
      figures.map(({ name }) => name),
      names
    )
  }
})

import test from 'ava'
import { PLACEMENT_BENCHES } from './registry.ts'
import { type Knowledge, type MarketOptions, runMarket } from './market.ts'

/** The same for every run: a market has no time and no randomness of its own. */
const SEED = 1

function meanMs(knows: Knowledge, own: Partial<MarketOptions> = {}): number {
  return runMarket({ seed: SEED, load: 0.6, jobs: 800, knows, ...own }).meanMs
}

test('requesters that learn from runs are between those with data sheets and those that know all speeds', (t) => {
  const nothing = meanMs('nothing')
  const published = meanMs('published')
  const learned = meanMs('shared')
  const truth = meanMs('truth')
  t.true(truth < learned && learned < published && published < nothing, [truth, learned, published, nothing].join())
})

test('the same jobs arrive whatever requesters know, so equal GPUs give equal times', (t) => {
  t.is(meanMs('shared', { equal: true }), meanMs('nothing', { equal: true }))
})

test('the benches of placement take the measurements that their list names', async (t) => {
  for (const { names, load } of PLACEMENT_BENCHES) {
    const { measurements } = await load()
    t.deepEqual(
      measurements.map(({ name }) => name),
      names
    )
  }
})

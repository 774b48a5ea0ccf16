import test from 'ava'
import { runValidationCheck } from '../sim/validate/check.ts'
import { levelChecks } from '../sim/validate/levels.ts'
import { levelComparisons } from './calibrate.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

test('V18: the models of Kademlia and GossipSub match 60 nodes of real libp2p', async (t) => {
  t.timeout(900_000)
  const check = levelChecks.find(({ id }) => id === 'V18')
  if (check === undefined) return t.fail('there is no check V18')
  const row = await runValidationCheck(check, seed, { levels: levelComparisons() })
  t.log(`seed ${seed}; ${row.ours}`)
  t.is(row.pass, true, row.reason)
})

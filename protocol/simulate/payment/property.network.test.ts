import test from 'ava'
import { hash, ONE_SEED, SEEDS, Totals } from '../_seeds.ts'
import { simulatePaid } from './run.ts'
import { drawPaidScenario } from './scenario.ts'

for (const [faulty, count] of [
  [true, SEEDS / 5],
  [false, SEEDS / 50]
] as const)
  test.serial(`${faulty ? 'with' : 'without'} random faults all invariants hold, and balances equal receipts`, (t) => {
    const totals = new Totals()
    let receipts = 0
    for (const seed of ONE_SEED === undefined ? Array.from({ length: count }, (_, at) => at) : [ONE_SEED]) {
      const report = simulatePaid(drawPaidScenario(seed, faulty, hash), { hash, faulty })
      t.deepEqual(report.problems, [], `SWARM_SEED=${seed}`)
      totals.add(report)
      receipts += report.receipts.length
    }
    t.log(`${String(totals)}; ${receipts} paid receipts`)
    if (ONE_SEED === undefined) t.true(receipts > totals.runs, 'too few leases were paid')
  })

import test from 'ava'
import { jobOf, runPaid } from './_runs.ts'

for (const peer of ['r', 'p0', 'p1'])
  test.serial(`balances equal receipts if ${peer} crashes before any one of its effects`, (t) => {
    // Long enough for one renewal.
    const jobs = [jobOf(100, 21_000, { nodes: 2 })]
    const { effects } = runPaid(t, jobs, { providers: 2 })
    t.log(`${effects[peer]} effects`)
    for (let effect = 1; effect <= (effects[peer] ?? 0); effect++) {
      const { causes } = runPaid(t, jobs, {
        providers: 2,
        faults: [{ type: 'crashAtEffect', peer, effect, downMs: 400 }]
      })
      if (peer === 'r') t.deepEqual(causes, ['succeeded'], `effect ${effect}`)
    }
  })

import test from 'ava'
import { initialPeer } from '../../../protocol/peer.ts'
import { JOB } from '../../../protocol/requester/_script.ts'
import { Payer, STATEMENT } from '../../../protocol/requester/payment/_paying.ts'
import { openStore } from '../../core/store/store.ts'
import { scratch } from '../../files/data/_sets.ts'
import { CostLedger } from '../costs/ledger.ts'
import { seedAccount } from './costs.ts'

test("a workload's estimate starts its account once, and its running job is not counted twice", async (t) => {
  // The job has run for 30 s. At this price, a millisecond costs a millionth.
  const payer = new Payer(STATEMENT).running(['a']).work(30)
  const wallMs = (payer.job().gangs[1]?.startedAt ?? 0) + 30_000
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  await store.replaceHistory({ ...initialPeer(), requester: payer.state })
  const estimate = [{ currency: 'USD', spentMicro: 1_030_000, microPerHour: 0 }]
  await seedAccount({ store, wallMs }, 'map/render', estimate, [JOB])
  await seedAccount({ store, wallMs }, 'map/render', estimate)
  payer.receipt(29_000)
  const ledger = new CostLedger(store.history, (error) => t.fail(error.message))
  await ledger.open()
  const costs = ledger.forWorkloads(
    () => payer.state,
    () => wallMs
  )
  t.like(costs.of('map/render'), [{ spentMicro: 1_029_000 }])
})

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { JOB } from '../../../protocol/requester/_script.ts'
import { Payer, PRICE, STATEMENT } from '../../../protocol/requester/payment/_paying.ts'
import { openStore } from '../../core/store/store.ts'
import { jobCost, sumCosts } from './job-cost.ts'
import { CostLedger, type WorkloadCosts } from './ledger.ts'

/** A job that has run for 30 s. At this price, a millisecond costs a millionth. */
function running(peers: string[], limitMicro?: number): Payer {
  return new Payer(STATEMENT, limitMicro).running(peers).work(30)
}

function after(payer: Payer, ms: number): number {
  return (payer.job().gangs[1]?.startedAt ?? 0) + ms
}

async function openLedger(t: ExecutionContext, payer: Payer): Promise<() => Promise<[CostLedger, WorkloadCosts]>> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-costs-'))
  const store = await openStore({ dir })
  const now = after(payer, 30_000)
  let ledger: CostLedger | undefined
  t.teardown(async () => {
    await ledger?.close()
    await store.close()
    await rm(dir, { recursive: true })
  })
  return async () => {
    await ledger?.close()
    ledger = new CostLedger(store.history, (error) => t.fail(error.message))
    await ledger.open()
    return [
      ledger,
      ledger.forWorkloads(
        () => payer.state,
        () => now
      )
    ]
  }
}

test('a running job costs the time of all its members, and a receipt replaces its estimate', (t) => {
  const payer = running(['a', 'b'])
  const now = after(payer, 30_000)
  t.deepEqual(jobCost(payer.job(), now), [
    { currency: 'USD', spentMicro: 60_000, microPerHour: 2 * PRICE, isEstimate: true }
  ])
  payer.receipt(29_000, {}, 'a')
  t.like(jobCost(payer.job(), now)[0], { spentMicro: 59_000, isEstimate: true })
  payer.receipt(28_000, {}, 'b')
  t.deepEqual(jobCost(payer.job(), now), [{ currency: 'USD', spentMicro: 57_000, microPerHour: 0 }])
})

test('a disputed receipt counts as what was renewed, as in the monthly limit', (t) => {
  const payer = running(['a']).receipt(9_000_000)
  t.deepEqual([jobCost(payer.job(), after(payer, 30_000))[0]?.spentMicro], payer.spent())
})

test('a night with a closed laptop is not counted, since the lease has lapsed', (t) => {
  const payer = running(['a'])
  t.true((jobCost(payer.job(), after(payer, 8 * 3_600_000))[0]?.spentMicro ?? Infinity) < 90_000)
})

test('credits and money are summed apart, and free work has no cost', (t) => {
  const credits = { spentMicro: 2, microPerHour: 0 }
  const money = { currency: 'USD', spentMicro: 3, microPerHour: 1 }
  t.deepEqual(sumCosts([credits, money, credits]), [money, { ...credits, spentMicro: 4 }])
  t.deepEqual(sumCosts([{ spentMicro: 0, microPerHour: 0, isEstimate: true }]), [])
})

test('a job counts once for its workload, across restarts and after the state has forgotten it', async (t) => {
  const payer = running(['a'])
  const restart = await openLedger(t, payer)
  const [, first] = await restart()
  first.add(JOB, ['steps/night', 'steps/night/train'])
  first.add(JOB, ['steps/night', 'steps/nightly'])
  payer.receipt(29_000)
  const billed = [{ currency: 'USD', spentMicro: 29_000, microPerHour: 0 }]

  const [ledger, second] = await restart()
  t.deepEqual(second.of('steps/night'), billed)
  await ledger.settle([payer.job()], 0)
  await ledger.settle([payer.job()], 0)
  t.deepEqual(second.of('steps/night'), billed, 'a crash can leave the job in the state')

  payer.state = { ...payer.state, jobs: {} }
  const [, third] = await restart()
  t.deepEqual(third.of('steps/night/train'), billed)
  third.remove('steps/night')
  const [, fourth] = await restart()
  t.deepEqual(['steps/night', 'steps/night/train', 'steps/nightly'].map(fourth.of), [[], [], billed])
})

test('a workload knows when the monthly limit stops it', async (t) => {
  const payer = new Payer(STATEMENT, 600_000)
  // The month that begins meanwhile frees nothing of its lease.
  payer.wallMs = Date.UTC(2027, 0) - 110_000
  payer.running(['a']).work(30)
  const [, costs] = await (await openLedger(t, payer))()
  costs.add(JOB, ['service/chat'])
  const [{ limitLastsMs = 0 } = {}] = costs.of('service/chat')
  const before = payer.job().gangs[1]?.elapsedMs ?? 0
  t.true(payer.work(600).job().stopAsked)
  const ranMs = (payer.job().gangs[1]?.elapsedMs ?? 0) - before
  t.true(Math.abs(limitLastsMs - ranMs) <= 20_000, `${limitLastsMs} ms were announced, and it ran for ${ranMs} ms`)
})

test('a provider that vanishes without a receipt costs what the monthly limit counts', (t) => {
  const payer = running(['a']).pass(3_600_000)
  t.deepEqual([jobCost(payer.job(), payer.wallMs)[0]?.spentMicro], payer.spent())
})

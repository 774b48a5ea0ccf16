/** Jobs with a cost limit. A second costs 100 millionths, and every run also passes the checker. */
import test from 'ava'
import type { Requirements } from '../../messages/messages.ts'
import { hash, ONE_SEED, SEEDS } from '../_seeds.ts'
import type { FaultPlan, JobPlan } from '../scenario.ts'
import { jobOf, runPaid } from './_runs.ts'
import { simulatePaid } from './run.ts'
import { drawAdvanceScenario } from './scenario.ts'

const payer = { isOffChain: true }

function limited(maxCostMicro: number, needs: Partial<Requirements> = {}, graceMs?: number, atMs = 100): JobPlan {
  const job = jobOf(atMs, 280_000, needs)
  return { ...job, spec: { ...job.spec, maxCostMicro, outlastsSilence: true, times: { graceMs } } }
}

function sleep(forMs: number): FaultPlan {
  return { type: 'suspend', peer: 'r', atMs: 15_000, forMs, offlineMs: 5_000, countsSleep: false }
}

for (const nodes of [1, 3]) {
  test(`${nodes} providers: a job finishes without its requester, and only its time is billed`, (t) => {
    const limitMicro = nodes * 35_000
    const crash: FaultPlan = { type: 'crash', peer: 'r', atMs: 15_000, downMs: 500_000 }
    const cut: FaultPlan = { type: 'cut', from: ['p0', 'p1', 'p2'], to: ['r'], atMs: 15_000, forMs: 200_000 }
    for (const fault of [sleep(150_000), sleep(500_000), crash, cut]) {
      const setup = { payer: { ...payer, limitMicro }, providers: nodes, faults: [fault] }
      const { causes, billedMicro, log } = runPaid(t, [limited(limitMicro, { nodes })], setup)
      t.deepEqual(causes, ['succeeded'], JSON.stringify(fault))
      t.true(Math.abs(billedMicro / nodes - 28_000) < 300, String(billedMicro))
      t.is(log.filter(({ node, event }) => node !== 'r' && event === 'receipt:countersigned').length, nodes)
    }
  })

  for (const [name, setup] of Object.entries({
    unattended: { payer, faults: [sleep(500_000)] },
    attended: { payer },
    'paid by channel': {}
  }))
    test(`${nodes} providers, ${name}: a job stops at its cost limit, with its grace period`, (t) => {
      const job = limited(nodes * 25_000, { nodes }, 120_000)
      const { causes, billedMicro, log } = runPaid(t, [job], { ...setup, providers: nodes, saveMs: Infinity })
      t.deepEqual(causes, ['unpaid'])
      t.regex(JSON.stringify(log.find(({ event }) => event === 'job:finishing')), /--max-cost/)
      t.true(billedMicro > nodes * 18_000 && billedMicro <= nodes * 25_000, String(billedMicro))
      const monoOf = (event: string): number =>
        log.find((line) => line.node === 'p0' && line.event === event)?.mono ?? 0
      t.true(monoOf('lease:ended') - monoOf('sim:work-ended') > 119_000)
    })
}

test('channels get no advance', (t) => {
  const { causes, billedMicro } = runPaid(t, [limited(50_000)], { faults: [sleep(150_000)] })
  t.deepEqual(causes, ['unpaid'])
  t.true(billedMicro < 6_000)
})

test('another job cannot take a reserved advance', (t) => {
  const jobs = [limited(35_000), limited(35_000, {}, undefined, 20_000)]
  t.deepEqual(runPaid(t, jobs, { payer: { ...payer, limitMicro: 60_000 } }).causes.sort(), ['no-provider', 'succeeded'])
})

test('a restartable job has money left after it loses a provider', (t) => {
  for (const peer of ['p0', 'p1']) {
    const faults: FaultPlan[] = [{ type: 'crash', peer, atMs: 30_000, downMs: 550_000 }]
    const job = limited(72_000, { minNodes: 1, termMs: 3_600_000 })
    t.deepEqual(runPaid(t, [job], { payer, providers: 2, faults }).causes, ['succeeded'])
  }
})

test('with sleeping requesters and random faults, all invariants and cost limits hold', (t) => {
  let advanced = 0
  for (const seed of ONE_SEED === undefined ? Array.from({ length: SEEDS / 10 }, (_, at) => at) : [ONE_SEED]) {
    const { problems, receipts } = simulatePaid(drawAdvanceScenario(seed, hash), { hash, faulty: true })
    t.deepEqual(problems, [], `SWARM_SEED=${seed}`)
    advanced += receipts.filter(
      ({ unitMs, signedUnitMs, units }) => unitMs - signedUnitMs > units.length * 60_000
    ).length
  }
  if (ONE_SEED === undefined) t.true(advanced > 0, 'no lease used its advance')
})

test('an explicit orphan timeout ends a lease within its advance', (t) => {
  const job = limited(50_000)
  const spec = { ...job.spec, times: { orphanMs: 100_000 } }
  const [receipt] = runPaid(t, [{ ...job, spec }], { payer, faults: [sleep(500_000)] }).receipts
  t.is(receipt && receipt.unitMs - receipt.signedUnitMs, 100_000)
})

test('a job with a short retention is remembered for as long as its advance may be billed', (t) => {
  const job = jobOf(100, 1_500_000, { minNodes: 1, termMs: 3_600_000 })
  const spec = { ...job.spec, maxCostMicro: 400_000, outlastsSilence: true, times: { retentionMs: 60_000 } }
  const faults: FaultPlan[] = [{ type: 'cut', from: ['p0', 'r'], to: ['p0', 'r'], atMs: 15_000, forMs: 1_200_000 }]
  const { log } = runPaid(t, [{ ...job, spec, stopAtMs: 30_000 }], { payer, providers: 1, faults, healAtMs: 1_300_000 })
  t.true(log.some(({ node, event }) => node === 'p0' && event === 'receipt:countersigned'))
})

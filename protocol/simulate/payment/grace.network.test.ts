/** Programs that need 100 s to save. A second costs 100 millionths, and every run also passes the checker. */
import test, { type ExecutionContext } from 'ava'
import { EndCause, type Requirements } from '../../messages/messages.ts'
import type { JobPlan } from '../scenario.ts'
import { jobOf, runPaid, type Setup } from './_runs.ts'

type Run = ReturnType<typeof runPaid>

const SAVE_MS = 100_000
const STOP_AT_MS = 50_000
/** A stop is journaled before the program gets it. */
const WRITE_MS = 50

function jobWith(graceMs: number | undefined, needs: Partial<Requirements>, stopAtMs?: number): JobPlan {
  const job = jobOf(100, 280_000, needs)
  return { ...job, stopAtMs, spec: { ...job.spec, times: { graceMs } } }
}

/** Checks how long each lease of the first attempt took to stop, and how much of that was billed, to within 3 s. */
function assertGrace(t: ExecutionContext, { log, receipts }: Run, gotMs: number, billedMs: number): void {
  const first = receipts.filter(({ attempt }) => attempt === 1)
  t.not(first.length, 0)
  for (const { provider, unitMs } of first) {
    const monoOf = (event: string): number =>
      log.find((line) => line.node === provider && line.event === event)?.mono ?? Number.NaN
    const stopMono = monoOf('sim:work-ended')
    const got = monoOf('lease:ended') - stopMono
    const billed = unitMs - (stopMono - monoOf('sim:work-began'))
    t.true(Math.abs(got - gotMs) < 3_000, `${provider} gave ${got} ms`)
    t.true(billed <= billedMs + WRITE_MS && billed > billedMs - 3_000, `${provider} billed ${billed} ms`)
  }
}

for (const [way, isOffChain] of Object.entries({ channel: false, statement: true })) {
  const payer = { isOffChain }
  const run = (t: ExecutionContext, job: JobPlan, setup: Setup = {}): Run =>
    runPaid(t, [job], { payer, providers: job.spec.needs.nodes, saveMs: SAVE_MS, ...setup })

  for (const nodes of [1, 3]) {
    const name = `${way}, ${nodes} providers: a program gets its grace period`

    test(`${name} after a cancellation and at its time limit`, (t) => {
      assertGrace(t, run(t, jobWith(120_000, { nodes }, STOP_AT_MS)), SAVE_MS, 63_000)
      assertGrace(t, run(t, jobWith(120_000, { nodes, termMs: 50_000 })), SAVE_MS, 63_000)
    })

    test(`${name} within the monthly limit`, (t) => {
      const limitMicro = nodes * 40_000
      const ended = run(t, jobWith(300_000, { nodes }), { payer: { ...payer, limitMicro }, saveMs: Infinity })
      t.deepEqual(ended.causes, ['unpaid'])
      assertGrace(t, ended, 300_000, 263_000)
      t.true(ended.billedMicro <= limitMicro)
    })

    test(`${name} when any provider leaves`, (t) => {
      for (let at = 0; at < nodes; at++)
        for (const minNodes of [0, nodes]) {
          const faults = [{ type: 'endLeases', peer: `p${at}`, atMs: STOP_AT_MS, cause: EndCause.withdrawn } as const]
          assertGrace(t, run(t, jobWith(120_000, { nodes, minNodes }), { faults }), SAVE_MS, 63_000)
        }
    })
  }

  test(`${way}: a quick save and the default grace period are free`, (t) => {
    assertGrace(t, run(t, jobWith(120_000, {}, STOP_AT_MS), { saveMs: 35_000 }), 35_000, 0)
    assertGrace(t, run(t, jobWith(undefined, {}, STOP_AT_MS)), 30_000, 0)
  })

  test(`${way}: with a silent requester, the program ends 57 s after the last renewal`, (t) => {
    const job = jobWith(120_000, { termMs: 35_000 })
    assertGrace(t, run(t, job, { faults: [{ type: 'crash', peer: 'r', atMs: 34_000, downMs: 200_000 }] }), 42_000, 0)
  })

  test(`${way}: a grace period outlives a restart of the requester`, (t) => {
    for (let atMs = 51_000; atMs < 130_000; atMs += 13_000) {
      const faults = [{ type: 'crash', peer: 'r', atMs, downMs: 15_000 } as const]
      assertGrace(t, run(t, jobWith(120_000, {}, STOP_AT_MS), { faults }), SAVE_MS, 63_000)
    }
  })

  test(`${way}: a job does not start unless the limit covers its grace period`, (t) => {
    const { causes, log } = run(t, jobWith(300_000, {}), { payer: { ...payer, limitMicro: 30_000 } })
    t.deepEqual(causes, ['no-provider'])
    t.true(JSON.stringify(log).includes('shorter --grace'))
  })
}

test('a rank whose provider announces its stop is paid while it saves together with the others', (t) => {
  const faults = [{ type: 'endLeases', peer: 'p0', atMs: STOP_AT_MS, cause: EndCause.withdrawn } as const]
  const ended = runPaid(t, [jobWith(120_000, { nodes: 3, perNode: true })], { providers: 3, saveMs: SAVE_MS, faults })
  t.deepEqual(ended.causes, ['provider-lost'])
  assertGrace(t, ended, SAVE_MS, 63_000)
  t.true(ended.receipts.every(({ unitMs }) => unitMs < STOP_AT_MS + SAVE_MS))
})

test('after a crash of the lead, the job waits for the files that another member is saving', (t) => {
  const faults = [{ type: 'crash', peer: 'p1', atMs: STOP_AT_MS, downMs: 400_000 } as const]
  const { causes, log } = runPaid(t, [jobWith(120_000, { nodes: 3 })], { providers: 3, saveMs: SAVE_MS, faults })
  t.deepEqual(causes, ['driver-lost'])
  const events = log.filter(({ node }) => node !== 'p1').map(({ event }) => event)
  t.true(events.lastIndexOf('lease:ended') < events.indexOf('job:ended'))
})

test('the grace period of a crashed provider does not keep the next attempt from starting', (t) => {
  const faults = [{ type: 'crash', peer: 'p0', atMs: STOP_AT_MS, downMs: 500_000 } as const]
  const payer = { limitMicro: 60_000, isOffChain: true }
  const { receipts, billedMicro } = runPaid(t, [jobWith(300_000, { minNodes: 1 })], {
    providers: 2,
    payer,
    saveMs: Infinity,
    faults
  })
  t.is(receipts.find(({ provider }) => provider === 'p1')?.attempt, 2)
  t.true(billedMicro <= payer.limitMicro)
})

/** Every run here also passes the checker, and compares balances with receipts. */
import test, { type ExecutionContext } from 'ava'
import type { FaultPlan } from '../scenario.ts'
import { SYNC_COMMAND } from '../world.ts'
import { jobOf, runPaid, WALLET } from './_runs.ts'
import { newMonthAfter } from './scenario.ts'

const DAY_MS = 86_400_000

function between(t: ExecutionContext, micro: number, least: number, most: number): void {
  t.true(micro >= least && micro <= most, `${micro} is not between ${least} and ${most}`)
}

function sleep(atMs: number, forMs: number): FaultPlan {
  return { type: 'suspend', peer: 'r', atMs, forMs, offlineMs: 0, countsSleep: false }
}

for (const [way, isOffChain] of [
  ['channel', false],
  ['statement', true]
] as const) {
  const payer = { isOffChain }

  test(`${way}: a gang pays for its time, and earns no priority`, (t) => {
    const run = runPaid(t, [jobOf(100, 100_000, { nodes: 2 })], { providers: 2, payer })
    t.deepEqual(run.causes, ['succeeded'])
    between(t, run.billedMicro, 19_900, 20_100)
    t.is(run.claimedMicro, isOffChain ? 0 : run.billedMicro)
    for (const event of ['sim:work-began', 'sim:work-ended'])
      t.is(run.log.filter((line) => line.event === event).length, 2, 'the checker sees the lead and the other member')
    for (const { accounts } of Object.values(run.ledgers)) t.deepEqual(accounts, {})
  })

  test(`${way}: a closed laptop ends the leases, which are paid when it opens`, (t) => {
    const run = runPaid(t, [jobOf(100, 280_000, { nodes: 3 })], {
      providers: 3,
      payer,
      faults: [sleep(40_000, 400_000)]
    })
    t.deepEqual(run.causes, ['unpaid'])
    between(t, run.billedMicro, 9_000, 30_000)
  })

  test(`${way}: a job outlives a requester that is away for 15 s, at any time`, (t) => {
    for (let atMs = 20_000; atMs < 42_000; atMs += 3_000)
      for (const fault of [sleep(atMs, 15_000), { type: 'crash', peer: 'r', atMs, downMs: 15_000 } as const])
        t.deepEqual(
          runPaid(t, [jobOf(100, 90_000)], { payer, faults: [fault] }).causes,
          ['succeeded'],
          JSON.stringify(fault)
        )
  })

  test(`${way}: concurrent jobs stop at the limit, which outlives a restart and ends with the month`, (t) => {
    const jobs = [jobOf(100, 280_000), jobOf(200, 280_000), jobOf(500_000, 10_000), jobOf(700_000, 10_000)]
    const run = runPaid(t, jobs, {
      payer: { ...payer, limitMicro: 40_000 },
      skewMs: newMonthAfter(600_000),
      faults: [{ type: 'crash', peer: 'r', atMs: 400_000, downMs: 100 }]
    })
    t.deepEqual(run.causes, ['unpaid', 'unpaid', 'no-provider', 'succeeded'])
    between(t, run.billedMicro, 25_000, 41_100)
  })

  test(`${way}: a new month renews the limit of a running job only if vouchers pay it`, (t) => {
    const run = runPaid(t, [jobOf(100, 280_000)], {
      payer: { ...payer, limitMicro: 25_000 },
      skewMs: newMonthAfter(140_000)
    })
    t.deepEqual(run.causes, [isOffChain ? 'unpaid' : 'succeeded'])
  })

  test(`${way}: a member that replaces a lost one is paid`, (t) => {
    const job = jobOf(100, 0, { nodes: 3, minNodes: 2, perNode: true, sync: 'local' })
    job.spec.command = [SYNC_COMMAND, '130000']
    for (const rank of [0, 1])
      for (const how of ['crash', 'cut', 'takeBack', 'replace'] as const) {
        const faults = [{ type: 'rank', rank, how, atMs: 45_000, forMs: 100_000 } as const]
        const run = runPaid(t, [job], { providers: 4, payer, faults })
        t.deepEqual(run.causes, ['succeeded'], `${how} ${rank}`)
        if (rank > 0) t.is(run.receipts.length, 4, how)
      }
  })

  test(`${way}: a jump of the requester’s clock does not raise the bill`, (t) => {
    for (const byMs of [-3_600_000, -30_000, 30_000, 3_600_000]) {
      const faults = [byMs, -byMs].map(
        (ms, at): FaultPlan => ({ type: 'clockJump', peer: 'r', atMs: 35_000 + at * 50_000, byMs: ms })
      )
      const run = runPaid(t, [jobOf(100, 150_000)], { payer, faults })
      between(t, run.billedMicro, 15_000, 15_100)
    }
  })
}

test('a job stops at the ceiling of its provider', (t) => {
  const run = runPaid(t, [jobOf(100, 280_000)], { payer: { ceilingMicro: 20_000 } })
  t.deepEqual(run.causes, ['unpaid'])
  between(t, run.claimedMicro, 10_000, 20_000)
})

test('concurrent and later jobs share one deposit, and spares get none', (t) => {
  const run = runPaid(t, [jobOf(100, 70_000), jobOf(200, 50_000), jobOf(200_000, 30_000)], {
    payer: { ceilingMicro: 1_000_000 }
  })
  t.deepEqual(run.causes, ['succeeded', 'succeeded', 'succeeded'])
  t.is(run.accounts[0]?.deposits.length, 1)
  between(t, run.claimedMicro, 15_000, 15_100)
  t.is(runPaid(t, [jobOf(100, 1_000)], { providers: 3 }).accounts.length, 1)
})

test('a withdrawal ends the lease, returns the rest after its delay, and leaves the channel usable', (t) => {
  const run = runPaid(t, [jobOf(100, 280_000), jobOf(200_000, 10_000), jobOf(700_000, 10_000)], {
    actions: [
      { type: 'withdraw', peer: 'r', atMs: 50_000, delayMs: 600_000 },
      { type: 'claim', peer: 'p0', atMs: 60_000 },
      { type: 'claim', peer: 'p0', atMs: 600_000 }
    ]
  })
  t.deepEqual(
    run.receipts.map(({ cause }) => cause),
    ['unpaid', 'succeeded']
  )
  t.is(run.causes[2], 'succeeded')
})

test('after a refund that the requester has not seen, the next job deposits again', (t) => {
  const run = runPaid(t, [jobOf(100, 30_000), jobOf(200_000, 90_000)], {
    actions: [{ type: 'refund', peer: 'p0', atMs: 100_000 }]
  })
  t.deepEqual(run.causes, ['succeeded', 'succeeded'])
  t.is(run.accounts[0]?.deposits.length, 2)
})

for (const peer of ['r', 'p0']) {
  test(`nothing starts while ${peer} cannot reach the chain, but a running job continues`, (t) => {
    const actions = (atMs: number) => [{ type: 'rpcOutage', peer, atMs, forMs: DAY_MS } as const]
    t.deepEqual(runPaid(t, [jobOf(100, 10_000)], { actions: actions(50) }).receipts, [])
    t.deepEqual(runPaid(t, [jobOf(100, 200_000)], { actions: actions(30_000) }).causes, ['succeeded'])
  })
}

for (const [waitMs, forMs, cause] of [
  [0, 120_000, 'succeeded'],
  [0, 300_000, 'unpaid'],
  [3_600_000, 3_000_000, 'succeeded'],
  [300_000, 600_000, 'unpaid']
] as const)
  test(`a job that may wait ${waitMs} ms for an endpoint that fails for ${forMs} ms ends as ${cause}`, (t) => {
    const job = jobOf(100, 10_000)
    const run = runPaid(t, [{ ...job, spec: { ...job.spec, waitMs } }], {
      actions: [{ type: 'rpcOutage', peer: 'r', atMs: 50, forMs }],
      healAtMs: forMs + 600_000
    })
    t.deepEqual(run.causes, [cause])
    t.is(run.accounts.flatMap(({ deposits }) => deposits).length, cause === 'succeeded' ? 1 : 0)
    t.regex(
      String(run.log.find(({ event }) => event === 'job:preparing')?.['line']),
      /waiting for the deposit: The RPC/
    )
    const end = run.log.find(({ event }) => event === 'job:ended')
    t.is(end?.['failedPeer'], '')
    if (cause === 'succeeded') return
    t.regex(String(end?.['detail']), /the deposit failed: The RPC endpoint/)
    t.true(Number(end?.['at']) >= waitMs)
  })

for (const how of ['forges', 'underpays', 'overdraws'] as const)
  test(`a requester that ${how} gets at most a minute for free`, (t) => {
    const run = runPaid(t, [jobOf(100, 280_000)], {
      payer: { cheat: { how, honestMicro: 9_000 } },
      excused: /is not acknowledged/
    })
    t.like(run.receipts, [{ cause: 'unpaid' }])
    between(t, run.claimedMicro, 7_000, 9_000)
    between(t, run.billedMicro - run.claimedMicro, 0, 6_000)
  })

for (const peer of ['r', 'p0'])
  test(`if ${peer} is restored from a backup that lacks a job, the next job is paid exactly once`, (t) => {
    const run = runPaid(t, [jobOf(100, 70_000), jobOf(300_000, 90_000)], {
      actions: peer === 'p0' ? [{ type: 'claim', peer, atMs: 150_000 }] : [],
      faults: [{ type: 'restore', peer, atMs: 200_000, downMs: 100, lostPerMille: 1_000, clockMs: 0 }],
      excused: /of r is gone/
    })
    t.is(run.causes[1], 'succeeded')
    between(t, run.claimedMicro, 16_000, 16_100)
  })

test('a provider loses only the last minute if its requester stays away for days', (t) => {
  const run = runPaid(t, [jobOf(100, 200_000), jobOf(3 * DAY_MS, 90_000)], {
    faults: [sleep(55_000, 2 * DAY_MS)],
    excused: /is gone|has (paid|booked)/
  })
  t.is(run.causes[1], 'succeeded')
  between(t, run.billedMicro - run.claimedMicro, 0, 6_000)
})

test('a requester without a limit, and a stranger without a wallet, get no lease', (t) => {
  for (const setup of [{ wallets: { p0: WALLET } }, { payer: { isOffChain: true }, isPrivate: false }])
    t.false(runPaid(t, [jobOf(100, 10_000)], setup).log.some(({ event }) => event === 'hold:granted'))
})

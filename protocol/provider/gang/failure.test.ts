import test from 'ava'
import { maxBytesOf, sealedBytesOf } from '../../messages/codec.ts'
import type { Diagnosis } from '../../messages/messages.ts'
import { Bench, running } from '../_bench.ts'
import { commitOf, JOB, peers, REQUESTER, TERMS } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'

const [a, b, c] = peers as [string, string, string]

test('if a member is never ready, the lead ends the attempt at the phase timeout and names that member', (t) => {
  const net = new Net(3)
  net.withhold = (effect, node) => effect.type === 'startWork' && node === c
  net.form()
  net.wait(60_000)
  t.like(net.last('finish', b).outcome, { cause: 'not-started', peer: c })
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
  t.is(net.did('startProgram').length, 0)
  t.true(
    net.sent.every(({ body }) => body.type !== 'leaseEnd' || body.receipt === undefined),
    'unbilled'
  )
  t.is(net.node(b).gang()?.phase, 'closed')
})

test('before Started the lead agrees to a Withdraw, and nothing starts afterwards', (t) => {
  const net = new Net(2)
  net.lose = ({ body, to }) => body.type === 'ready' || (body.type === 'finish' && to === a)
  net.form(undefined, { phaseTimeoutMs: 30_000 })
  net.node(b).timers.set(`provider/phase/${JOB}/1`, 1e9)
  net.wait(30_000)
  t.is(net.count('withdraw', a, b), 1)
  t.is(net.count('withdrawn', b, a), 1)
  t.like(net.node(a).row(), { phase: 'ended', end: { cause: 'withdrawn' } })
  t.like(net.node(b).gang()?.outcome, { cause: 'not-started' })
  net.lose = () => false
  net.node(b).hear(a, {
    type: 'ready',
    job: JOB,
    attempt: 1,
    epoch: net.node(a).row()?.epoch ?? 0,
    lease: net.last('ready', a).lease
  })
  t.deepEqual(net.node(b).did('startProgram'), [])
  t.is(net.node(b).sent('finish').length, 1)
})

test('after Started a Withdraw is answered by Started', (t) => {
  const net = new Net(2)
  net.lose = ({ body, to }) => body.type === 'started' && to === a
  net.form(undefined, { phaseTimeoutMs: 5000 })
  net.node(b).timers.delete(`provider/beat/${JOB}/1`)
  net.wait(5000)
  t.is(net.node(a).row()?.phase, 'withdrawing')
  net.lose = () => false
  net.wait(9000)
  t.is(net.node(a).row()?.phase, 'running')
  t.is(net.count('withdrawn'), 0)
})

test('if a Withdraw is refused or not answered for 10 s, the lease ends unbilled', (t) => {
  for (const refused of [true, false]) {
    const alone = new Net(2)
    alone.withhold = (effect) => effect.type === 'startWork'
    alone.form([a, b], { phaseTimeoutMs: 5000 })
    alone.dead.add(b)
    alone.wait(5000)
    t.is(alone.node(a).row()?.phase, 'withdrawing')
    alone.node(a).hear('mallory', { type: 'withdrawn', job: JOB, attempt: 1 })
    t.is(alone.node(a).row()?.phase, 'withdrawing')
    const no = {
      type: 'refusal',
      job: JOB,
      attempt: 1,
      of: 'withdraw',
      code: 'unknown',
      field: '',
      asked: '',
      have: '',
      retryAfterMs: 0,
      final: true
    } as const
    if (refused) alone.node(a).hear(b, no)
    else alone.wait(10_000)
    t.like(alone.node(a).row()?.ending, { cause: 'not-started' })
    t.is(alone.node(a).row()?.ending?.usage, undefined)
  }
})

test('a Withdraw for an unknown attempt is refused', (t) => {
  const bench = new Bench()
  bench.hear(b, { type: 'withdraw', job: JOB, attempt: 1, epoch: 1 })
  t.like(bench.sent('refusal')[0], { to: b, body: { of: 'withdraw', code: 'unknown' } })
})

for (const [at, started] of [
  ['before', false],
  ['after', true]
] as const) {
  test(`a failure of a member ${at} Started ends its lease and the attempt`, (t) => {
    const net = new Net(3)
    if (!started) net.withhold = (effect, node) => effect.type === 'startWork' && node === c
    net.form()
    const failed = { type: 'workFailed', ...net.node(c).about(), cause: 'runtime-failed', detail: 'ray died' } as const
    net.report(c, { ...failed, lastLines: ['x'] })
    t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
    t.like(net.last('leaseEnd', c), { cause: 'runtime-failed', detail: 'ray died' })
    t.like(net.last('finish', b).outcome, { cause: started ? 'runtime-failed' : 'not-started', peer: c })
    t.is(net.last('leaseEnd', c).receipt !== undefined, started)
  })
  test(`a failure of the lead ${at} Started ends the attempt`, (t) => {
    const net = new Net(2)
    if (!started) net.withhold = (effect) => effect.type === 'startWork'
    net.form()
    net.report(b, {
      type: 'workFailed',
      ...net.node(b).about(),
      cause: 'out-of-memory',
      detail: 'killed',
      lastLines: ['x']
    })
    t.like(net.last('finish', b).outcome, {
      cause: started ? 'out-of-memory' : 'not-started',
      peer: b,
      lastLines: ['x']
    })
    t.is(net.last('leaseEnd', b).cause, 'out-of-memory')
    t.deepEqual(net.phases(), ['ended', 'ended'])
  })
}

test('if Ray fails to start while the program runs already, that is a failure of the runtime', (t) => {
  const net = new Net(2)
  net.form()
  const failed = { type: 'workFailed', ...net.node(b).about(), cause: 'not-started', detail: 'raylet ended' } as const
  net.report(b, { ...failed, lastLines: [] })
  t.like(net.last('finish', b).outcome, { cause: 'runtime-failed', detail: 'raylet ended', peer: b })
  t.deepEqual(net.phases(), ['ended', 'ended'])
})

test('a provider whose hardware failed bills nothing, and the others bill what they did', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(5000)
  const failed = { type: 'workFailed', ...net.node(b).about(), cause: 'runtime-failed', detail: 'Xid 79' } as const
  net.report(b, { ...failed, lastLines: [], unbilled: true })
  t.like(net.last('finish', b).outcome, { cause: 'runtime-failed', detail: 'Xid 79', peer: b })
  t.like(net.last('leaseEnd', b).receipt?.body, { unitMs: 0, signedUnitMs: 0, amountMicro: 0 })
  t.true((net.last('leaseEnd', c).receipt?.body.unitMs ?? 0) >= 5000)
})

test('a member that is silent for 10 s is lost; the attempt ends with the outputs of the others, without waiting for it', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(5000)
  net.dead.add(c)
  net.wait(9000)
  t.is(net.node(b).gang()?.phase, 'running')
  net.wait(3000)
  t.like(net.last('finish', b).outcome, { cause: 'provider-lost', peer: c })
  t.deepEqual(
    net.last('result', b).outputs.map(({ peer }) => peer),
    [a, b]
  )
  t.like(net.node(c).row(), { phase: 'running' })
  net.dead.delete(c)
  net.wait(2000)
  t.is(net.node(c).row()?.phase, 'ended', 'it gets Finish as soon as it is heard again')
})

test('before Started a member is lost only after 15 s, and the attempt ends', (t) => {
  const net = new Net(3)
  net.withhold = (effect) => effect.type === 'startWork'
  net.form()
  net.dead.add(c)
  net.wait(13_000)
  t.is(net.node(b).gang()?.phase, 'forming')
  net.wait(3000)
  t.like(net.last('finish', b).outcome, { cause: 'not-started', peer: c })
})

test('a lead that hears nobody may be cut off itself, so it counts nobody as lost for a minute', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(2000)
  net.lose = ({ from, to }) => (from === b) !== (to === b)
  net.wait(55_000)
  t.is(net.node(b).gang()?.phase, 'running')
  net.lose = () => false
  net.wait(20_000)
  t.is(net.node(b).gang()?.phase, 'running')
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
  net.lose = ({ from, to }) => (from === b) !== (to === b)
  net.wait(62_000)
  t.like(net.node(b).gang()?.outcome, { cause: 'provider-lost' })
})

test('a lead whose process stood still counts nobody as lost for that time', (t) => {
  const net = new Net(2)
  net.form()
  net.wait(2000)
  const node = net.node(b)
  node.mono += 30_000
  node.feed({ type: 'timer', key: `provider/beat/${JOB}/1` })
  t.is(node.gang()?.phase, 'running')
})

test('peerDown changes no state', (t) => {
  const bench = running()
  const before = bench.state
  bench.feed({ type: 'peerDown', peer: REQUESTER })
  t.is(bench.state, before)
  t.deepEqual(bench.effects, [])
})

test('a Release to the lead before Started is answered by Withdrawn at once, and nothing starts', (t) => {
  const net = new Net(2)
  net.withhold = (effect) => effect.type === 'startWork' || effect.type === 'stopWork'
  net.form()
  net.say(b, { type: 'release', job: JOB, attempt: 1, cause: 'released' })
  t.is(net.count('withdrawn', b, REQUESTER), 1)
  t.deepEqual(net.phases(), ['stopping', 'stopping'])
  net.report(b, { type: 'workReady', ...net.node(b).about() })
  t.is(net.did('startProgram').length, 0, 'a stop overtakes a start')
  for (const peer of [a, b])
    net.report(peer, { type: 'stopped', ...net.node(peer).about(), output: undefined, log: undefined })
  t.deepEqual(net.phases(), ['ended', 'ended'])
  t.is(net.count('result'), 0)
})

test('a Release after Started stops the job if it goes to the lead, and ends the lease of any other member', (t) => {
  const net = new Net(2)
  net.form()
  net.say(b, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' })
  t.like(net.last('result', b), { outcome: { cause: 'stopped' } })
  t.is(net.last('result', b).outputs.length, 2, 'outputs are kept after a stop too')
  const other = new Net(3)
  other.form()
  other.say(c, { type: 'release', job: JOB, attempt: 1, cause: 'driver-lost' })
  t.is(other.last('leaseEnd', c).cause, 'driver-lost')
  t.like(other.last('finish', b).outcome, { cause: 'provider-lost', peer: c })
})

test('the attempt ends when its term is over', (t) => {
  const net = new Net(2)
  net.form(undefined, { termMs: 100_000, leaseTtlMs: 600_000 })
  net.wait(100_000)
  t.like(net.last('finish', b).outcome, { cause: 'term-over' })
  t.like(net.last('result', b), { outcome: { cause: 'term-over' } })
  t.deepEqual(net.phases(), ['ended', 'ended'])
})

test('members that do not end within 60 s are left out of the result', (t) => {
  const net = new Net(3)
  net.form()
  net.withhold = (effect, node) => effect.type === 'stopWork' && node === c
  programExits(net, b)
  t.is(net.count('result'), 0)
  net.wait(61_000)
  t.deepEqual(
    net.last('result', b).outputs.map(({ peer }) => peer),
    [a, b]
  )
  t.true(net.did('stopWork', c).length > 1, 'the stop is requested again')
})

test('a provider that ends its leases also ends its holds and the gangs that it leads', (t) => {
  const net = new Net(2)
  net.form()
  const stop = { type: 'command', command: { type: 'endLeases', cause: 'stopped' } } as const
  net.node(b).feed(stop)
  net.report(b, { type: 'stopped', ...net.node(b).about(), output: undefined, log: undefined })
  t.is(net.node(b).row()?.end?.cause, 'stopped')
  t.like(net.node(b).gang()?.outcome, { cause: 'driver-lost', peer: b })
  const held = new Bench()
  held.granted()
  held.feed(stop)
  t.is(held.row()?.phase, 'over')
})

test('a provider can end one job, or those of one requester, and the others go on', (t) => {
  const ended = (which: { job?: string; requesters?: string[] }): boolean => {
    const bench = new Bench()
    bench.granted()
    bench.feed({ type: 'command', command: { type: 'endLeases', cause: 'withdrawn', ...which } })
    return bench.row()?.phase === 'over'
  }
  t.true(ended({ job: JOB }))
  t.false(ended({ job: 'j-another' }))
  t.true(ended({ requesters: [REQUESTER] }))
  t.false(ended({ requesters: ['another'] }))
})

test('a Started without the leases of all members under this Commit is ignored', (t) => {
  const net = new Net(2)
  net.lose = ({ body, to }) => body.type === 'started' && to === a
  net.form()
  const started = net.last('started', b)
  const node = net.node(a)
  const wrong = [
    { ...started, leases: started.leases.slice(0, 1) },
    { ...started, leases: started.leases.map((lease) => ({ ...lease, body: { ...lease.body, commit: 'other' } })) },
    { ...started, leases: started.leases.map((lease) => ({ ...lease, body: { ...lease.body, epoch: 1 } })) },
    { ...started, leases: started.leases.map((lease) => ({ ...lease, from: b })) }
  ]
  for (const body of wrong) t.is(node.hear(b, body).row()?.phase, 'leased')
  t.is(node.hear('mallory', started).row()?.phase, 'leased')
  t.is(node.hear(b, started).row()?.phase, 'running')
})

test('a Ready without the member’s own lease under this Commit is ignored', (t) => {
  const net = new Net(2)
  net.lose = ({ body }) => body.type === 'ready'
  net.form()
  const ready = net.last('ready', a)
  const node = net.node(b)
  const forged = { ...ready, lease: { ...ready.lease, from: b } }
  const other = { ...ready, lease: { ...ready.lease, body: { ...ready.lease.body, commit: 'other' } } }
  for (const body of [forged, other, { ...ready, epoch: 1 }]) node.hear(a, body)
  node.hear('mallory', ready)
  t.deepEqual(Object.keys(node.gang()?.readys ?? {}), [b])
  t.deepEqual(node.hear(a, ready).did('startProgram').length, 1)
})

test('a gang of one member ends at its phase timeout as well', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.hear(REQUESTER, commitOf([grant], { terms: { ...TERMS, phaseTimeoutMs: 1000 } }))
  bench.wait(1000)
  t.like(bench.gang()?.outcome, { cause: 'not-started', peer: bench.self })
  bench.stopped()
  t.is(bench.row()?.phase, 'ended')
})

test('the reason code of a failure reaches the outcome from any member, even if it is unknown', (t) => {
  const reasonCode = 'of-newer-version'
  for (const started of [false, true])
    for (const cause of ['environment-failed', 'preparing-failed'] as const)
      for (const peer of [b, c]) {
        const net = new Net(3)
        if (!started) net.withhold = (effect) => effect.type === 'startWork'
        net.form()
        net.report(peer, {
          type: 'workFailed',
          ...net.node(peer).about(),
          cause,
          detail: '',
          reasonCode,
          lastLines: []
        })
        t.like(net.last('finish', b).outcome, { reasonCode, peer })
        for (const member of [a, b, c]) t.like(net.last('leaseEnd', member), { reasonCode })
      }
})

for (const [who, peer] of Object.entries({ 'the lead': b, 'another member': c })) {
  const failWith = (diagnosis: Diagnosis): Net => {
    const net = new Net(3)
    net.withhold = (effect) => effect.type === 'startWork'
    net.form()
    const why = { cause: 'environment-failed', detail: '模'.repeat(2000), reasonCode: 'strict', diagnosis } as const
    net.report(peer, { type: 'workFailed', ...net.node(peer).about(), ...why, lastLines: [] })
    return net
  }

  test(`the diagnosis of ${who} is in its lease's end and in the outcome`, (t) => {
    const diagnosis = { differences: ['no numpy', 'torch 2.1 instead of 2.2'], isTorchBuild: true }
    const net = failWith(diagnosis)
    t.deepEqual(net.last('leaseEnd', peer).diagnosis, diagnosis)
    t.deepEqual(net.last('finish', b).outcome.diagnosis, diagnosis)
  })

  test(`a long diagnosis of ${who} leaves room for a receipt in its lease's end`, (t) => {
    const end = failWith({ differences: Array.from({ length: 5000 }, () => '模'.repeat(30)) }).last('leaseEnd', peer)
    t.is(end.diagnosis?.differences?.[0], '模'.repeat(30))
    t.true(sealedBytesOf(end) < maxBytesOf('leaseEnd') - maxBytesOf('usageReceipt'))
  })
}

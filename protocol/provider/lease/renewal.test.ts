import test from 'ava'
import { Net } from '../_net.ts'
import { Bench, running } from '../_bench.ts'
import { awardOf, commitOf, gpu, JOB, named, peers, REQUESTER, SETTINGS } from '../_fixtures.ts'

const [a, b, c] = peers as [string, string, string]
const other = named('t-2', 'rival')

function renew(bench: Bench, number: number, unitMs: number, from = REQUESTER, epoch = bench.row()?.epoch ?? 0): Bench {
  return bench.hear(from, { type: 'leaseRenew', job: JOB, attempt: 1, epoch, number, unitMs })
}

test('a renewal is journalled and keeps the lease for its ttl; a repeated one changes nothing', (t) => {
  const bench = running()
  bench.wait(20_000)
  renew(bench, 1, 20_000)
  t.like(bench.row()?.renewals, { unitMs: 20_000 })
  t.true(bench.events().includes('lease:renewed'))
  const { length } = bench.journal
  renew(bench, 1, 20_000)
  t.is(bench.journal.length, length)
  t.true(bench.events().includes('input:dropped'))
  bench.wait(59_999)
  t.is(bench.row()?.phase, 'running')
  bench.wait(1)
  t.is(bench.row()?.phase, 'lapsed')
})

test('a signed total counts for at most the time since Started, and never decreases', (t) => {
  const bench = running()
  bench.wait(20_000)
  renew(bench, 1, 9_000_000)
  t.is(bench.row()?.renewals.unitMs, 20_000)
  renew(bench, 2, 18_000)
  t.is(bench.row()?.renewals.numbers[REQUESTER], 1)
})

for (const [title, part, lapsesMs] of [
  ['nothing', 0, 60_000],
  ['half of the time', 0.5, 120_000],
  ['nine tenths', 0.9, 600_000]
] as const) {
  test(`a requester that signs for ${title} loses the lease once its ttl is unsigned, and is billed for all use until then`, (t) => {
    const bench = running()
    let ranMs = 0
    for (let number = 1; bench.wait(500).row()?.phase === 'running'; number++)
      renew(bench, number, part * (ranMs += 500))
    t.true(ranMs > 0.99 * lapsesMs && ranMs <= lapsesMs, `${ranMs}`)
    bench.wait(3_600_000 - ranMs).stopped()
    const { unitMs = 0 } = bench.row()?.end?.receipt?.body ?? {}
    t.true(unitMs >= ranMs && unitMs <= lapsesMs, `${unitMs}`)
  })
}

test('a late signature keeps the lease from the moment that its total stands for, and the rest is asked for', (t) => {
  const bench = running()
  bench.wait(55_000)
  renew(bench, 1, 20_000)
  t.is(bench.wait(2000).sent('renewAsk')[0]?.body.unitMs, 57_000)
  t.is(bench.wait(22_999).row()?.phase, 'running')
  t.is(bench.wait(1).row()?.phase, 'lapsed')
  bench.wait(10)
  renew(bench, 2, 20_001)
  t.is(bench.row()?.phase, 'lapsed', 'this total would leave a minute unsigned')
  renew(bench, 3, 75_000)
  t.is(bench.row()?.phase, 'running')
})

test('the requester and delegates may sign, each with its own numbers, but no stranger, and nobody for itself', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(20_000)
  const node = net.node(a)
  renew(node, 1, 19_000)
  renew(node, 1, 20_000, b)
  t.deepEqual(node.row()?.renewals.numbers, { [REQUESTER]: 1, [b]: 1 })
  const { length } = node.journal
  renew(node, 2, 20_000, a)
  renew(node, 2, 20_000, 'mallory')
  renew(node, 2, 20_000, REQUESTER, 5)
  t.is(node.journal.length, length)
})

test('a renewal before Started is dropped', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.hear(REQUESTER, commitOf([grant]))
  renew(bench, 1, 0)
  t.is(bench.row()?.phase, 'leased')
  t.true(bench.events().includes('input:dropped'))
})

test('if a renewal is 10 s late, the requester is asked, then each delegate 2 s later, then again with longer pauses', (t) => {
  const net = new Net(3)
  net.form()
  net.withhold = () => true
  net.lose = ({ body }) => body.type === 'renewAsk'
  const asked = () => net.sent.filter(({ from, body }) => from === c && body.type === 'renewAsk').map(({ to }) => to)
  net.wait(29_999)
  t.deepEqual(asked(), [])
  net.wait(1)
  t.deepEqual(asked(), [REQUESTER])
  net.wait(4000)
  t.deepEqual(asked(), [REQUESTER, b, a])
  net.wait(2000)
  t.is(asked().length, 4)
  net.wait(4000)
  t.is(asked().length, 6)
  net.wait(3999)
  t.is(asked().length, 6)
  net.wait(1)
  t.is(asked().length, 7)
  t.like(net.last('renewAsk', c), { unitMs: 44_000 })
})

test('delegates sign for each other while the requester is away; after a refusal the next one is asked at once', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(90_000)
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
  t.like(net.node(c).row()?.renewals.numbers, { [b]: 2 })
  t.true((net.node(b).row()?.renewals.numbers[a] ?? 0) > 0, 'the next delegate signs for the lead')
  const node = net.node(c)
  node.feed({ type: 'timer', key: `provider/late/${JOB}/1` })
  t.is(node.sent('renewAsk')[0]?.to, REQUESTER)
  const no = {
    type: 'refusal',
    job: JOB,
    attempt: 1,
    of: 'renewAsk',
    code: 'unknown',
    field: '',
    asked: '',
    have: '',
    retryAfterMs: 0,
    final: true
  } as const
  t.is(node.hear(REQUESTER, no).sent('renewAsk')[0]?.to, b)
  t.deepEqual(node.hear(REQUESTER, no).sent('renewAsk'), [], 'after a repeated refusal nobody is asked')
})

test('a delegate signs at most for its own count of the time, and only for other members with their epoch', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(10_000)
  const node = net.node(b)
  const epoch = net.node(c).row()?.epoch ?? 0
  const ask = { type: 'renewAsk', job: JOB, attempt: 1, epoch, unitMs: 99_000_000 } as const
  t.is(node.hear(c, ask).sent('leaseRenew')[0]?.body.unitMs, 11_000)
  t.like(node.hear(c, { ...ask, unitMs: 500 }).sent('leaseRenew')[0]?.body, { unitMs: 500, number: 2 })
  t.like(node.hear(c, { ...ask, epoch: 3 }).sent('refusal')[0]?.body, { of: 'renewAsk', code: 'not-member' })
  t.like(node.hear('mallory', ask).sent('refusal')[0]?.body, { of: 'renewAsk', code: 'not-member' })
  t.deepEqual(node.hear(b, ask).sent('leaseRenew'), [])
  t.like(new Bench().hear(c, ask).sent('refusal')[0]?.body, { of: 'renewAsk', code: 'unknown' })
})

test('a late renewal revives a lapsed lease; use that stayed unsigned for longer than the ttl is not billed', (t) => {
  const bench = running()
  bench.wait(60_000)
  t.is(bench.row()?.phase, 'lapsed')
  t.true(bench.events().includes('lease:lapsed'))
  bench.wait(100_000)
  const late = new Bench()
  running({}, late).wait(100_000)
  renew(late, 1, 100_000)
  t.is(late.row()?.phase, 'running')
  t.true(late.events().includes('lease:revived'))
  const end = { type: 'release', job: JOB, attempt: 1, cause: 'stopped' } as const
  bench.hear(REQUESTER, end).stopped()
  t.like(bench.row()?.end?.receipt?.body, { unitMs: 60_000, signedUnitMs: 0 })
  late.wait(10_000).hear(REQUESTER, end).stopped()
  t.like(late.row()?.end?.receipt?.body, { unitMs: 110_000, signedUnitMs: 100_000, amountMicro: 110_000 })
})

test('a lease of two units is billed for both', (t) => {
  const bench = new Bench(undefined, { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] })
  const grant = bench.granted({
    needs: { ...awardOf().needs, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 2 } }
  })
  bench
    .prepared()
    .hear(REQUESTER, commitOf([grant]))
    .report({ type: 'workReady', ...bench.about() })
  bench.wait(20_000)
  renew(bench, 1, 40_000)
  bench.wait(1500).hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' })
  bench.stopped()
  t.like(bench.row()?.end?.receipt?.body, {
    unitMs: 43_000,
    signedUnitMs: 40_000,
    amountMicro: 43_000,
    units: ['GPU-0', 'GPU-1']
  })
})

test('the units of a lease without a signature for orphanMs go to the next Award, once the old work is dead', (t) => {
  const bench = running({ orphanMs: 120_000 })
  bench.wait(119_000)
  t.like(bench.hear('rival', awardOf(other)).sent('refusal')[0]?.body, { code: 'busy' })
  t.is(bench.row()?.phase, 'lapsed', 'a lapse alone does not end the lease')
  bench.wait(1000)
  bench.hear('rival', awardOf({ ...other, attempt: 2 }))
  t.like(bench.sent('refusal')[0]?.body, { code: 'busy', retryAfterMs: 2000 })
  t.is(bench.row()?.phase, 'stopping')
  bench.stopped()
  t.like(bench.row()?.end, { cause: 'lapsed' })
  t.like(bench.gang()?.outcome, { cause: 'lapsed' })
  t.truthy(bench.hear('rival', awardOf({ ...other, attempt: 3 })).sent('leaseGrant')[0])
})

test('a renewal revives the lease as long as no Award has taken its units', (t) => {
  const bench = running({ orphanMs: 120_000 })
  bench.wait(500_000)
  renew(bench, 1, 500_000)
  t.is(bench.row()?.phase, 'running')
})

test('a member ends after orphanMs without a signature if the lead is silent too, and continues if it hears the lead', (t) => {
  const net = new Net(2)
  net.form(undefined, { orphanMs: 120_000 })
  net.lose = ({ body }) => body.type === 'leaseRenew' || body.type === 'renewAsk'
  net.wait(300_000)
  t.deepEqual(net.phases(), ['lapsed', 'lapsed'])
  net.dead.add(b)
  net.wait(160_000)
  t.is(net.node(a).row()?.phase, 'ended')
  t.is(net.last('leaseEnd', a).cause, 'lapsed')
})

test('members and lead exchange heartbeats every second from Lease on, and the requester gets them every 2 s from Started on', (t) => {
  const net = new Net(2)
  net.withhold = (effect) => effect.type === 'startWork'
  net.form()
  net.wait(4000)
  t.is(net.count('heartbeat', a, b), 4)
  t.is(net.count('heartbeat', b, a), 4)
  t.is(net.count('heartbeat', a, REQUESTER), 0)
  for (const peer of [a, b]) net.report(peer, { type: 'workReady', ...net.node(peer).about() })
  const before = net.count('heartbeat', a, REQUESTER)
  net.wait(10_000)
  t.is(net.count('heartbeat', a, REQUESTER) - before, 5)
  t.true(
    net.sent
      .filter(({ body }) => body.type === 'heartbeat')
      .every(({ from, body }) => body.type === 'heartbeat' && body.epoch === net.node(from).row()?.epoch)
  )
})

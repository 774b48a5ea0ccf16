import test from 'ava'
import { Bench, running } from '../_bench.ts'
import {
  alice,
  awardOf,
  bob,
  commitOf,
  gpu,
  hash,
  JOB,
  named,
  NEEDS,
  REQUESTER,
  SETTINGS,
  TRACE,
  WALL_START
} from '../_fixtures.ts'
import { attemptKey } from '../state.ts'

const first = named('t-1')
const other = named('t-2')

/** Two jobs of one requester, first the one with the smaller gang hash. */
function byHash(): [typeof first, typeof first] {
  const digest = ({ job: name }: typeof first): string =>
    Buffer.from(hash(Buffer.from(attemptKey(REQUESTER, name, 1)))).toString('hex')
  return digest(first) < digest(other) ? [first, other] : [other, first]
}

test('an Award for free units is journalled as a hold and granted before the preparation begins', (t) => {
  const bench = new Bench()
  bench.hear(REQUESTER, awardOf())
  t.deepEqual(
    bench.records.map(({ type }) => type),
    ['provider/holdGranted']
  )
  const [grant] = bench.sent('leaseGrant')
  t.like(grant, {
    to: REQUESTER,
    body: { job: JOB, attempt: 1, requester: REQUESTER, holdTtlMs: 15_000, priceMicroPerGpuHour: 3_600_000 }
  })
  t.deepEqual(
    grant?.body.units.map(({ unit }) => unit),
    ['GPU-0']
  )
  t.is(grant?.body.epoch, WALL_START + bench.mono, 'a fresh store begins with the wall clock')
  const order = bench.effects.map((effect) => effect.type)
  t.true(order.indexOf('send') < order.indexOf('prepareWork'), 'the grant does not wait for the preparation')
  t.deepEqual(bench.events(), ['hold:granted', 'work:preparing'])
})

test('a program without Ray gets a hold, and its preparation leaves Ray out', (t) => {
  const bench = new Bench()
  bench.hear(REQUESTER, awardOf({ needs: { ...NEEDS, ray: 'none' } }))
  t.is(bench.did('prepareWork')[0]?.withoutRay, true)
  const usual = new Bench()
  usual.hear(REQUESTER, awardOf())
  t.is(usual.did('prepareWork')[0]?.withoutRay, undefined)
})

test('a repeated Award changes nothing and gets the same grant', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.mono += 100
  bench.hear(REQUESTER, awardOf())
  t.deepEqual(bench.sent('leaseGrant')[0]?.body, grant.body)
  t.deepEqual(bench.journal.length, 1)
  t.deepEqual(bench.did('prepareWork'), [])
})

test('a hold without a Commit ends after its TTL: its units are free, and a late Commit is refused', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.wait(15_000)
  t.is(bench.row()?.phase, 'over')
  t.is(bench.did('stopWork').length, 1)
  t.true(bench.events().includes('hold:expired'))
  bench.hear(REQUESTER, commitOf([grant]))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'hold-expired' })
  bench.hear(REQUESTER, awardOf())
  t.like(bench.sent('refusal')[0]?.body, { of: 'award', code: 'hold-expired' }, 'an ended hold is not granted again')
  t.truthy(bench.granted({ attempt: 2 }))
})

test('a hold ends in time for the next Award and for its own Commit even if its timer is late', (t) => {
  const bench = new Bench()
  bench.granted()
  bench.mono += 15_000
  const second = bench.granted(other)
  t.is(bench.row()?.phase, 'over')
  t.true(second.body.epoch > (bench.row()?.epoch ?? Infinity))
  const late = new Bench()
  const grant = late.granted()
  late.mono += 15_000
  t.like(late.hear(REQUESTER, commitOf([grant])).sent('refusal')[0]?.body, { of: 'commit', code: 'hold-expired' })
})

test('an attempt with a larger gang hash takes a hold, and the earlier holder is told', (t) => {
  const [small, large] = byHash()
  const bench = new Bench()
  const lost = bench.granted(small)
  bench.hear(REQUESTER, awardOf(large))
  t.like(bench.sent('refusal')[0], {
    to: REQUESTER,
    body: { job: small.job, of: 'award', code: 'preempted', final: false }
  })
  t.is(bench.sent('leaseGrant')[0]?.body.job, large.job)
  t.true((bench.sent('leaseGrant')[0]?.body.epoch ?? 0) > lost.body.epoch)
  t.true(bench.events().includes('hold:preempted'))
  bench.hear(REQUESTER, commitOf([lost], small))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'preempted' })
})

test('a job without GPUs waits for the unit that has none, and leaves the GPU to a job that needs it', (t) => {
  const [small, large] = byHash()
  const units = [gpu('GPU-0'), { ...gpu('cpu:0'), model: 'cpu', memoryGb: 0 }]
  const bench = new Bench(alice, { ...SETTINGS, units })
  const withoutGpus = { ...NEEDS, gpus: undefined }
  const granted = (): unknown => bench.sent('leaseGrant')[0]?.body.units.map(({ unit }) => unit)
  bench.hear(REQUESTER, awardOf({ ...large, needs: withoutGpus }))
  t.deepEqual(granted(), ['cpu:0'])
  bench.hear(REQUESTER, awardOf({ ...small, needs: withoutGpus }))
  t.like(bench.sent('refusal')[0]?.body, { job: small.job, code: 'busy' })
  bench.hear(REQUESTER, awardOf(named('t-3')))
  t.deepEqual(granted(), ['GPU-0'])
})

test('an attempt with a smaller gang hash is refused as busy with the time that the hold has left, and stays refused', (t) => {
  const [small, large] = byHash()
  const bench = new Bench()
  bench.granted(large)
  bench.mono += 5000
  bench.hear(REQUESTER, awardOf(small))
  t.like(bench.sent('refusal')[0]?.body, { of: 'award', code: 'busy', retryAfterMs: 10_000, final: false })
  t.is(bench.row(1, large.job)?.phase, 'held')
  bench.wait(20_000).hear(REQUESTER, awardOf(small))
  t.like(bench.sent('refusal')[0]?.body, { code: 'busy' }, 'a late repeat of a refused Award has no effect')
  t.truthy(bench.granted({ ...small, attempt: 2 }))
})

test('no attempt takes the units of a lease', (t) => {
  const [small, large] = byHash()
  const bench = new Bench()
  const grant = bench.granted(small)
  bench.hear(REQUESTER, commitOf([grant], small))
  t.is(bench.sent('lease').length, 1)
  bench.hear(REQUESTER, awardOf(large))
  t.like(bench.sent('refusal')[0]?.body, { code: 'busy' })
})

test('a newer attempt replaces the hold of an older one, under a new epoch; an older attempt is refused', (t) => {
  const bench = new Bench()
  const first = bench.granted({ attempt: 2 })
  const second = bench.granted({ attempt: 3 })
  t.true(second.body.epoch > first.body.epoch)
  t.is(bench.row(2)?.phase, 'over')
  bench.hear(REQUESTER, awardOf({ attempt: 1 }))
  t.like(bench.sent('refusal')[0]?.body, { of: 'award', code: 'superseded' })
  bench.hear(REQUESTER, commitOf([first], { attempt: 2 }))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'superseded' })
})

test('a newer attempt never replaces a lease, even if other units are free', (t) => {
  const bench = new Bench(undefined, { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] })
  running({}, bench)
  bench.hear(REQUESTER, awardOf({ attempt: 2 }))
  t.like(bench.sent('refusal')[0]?.body, { code: 'busy', field: 'attempt' })
})

test('another requester cannot use a job’s id, neither before its requester nor after', (t) => {
  const bench = new Bench()
  bench.hear('mallory', awardOf())
  t.like(bench.sent('refusal')[0], { to: 'mallory', body: { code: 'bad-request', field: 'job', asked: JOB } })
  t.is(bench.journal.length, 0)
  bench.granted()
  bench.hear('mallory', awardOf())
  t.like(bench.sent('refusal')[0], { to: 'mallory', body: { code: 'bad-request' } })
  bench.hear('mallory', { type: 'release', job: JOB, attempt: 1, cause: 'released' })
  t.is(bench.row()?.phase, 'held')
})

for (const [title, award, changed, code] of [
  ['a price below the bid', { priceMicroPerGpuHour: 3_599_999 }, {}, 'price'],
  ['an archive above the limit', { archive: { sha256: 'ab', sizeBytes: 600 * 1024 * 1024 } }, {}, 'archive'],
  ['a requester that is not allowed', {}, { allow: [bob] }, 'not-allowed'],
  ['anything while nothing is offered', {}, { offering: false }, 'draining'],
  ['anything without a runtime', {}, { runtimeMissing: 'no bwrap' }, 'no-runtime'],
  [
    'units that it does not have',
    { needs: { ...NEEDS, gpus: { models: ['h100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 } } },
    {},
    'gpu-model'
  ],
  ['an invalid job id', { job: '../x' }, {}, 'bad-request'],
  ['the id of another trace', { trace: 't-2' }, {}, 'bad-request']
] as const) {
  test(`refuses an Award: ${title}`, (t) => {
    const bench = new Bench(undefined, { ...SETTINGS, ...changed } as typeof SETTINGS)
    bench.hear(REQUESTER, awardOf(award as never))
    t.like(bench.sent('refusal')[0]?.body, { of: 'award', code, final: true })
    t.is(bench.journal.length, 0)
  })
}

test('a higher price does not apply to a valid bid, nor to a later attempt of its job', (t) => {
  const bench = new Bench()
  bench.hear(REQUESTER, {
    type: 'jobOffer',
    job: JOB,
    attempt: 1,
    name: 'train',
    needs: NEEDS,
    addrs: [],
    trace: TRACE,
    oneIn: 0
  })
  bench.feed({
    type: 'command',
    command: { type: 'setProvider', settings: { ...SETTINGS, priceMicroPerGpuHour: 9_000_000 } }
  })
  t.truthy(bench.granted({ attempt: 2 }))
})

test('a Release ends a hold at once and is answered by Withdrawn', (t) => {
  const bench = new Bench()
  bench.granted()
  bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'released' })
  t.is(bench.row()?.phase, 'over')
  t.is(bench.sent('withdrawn').length, 1)
  t.is(bench.did('stopWork').length, 1)
  bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'released' })
  t.is(bench.sent('withdrawn').length, 1)
  t.deepEqual(bench.did('stopWork'), [])
  bench.hear(REQUESTER, { type: 'release', job: other.job, attempt: 1, cause: 'released' })
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'unknown' })
})

test('a preparation that fails before the Commit ends the hold, and the requester is told at once', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  const failed = { type: 'workFailed', cause: 'preparing-failed', detail: 'no disk', lastLines: [] } as const
  bench.report({ ...failed, lastLines: [], ...bench.about() })
  t.like(bench.sent('refusal')[0]?.body, { of: 'award', code: 'no-runtime', have: 'no disk', final: true })
  t.is(bench.row()?.phase, 'over')
  bench.hear(REQUESTER, commitOf([grant]))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'no-runtime' })
})

test('an ended hold is forgotten after 10 min', (t) => {
  const bench = new Bench()
  bench.granted()
  bench.wait(15_000 + 600_000)
  t.is(bench.row(), undefined)
  t.deepEqual(bench.state.live.members, {})
})

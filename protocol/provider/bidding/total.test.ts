import test from 'ava'
import { memberNeeds, withTotalGpus } from '../../fit/total.ts'
import { BID_VALID_MS } from '../../limits.ts'
import type { JobOffer } from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench } from '../_bench.ts'
import { alice, awardOf, bob, commitOf, gpu, JOB, named, NEEDS, REQUESTER, SETTINGS, TRACE } from '../_fixtures.ts'
import { queueOf } from '../waiting.ts'

const UNITS = [0, 1, 2, 3].map((index) => gpu(`GPU-${index}`))
const TOTAL = withTotalGpus(NEEDS, 6)
const OFFER: JobOffer = {
  type: 'jobOffer',
  job: JOB,
  trace: TRACE,
  attempt: 1,
  name: '',
  needs: memberNeeds(TOTAL, 1),
  addrs: [],
  oneIn: 0,
  waits: true
}

function tower(settings: Partial<ProviderSettings> = {}, self = alice): Bench {
  return new Bench(self, { ...SETTINGS, units: UNITS, ...settings })
}

function leaseOther(bench: Bench, count: number): Bench {
  const other = named('other', 'other')
  const grant = bench.granted({ ...other, needs: { ...NEEDS, gpus: { ...NEEDS.gpus!, count } } }, 'other')
  return bench.hear('other', commitOf([grant], other))
}

test('a bid lists each count that fits, and a partly busy provider queues the job for more', (t) => {
  const bid = leaseOther(tower(), 2).hear(REQUESTER, OFFER).sent('bid')[0]?.body
  t.is(bid?.units.length, 2)
  t.deepEqual(
    bid?.gpuCounts?.map(({ count, isFree }) => [count, isFree]),
    [
      [1, true],
      [2, true],
      [3, false],
      [4, false]
    ]
  )
  t.is(bid?.queued?.line, 1)
})

test('a provider that leases all GPUs or none bids only for all', (t) => {
  const bench = tower({ together: UNITS.map(({ unit }) => unit) })
  t.deepEqual(bench.hear(REQUESTER, OFFER).sent('bid')[0]?.body.gpuCounts, [{ count: 4, isFree: true }])
  t.is(bench.hear(REQUESTER, awardOf({ needs: memberNeeds(TOTAL, 2) })).sent('refusal')[0]?.body.code, 'gpu-count')
})

test('a provider grants only a count that a valid bid has offered', (t) => {
  const answerTo = (bench: Bench, count: number): number | string | undefined => {
    bench.hear(REQUESTER, awardOf({ needs: memberNeeds(TOTAL, count) }))
    return bench.sent('leaseGrant')[0]?.body.units.length ?? bench.sent('refusal')[0]?.body.field
  }
  t.is(answerTo(tower().hear(REQUESTER, OFFER), 3), 3)
  t.is(answerTo(tower(), 3), 'gpus.count')
  t.is(
    answerTo(
      tower()
        .hear(REQUESTER, OFFER)
        .wait(BID_VALID_MS + 1),
      3
    ),
    'gpus.count'
  )
  t.is(answerTo(leaseOther(tower(), 2).hear(REQUESTER, OFFER), 3), 'gpus.count')
})

test('a Commit is refused unless its grants add up to the total of the Award', (t) => {
  const cases = [
    { other: 2, totalGpus: 6, isLeased: true },
    { other: 1, totalGpus: 6, isLeased: false },
    { other: 3, totalGpus: 6, isLeased: false },
    { other: 1, totalGpus: 5, isLeased: false },
    { other: 2, totalGpus: undefined, isLeased: false }
  ]
  for (const { other, totalGpus, isLeased } of cases) {
    const lead = tower().hear(REQUESTER, OFFER)
    const grants = [
      lead.granted({ needs: memberNeeds(TOTAL, 4) }),
      tower({}, bob)
        .hear(REQUESTER, OFFER)
        .granted({ needs: memberNeeds(TOTAL, other) })
    ]
    lead.hear(REQUESTER, commitOf(grants, totalGpus === undefined ? {} : { totalGpus }))
    t.is(lead.sent('lease').length, isLeased ? 1 : 0, `4 + ${other} of ${totalGpus}`)
    t.is(lead.sent('refusal')[0]?.body.field, isLeased ? undefined : 'totalGpus')
  }
})

test('a total below the count, or without GPUs, is a bad request', (t) => {
  for (const needs of [
    { ...NEEDS, totalGpus: 0 },
    { ...TOTAL, gpus: undefined }
  ])
    t.is(
      tower()
        .hear(REQUESTER, { ...OFFER, needs })
        .sent('refusal')[0]?.body.code,
      'bad-request'
    )
})

test('a called job gets all free GPUs reserved, and the strangers’ share is charged for those granted', (t) => {
  const bench = leaseOther(tower(), 4).hear(REQUESTER, OFFER)
  const { job } = named('other', 'other')
  bench.hear('other', { type: 'release', job, attempt: 1, cause: 'released' })
  bench.job = job
  bench.stopped()
  const { state, mono } = bench
  const queue = queueOf({ state, options: { self: alice }, at: { monoMs: mono, wallMs: bench.wall } })
  t.is(queue.reservations[0]?.units.length, 4)
  const reservations = queue.reservations.map((each) => ({ ...each, isShare: true }))
  bench.state = { ...state, live: { ...state.live, queue: { ...queue, reservations } } }
  bench.hear(REQUESTER, { ...OFFER, attempt: 2 }).granted({ attempt: 2, needs: memberNeeds(TOTAL, 3) })
  t.deepEqual(bench.state.live.queue?.share.runs, { [`${JOB}/2`]: 3 * TOTAL.termMs })
})

import test from 'ava'
import type { ProviderSettings } from '../provider-settings.ts'
import type { JobOffer } from '../messages/messages.ts'
import { Bench, running } from './_bench.ts'
import { alice, JOB, NEEDS, REQUESTER, SETTINGS, TRACE } from './_fixtures.ts'

const HOUR_MS = 3_600_000

const offerOf = (termMs: number): JobOffer => ({
  type: 'jobOffer',
  job: JOB,
  attempt: 1,
  name: 'train',
  needs: { ...NEEDS, termMs },
  addrs: [],
  trace: TRACE,
  oneIn: 0
})

test('a provider whose hours end takes only jobs that end before, and says until when', (t) => {
  const leasesEndAt = new Bench().wall + 2 * HOUR_MS
  const until = new Date(leasesEndAt).toISOString().replace(/:\d\d\.\d+Z/, 'Z')
  const bench = new Bench(alice, { ...SETTINGS, leasesEndAt })
  t.is(bench.did('advertise')[0]?.advert.notes['until'], until)
  bench.hear(REQUESTER, offerOf(3 * HOUR_MS))
  t.like(bench.sent('refusal')[0]?.body, { code: 'term', asked: '180m', have: '120m' })
  t.is(bench.hear(REQUESTER, offerOf(2 * HOUR_MS)).sent('bid').length, 1)
})

test('a job that does not say how long it takes is taken while an hour is left', (t) => {
  const day = 24 * HOUR_MS
  const answersWith = (leftMs: number, termMs: number) => {
    const bench = new Bench(alice, { ...SETTINGS, leasesEndAt: new Bench().wall + leftMs })
    return bench.hear(REQUESTER, offerOf(termMs)).sent('bid').length
  }
  t.is(answersWith(HOUR_MS, day), 1)
  t.is(answersWith(HOUR_MS - 1, day), 0)
  t.is(answersWith(2 * HOUR_MS, day - 1), 0, 'somebody has asked for this time')
})

test('the longest lease ends a job that does not say how long it takes, and refuses one that asks for more', (t) => {
  const day = 24 * HOUR_MS
  const answersTo = (termMs: number, maxTermMs = 2 * HOUR_MS): number =>
    new Bench(alice, { ...SETTINGS, maxTermMs }).hear(REQUESTER, offerOf(termMs)).sent('bid').length
  t.deepEqual(
    [answersTo(day), answersTo(2 * HOUR_MS), answersTo(3 * HOUR_MS), answersTo(day, HOUR_MS / 2)],
    [1, 1, 0, 0]
  )
  const bench = running()
  const timers = bench.did('setTimer').filter(({ key }) => key.includes('phase'))
  t.true(timers.every(({ afterMs }) => afterMs <= SETTINGS.maxTermMs))
})

test('a provider that is closed tells until when', (t) => {
  const bench = new Bench(alice, { ...SETTINGS, offering: false, offeredAgainAt: Date.parse('2026-12-21T22:00:00Z') })
  t.like(bench.hear(REQUESTER, offerOf(HOUR_MS)).sent('refusal')[0]?.body, {
    code: 'draining',
    have: 'offers nothing until 2026-12-21T22:00Z'
  })
})

test('heartbeats tell the requester that its job should leave: in the last hour, and at once on a paused machine', (t) => {
  const leavingMs = (change: Partial<ProviderSettings>) => {
    const bench = running()
    const sentBefore = bench.sent('heartbeat').length
    bench.feed({ type: 'command', command: { type: 'setProvider', settings: { ...SETTINGS, ...change } } }).wait(4000)
    const beats = bench.sent('heartbeat').slice(sentBefore)
    t.true(beats.length > 0)
    return beats.map(({ body }) => body.leavingMs)
  }
  t.true(leavingMs({}).every((ms) => ms === undefined))
  t.true(leavingMs({ leaving: true }).every((ms) => ms === 0))
  const { wall } = running()
  t.true(leavingMs({ leasesEndAt: wall + 2 * HOUR_MS }).every((ms) => ms === undefined))
  t.true(leavingMs({ leasesEndAt: wall + HOUR_MS / 2 }).every((ms) => ms! > 0 && ms! <= HOUR_MS / 2))
})

test('a node that will exit takes only jobs that can finish or move', (t) => {
  const isTaken = (leftMs: number, needs: Partial<JobOffer['needs']>): boolean => {
    const leasesEndAt = new Bench().wall + leftMs
    const bench = new Bench(alice, { ...SETTINGS, leasesEndAt, exitsAt: leasesEndAt + 1000 })
    return bench.hear(REQUESTER, { ...offerOf(0), needs: { ...NEEDS, ...needs } }).sent('bid').length === 1
  }
  t.true(isTaken(HOUR_MS, { termMs: HOUR_MS }))
  t.false(isTaken(HOUR_MS, { termMs: 2 * HOUR_MS }))
  t.true(isTaken(HOUR_MS, { termMs: 2 * HOUR_MS, minNodes: 1 }))
  t.false(isTaken(60_000, { termMs: 2 * HOUR_MS, minNodes: 1 }))
  t.false(isTaken(HOUR_MS, { termMs: 24 * HOUR_MS, durationMs: 2 * HOUR_MS }))
})

const NOW = new Bench().wall
const TONIGHT = { opensAt: NOW + 6 * HOUR_MS, endsAt: NOW + 20 * HOUR_MS }
const WEEKEND = { opensAt: NOW + 30 * HOUR_MS, endsAt: NOW + 90 * HOUR_MS }
const CLOSED: Partial<ProviderSettings> = { offering: false, closedBy: 'hours', windows: [TONIGHT] }
const PAUSED: Partial<ProviderSettings> = { offering: false, closedBy: 'pause', windows: [{ opensAt: NOW }] }
const CLOSING = {
  leasesEndAt: NOW + HOUR_MS,
  windows: [{ opensAt: NOW - 9 * HOUR_MS, endsAt: NOW + HOUR_MS }, TONIGHT]
}
const opens = ({ opensAt }: typeof TONIGHT) => ({ isPaused: false, opensAt })

const CLOSURES: Array<[string, Partial<ProviderSettings>, hours: number, closure?: object]> = [
  ['outside its hours', CLOSED, 2, opens(TONIGHT)],
  ['paused', PAUSED, 2, { isPaused: true }],
  ['about to close', CLOSING, 2, opens(TONIGHT)],
  ['open long enough only at the weekend', { ...CLOSED, windows: [TONIGHT, WEEKEND] }, 15, opens(WEEKEND)],
  ['never open long enough', CLOSED, 14],
  ['about to close, and never open long enough', CLOSING, 15],
  ['closed, and for others only', { ...CLOSED, allow: [] }, 2],
  ['paused, and has banned the requester', { ...PAUSED, banned: [REQUESTER] }, 2],
  ['paused, and too small', { ...PAUSED, units: [] }, 2],
  ['disabled', { offering: false, windows: [TONIGHT] }, 2]
]

for (const [title, settings, hours, closure] of CLOSURES)
  test(`a provider that is ${title} is ${closure ? '' : 'not '}worth waiting for`, (t) => {
    const bench = new Bench(alice, { ...SETTINGS, ...settings })
    const [refusal] = bench.hear(REQUESTER, offerOf(hours * HOUR_MS)).sent('refusal')
    t.deepEqual(refusal?.body.closure, closure)
    t.true(refusal?.body.final)
  })

test("a closed provider answers the gossip of a friend's waiting job, and calls the job when it opens", (t) => {
  const offer = { ...offerOf(HOUR_MS), waits: true }
  t.is(new Bench(alice, { ...SETTINGS, ...PAUSED }).hear(REQUESTER, offer, 'gossip').sent('refusal').length, 0)
  const settings = { ...SETTINGS, friends: [REQUESTER] }
  const bench = new Bench(alice, { ...settings, ...PAUSED })
  t.is(bench.hear(REQUESTER, offerOf(HOUR_MS), 'gossip').sent('refusal').length, 0)
  t.is(bench.hear(REQUESTER, offer, 'gossip').sent('refusal').length, 1)
  t.is(bench.sent('free').length, 0)
  t.is(bench.feed({ type: 'command', command: { type: 'setProvider', settings } }).sent('free').length, 1)
})

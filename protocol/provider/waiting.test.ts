import test from 'ava'
import type { JobOffer } from '../messages/messages.ts'
import { book, emptyLedger, type Ledger } from '../reputation/ledger.ts'
import { Bench, running } from './_bench.ts'
import {
  alice,
  awardOf,
  commitOf,
  gpu,
  JOB,
  named,
  NEEDS,
  REQUESTER,
  SETTINGS,
  TERMS,
  TRACE,
  WALL_START
} from './_fixtures.ts'

const HOUR_MS = 3_600_000

/** A provider with one GPU, which runs a job. */
const busy = (settings = SETTINGS, seed = 1): Bench => running({}, new Bench(alice, settings, seed))

function offerOf(by: string, fields: Partial<JobOffer> = {}): JobOffer {
  const asked = { attempt: 1, name: '', needs: NEEDS, addrs: [], oneIn: 0, waits: true }
  return { type: 'jobOffer', ...asked, ...named(`of ${by}`, by), ...fields }
}

/** The running job ends, and its GPU is free. */
function end(bench: Bench): Bench {
  bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' })
  return bench.stopped()
}

const called = (bench: Bench): string[] => bench.sent('free').map(({ to }) => to)

test('who was refused as busy is called once a unit is free, and gets it although others ask before', (t) => {
  const bench = busy()
  t.like(bench.hear('r1', offerOf('r1')).sent('refusal')[0]?.body, { code: 'busy', final: false, line: 1 })
  t.deepEqual(called(end(bench)), ['r1'])
  t.is(bench.hear('r2', offerOf('r2')).sent('refusal')[0]?.body.code, 'busy')
  t.is(bench.hear('r2', awardOf(named('of r2', 'r2'))).sent('refusal')[0]?.body.code, 'busy')
  t.is(bench.hear('r1', offerOf('r1', { attempt: 2 })).sent('bid').length, 1)
  t.is(bench.hear('r1', awardOf({ ...named('of r1', 'r1'), attempt: 2 })).sent('leaseGrant').length, 1)
})

test('units are kept for 2 s, then the next one is called, and with nobody left anybody gets them', (t) => {
  const bench = busy()
  bench.hear('r1', offerOf('r1')).hear('r2', offerOf('r2'))
  const [first] = called(end(bench))
  const second = first === 'r1' ? 'r2' : 'r1'
  t.deepEqual(called(bench.wait(1_999)), [])
  t.deepEqual(called(bench.wait(1)), [second])
  bench.wait(2_000)
  t.is(bench.hear('r3', offerOf('r3')).sent('bid').length, 1)
})

test('one that needs no unit any more says so, and the next one is called at once', (t) => {
  const bench = busy()
  bench.hear('r1', offerOf('r1')).hear('r2', offerOf('r2'))
  const [first = ''] = called(end(bench))
  const { job } = offerOf(first)
  const no = { type: 'refusal', job, attempt: 1, of: 'free', code: 'superseded' } as const
  bench.hear(first, { ...no, field: 'job', asked: '', have: '', retryAfterMs: 0, final: true })
  t.deepEqual(called(bench), [first === 'r1' ? 'r2' : 'r1'])
})

test('the owner comes first, then friends and those that she has named, also while units are kept for a stranger', (t) => {
  const named = { ...SETTINGS, allow: ['*', 'laptop'], friends: ['friend'] }
  for (let seed = 0; seed < 8; seed++) {
    const bench = busy(named, seed)
    for (const peer of ['r1', 'friend', 'laptop', alice, 'r2']) bench.hear(peer, offerOf(peer)).wait(1)
    t.deepEqual(called(end(bench)), [alice])
    t.deepEqual(called(bench.wait(2_000)), ['friend'])
    t.deepEqual(called(bench.wait(2_000)), ['laptop'])
  }
  const bench = busy(named)
  t.deepEqual(called(end(bench.hear('r1', offerOf('r1')))), ['r1'])
  t.is(bench.hear('friend', offerOf('friend')).sent('bid').length, 1)
})

/** A ledger in which these peers gave so many hours. */
function gave(hours: Record<string, number>): Ledger {
  const bookings = Object.entries(hours).map(([peer, h]) => ({ peer, gaveMs: h * HOUR_MS, wallMs: WALL_START }))
  return book(emptyLedger(), bookings)
}

test('peers that this provider owes something come before strangers, the one with the most room first', (t) => {
  for (let seed = 0; seed < 8; seed++) {
    const bench = busy(SETTINGS, seed)
    bench.reputation = gave({ little: 1, much: 9 })
    // Strangers have a part of the time, but not for runs that may take longer than an hour.
    const needs = { ...NEEDS, termMs: 2 * HOUR_MS }
    for (const peer of ['r1', 'little', 'r2', 'much', 'r3']) bench.hear(peer, offerOf(peer, { needs }))
    t.deepEqual(called(end(bench)), ['much'])
    t.deepEqual(called(bench.wait(2_000)), ['little'])
    t.is(called(bench.wait(2_000)).length, 1)
  }
})

test('a peer has room only for jobs that are short enough, and those that run count already', (t) => {
  const bench = busy({ ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] })
  bench.reputation = gave({ little: 25, much: 30 })
  const needs = { ...NEEDS, durationMs: 9 * HOUR_MS }
  const first = named('first', 'much')
  bench.hear('much', commitOf([bench.granted({ ...first, needs }, 'much')], first))
  for (const peer of ['much', 'little']) bench.hear(peer, offerOf(peer, { needs }))
  t.deepEqual(called(end(bench)), ['little'])
})

test('strangers get 3 % of the time while peers with room wait, for runs of at most an hour, or what their maintainers have set', (t) => {
  const count = (termMs: number, runs: number, settings = SETTINGS): number => {
    const bench = new Bench(alice, settings, 3)
    bench.reputation = gave({ friendly: 9_000 })
    const needs = { ...NEEDS, termMs }
    const run = (by: string, asked: { job: string; trace: string }, attempt: number): void => {
      const grant = bench.granted({ needs, ...asked, attempt }, by)
      bench.hear(by, commitOf([grant], { ...asked, terms: { ...TERMS, termMs } }))
      bench.mono += 10_000
    }
    let strangers = 0
    let by = REQUESTER
    let asked = named('t-1')
    let attempt = 1
    run(by, asked, attempt)
    for (let at = 0; at < runs; at++) {
      for (const peer of ['friendly', 'stranger']) bench.hear(peer, offerOf(peer, { ...named(`${at}`, peer), needs }))
      bench.job = asked.job
      bench.hear(by, { type: 'release', job: asked.job, attempt, cause: 'released' }).stopped(attempt)
      const next = called(bench)[0] ?? ''
      const epoch = bench.row(attempt)?.epoch ?? 0
      bench.hear(by, { type: 'leaseEndAck', job: asked.job, attempt, epoch, signature: undefined, dispute: '' })
      by = next
      if (by === 'stranger') strangers++
      asked = named(`${at}`, by)
      attempt = 2
      run(by, asked, attempt)
      // Whoever was not served goes elsewhere.
      bench.state = {
        ...bench.state,
        live: { ...bench.state.live, queue: { ...bench.state.live.queue!, waiting: [] } }
      }
    }
    return strangers
  }
  t.is(count(2 * HOUR_MS, 30), 0)
  const short = count(10_000, 120)
  t.true(short > 1 && short < 8, `${short} of 120`)
  const more = count(10_000, 60, { ...SETTINGS, strangersPart: 0.2 })
  t.true(more > 8 && more < 16, `${more} of 60`)
})

test('a hundred strangers at one place count as one', (t) => {
  let served = 0
  for (let seed = 0; seed < 60; seed++) {
    const bench = busy(SETTINGS, seed)
    for (let at = 0; at < 100; at++) bench.hear(`fake${at}`, offerOf(`fake${at}`), 'direct', '203.0.113.0/24')
    bench.hear('newcomer', offerOf('newcomer'), 'direct', '198.51.100.0/24')
    if (called(end(bench))[0] === 'newcomer') served++
  }
  t.true(served > 15 && served < 45, `${served} of 60`)
})

test('a flood from one place pushes nobody else out of the line', (t) => {
  const bench = busy({ ...SETTINGS, friends: ['friend'] })
  bench.hear('friend', offerOf('friend'), 'direct', '198.51.100.0/24')
  for (let at = 0; at < 300; at++) bench.hear(`fake${at}`, offerOf(`fake${at}`), 'direct', '203.0.113.0/24')
  t.is(bench.state.live.queue?.waiting.length, 256)
  t.deepEqual(called(end(bench)), ['friend'])
})

test('who has not asked for 70 s is forgotten, and so is everybody in a restart', (t) => {
  const bench = busy()
  bench.hear('r1', offerOf('r1')).wait(70_000)
  t.deepEqual(called(end(bench)), [])
  const other = busy()
  other.hear('r1', offerOf('r1')).restart()
  t.deepEqual(called(other.stopped()), [])
})

test('only who fits the free units is called', (t) => {
  const two = { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] }
  const bench = busy(two)
  const needs = { ...NEEDS, gpus: { ...NEEDS.gpus!, count: 2 } }
  t.is(bench.hear('r1', offerOf('r1', { needs })).sent('refusal').length, 1)
  t.deepEqual(called(bench), [])
  t.deepEqual(called(end(bench)), ['r1'])
})

test('a requester that does not wait is never called', (t) => {
  const bench = busy()
  for (const attempt of [1, 2, 3]) bench.hear('r1', offerOf('r1', { attempt, waits: false }))
  end(bench)
  t.deepEqual(called(bench), [])
})

test('an idle provider bids at once, whoever asks', (t) => {
  const bench = new Bench(alice, SETTINGS, 1)
  t.is(bench.hear(REQUESTER, { ...offerOf('x'), job: JOB, trace: TRACE }).sent('bid').length, 1)
  t.is(bench.state.live.queue, undefined)
})

test('a queued job that ends within its reservation leaves the provider free', (t) => {
  const bench = busy()
  end(bench.hear(REQUESTER, offerOf(REQUESTER)))
  const short = named(`of ${REQUESTER}`, REQUESTER)
  bench.job = short.job
  const grant = bench.granted(short)
  bench.prepared().hear(REQUESTER, commitOf([grant], short))
  bench.report({ type: 'workReady', ...bench.about() })
  t.is(bench.row()?.phase, 'running')
  bench.hear(REQUESTER, { type: 'release', job: short.job, attempt: 1, cause: 'stopped' }).stopped()
  bench.hear(REQUESTER, offerOf(REQUESTER, { ...named('next'), waits: false }))
  t.deepEqual(bench.sent('refusal'), [])
  t.is(bench.sent('bid').length, 1)
})

test("a provider with four queued requesters ignores a stranger's gossip, but not its direct offer or a friend's gossip", (t) => {
  const bench = busy({ ...SETTINGS, friends: ['ann'] })
  for (const peer of ['r1', 'r2', 'r3', 'r4', 'r5', 'ann']) bench.hear(peer, offerOf(peer), 'gossip')
  t.deepEqual(bench.hear('r6', offerOf('r6')).sent('refusal')[0]?.body.queue, { jobs: 6 })
  bench.hear('r7', offerOf('r7'))
  t.deepEqual(
    bench
      .wait(2_000)
      .sent('refusal')
      .map(({ to }) => to),
    ['ann']
  )
})

test("neither one requester's sweep nor larger jobs keep a stranger's gossip out of the queue", (t) => {
  const bench = busy()
  for (const peer of ['r1', 'r2', 'r3', 'r4']) {
    bench.hear('sweeper', offerOf('sweeper', named(peer, 'sweeper')))
    bench.hear(peer, offerOf(peer, { needs: { ...NEEDS, nodes: NEEDS.nodes + 1 } }))
  }
  bench.hear('r5', offerOf('r5'), 'gossip')
  t.deepEqual(bench.hear('r6', offerOf('r6')).sent('refusal')[0]?.body.queue, { jobs: 10 })
})

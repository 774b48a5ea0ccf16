import test from 'ava'
import { RESTORED_GAP_MS } from '../../limits.ts'
import { EndCause, type Signed, type UnitTime } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { alice, commitOf, JOB, REQUESTER, SETTINGS } from '../_fixtures.ts'

const newest = (): Bench => new Bench(alice, SETTINGS, 1)

/** Runs an attempt for this long, and returns the time that the provider signs for its GPU. */
function lease(bench: Bench, attempt: number, forMs: number): Signed<UnitTime> | undefined {
  const grant = bench.granted({ attempt })
  bench.prepared(attempt).hear(REQUESTER, commitOf([grant]))
  bench.report({ type: 'workReady', ...bench.about(attempt) })
  bench.wait(forMs).hear(REQUESTER, { type: 'release', job: JOB, attempt, cause: EndCause.stopped })
  return bench.stopped(attempt).sent('leaseEnd')[0]?.body.receipt?.body.unitTime
}

const lengthOf = (time: Signed<UnitTime> | undefined): number =>
  time === undefined ? 0 : time.body.untilAt - time.body.sinceAt

test('a receipt has the time of its units: the use that is billed', (t) => {
  const bench = newest()
  const before = bench.wall
  t.like(lease(bench, 1, 20_000)?.body, { units: ['GPU-0'], sinceAt: before, untilAt: before + 20_000 })
})

test('a clock that is set back gives no time of a unit twice', (t) => {
  const bench = newest()
  const first = lease(bench, 1, 20_000)
  bench.clockMs = -15_000
  const second = lease(bench, 2, 20_000)
  t.is(second?.body.sinceAt, first?.body.untilAt)
  t.is(lengthOf(second), 5_000)
  t.is(lengthOf(lease(bench, 3, 20_000)), 20_000)
})

test('a provider restored from an older copy gives no time twice, although its clock is a minute behind', (t) => {
  const bench = newest()
  const copy = [...bench.journal]
  const lost = lease(bench, 1, 40_000)?.body.untilAt ?? 0
  const back = newest()
  back.journal.push(...copy)
  back.mono = bench.mono
  back.clockMs = -60_000
  back.restart().feed({ type: 'command', command: { type: 'setProvider', settings: SETTINGS } })
  const restartedAt = back.wall
  t.true(restartedAt < lost)
  t.is(lease(back, 2, 40_000), undefined)
  const next = lease(back.wait(RESTORED_GAP_MS - 50_000), 3, 40_000)
  t.is(next?.body.sinceAt, restartedAt + RESTORED_GAP_MS)
  t.true(restartedAt + RESTORED_GAP_MS > lost)
})

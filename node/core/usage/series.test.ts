import test from 'ava'
import { Meter } from './meter.ts'
import { Series } from './series.ts'
import { MAX_POINTS } from './view.ts'

test('an entry is the mean of its time, and a level that nobody tells is left out', (t) => {
  const series = new Series()
  series.add(1000, { utilisationPct: 10 })
  series.add(6000, { utilisationPct: 90 })
  series.add(31_500, { utilisationPct: 40 })
  t.deepEqual(series.view(), { startAt: 1000, everyMs: 10_000, utilisationPct: [50, null, null, 40] })
})

test('a week fits into bounded memory, and keeps its shape', (t) => {
  const series = new Series()
  const weekMs = 7 * 86_400_000
  for (let at = 0; at < weekMs; at += 60_000) series.add(at, { utilisationPct: at < weekMs / 2 ? 100 : 0 })
  const { everyMs, utilisationPct = [] } = series.view()
  t.true(utilisationPct.length <= MAX_POINTS && utilisationPct.length > MAX_POINTS / 2)
  t.true(everyMs * utilisationPct.length >= weekMs)
  const busy = utilisationPct.filter((value) => value === 100).length
  t.true(Math.abs(busy - utilisationPct.length / 2) <= 1)
})

test('with a limit, the oldest values go and the entries stay as fine as they are', (t) => {
  const hourMs = 3_600_000
  const series = new Series(20 * hourMs)
  for (let at = 0; at < 100 * hourMs; at += 60_000) series.add(at, { utilisationPct: at < 99 * hourMs ? 0 : 100 })
  const { startAt, everyMs, utilisationPct = [] } = series.view()
  t.is(everyMs, 320_000)
  t.is(utilisationPct.length, MAX_POINTS)
  t.is(Math.floor((100 * hourMs - 1 - startAt) / everyMs), MAX_POINTS - 1)
  t.is(utilisationPct.at(-1), 100)
  series.add(1000 * hourMs, { utilisationPct: 50 })
  t.deepEqual(
    series.view().utilisationPct?.filter((value) => value !== null),
    [50],
    'a machine that has slept'
  )
})

test('another node that adds the points has the same series, on its own clock', (t) => {
  const series = new Series()
  const copy = new Series()
  for (let at = 0; at < 3 * 3_600_000; at += 5000) series.add(at, { utilisationPct: (at / 60_000) % 100, powerW: 300 })
  const now = 3 * 3_600_000
  const aheadMs = 12_345
  for (const { agoMs, ...levels } of series.points(now)) copy.add(now + aheadMs - agoMs, levels)
  t.deepEqual(copy.view(), { ...series.view(), startAt: aheadMs })
})

test('a clock that is set back loses nothing', (t) => {
  const series = new Series()
  series.add(100_000, { memoryMib: 5 })
  series.add(0, { memoryMib: 7 })
  t.deepEqual(series.view().memoryMib, [6])
})

test('a meter has the last value, the mean and the peak', (t) => {
  const meter = new Meter({ unit: 'GPU-a', model: 'rtx4090' })
  meter.add(0, { utilisationPct: 100, powerW: 400 }, 24_564)
  meter.add(5000, { utilisationPct: 0 })
  meter.add(10_000, { utilisationPct: 50 })
  t.like(meter.view(), {
    memoryTotalMib: 24_564,
    now: { utilisationPct: 50 },
    mean: { utilisationPct: 50, powerW: 400 },
    peak: { utilisationPct: 100, powerW: 400 },
    series: { utilisationPct: [50, 50] }
  })
})

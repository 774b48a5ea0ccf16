import test from 'ava'
import { MAX_JSON_BYTES } from '../../files/transfer/wire.ts'
import { UsageFeed } from './feed.ts'
import { Meter } from './meter.ts'
import { usageForHistory, ReportedUsage } from './told.ts'
import { sanitizeUsageUpdate, type UsageUpdate } from './view.ts'

const piece = (utilisationPct: number | undefined, agoMs = 0): UsageUpdate => {
  const now = utilisationPct === undefined ? {} : { utilisationPct }
  return { meters: [{ unit: 'GPU-a', model: 'rtx4090', now, mean: now, peak: now, points: [{ agoMs, ...now }] }] }
}

test('a GPU idles since it was busy, or since the program started', (t) => {
  const told = new ReportedUsage()
  told.add(piece(80), 100_000)
  told.add(piece(1), 400_000)
  t.is(told.idleMs(0, 400_000), 300_000)
  t.is(told.idleMs(250_000, 400_000), 150_000)
  told.add(piece(undefined), 500_000)
  t.is(told.idleMs(0, 500_000), 0, 'a slice may be busy')
})

test('nothing is known of a silent member, and of one without GPUs', (t) => {
  const silent = new ReportedUsage()
  silent.add(piece(1), 100_000)
  t.is(silent.idleMs(0, 200_000), undefined)
  const cpu = new ReportedUsage()
  cpu.add({ meters: [{ unit: 'cpu', model: 'cpu', now: {}, mean: {}, peak: {}, points: [] }] }, 0)
  t.is(cpu.idleMs(0, 0), undefined)
})

test('a reader gets all that is known, then the updates, and the last values after the end', async (t) => {
  const meter = new Meter({ unit: 'GPU-a', model: 'rtx4090' })
  meter.add(0, { utilisationPct: 10 })
  meter.add(20_000, { utilisationPct: 20 })
  let now = 20_000
  const feed = new UsageFeed(
    [meter],
    () => now,
    () => 34
  )
  feed.notify()
  const told = new ReportedUsage()
  const sizes = []
  for await (const piece of feed.read(new AbortController().signal)) {
    const sent = sanitizeUsageUpdate(JSON.parse(JSON.stringify(piece)))
    sizes.push(sent.meters[0]?.points.length)
    t.is(sent.dataPct, 34)
    told.add(sent, now)
    if (sizes.length > 1) continue
    now = 30_000
    meter.add(now, { utilisationPct: 30 })
    feed.notify()
    feed.end()
  }
  t.deepEqual(sizes, [2, 1])
  t.deepEqual(told.meters(), feed.view())
})

test('the long history of many GPUs fits into one answer', async (t) => {
  const meters = Array.from({ length: 57 }, (_, at) => new Meter({ unit: `MIG-${at}`.padEnd(40), model: 'h200mig' }))
  const levels = { utilisationPct: 99.9, memoryMib: 143_771, temperatureC: 71, powerW: 612.7 }
  for (const meter of meters) for (let at = 0; at < 2_400_000; at += 10_000) meter.add(at, levels)
  const feed = new UsageFeed(meters, () => 2_400_000)
  feed.notify()
  const { value } = await feed.read(new AbortController().signal).next()
  t.true(JSON.stringify(value).length < MAX_JSON_BYTES, `${JSON.stringify(value).length} bytes`)
  t.true((value?.meters[0]?.points.length ?? 0) > 20)
})

test('what a member says is checked, and cannot fill the memory', (t) => {
  for (const value of [
    null,
    5,
    'x',
    {},
    { meters: 7 },
    { meters: [null, 5, {}] },
    { meters: [{ unit: 5, model: '' }] }
  ])
    t.deepEqual(sanitizeUsageUpdate(value), { meters: [] })
  const points = Array.from({ length: 10_000 }, () => ({ agoMs: 1, utilisationPct: 1 }))
  const meter = {
    unit: 'x'.repeat(1000),
    model: 'm',
    now: { powerW: 'hot', memoryMib: -1, temperatureC: 1e300 },
    points
  }
  const checked = sanitizeUsageUpdate({ meters: Array.from({ length: 1000 }, () => meter), dataPct: 100 })
  t.is(checked.meters.length, 64)
  t.deepEqual(checked.meters[0]?.now, {})
  t.is(checked.meters[0]?.points.length, 240)
  t.is(checked.meters[0]?.unit.length, 100)
  t.is(checked.dataPct, undefined)
})

test('a small part is kept of a job that has ended', (t) => {
  const meter = new Meter({ unit: 'GPU-a', model: 'rtx4090' })
  for (let at = 0; at < 2_000_000; at += 5000) meter.add(at, { utilisationPct: at < 1_000_000 ? 100 : 0, powerW: 300 })
  const [kept] = usageForHistory([{ peer: 'a', meters: [meter.view()] }])
  t.like(kept?.meters[0], { now: {}, mean: { utilisationPct: 50, powerW: 300 }, peak: { utilisationPct: 100 } })
  t.true(JSON.stringify(kept).length < 400, JSON.stringify(kept))
  const { utilisationPct = [], everyMs = 0 } = kept?.meters[0]?.series ?? {}
  t.true(everyMs * utilisationPct.length >= 2_000_000)
  t.is(utilisationPct[0], 100)
  t.is(utilisationPct.at(-1), 0)
})

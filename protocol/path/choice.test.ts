import test from 'ava'
import { createRng } from '../rng.ts'
import { choosePath, type PathChoice } from './choice.ts'
import { PathMeter, type PathStats } from './meter.ts'

const direct = (own: Partial<PathStats> = {}): PathStats => ({
  id: 'direct',
  isRelay: false,
  rttMs: 50,
  loss: 0,
  missed: 0,
  ...own
})
const relay = (own: Partial<PathStats> = {}): PathStats => ({ ...direct(), id: 'relay', isRelay: true, ...own })
const using = (id: string, own: Partial<PathChoice> = {}): PathChoice => ({
  id,
  sinceMono: 0,
  stayMs: 0,
  why: 'first',
  ...own
})
const { rttMs: _, ...silent } = direct()

test('the first path that answers is used at once, and a direct one as soon as it answers, too', (t) => {
  t.is(choosePath([silent], undefined, 0), undefined)
  const first = choosePath([silent, relay()], undefined, 20)
  t.like(first, { id: 'relay', sinceMono: 20, why: 'first' })
  t.like(choosePath([direct(), relay()], first, 21), { id: 'direct', why: 'direct' })
  t.is(choosePath([silent, relay()], first, 30), first)
})

test('a relay in the middle is used only where it is clearly faster', (t) => {
  const now = using('direct')
  t.is(choosePath([direct(), relay({ rttMs: 46 })], now, 1_000), now)
  t.like(choosePath([direct(), relay({ rttMs: 40 })], now, 1_000), { id: 'relay', why: 'faster' })
})

test('jitter that all paths share keeps a tunnel off a relay that only seems faster, and brings it back', (t) => {
  const busy = [direct({ rttMs: 39, jitterMs: 90 }), relay({ rttMs: 15, jitterMs: 70 })]
  const now = using('direct')
  t.is(choosePath(busy, now, 1_000), now)
  t.like(choosePath(busy, using('relay'), 1_000), { id: 'direct', why: 'direct' })
  const steadyRelay = [direct({ rttMs: 39, jitterMs: 90 }), relay({ rttMs: 15, jitterMs: 1 })]
  t.like(choosePath(steadyRelay, now, 1_000), { id: 'relay', why: 'faster' })
  const farApart = [direct({ rttMs: 200, jitterMs: 90 }), relay({ rttMs: 15, jitterMs: 70 })]
  t.like(choosePath(farApart, now, 1_000), { id: 'relay', why: 'faster' })
})

test('relays nearby do not take turns at being the nearest', (t) => {
  const now = using('relay')
  t.is(choosePath([relay({ rttMs: 2 }), relay({ id: 'other', rttMs: 1 })], now, 1_000), now)
  t.like(choosePath([relay({ rttMs: 12 }), relay({ id: 'other', rttMs: 6 })], now, 1_000), { id: 'other' })
})

test('a dead path is left at once, whatever holds it; without a better one it stays', (t) => {
  const kept = using('direct', { stayMs: 600_000 })
  const dead = direct({ missed: 3, waitingSinceMono: 1_000 })
  t.is(choosePath([dead, relay()], kept, 2_000), kept, 'three misses within a second can be a hiccup')
  t.like(choosePath([dead, relay({ rttMs: 400 })], kept, 3_000), { id: 'relay', why: 'lost' })
  t.is(choosePath([dead, relay({ missed: 9, waitingSinceMono: 0 })], kept, 3_000), kept)
  t.like(choosePath([relay()], kept, 3_000), { id: 'relay', why: 'lost' }, 'its address is gone')
})

test('a path that loses packets is left for a clean one, even if that one is slower', (t) => {
  const now = using('direct')
  t.is(choosePath([direct({ loss: 0.04 }), relay({ rttMs: 70 })], now, 1_000), now)
  t.like(choosePath([direct({ loss: 0.08 }), relay({ rttMs: 70 })], now, 1_000), { id: 'relay', why: 'cleaner' })
})

test('two paths that take turns at being better are changed less and less often', (t) => {
  let now = using('direct')
  const changes: number[] = []
  for (let at = 0; at < 3_600_000; at += 1_000) {
    const isFast = at % 20_000 < 10_000
    const next = choosePath([direct({ rttMs: isFast ? 20 : 80 }), relay()], now, at) as PathChoice
    if (next !== now) changes.push(at)
    now = next
  }
  t.true(changes.filter((at) => at < 60_000).length >= 4, 'it reacts at first')
  t.true(changes.filter((at) => at >= 1_800_000).length <= 15, `${changes.length} changes`)
})

test('between busy machines, where each answer waits for some ms, a tunnel stays on the direct path', (t) => {
  const seed = 1
  t.log(`seed ${seed}`)
  const rng = createRng(seed)
  const meters = ['direct', 'relay'].map((id) => new PathMeter({ id, isRelay: id === 'relay' }))
  const dueAt = [0, 0]
  let choice: PathChoice | undefined
  let changes = 0
  let onRelayMs = 0
  for (let at = 0; at < 3_600_000; at += 50) {
    for (const [index, meter] of meters.entries()) {
      if (at < (dueAt[index] ?? 0)) continue
      const waitMs = -8 * Math.log((1 + rng.below(1e6)) / 1e6)
      meter.answer(meter.send(at), at + 2 + waitMs)
      dueAt[index] = at + meter.nextProbeMs(choice?.id === meter.id, at)
    }
    const next = choosePath(
      meters.map((meter) => meter.stats(at)),
      choice,
      at
    )
    if (next !== choice) changes++
    choice = next
    if (next?.id === 'relay') onRelayMs += 50
  }
  t.true(onRelayMs < 360_000, `${onRelayMs / 1000} s over the relay`)
  t.true(changes <= 20, `${changes} changes`)
})

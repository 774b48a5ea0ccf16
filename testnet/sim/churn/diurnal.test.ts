import test from 'ava'
import { exponential } from '../math/distribution.ts'
import { correctForWave, Wave } from './diurnal.ts'
import { type ChurnClass, DAY_MS, HOUR_MS, plainModel } from './model.ts'
import { availability, ChurnKind, makeSchedule } from './schedule.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

test('the clock of sessions gains nothing over a day, runs at 1 + depth sin, and is even for depth 0', (t) => {
  const wave = new Wave({ periodMs: DAY_MS, depth: 0.8 })
  t.is(wave.end(0, DAY_MS), DAY_MS)
  t.is(wave.end(7 * HOUR_MS, 3 * DAY_MS), 7 * HOUR_MS + 3 * DAY_MS)
  const speed = (hour: number): number =>
    (wave.clock((hour + 0.01) * HOUR_MS) - wave.clock(hour * HOUR_MS)) / (0.01 * HOUR_MS)
  for (const [hour, expected] of [
    [0, 1],
    [6, 1.8],
    [12, 1],
    [18, 0.2]
  ] as const)
    t.true(Math.abs(speed(hour) - expected) < 0.01, `${speed(hour)} at ${hour} h`)
  t.is(new Wave({ periodMs: DAY_MS, depth: 0 }).end(5, 17), 22)
  t.throws(() => new Wave({ periodMs: 0, depth: 0.5 }), { message: /period of 0 ms/ })
  t.throws(() => new Wave({ periodMs: 1, depth: 1.5 }), { message: /depth 1.5; it must be from 0 to 1/ })
})

test('exponential sessions end in proportion to 1 + depth sin, from the first day on', (t) => {
  t.log(`seed ${seed}`)
  const nodes = 4000
  const days = 3
  const depth = 0.6
  const model = plainModel(exponential(4 * HOUR_MS), exponential(2 * HOUR_MS))
  const diurnal = { periodMs: DAY_MS, depth }
  const drawn = correctForWave(model.classes[0] as ChurnClass, new Wave(diurnal)).on?.mean ?? 0
  const { online, events } = makeSchedule({ model, nodes, durationMs: days * DAY_MS, seed, diurnal })
  const ends = new Float64Array(days * 24)
  const hours = new Float64Array(days * 24)
  let now = online.length
  let at = 0
  const pass = (until: number): void => {
    for (; at < until; ) {
      const hour = Math.floor(at / HOUR_MS)
      const to = Math.min(until, (hour + 1) * HOUR_MS)
      hours[hour] = (hours[hour] as number) + (now * (to - at)) / HOUR_MS
      at = to
    }
  }
  for (const { t: when, event } of events) {
    pass(when)
    if (event === ChurnKind.up) now++
    else {
      now--
      const hour = Math.floor(when / HOUR_MS)
      ends[hour] = (ends[hour] as number) + 1
    }
  }
  pass(days * DAY_MS)
  for (let hour = 0; hour < days * 24; hour++) {
    const expected = (1 + depth * Math.sin((2 * Math.PI * (hour + 0.5)) / 24)) / (drawn / HOUR_MS)
    const rate = (ends[hour] as number) / (hours[hour] as number)
    // Five standard deviations of a Poisson count.
    const off = 5 * Math.sqrt(expected / (hours[hour] as number))
    t.true(Math.abs(rate - expected) < off, `${rate} in hour ${hour}, not ${expected}`)
  }
  // The same hour of each day has as many nodes online, because the run begins within the wave.
  for (const hour of [0, 6, 12, 18]) {
    const first = hours[hour] ?? 0
    const last = hours[hour + 48] ?? 0
    t.true(Math.abs(first - last) / nodes < 0.04, `${first} and ${last} online at ${hour} h`)
  }
})

test('on average over a day as many nodes are online as without the wave', (t) => {
  const nodes = 1000
  const days = 4
  const even = plainModel(exponential(2 * HOUR_MS), exponential(2 * HOUR_MS))
  const seldom = plainModel(exponential(HOUR_MS), exponential(3 * HOUR_MS))
  for (const model of [even, seldom]) {
    const durationMs = days * DAY_MS
    const made = makeSchedule({ model, nodes, durationMs, seed, diurnal: { periodMs: DAY_MS, depth: 1 } })
    // Each node that is online at first counts for the whole run, minus the time after each end and plus the time after
    // each return.
    const sum = made.events.reduce(
      (all, { t: at, event }) => all + (event === ChurnKind.up ? 1 : -1) * (durationMs - at),
      made.online.length * durationMs
    )
    const asked = nodes * availability(model.classes[0] as ChurnClass)
    const mean = sum / durationMs
    t.true(Math.abs(mean / asked - 1) < 0.02, `${model.name}: ${mean} online, not ${asked}; seed ${seed}`)
  }
})

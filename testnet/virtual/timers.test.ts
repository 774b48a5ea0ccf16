import fakeTimers from '@sinonjs/fake-timers'
import test from 'ava'
import { Purpose, Stream } from '../sim/math/random.ts'
import { Timers } from './timers.ts'

/** Timers with a clock that moves from one to the next. */
function make() {
  let now = 0
  const timers = new Timers(() => now)
  const said: string[] = []
  return {
    timers,
    said,
    say: (what: string) => () => void said.push(`${now} ${what}`),
    step: () => {
      now = timers.nextMs ?? now
      timers.fire()
    }
  }
}

test('timers run in the order of their due times, and those of the same time in the order in which they were set', (t) => {
  const { timers, said, say, step } = make()
  timers.set(say('b'), 20, [])
  timers.set(say('a'), 10, [])
  timers.set(say('c'), 20, [])
  timers.set((...args) => said.push(String(args)), 30, [1, 2])
  while (timers.size > 0) step()
  t.deepEqual(said, ['10 a', '20 b', '20 c', '1,2'])
})

test('a missing, zero or too long delay is 1 ms, and fractions of a ms are dropped, as in Node', (t) => {
  const { timers } = make()
  for (const ms of [undefined, 0, -5, Number.NaN, Infinity, 2 ** 31, 1.9])
    t.is(timers.set(() => undefined, ms, []).dueMs, 1, String(ms))
  t.is(timers.set(() => undefined, 2 ** 31 - 1, []).dueMs, 2 ** 31 - 1)
})

test('a refreshed timer starts again, even after it ran; a cleared one never runs', (t) => {
  const { timers, said, say, step } = make()
  const cleared = timers.set(say('cleared'), 5, [])
  const refreshed = timers.set(say('refreshed'), 10, [])
  timers.set(say('other'), 8, [])
  timers.clear(cleared)
  cleared.refresh()
  step()
  refreshed.refresh()
  step()
  t.is(timers.size, 0)
  refreshed.refresh()
  step()
  t.deepEqual(said, ['8 other', '18 refreshed', '28 refreshed'])
  for (const nothing of [undefined, null, 7, {}]) t.notThrows(() => timers.clear(nothing))
})

test('an interval repeats until it is cleared, which its own callback can do', (t) => {
  const { timers, said, say, step } = make()
  const interval = timers.set(
    () => {
      say('interval')()
      if (said.length === 3) timers.clear(interval)
    },
    10,
    [],
    true
  )
  timers.set(say('once'), 20, [])
  while (timers.size > 0) step()
  t.deepEqual(said, ['10 interval', '20 once', '20 interval'])
})

test('random sequences of set, clear and run behave as with fake-timers', (t) => {
  const seed = Number(process.env['SWARM_SEED'] ?? 1)
  const stream = new Stream(seed, Purpose.protocol)
  const clock = fakeTimers.createClock(0)
  const { timers, said, say, step } = make()
  const theirs: string[] = []
  const pairs: Array<{ ours: unknown; theirs: number }> = []
  for (let round = 0; round < 5_000; round++) {
    const draw = stream.below(10)
    const pair = pairs[stream.below(Math.max(1, pairs.length))]
    if (draw < 5) {
      const ms = 1 + stream.below(50)
      const run = (): void => void theirs.push(`${clock.now} ${round}`)
      pairs.push({
        ours: timers.set(say(String(round)), ms, []),
        theirs: clock.setTimeout(run, ms) as unknown as number
      })
    } else if (draw < 7 && pair !== undefined) {
      timers.clear(pair.ours)
      clock.clearTimeout(pair.theirs)
    } else {
      step()
      clock.next()
    }
  }
  t.log(`seed ${seed}; ${said.length} ran`)
  t.true(said.length > 1_000)
  t.deepEqual(said, theirs)
  t.is(timers.size, clock.countTimers())
})

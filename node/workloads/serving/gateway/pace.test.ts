import test from 'ava'
import { Pace } from './pace.ts'

/** Answers so many lines in turns, as a batch that has the engine for itself. @param msFor one answer among so many */
function learn(pace: Pace, lines: number, msFor: (together: number) => number, people?: number): number {
  for (let left = lines; left > 0; left--) {
    const together = people === undefined ? pace.bestConcurrency : Math.max(people, pace.concurrencyAlongside(people))
    pace.record(together, msFor(together), 1)
  }
  return people === undefined ? pace.bestConcurrency : pace.concurrencyAlongside(people)
}

/** An engine that answers so many at one time, and lets the others wait. */
const withPlaces =
  (places: number) =>
  (together: number): number =>
    100 * Math.max(1, together / places)
/** One that computes all together, as on a GPU: a hundred take three times as long as one. */
const onGpu = (together: number): number => 100 + 2 * together

test('as many lines run at one time as an engine answers sooner together', (t) => {
  t.is(learn(new Pace(), 2000, withPlaces(1)), 16)
  t.is(learn(new Pace(), 2000, withPlaces(50)), 64)
  t.true(learn(new Pace(), 2000, onGpu) >= 128)
})

test('beside people there are as many lines as hardly slow an answer down, and none if each has to wait for the other', (t) => {
  const pace = new Pace()
  learn(pace, 100, onGpu, 0)
  t.is(learn(pace, 100, onGpu, 1), 4)
  const one = new Pace()
  learn(one, 100, withPlaces(1), 0)
  t.is(learn(one, 100, withPlaces(1), 1), 1)
})

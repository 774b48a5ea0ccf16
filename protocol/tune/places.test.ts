import test from 'ava'
import { type TrialSlot, countTrialsToStart } from './places.ts'

const place = (trialMs: number, freeInMs = 0): TrialSlot => ({ trialMs, freeInMs })

test('the last trial waits for a quick provider if a slow one would need longer than that', (t) => {
  const quick = place(60_000, 30_000)
  t.is(countTrialsToStart([quick, place(600_000)], 1), 0)
  t.is(countTrialsToStart([quick, place(80_000)], 1), 1, 'the free one is done first')
  t.is(countTrialsToStart([quick, place(600_000)], 20), 1, 'the quick one alone would need longer for all of them')
})

test('no more trials start than are left or than places are free', (t) => {
  const equal = [place(1_000), place(1_000), place(1_000, 500)]
  t.deepEqual(
    [0, 1, 2, 9].map((left) => countTrialsToStart(equal, left)),
    [0, 1, 2, 2]
  )
  t.is(countTrialsToStart([], 3), 0)
})

/** Works off a study where one place is quick. Returns when the last trial is done. */
function studyMs(trialMs: number[], trials: number, mayWait: boolean): number {
  const freeAt = trialMs.map(() => 0)
  for (let left = trials, now = 0; left > 0; ) {
    const places = trialMs.map((ms, at) => place(ms, Math.max(0, (freeAt[at] ?? 0) - now)))
    const free = [...places.keys()].filter((at) => places[at]?.freeInMs === 0)
    const starting = mayWait ? countTrialsToStart(places, left) : Math.min(left, free.length)
    const quickest = free.sort((a, b) => (trialMs[a] ?? 0) - (trialMs[b] ?? 0)).slice(0, starting)
    for (const at of quickest) freeAt[at] = now + (trialMs[at] ?? 0)
    left -= starting
    now = Math.min(...freeAt.filter((at) => at > now))
  }
  return Math.max(...freeAt)
}

test('a study on unequal providers is over sooner, and on equal ones as soon as before', (t) => {
  for (let trials = 1; trials <= 40; trials++) {
    t.true(studyMs([1, 1, 5, 10], trials, true) <= studyMs([1, 1, 5, 10], trials, false))
    t.is(studyMs([3, 3, 3], trials, true), studyMs([3, 3, 3], trials, false))
  }
  t.is(studyMs([1, 1, 5, 10], 12, false), 10)
  t.is(studyMs([1, 1, 5, 10], 12, true), 6)
})

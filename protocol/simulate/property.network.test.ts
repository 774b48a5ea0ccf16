import test from 'ava'
import { createRng } from '../rng.ts'
import { hash, ONE_SEED, runSeed, SEEDS, Totals } from './_seeds.ts'
import { drawScenario } from './scenario.ts'

/** How many seeds one test runs. With several tests a long run shows its progress. */
const BATCH = 50

const ranges =
  ONE_SEED === undefined
    ? Array.from(
        { length: Math.ceil(SEEDS / BATCH) },
        (_, at) => [at * BATCH, Math.min(SEEDS, (at + 1) * BATCH)] as const
      )
    : [[ONE_SEED, ONE_SEED + 1] as const]

for (const [from, to] of ranges) {
  test(`with random faults I1-I9 hold, the state equals the journal’s fold, and every job ends: seeds ${from} to ${to - 1}`, (t) => {
    const totals = new Totals()
    for (let seed = from; seed < to; seed++) totals.add(runSeed(t, seed, true))
    t.log(String(totals))
    t.notDeepEqual(totals.outcomes, {}, 'no job ran')
  })
}

for (const [from, to] of ranges.filter((_, at) => at % 3 === 0)) {
  test(`without faults every job ends as its program does: seeds ${from} to ${to - 1}`, (t) => {
    const totals = new Totals()
    for (let seed = from; seed < to; seed++) totals.add(runSeed(t, seed, false))
    t.log(String(totals))
    t.notDeepEqual(totals.outcomes, {}, 'no job ran')
  })
}

test('an ended lease agrees to no longer term, and a stalled disk bills no time beyond the term', (t) => {
  for (const seed of [484, 770, 1120, 1931]) runSeed(t, seed, true)
})

test('the same seed gives the same run', (t) => {
  const one = runSeed(t, 7, true)
  const two = runSeed(t, 7, true)
  t.deepEqual(one, two)
})

for (const [from, to] of ranges.filter((_, at) => at % 6 === 0)) {
  test(`the invariants hold if searches begin with a sample: seeds ${from} to ${to - 1}`, (t) => {
    for (let seed = from; seed < to; seed++)
      runSeed(t, seed, true, { ...drawScenario(seed, createRng(seed), true, hash), networkNodes: 10_000 })
  })
}

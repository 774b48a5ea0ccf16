import test from 'ava'
import type { SeenRun } from '../market/speeds.ts'
import { provenSpeed } from './proven-speed.ts'

const run = (provider: string, gpu: string, stepsPerSecond: number): SeenRun => ({
  family: 'f',
  gpus: 1,
  provider,
  gpu,
  stepsPerSecond
})
const CLAIM = { provider: 'p1', gpu: 'h100', speed: 4 }

test('a fast GPU counts in full once it was as fast in own runs', (t) => {
  t.is(provenSpeed([run('p1', 'h100', 38), run('p2', 'v100', 10)], CLAIM), 4)
  t.is(provenSpeed([run('p1', 'h100', 25), run('p2', 'v100', 10)], CLAIM), 4, 'programs gain differently')
})

test('without a comparison of its own, a peer counts no GPU as more than the reference GPU', (t) => {
  t.is(provenSpeed([], CLAIM), 1)
  t.is(provenSpeed([run('p1', 'h100', 38)], CLAIM), 1)
  t.is(provenSpeed([run('p1', 'h100', 38), { ...run('p2', 'v100', 10), by: 'x' }], CLAIM), 1, 'hearsay')
  t.is(provenSpeed([], { ...CLAIM, speed: 0.3 }), 0.3)
})

test('a small GPU that is called a large one counts as what it is, also if a second one vouches for it', (t) => {
  const runs = [run('p1', 'h100', 3), run('p2', 'v100', 10), run('p3', 'h100', 1)]
  t.is(Math.round(10 * provenSpeed(runs, CLAIM)), 3)
})

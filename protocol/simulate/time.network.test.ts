/** Slow journals, clocks that jump, and hosts that sleep. */
import test from 'ava'
import { jobIdOf } from '../job-id.ts'
import { createRng, type Rng } from '../rng.ts'
import { hash, runSeed, SEEDS } from './_seeds.ts'
import { NO_FAULTS } from './network.ts'
import { type FaultPlan, gangSpec, providerSettings, type Scenario } from './scenario.ts'

const TWO_HOURS_MS = 7_200_000
/** Without faults, every program has started by then. */
const STARTED_MS = 6_000
const RUNS = Math.ceil(SEEDS / 5)

/** The requester `r` has one job that succeeds, on one to three providers. Sometimes there is a spare provider. */
function oneJob(seed: number, drawFault: (rng: Rng, peers: string[], runMs: number) => FaultPlan): Scenario {
  const rng = createRng(seed)
  const members = 1 + rng.below(3)
  const peers = [...Array.from({ length: members + rng.below(2) }, (_, at) => `p${at}`), 'r']
  const runMs = 10_000 + rng.below(120_000)
  const nodes = peers.map((self) => ({
    self,
    settings: providerSettings(self, self !== 'r'),
    skewMs: rng.below(20_000) - 10_000,
    driftPpm: rng.below(400) - 200
  }))
  const spec = gangSpec(members, [String(runMs), '0'])
  const job = { atMs: 100, requester: 'r', job: jobIdOf(hash, 'r', 'one'), trace: 'one', spec, stopAtMs: undefined }
  const fault = drawFault(rng, peers, runMs)
  const healAtMs = fault.type === 'suspend' ? fault.atMs + fault.forMs + fault.offlineMs : 0
  return { seed, nodes, jobs: [job], network: NO_FAULTS, faults: [fault], healAtMs }
}

test('a job succeeds and its receipts are signed if any one clock jumps by two hours', (t) => {
  for (let seed = 0; seed < RUNS; seed++) {
    const scenario = oneJob(seed, (rng, peers, runMs) => ({
      type: 'clockJump',
      atMs: STARTED_MS + rng.below(runMs),
      peer: peers[rng.below(peers.length)] as string,
      byMs: rng.below(2) === 0 ? TWO_HOURS_MS : -TWO_HOURS_MS
    }))
    runSeed(t, seed, false, scenario)
  }
})

test('a job succeeds if the clock of its requester jumps past the term and the requester restarts', (t) => {
  for (let seed = 0; seed < RUNS / 3; seed++) {
    const scenario = oneJob(seed, (rng, _, runMs) => ({
      type: 'crash',
      atMs: STARTED_MS + 1 + rng.below(Math.floor(runMs / 4)),
      peer: 'r',
      downMs: 1_000
    }))
    scenario.faults.push({ type: 'clockJump', atMs: STARTED_MS, peer: 'r', byMs: TWO_HOURS_MS })
    runSeed(t, seed, false, scenario)
  }
})

test('a job succeeds if its requester sleeps for up to two hours, and then needs minutes to get online', (t) => {
  for (let seed = 0; seed < RUNS; seed++) {
    const scenario = oneJob(seed, (rng, _, runMs) => ({
      type: 'suspend',
      atMs: STARTED_MS + rng.below(runMs),
      peer: 'r',
      forMs: rng.below(2) === 0 ? TWO_HOURS_MS : 60_000 + rng.below(600_000),
      offlineMs: rng.below(300_000),
      countsSleep: rng.below(2) === 0
    }))
    runSeed(t, seed, false, scenario)
  }
})

test('a job succeeds if any one node gets no CPU for up to 55 s', (t) => {
  for (let seed = 0; seed < RUNS / 3; seed++) {
    const scenario = oneJob(seed, (rng, peers, runMs) => ({
      type: 'starve',
      atMs: STARTED_MS + rng.below(runMs),
      peer: peers[rng.below(peers.length)] as string,
      forMs: 10_000 + rng.below(45_000)
    }))
    const { outcomes } = runSeed(t, seed, false, scenario)
    t.deepEqual(Object.values(outcomes), ['succeeded'], `seed ${seed}`)
  }
})

test('a member that stays slow for minutes is lost all the same', (t) => {
  const scenario = oneJob(0, () => ({ type: 'starve', atMs: STARTED_MS, peer: 'p0', forMs: 200_000 }))
  scenario.nodes = ['p0', 'p1', 'r'].map((self) => ({
    ...scenario.nodes[0]!,
    self,
    settings: providerSettings(self, self !== 'r')
  }))
  scenario.jobs[0]!.spec = gangSpec(2, ['120000', '0'])
  scenario.healAtMs = STARTED_MS + 200_000
  t.regex(String(Object.values(runSeed(t, 0, true, scenario).outcomes)), /^(provider|driver)-lost$/)
})

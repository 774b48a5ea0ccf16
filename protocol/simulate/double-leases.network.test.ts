import test from 'ava'
import { jobIdOf } from '../job-id.ts'
import { createRng, type Rng } from '../rng.ts'
import { hash, runSeed, SEEDS } from './_seeds.ts'
import { DUPLICATE_SUFFIX } from './double-leases.ts'
import { simulate } from './run.ts'
import { drawScenario, gangSpec, providerSettings, type FaultPlan, type Scenario } from './scenario.ts'

/** Crashes of providers that come back with an older journal, some with a clock that somebody has set. */
function restores(rng: Rng, { nodes, healAtMs }: Scenario): FaultPlan[] {
  return Array.from({ length: 1 + rng.below(4) }, () => ({
    type: 'restore',
    atMs: rng.below(healAtMs),
    peer: nodes[rng.below(nodes.length)]?.self ?? '',
    downMs: 50 + rng.below(5_000),
    lostPerMille: rng.below(1_001),
    clockMs: rng.below(2) === 0 ? 0 : rng.below(60_000) - 30_000
  }))
}

test('no provider whose journal is restored from an older copy can be convicted', (t) => {
  let ended = 0
  for (let seed = 0; seed < SEEDS; seed++) {
    const drawn = drawScenario(seed, createRng(seed).fork('scenario'), true, hash)
    const scenario = { ...drawn, faults: [...drawn.faults, ...restores(createRng(seed).fork('restores'), drawn)] }
    // Such a node has forgotten promises, so other invariants do not hold.
    const { convicted, outcomes } = simulate(seed, { hash, faulty: true, scenario })
    t.deepEqual(convicted, [], `seed ${seed}`)
    ended += Object.values(outcomes).filter((cause) => cause === 'succeeded').length
  }
  t.true(ended > SEEDS / 2, `${ended} jobs succeeded`)
})

/** Two requesters want the only GPU at the same time, each for some seconds. */
function twoForOne(seed: number, cheats: boolean): Scenario {
  const rng = createRng(seed)
  const provider = providerSettings('p0', true)
  const [gpu] = provider.units
  if (gpu === undefined) throw new Error('no GPU')
  const units = cheats ? [gpu, { ...gpu, unit: `${gpu.unit}${DUPLICATE_SUFFIX}` }] : [gpu]
  const clocks = () => ({ skewMs: rng.below(20_000) - 10_000, driftPpm: rng.below(400) - 200 })
  const jobs = ['r1', 'r2'].map((requester) => ({
    atMs: 100 + rng.below(1_000),
    requester,
    job: jobIdOf(hash, requester, 'wanted'),
    trace: 'wanted',
    spec: gangSpec(1, [String(5_000 + rng.below(20_000)), '0']),
    stopAtMs: undefined
  }))
  return {
    seed,
    nodes: [
      { self: 'p0', settings: { ...provider, units }, ...clocks(), ...(cheats && { cheats }) },
      ...['r1', 'r2'].map((self) => ({ self, settings: providerSettings(self, false), ...clocks() }))
    ],
    jobs,
    network: { dropPerMille: 10, duplicatePerMille: 20, slowPerMille: 20, slowMs: 300 },
    faults: [],
    healAtMs: 0
  }
}

test('a provider that leases one GPU to two requesters is convicted once they compare their receipts', (t) => {
  for (let seed = 0; seed < 50; seed++) {
    t.deepEqual(simulate(seed, { hash, faulty: false, scenario: twoForOne(seed, true) }).convicted, ['p0'], `${seed}`)
    runSeed(t, seed, false, twoForOne(seed, false))
  }
})

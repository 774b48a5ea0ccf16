/** Jobs with `sync: local` and `minNodes`, under the invariant checker. */
import test, { type ExecutionContext } from 'ava'
import { jobIdOf } from '../job-id.ts'
import { MAX_FAILED_RECRUITS } from '../requester/running/recruit.ts'
import { createRng } from '../rng.ts'
import { hash, ONE_SEED, runSeed, SEEDS, Totals } from './_seeds.ts'
import { simulate } from './run.ts'
import { drawScenario, type FaultPlan, gangSpec, providerSettings, type Scenario } from './scenario.ts'
import { SYNC_COMMAND } from './world.ts'

type How = Extract<FaultPlan, { type: 'rank' }>['how']
const hit = (rank: number, how: How, atMs = 15_000, forMs = 50_000): FaultPlan => ({
  type: 'rank',
  rank,
  how,
  atMs,
  forMs
})
const DEFAULTS = { nodes: 3, minNodes: 2, providers: 4, runMs: 80_000, replaceSlow: false, requester: 'r' }

function scenarioOf(faults: FaultPlan[], options: Partial<typeof DEFAULTS>): Scenario {
  const { nodes, minNodes, providers, runMs, replaceSlow, requester } = { ...DEFAULTS, ...options }
  const plain = gangSpec(nodes, [SYNC_COMMAND, String(runMs)])
  const spec = { ...plain, replaceSlow, needs: { ...plain.needs, sync: 'local' as const, perNode: true, minNodes } }
  const peers = ['r', ...Array.from({ length: providers }, (_, at) => `p${at}`)]
  return {
    seed: 1,
    nodes: peers.map((self) => ({
      self,
      settings: providerSettings(self, self !== 'r'),
      skewMs: 0,
      driftPpm: 0
    })),
    jobs: [{ atMs: 100, requester, job: jobIdOf(hash, requester, 't'), trace: 't', spec, stopAtMs: undefined }],
    network: { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 },
    faults,
    healAtMs: 150_000
  }
}

function run(t: ExecutionContext, faults: FaultPlan[], options: Partial<typeof DEFAULTS> = {}) {
  const { problems, outcomes, log } = simulate(1, {
    hash,
    faulty: false,
    keepLog: true,
    scenario: scenarioOf(faults, options)
  })
  t.deepEqual(problems, [])
  const all = (name: string) => log.filter(({ event }) => event === name)
  return {
    cause: Object.values(outcomes)[0],
    starts: all('job:started').length,
    lost: all('job:member-lost')
      .map(({ peer }) => all('program:started').find(({ node }) => node === peer)?.['rank'])
      .join(),
    added: all('job:member-added').length,
    joined: all('job:member-joined')
      .map((line) => line['rank'])
      .join()
  }
}

const CONTINUED = { cause: 'succeeded', starts: 1 }
const RESTARTED = { cause: 'succeeded', starts: 2 }

for (const how of ['crash', 'cut', 'kill', 'hang', 'takeBack'] as const)
  for (const rank of [0, 1])
    test(`${how} of rank ${rank}: the others continue, and the former spare joins`, (t) => {
      const expected = { ...CONTINUED, lost: `${rank}`, joined: `${rank}` }
      t.like(run(t, [hit(rank, how)]), expected)
      t.like(run(t, [hit(rank, how)], { nodes: 2, minNodes: 1, providers: 3 }), expected)
    })

test('a lead that was cut off for a moment does not end the larger side', (t) => {
  t.like(run(t, [hit(0, 'cut', 15_000, 11_500)], { minNodes: 1 }), { ...CONTINUED, lost: '0' })
})

test('two leads and a replacement are lost in turn', (t) => {
  const faults = [hit(0, 'crash'), hit(1, 'takeBack', 45_000), hit(0, 'kill', 60_000)]
  t.like(run(t, faults, { providers: 6 }), { ...CONTINUED, joined: '0,1,0' })
})

test('an exception fails the job, but after a loss it restarts it', (t) => {
  t.like(run(t, [hit(1, 'raise')]), { cause: 'failed', starts: 1, lost: '' })
  t.like(run(t, [hit(2, 'kill'), hit(1, 'raise', 40_000)]), RESTARTED)
})

test('the job restarts with too few members, without an original, or without saved weights', (t) => {
  t.like(run(t, [hit(0, 'kill')], { minNodes: 3 }), RESTARTED)
  t.like(run(t, [hit(0, 'kill'), hit(1, 'crash', 40_000)], { nodes: 2, minNodes: 1 }), RESTARTED)
  t.like(run(t, [hit(0, 'kill'), hit(1, 'unsaved')]), RESTARTED)
})

test('losses while the requester is away cost no restart', (t) => {
  const away: FaultPlan = { type: 'crash', peer: 'r', atMs: 10_000, downMs: 120_000 }
  for (const rank of [0, 2]) t.like(run(t, [away, hit(rank, 'crash')]), { ...CONTINUED, lost: `${rank}` })
})

test('replacements that keep failing are given up', (t) => {
  const faults = Array.from({ length: 120 }, (_, at) => hit(1, 'kill', 15_000 + at * 500))
  t.like(run(t, faults, { providers: 10 }), { ...CONTINUED, added: MAX_FAILED_RECRUITS, joined: '' })
})

test('a member is replaced on request without a restart, except for rank 0', (t) => {
  for (const how of ['replace', 'replaceNow'] as const) t.like(run(t, [hit(1, how)]), { ...CONTINUED, joined: '1' })
  t.like(run(t, [hit(0, 'replaceNow')]), RESTARTED)
})

test('a straggler leaves only if a replacement is there', (t) => {
  const options = { replaceSlow: true, runMs: 200_000 }
  t.like(run(t, [hit(2, 'slow')], options), { ...CONTINUED, lost: '2', joined: '2' })
  t.like(run(t, [hit(2, 'slow')], { ...options, providers: 3 }), { ...CONTINUED, lost: '' })
})

test('the invariants hold under random faults', (t) => {
  const hows: How[] = ['crash', 'cut', 'kill', 'hang', 'takeBack', 'replace', 'replaceNow', 'unsaved']
  const totals = new Totals()
  for (const seed of ONE_SEED === undefined ? Array.from({ length: SEEDS / 10 }, (_, at) => at) : [ONE_SEED]) {
    const rng = createRng(seed)
    const { nodes: plans, network, faults } = drawScenario(seed, rng.fork('scenario'), true, hash)
    const nodes = 2 + rng.below(Math.min(3, plans.filter(({ settings }) => settings.offering).length - 1))
    const hits = Array.from({ length: 1 + rng.below(3) }, () =>
      hit(rng.below(nodes), hows[rng.below(hows.length)]!, rng.below(90_000), rng.below(60_000))
    )
    const options = { nodes, minNodes: 1 + rng.below(nodes - 1), requester: plans[rng.below(plans.length)]!.self }
    totals.add(runSeed(t, seed, true, { ...scenarioOf([...faults, ...hits], options), seed, nodes: plans, network }))
  }
  t.log(String(totals))
})

import test from 'ava'
import type { Contacts } from '../contacts.ts'
import type { AudienceRule } from '../job-spec.ts'
import { createRng } from '../rng.ts'
import { hash, ONE_SEED, SEEDS } from './_seeds.ts'
import { simulate } from './run.ts'
import { drawScenario, providerSettings, type Scenario } from './scenario.ts'

const STRANGERS = ['s0', 's1', 's2']
const seeds = ONE_SEED === undefined ? Array.from({ length: SEEDS / 2 }, (_, at) => at + 1) : [ONE_SEED]
const rule = (more: Partial<AudienceRule>): AudienceRule => ({ label: 'a rule', names: [], peers: [], ...more })

/** Rules, and the providers that they allow: p0 is everybody's own machine, p1 and p2 are Anna's, p3 is Ben's. */
const CASES: Array<[AudienceRule[], string[]]> = [
  [[rule({ group: 'mine' })], ['p0']],
  [[rule({ group: 'friends' })], ['p0', 'p1', 'p2', 'p3']],
  [[rule({ names: ['anna'], peers: ['p4'] })], ['p1', 'p2', 'p4']],
  [
    [rule({ group: 'friends' }), rule({ group: 'mine', names: ['ben', 'eve'], peers: ['s0'] })],
    ['p0', 'p3']
  ]
]

function contactsOf(self: string, banned = ['s2']): Contacts {
  return { mine: [self, 'p0'], friends: { p1: 'anna', p2: 'anna', p3: 'ben', s2: 'eve' }, banned }
}

/** The faulty scenario of a seed, with friends that keep crashing, and strangers that are free of charge and never fail. */
function withStrangers(seed: number): Scenario {
  const rng = createRng(seed)
  const drawn = drawScenario(seed, rng.fork('scenario'), true, hash)
  const strangers = STRANGERS.map((self) => {
    const settings = { ...providerSettings(self, true), priceMicroPerGpuHour: 0 }
    return { self, settings, skewMs: 0, driftPpm: 0 }
  })
  const nodes = [...drawn.nodes.map((node) => ({ ...node, contacts: contactsOf(node.self) })), ...strangers]
  const jobs = drawn.jobs.map((job) => {
    const [only, allowed] = CASES[rng.below(CASES.length)] as (typeof CASES)[number]
    const hiddenFrom = nodes.map(({ self }) => self).filter((peer) => peer !== job.requester && !allowed.includes(peer))
    return { ...job, hiddenFrom, spec: { ...job.spec, only, prefer: 'cheap' as const } }
  })
  const crashes = Array.from({ length: 6 }, () => ({
    type: 'crash' as const,
    peer: `p${rng.below(2)}`,
    atMs: rng.below(drawn.healAtMs),
    downMs: 500 + rng.below(5_000)
  }))
  return { ...drawn, nodes, jobs, faults: [...drawn.faults, ...crashes] }
}

function withoutRules(scenario: Scenario): Scenario {
  return { ...scenario, jobs: scenario.jobs.map(({ spec: { only: _, ...spec }, ...job }) => ({ ...job, spec })) }
}

test('no excluded peer receives anything of a job, although strangers are cheaper and friends keep failing', (t) => {
  let succeededOnRetry = 0
  for (const seed of seeds) {
    const { problems, outcomes, attempts } = simulate(seed, { hash, faulty: true, scenario: withStrangers(seed) })
    t.deepEqual(problems, [], `SWARM_SEED=${seed}`)
    succeededOnRetry += Object.keys(outcomes).filter(
      (job) => outcomes[job] === 'succeeded' && attempts[job] !== 1
    ).length
  }
  t.log(`seeds ${seeds[0]} to ${seeds.at(-1)}: ${succeededOnRetry} jobs succeeded in a later attempt`)
  t.true(succeededOnRetry >= Math.floor(seeds.length / 10))
})

test('without the rules, the invariant finds lookups, offers and awards', (t) => {
  const problems = simulate(1, { hash, faulty: true, scenario: withoutRules(withStrangers(1)) }).problems.join('\n')
  for (const leak of [/I13 a lookup/, /I13 s. .* got a jobOffer/, /I13 s. .* got a award/]) t.regex(problems, leak)
})

test('a ban at any moment of the placement keeps later awards away, and all jobs still end', (t) => {
  let interrupted = 0
  for (const seed of seeds.slice(0, 60)) {
    const scenario = withoutRules(withStrangers(seed))
    const { requester: peer, atMs: submittedAtMs } = scenario.jobs[0] as Scenario['jobs'][number]
    const atMs = submittedAtMs + createRng(seed).below(1_000)
    scenario.jobs = scenario.jobs.map((job) => ({ ...job, hiddenFrom: [] }))
    // A slow disk sends earlier decisions late.
    scenario.faults = scenario.faults.filter(({ type }) => type !== 'slowDisk')
    scenario.faults.push({ type: 'contacts', atMs, peer, contacts: contactsOf(peer, STRANGERS) })
    const { problems, log } = simulate(seed, { hash, faulty: true, scenario, keepLog: true })
    // A ban does not end an attempt that has started, so its members still get its amendments.
    const isAmendment = (line: (typeof log)[number]): boolean =>
      line['type'] === 'commit' &&
      log
        .slice(0, log.indexOf(line))
        .some(({ event, job, attempt }) => event === 'job:started' && job === line.job && attempt === line.attempt)
    const late = log
      .filter(({ node, event, at }) => node === peer && event === 'message:sent' && Number(at) > atMs + 20)
      .filter(
        ({ type, to }) => ['jobOffer', 'award', 'commit'].includes(String(type)) && STRANGERS.includes(String(to))
      )
      .filter((line) => !isAmendment(line))
    t.deepEqual([...problems, ...late], [], `SWARM_SEED=${seed}`)
    if (log.some(({ detail }) => String(detail).includes('no longer allowed'))) interrupted += 1
  }
  t.true(interrupted > 0 || ONE_SEED !== undefined)
})

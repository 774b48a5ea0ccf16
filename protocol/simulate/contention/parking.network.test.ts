import test from 'ava'
import { jobIdOf } from '../../job-id.ts'
import { createRng } from '../../rng.ts'
import { hash } from '../_seeds.ts'
import { NO_FAULTS } from '../network.ts'
import {
  type FaultPlan,
  gangSpec,
  type JobPlan,
  type NodePlan,
  type Scenario,
  settingsOf,
  unitOf
} from '../scenario.ts'
import { runLab, type Trust } from './_lab.ts'

const MINUTE_MS = 60_000
const TERM_MS = 60 * MINUTE_MS
const PROVIDERS = Array.from({ length: 22 }, (_, index) => `p${index}`)
/** Lookups return only the first 20 providers. */
const UNLISTED = 'p21'

function nodeOf(self: string): NodePlan {
  const settings = settingsOf(self, PROVIDERS.includes(self), [unitOf(`${self}:0`)])
  return { self, settings: { ...settings, priceMicroPerGpuHour: 0, maxTermMs: TERM_MS }, skewMs: 0, driftPpm: 0 }
}

function jobOf(requester: string, atMs: number, runMs: number, nodes = 1): JobPlan {
  const plain = gangSpec(nodes, [String(runMs), '0'])
  const spec = { ...plain, needs: { ...plain.needs, termMs: TERM_MS }, waitMs: TERM_MS }
  const trace = String(atMs)
  return { atMs, requester, job: jobIdOf(hash, requester, trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

function market(seed: number, jobs: JobPlan[], faults: FaultPlan[]): Scenario {
  const nodes = [...PROVIDERS, 'ann', 'bob', 'eve'].map(nodeOf)
  return { seed, nodes, jobs, faults, network: NO_FAULTS, healAtMs: 10 * MINUTE_MS, networkNodes: 1_000 }
}

const JOINS: Array<[who: string, trust: Trust, friends: Record<string, string>, withinMs: number]> = [
  ['a member', 'members', {}, 70_000],
  ['a friend', 'friends', { [UNLISTED]: 'una' }, 70_000],
  ['a stranger', 'friends', {}, 10 * MINUTE_MS]
]

for (const [who, trust, friends, withinMs] of JOINS)
  test(`${who} who joins a busy network gets the waiting job`, (t) => {
    const joinsAtMs = 4.5 * MINUTE_MS
    const fillers = PROVIDERS.slice(1).map((_, index) => jobOf('bob', 100 + 2_000 * index, 16 * MINUTE_MS))
    const waiting = jobOf('ann', MINUTE_MS, 1_000)
    const scenario = market(
      1,
      [...fillers, waiting],
      [
        { type: 'crash', atMs: 1, peer: UNLISTED, downMs: joinsAtMs },
        { type: 'contacts', atMs: 1, peer: 'ann', contacts: { mine: ['ann'], friends, banned: [] } }
      ]
    )
    const { problems, log } = runLab(scenario, trust)
    const eventOf = (name: string) => log.find(({ event, job }) => event === name && job === waiting.job)!
    t.deepEqual(problems, [])
    t.like(eventOf('job:started'), { driver: UNLISTED })
    const delayMs = waiting.atMs + eventOf('job:started').t - eventOf('job:submitted').t - joinsAtMs
    t.true(delayMs < withinMs, `${delayMs} ms`)
  })

test('parked jobs and gangs all start, with crashes and lost messages', (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    const rng = createRng(seed)
    const jobs = Array.from({ length: 24 }, (_, index) =>
      jobOf(
        ['ann', 'bob', 'eve'][index % 3]!,
        100 + 2_000 * index,
        MINUTE_MS + rng.below(3 * MINUTE_MS),
        1 + rng.below(3)
      )
    )
    const faults = ['ann', 'p0', 'p1'].map(
      (peer): FaultPlan => ({ type: 'crash', peer, atMs: rng.below(4 * MINUTE_MS), downMs: 5_000 })
    )
    const scenario = market(seed, jobs, faults)
    const network = { ...NO_FAULTS, dropPerMille: 30, duplicatePerMille: 30 }
    const { problems, log } = runLab({ ...scenario, network }, 'friends')
    t.deepEqual(problems, [], `seed ${seed}`)
    t.is(
      new Set(log.filter(({ event }) => event === 'job:started').map(({ job }) => job)).size,
      jobs.length,
      `seed ${seed}`
    )
  }
})

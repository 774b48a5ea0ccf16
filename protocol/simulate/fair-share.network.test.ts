import test from 'ava'
import type { LogLine } from '../checker/checker.ts'
import { jobIdOf } from '../job-id.ts'
import { crowd } from './_crowd.ts'
import { hash } from './_seeds.ts'
import { simulate } from './run.ts'
import type { JobPlan, Scenario } from './scenario.ts'

const FRIENDS = ['r2', 'r3', 'r4', 'r5']
const NAMES = 'abcd'
const SEEDS = [0, 1, 2, 3, 4]

/** Each letter is a job of that friend, submitted 2 s after the one before. A capital needs both providers. */
function friends(seed: number, letters: string, providers: number): Scenario {
  const drawn = crowd(seed, false)
  const nodes = drawn.nodes.map((node, at) => ({
    ...node,
    settings: { ...node.settings, offering: at < providers, friends: FRIENDS }
  }))
  const { spec } = drawn.jobs[0]!
  const jobs = letters.split('').map((letter, at): JobPlan => {
    const requester = FRIENDS[NAMES.indexOf(letter.toLowerCase())]!
    const trace = `${letter} ${at}`
    const needs = { ...spec.needs, nodes: NAMES.includes(letter) ? 1 : 2 }
    const job = jobIdOf(hash, requester, trace)
    const own = { ...spec, needs, command: ['40000', '0'] }
    return { atMs: 100 + 2_000 * at, requester, trace, job, spec: own, stopAtMs: undefined }
  })
  return { ...drawn, nodes, jobs }
}

function run(seed: number, letters: string, providers = 1): { order: string; log: readonly LogLine[] } {
  const scenario = friends(seed, letters, providers)
  const { problems, outcomes, log } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
  if (problems.length > 0 || Object.values(outcomes).some((cause) => cause !== 'succeeded'))
    throw new Error(`seed ${seed}: ${JSON.stringify([problems, outcomes])}`)
  const started = log.filter(({ event }) => event === 'job:started')
  const order = started.map(({ job }) => scenario.jobs.find((each) => each.job === job)?.trace[0]).join('')
  return { order, log }
}

const ORDERS: Array<[title: string, submitted: string, providers: number, started: string]> = [
  ["one friend's four jobs delay another's first by one job", 'aaaab', 1, 'abaaa'],
  ['three friends take turns', 'aaaabbbcc', 1, 'abcabcaba'],
  ["a map's many workers do not starve a latecomer", 'aaaaaaaaaaaabb', 1, 'ababaaaaaaaaaa'],
  ['jobs on two providers take turns', 'AAAAB', 2, 'ABAAA'],
  ['a job on one provider is served between jobs on two', 'AAAAb', 2, 'AbAAA']
]

for (const [title, submitted, providers, started] of ORDERS)
  test(title, (t) => {
    for (const seed of SEEDS) t.is(run(seed, submitted, providers).order, started, `seed ${seed}`)
  })

test("a job on two providers starts before another friend's queued single jobs", (t) => {
  for (const seed of SEEDS) t.is(run(seed, 'aaaaaaaaB', 2).order, 'aaBaaaaaa', `seed ${seed}`)
})

test('a waiting job hears its place whenever that changes', (t) => {
  const { job } = friends(0, 'aaab', 1).jobs[2]!
  const places = run(0, 'aaab').log.flatMap((line) => {
    const { place, jobs } = (line as { queue?: { place: number; jobs: number } }).queue ?? {}
    return line.job === job && place !== undefined ? [`${place} of ${jobs}`] : []
  })
  t.deepEqual(
    places.filter((text, at) => text !== places[at - 1]),
    ['2 of 2', '3 of 3', '2 of 2', '1 of 1']
  )
})

test('with lost messages and crashes, all jobs of friends end and the invariants hold', (t) => {
  for (let seed = 0; seed < 20; seed++) {
    const drawn = crowd(seed, true)
    const nodes = drawn.nodes.map((node) => ({
      ...node,
      settings: { ...node.settings, friends: FRIENDS.slice(1) }
    }))
    t.deepEqual(simulate(seed, { hash, faulty: true, scenario: { ...drawn, nodes } }).problems, [], `seed ${seed}`)
  }
})

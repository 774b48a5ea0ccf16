import test from 'ava'
import { jobIdOf } from '../job-id.ts'
import { createRng } from '../rng.ts'
import { balanceOf, allowanceOf } from '../reputation/ledger.ts'
import { speedOfGpu } from '../reputation/worth.ts'
import { hash, runSeed, SEEDS } from './_seeds.ts'
import { simulate } from './run.ts'
import { gangSpec, type JobPlan, type NodePlan, providerSettings, type Scenario } from './scenario.ts'

const NOW = 1_800_000_000_000
const seeds = Array.from({ length: Math.ceil(SEEDS / 10) }, (_, seed) => seed)

function node(self: string, isProvider = true): NodePlan {
  const settings = providerSettings(self, isProvider)
  // Each has a GPU of its own, so that a job can choose where it runs. Unknown GPUs are equally fast.
  const units = settings.units.map((unit) => ({ ...unit, model: `gpu-${self}` }))
  return {
    self,
    settings: { ...settings, units, versions: { ...settings.versions } },
    skewMs: 0,
    driftPpm: 0
  }
}

function job(atMs: number, requester: string, provider: string, runMs: number): JobPlan {
  const trace = `${requester} at ${provider} ${atMs}`
  const spec = gangSpec(1, [String(runMs), '0'])
  const gpus = { models: [`gpu-${provider}`], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  // Strangers have a part of the time for runs of at most an hour.
  const needs = { ...spec.needs, gpus, ray: '', termMs: 2 * 3_600_000 }
  const waiting = { ...spec, name: trace, needs, waitMs: 3_600_000 }
  return { atMs, requester, trace, job: jobIdOf(hash, requester, trace), spec: waiting, stopAtMs: undefined }
}

/**
 * Giver has worked for owner, taker has only used owner's machine, and ring1 and ring2 have worked for each other for much
 * longer. Then all of them want owner's machine, giver as the last one.
 */
function shortage(seed: number): Scenario {
  const rng = createRng(seed)
  const nodes = [node('owner'), node('giver'), node('ring1'), node('ring2'), node('taker', false)]
  const others = ['taker', 'ring1', 'ring2'].map((requester) =>
    job(62_000 + rng.below(3_000), requester, 'owner', 5_000)
  )
  const jobs = [
    job(100, 'owner', 'giver', 20_000),
    job(200, 'taker', 'owner', 20_000),
    job(300, 'ring1', 'ring2', 50_000),
    job(400, 'ring2', 'ring1', 50_000),
    job(60_000, 'owner', 'owner', 20_000),
    ...others,
    job(70_000, 'giver', 'owner', 5_000)
  ]
  const network = { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 }
  return { seed, nodes, jobs, network, faults: [], healAtMs: 0 }
}

test('who gave to a provider is served before one that only takes and before fakes that praise each other', (t) => {
  for (const seed of seeds) {
    const scenario = shortage(seed)
    const { ledgers, log, problems } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
    t.deepEqual(problems, [], `seed ${seed}`)
    const started = log.filter(({ event, node: at }) => event === 'program:started' && at === 'owner')
    const requesterOf = new Map(scenario.jobs.map((plan) => [plan.job, plan.requester]))
    const order = started.map((line) => requesterOf.get(line.job ?? ''))
    t.deepEqual(order.slice(0, 3), ['taker', 'owner', 'giver'], `seed ${seed}: ${order.join()}`)
    for (const stranger of ['taker', 'ring1', 'ring2']) t.true(allowanceOf(ledgers['owner']!, stranger, NOW) < 0)
    t.true(allowanceOf(ledgers['ring1']!, 'ring2', NOW) > 0, 'they praise each other')
  }
})

test('after lost messages and crashes both sides of each pair have booked the same receipts', (t) => {
  // A requester does not know yet how fast these GPUs are, so it counts them as the reference GPU.
  const speed = speedOfGpu({ model: 'a100', memoryGb: 40 })
  let pairs = 0
  for (const seed of seeds) {
    const { ledgers } = runSeed(t, seed, true)
    for (const [provider, ledger] of Object.entries(ledgers))
      for (const requester of Object.keys(ledger.accounts)) {
        const { tookMs } = balanceOf(ledger, requester, NOW)
        const { gaveMs } = balanceOf(ledgers[requester]!, provider, NOW)
        pairs += gaveMs > 0 ? 1 : 0
        t.true(
          Math.abs(tookMs - speed * gaveMs) < 50,
          `seed ${seed}, ${requester} at ${provider}: ${tookMs}, ${gaveMs}`
        )
      }
  }
  t.true(pairs > seeds.length)
})

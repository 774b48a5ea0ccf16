import test, { type ExecutionContext } from 'ava'
import { jobIdOf } from '../job-id.ts'
import type { Requirements } from '../messages/messages.ts'
import { createRng } from '../rng.ts'
import { crowd } from './_crowd.ts'
import { hash, SEEDS } from './_seeds.ts'
import { simulate } from './run.ts'
import { gangSpec, type JobPlan, type Scenario } from './scenario.ts'

const UNIT = { unit: 'cpu:0', model: 'cpu', vramMib: 0, memoryGb: 0, claimed: false, cpus: 4, memoryMib: 4000 }
const WHOLE = { packed: false }
const seeds = Array.from({ length: Math.ceil(SEEDS / 10) }, (_, seed) => seed)

function jobOf(number: number, atMs: number, runMs: number, needs: Partial<Requirements> = {}): JobPlan {
  const requester = `r${2 + (number % 4)}`
  const trace = `job ${number}`
  const plain = gangSpec(1, [String(runMs), '0'])
  const spec = { ...plain, waitMs: 1_200_000, needs: { ...plain.needs, gpus: undefined, packed: true, ...needs } }
  return { atMs, requester, trace, job: jobIdOf(hash, requester, trace), spec, stopAtMs: undefined }
}

/**
 * Runs the jobs, and checks after each hold that its provider has promised no more than it has.
 * @param slots `maxSlots` of each provider. With 0 it ignores `packed`
 */
function run(t: ExecutionContext, base: Scenario, slots: number[], jobs: JobPlan[]) {
  const nodes = base.nodes.map((node, at) => ({
    ...node,
    settings: { ...node.settings, units: [UNIT], offering: at < slots.length, maxSlots: slots[at] ?? 0 }
  }))
  const seed = `seed ${base.seed}`
  const faulty = base.faults.length > 0
  const report = simulate(base.seed, { hash, faulty, scenario: { ...base, nodes, jobs }, keepLog: true })
  t.deepEqual([...report.problems, ...report.convicted], [], seed)
  if (!faulty) t.deepEqual([...new Set(Object.values(report.outcomes))], ['succeeded'], seed)
  const started: Array<{ node: string; atMs: number }> = []
  const promised = new Map(nodes.map(({ self }) => [self, new Map<string, Requirements>()]))
  let most = 0
  for (const { event, node, job, attempt, at } of report.log) {
    const here = promised.get(node)
    const number = jobs.findIndex((each) => each.job === job)
    if (event === 'node:restarted') here?.clear()
    if (event === 'work:started') started[number] = { node, atMs: Number(at) }
    if (/^(hold:(expired|released|preempted)|lease:ended)$/.test(event)) here?.delete(`${job}/${attempt}`)
    if (event !== 'hold:granted') continue
    const all = [...here!.set(`${job}/${attempt}`, jobs[number]!.spec.needs).values()]
    for (const field of ['cpus', 'memoryMib'] as const) {
      const total = all.reduce((sum, needs) => sum + (needs.packed === true ? needs : UNIT)[field], 0)
      t.true(total <= UNIT[field], `${seed}: ${node} promised ${total} ${field}`)
    }
    t.true(all.length <= (slots[Number(node.slice(1))] || 1), seed)
    most = Math.max(most, all.length)
  }
  return { started, most }
}

for (const faulty of [false, true])
  test(`no provider is overbooked or convicted, and every job ends, ${faulty ? 'with' : 'without'} faults`, (t) => {
    const counts = seeds.map((seed) => {
      const rng = createRng(seed).fork('sizes')
      const base = crowd(seed, faulty)
      const jobs = Array.from({ length: 12 }, (_, at) =>
        jobOf(at, 100 + rng.below(20_000), 2_000 + rng.below(20_000), {
          nodes: rng.below(8) === 0 ? 2 : 1,
          cpus: [0.5, 1, 1, 2, 4][rng.below(5)]!,
          memoryMib: 200 + rng.below(2000),
          packed: rng.below(5) > 0
        })
      )
      return run(t, base, [80, [0, 2, 80][seed % 3]!], jobs).most
    })
    t.true(Math.max(...counts) >= 4)
  })

test('a steady stream of small jobs starves neither a large packed job nor one that takes the whole unit', (t) => {
  for (const seed of seeds.slice(0, seeds.length / 3)) {
    const stream = Array.from({ length: 30 }, (_, at) => jobOf(1 + at, 100 + at * 4_000, 10_000))
    const large = jobOf(0, 10_000, 1_000, seed % 2 === 0 ? WHOLE : { cpus: 3.5 })
    const { started } = run(t, crowd(seed, false), [80], [large, ...stream])
    // Two rounds of small jobs with their starts and ends, while the stream lasts 120 s.
    t.true(started[0]!.atMs < 60_000, `seed ${seed}: started at ${started[0]!.atMs}`)
  }
})

test('a job that waits for a service to end does not keep small jobs off the machine', (t) => {
  const jobs = [jobOf(0, 100, 100_000), jobOf(1, 5_000, 1_000, WHOLE), jobOf(2, 20_000, 1_000)]
  const { started } = run(t, crowd(0, false), [80], jobs)
  t.true(started[2]!.atMs < 25_000)
  t.true(started[1]!.atMs > 100_000)
})

test('one requester gets no more slots than its connection has streams for', (t) => {
  const jobs = Array.from({ length: 34 }, (_, at) =>
    jobOf(4 * at, 100 + 200 * at, 20_000, { cpus: 0.1, memoryMib: 50 })
  )
  t.is(run(t, crowd(0, false), [80], jobs).most, 32)
})

test('packed jobs spread over the providers, also if they are placed at the same time', (t) => {
  const together = [0, 5_000].flatMap((laterMs) =>
    seeds.flatMap((seed) => {
      // In a large network only some providers answer at first, so a job may have no spare.
      const base = { ...crowd(seed, false), ...(laterMs === 0 ? { networkNodes: 0 } : {}) }
      const { started } = run(t, base, [80, 80], [jobOf(0, 100, 9_000), jobOf(4, 100 + laterMs, 9_000)])
      return started[0]!.node === started[1]!.node ? [`seed ${seed}, ${laterMs} ms later`] : []
    })
  )
  t.deepEqual(together, [])
})

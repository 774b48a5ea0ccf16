import test, { type ExecutionContext } from 'ava'
import type { LogLine } from '../../checker/checker.ts'
import { jobIdOf } from '../../job-id.ts'
import { Preference } from '../../market/ranker.ts'
import type { Requirements } from '../../messages/messages.ts'
import { createRng } from '../../rng.ts'
import { hash, ONE_SEED, runSeed, SEEDS, Totals } from '../_seeds.ts'
import { NO_FAULTS } from '../network.ts'
import { jobOf as paidJobOf, runPaid } from '../payment/_runs.ts'
import { simulatePaid } from '../payment/run.ts'
import { drawPaidScenario } from '../payment/scenario.ts'
import { drawScenario, type FaultPlan, gangSpec, type JobPlan, type NodePlan, settingsOf } from '../scenario.ts'
import { drawLab, runLab, SLEEPER, type Trust, WAKES_AT_MS } from './_lab.ts'
import { withGpus, withTotal, withTotals } from './_total.ts'

/** A provider's GPUs. It leases `together` only as a whole. */
type Machine = number | { together: number }

function seedsOf(count: number): number[] {
  return ONE_SEED === undefined ? Array.from({ length: Math.ceil(count) }, (_, seed) => seed) : [ONE_SEED]
}

function nodeOf(self: string, machine: Machine): NodePlan {
  const node = { self, settings: settingsOf(self, machine !== 0, []), skewMs: 0, driftPpm: 0 }
  if (typeof machine === 'number') return withGpus(node, machine)
  return withGpus(node, machine.together, true)
}

function jobOf(requester: string, atMs: number, runMs: number, needs: Partial<Requirements> = {}): JobPlan {
  const plain = gangSpec(1, [String(runMs), '0'])
  const spec = { ...plain, waitMs: 3_600_000, needs: { ...plain.needs, termMs: runMs + 30_000, ...needs } }
  const trace = `at ${atMs}`
  return { atMs, requester, job: jobIdOf(hash, requester, trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

/** Runs the jobs of `r0` to `r2` at providers `p0`, `p1`, … They have no friends, so only `members` are trusted. */
function run(
  t: ExecutionContext,
  machines: Machine[],
  jobs: JobPlan[],
  faults: FaultPlan[] = [],
  trust: Trust = 'members'
) {
  const nodes = [...machines.map((each, at) => nodeOf(`p${at}`, each)), ...['r0', 'r1', 'r2'].map((r) => nodeOf(r, 0))]
  const healAtMs = Math.max(...jobs.map(({ atMs }) => atMs)) + 600_000
  const { problems, log } = runLab({ seed: 1, nodes, jobs, network: NO_FAULTS, faults, healAtMs }, trust)
  t.deepEqual(problems, [])
  return (event: string, { job }: JobPlan): LogLine[] => log.filter((line) => line.event === event && line.job === job)
}

const PLACEMENTS: Array<[Machine[], number, number[] | RegExp]> = [
  [[1, 4, 1], 6, [4, 1, 1]],
  [[1, 4, 1], 5, [4, 1]],
  [[1, 4, 1], 3, [3]],
  [[1, 4, 1], 1, [1]],
  [[2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 4, 4], 7, [4, 3]],
  [[{ together: 4 }, 3], 6, [4, 2]],
  [[{ together: 4 }, { together: 3 }, { together: 3 }], 6, [3, 3]],
  [[{ together: 4 }, 1, 1], 2, [1, 1]],
  [[1, 4, 1], 7, /^7 GPUs needed, and the providers that fit have 6$/],
  [[{ together: 4 }, { together: 4 }], 6, /have 8, but lease them only in counts that do not add up to 6$/]
]

for (const [machines, totalGpus, expected] of PLACEMENTS) {
  test(`${totalGpus} GPUs of ${JSON.stringify(machines)}: ${String(expected)}`, (t) => {
    const job = withTotal(jobOf('r0', 100, 5_000), totalGpus)
    const events = run(t, machines, [job])
    const [ended] = events('job:ended', job)
    t.true(Number(ended?.['at']) < 15_000)
    if (expected instanceof RegExp) return void t.regex(String(ended?.['detail']), expected)
    t.is(ended?.['cause'], 'succeeded')
    t.deepEqual(events('job:committed', job)[0]?.['gpus'], expected)
  })
}

test('a job does not wait for busy providers that have too few GPUs', (t) => {
  const job = withTotal(jobOf('r0', 5_000, 5_000), 7)
  const [ended] = run(t, [4, 1, 1], [jobOf('r1', 100, 200_000), job])('job:ended', job)
  t.regex(String(ended?.['detail']), /^7 GPUs needed, and the providers that fit have 6$/)
  t.true(Number(ended?.['at']) < 10_000)
})

test('a job starts as soon as a partly busy provider is free', (t) => {
  const job = withTotal(jobOf('r0', 5_000, 5_000), 4)
  const events = run(t, [4], [jobOf('r1', 100, 15_000), jobOf('r1', 200, 16_000), jobOf('r1', 300, 30_000), job])
  t.is(events('job:waiting', job).length > 0, true)
  t.true(Number(events('job:started', job)[0]?.['at']) < 36_000)
})

test('a stream of small jobs does not starve a job that needs the whole lab', (t) => {
  const small = Array.from({ length: 60 }, (_, at) => jobOf('r1', 100 + at * 4_000, 40_000 + (at % 7) * 3_000))
  const job = withTotal(jobOf('r0', 30_000, 20_000), 6)
  const events = run(t, [4, 1, 1], [...small, job])
  t.true(Number(events('job:started', job)[0]?.['at']) < 100_000)
  t.true(small.every((each) => events('job:started', each).length === 1))
})

test('among strangers, a job starts once the GPUs that it lacks are free', (t) => {
  const job = withTotal(jobOf('r0', 5_000, 5_000), 6)
  const jobs = [jobOf('r1', 100, 15_000), jobOf('r1', 200, 22_000), jobOf('r1', 300, 30_000), job]
  t.true(Number(run(t, [4, 2], jobs, [], 'friends')('job:started', job)[0]?.['at']) < 36_000)
})

test('fair share counts all GPUs of a running job', (t) => {
  // r0 holds 5 GPUs on two providers, and r1 holds 3. The last GPU becomes free first.
  const large = withTotal(jobOf('r0', 100, 100_000), 5)
  const held = [5_000, 6_000, 7_000].map((atMs) => jobOf('r1', atMs, 100_000))
  const earlier = jobOf('r0', 15_000, 5_000)
  const later = jobOf('r1', 16_000, 5_000)
  const events = run(t, [4, 1, 1, 1, 1, 1], [large, ...held, jobOf('r2', 10_000, 20_000), earlier, later])
  const startOf = (job: JobPlan): number => Number(events('job:started', job)[0]?.['at'])
  t.true(startOf(later) < startOf(earlier))
})

test('after the loss of a member, the job restarts with the whole total', (t) => {
  const job = withTotal(jobOf('r0', 100, 60_000, { minNodes: 1 }), 6)
  for (const peer of ['p0', 'p1']) {
    const events = run(t, [4, 2, 1, 1, 1, 1], [job], [{ type: 'crash', peer, atMs: 10_000, downMs: 500_000 }])
    const counts = events('job:committed', job).map((line) => line['gpus'])
    t.deepEqual(counts, [[4, 2], peer === 'p0' ? [2, 1, 1, 1, 1] : [4, 1, 1]])
    t.is(events('job:ended', job)[0]?.['cause'], 'succeeded')
  }
})

test('each provider is paid for its own count', (t) => {
  const adapt = (node: NodePlan): NodePlan => withGpus(node, node.self === 'p0' ? 4 : 3)
  const { causes, receipts } = runPaid(t, [withTotal(paidJobOf(100, 60_000), 5)], { providers: 2, adapt })
  t.deepEqual(causes, ['succeeded'])
  // A GPU costs 6,000 millionths a minute.
  const paid = receipts.map(({ provider, units, amountMicro }) => [
    provider,
    units.length,
    Math.round(amountMicro / 6_000)
  ])
  t.deepEqual(Object.fromEntries(paid.map(([provider, ...rest]) => [provider, rest])), { p0: [4, 4], p1: [1, 1] })
})

test('a job that prefers cheap takes more providers if they cost less', (t) => {
  const adapt = (node: NodePlan): NodePlan =>
    node.self === 'p0'
      ? withGpus(node, 4)
      : withGpus({ ...node, settings: { ...node.settings, priceMicroPerGpuHour: 36_000 } }, 2)
  const job = withTotal(paidJobOf(100, 60_000), 4)
  for (const [prefer, expected] of [
    [Preference.fast, ['p0']],
    [Preference.cheap, ['p1', 'p2']]
  ] as const) {
    const { receipts } = runPaid(t, [{ ...job, spec: { ...job.spec, prefer } }], { providers: 3, adapt })
    t.deepEqual(receipts.map(({ provider }) => provider).sort(), [...expected])
  }
})

test('a cost limit counts all GPUs', (t) => {
  const job = withTotal(paidJobOf(100, 60_000, { durationMs: 60_000 }), 4)
  const limited = (maxCostMicro: number): JobPlan[] => [{ ...job, spec: { ...job.spec, maxCostMicro } }]
  t.deepEqual(runPaid(t, limited(40_000), { providers: 2 }).receipts, [])
  t.deepEqual(runPaid(t, limited(100_000), { providers: 2 }).causes, ['succeeded'])
})

for (const trust of ['members', 'friends'] as const) {
  test(`among ${trust}, totals and other jobs all start in a busy lab with faults`, (t) => {
    for (const seed of seedsOf(SEEDS / 100)) {
      const lab = drawLab(seed, trust)
      const rng = createRng(seed).fork('total')
      const mayBeTotal = ({ spec }: JobPlan): boolean => spec.needs.gpus !== undefined
      const jobs = lab.jobs.map((job) =>
        mayBeTotal(job) && rng.below(2) === 0 ? withTotal(job, 2 + rng.below(9)) : job
      )
      const { problems, log } = runLab({ ...lab, jobs }, trust)
      t.deepEqual(problems, [], `seed ${seed}`)
      const starts = log.filter(({ event }) => event === 'program:started')
      const blocked = jobs.filter(({ job, requester }) => {
        const deadlineMs = requester === SLEEPER ? Infinity : WAKES_AT_MS
        return !starts.some((line) => line.job === job && Number(line['at']) < deadlineMs)
      })
      t.deepEqual(
        blocked.map(({ trace, requester }) => `${trace} of ${requester}`),
        [],
        `seed ${seed}`
      )
    }
  })
}

test('the invariants hold for totals under faults', (t) => {
  const totals = new Totals()
  for (const seed of seedsOf(SEEDS / 5))
    totals.add(runSeed(t, seed, true, withTotals(drawScenario(seed, createRng(seed), true, hash))))
  t.log(String(totals))
})

test('the invariants hold for paid totals under faults', (t) => {
  const totals = new Totals()
  for (const seed of seedsOf(SEEDS / 5)) {
    const report = simulatePaid(withTotals(drawPaidScenario(seed, true, hash)), { hash, faulty: true })
    t.deepEqual([...report.problems, ...report.convicted], [], `seed ${seed}`)
    totals.add(report)
  }
  t.log(String(totals))
})

/** The job metrics, against values that are computed in another way. */
import test, { type ExecutionContext } from 'ava'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { EPOCH_AT } from '../sim/machines/times.ts'
import { createParts } from '../sim/parts.ts'
import { simulate } from '../sim/run.ts'
import { scenarioOf, scenarioFile } from './_scenario.ts'
import { planExperiment, resultTexts, runExperiment } from './experiment.ts'
import { cellsOf, readScenario } from './read.ts'
import { withSameMetrics } from '../sim/metrics/zeros.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0)

async function run(t: ExecutionContext, yaml: string, files = {}, set: string[] = []) {
  t.log(`seed ${seed}`)
  const { scenario } = scenarioOf(t, yaml, files, set)
  const lines: Array<LogLine & { index: number }> = []
  const onLine = (line: LogLine, index: number) => lines.push({ ...line, t: line.t - EPOCH_AT, index })
  const result = await simulate(scenario, seed, { parts: createParts(scenario, { onLine }) })
  t.deepEqual(result.violations, [])
  return { ...result, ...result.metrics, events: (name: string) => lines.filter(({ event }) => event === name) }
}

const LAB = `phases: {transition: 5m, measure: 25m}
population:
  - {class: gpu, count: 6, gpu: "A100:80GB:4", churn: {on: "exponential(15m)", off: "exponential(3m)", crashes: 100%}}
  - {class: user, count: 3}
network: {private: true}
workload: {jobs: {every: 30s, nodes: {least: 1, most: 2}, gpus: 2, duration: 2m}}`

test('the job metrics follow from the event log', async (t) => {
  const { events, counters, distributions, ratios, schedule } = await run(t, LAB)
  const from = 300_000
  const to = 1_800_000
  // A job arrives one journal write, 1 ms, before its first line.
  const close = (actual: number | null | undefined, expected: number, name: string) =>
    t.true(expected > 0 && Math.abs(actual! / expected - 1) < 1e-3, `${name}: ${actual} and ${expected}`)
  const hasMean = (name: string, values: number[]) =>
    close(distributions[name]?.mean, sum(values) / values.length, name)
  const jobs = events('job:submitted').map(({ job, t: at, node, nodes }) => ({
    at,
    groups: ['', `_by_size/${2 * Number(nodes)}`, `_by_user/${node}`],
    job,
    starts: events('job:started').filter((line) => line.job === job),
    end: events('job:ended').find((line) => line.job === job)
  }))
  const succeeded = jobs.filter(({ end }) => end?.['cause'] === 'succeeded' && end.t >= from)
  t.is(counters['jobs_completed'], succeeded.length)
  t.is(counters['jobs_unstarted'], jobs.filter(({ at, starts }) => at >= from && starts.length === 0).length)
  hasMean(
    'job_time',
    succeeded.map(({ at, end }) => end!.t - at)
  )
  hasMean(
    'job_restarts',
    jobs.filter(({ end, starts }) => end && end.t >= from && starts[0]).map(({ starts }) => starts.length - 1)
  )

  const crashes = schedule.events.filter(({ event }) => event === 'crash')
  const measured = (begin: number, ...ends: Array<{ t: number } | undefined>) =>
    Math.max(0, Math.min(to, ...ends.map((end) => end?.t ?? to)) - Math.max(from, begin))
  const nextCrash = (node: number, at: number) => crashes.find((crash) => crash.node === node && crash.t >= at)
  const sessions = [
    ...schedule.online.map((node) => ({ node, t: 0 })),
    ...schedule.events.filter(({ event }) => event === 'up')
  ]
  const online = sum(
    sessions.filter(({ node }) => node < 6).map(({ node, t: at }) => 4 * measured(at, nextCrash(node, at)))
  )
  close(counters['gpu_online_ms'], online, 'gpu_online_ms')
  for (const group of ['', '_by_size/2', '_by_size/4', '_by_user/n7']) {
    const own = jobs.filter(({ groups }) => groups.includes(group))
    const arrived = own.filter(({ at, starts }) => at >= from && starts.length > 0)
    hasMean(
      `job_wait${group}`,
      arrived.map(({ at, starts }) => starts[0]!.t - at)
    )
    hasMean(
      `job_slowdown${group}`,
      arrived.filter((job) => succeeded.includes(job)).map(({ at, end }) => (end!.t - at) / 120_000)
    )
    const leased = events('lease:granted')
      .filter((line) => own.some(({ job }) => job === line.job))
      .map(({ t: at, index, job, attempt, units }) => {
        const end = events('lease:ended').find(
          (line) => line.index === index && line.job === job && line.attempt === attempt
        )
        return (units as string[]).length * measured(at, end, nextCrash(index, at))
      })
    close({ ...ratios, ...counters }[`utilization${group}`], sum(leased) / online, `utilization${group}`)
    if (group === '') close(counters['gpu_leased_ms'], sum(leased), 'gpu_leased_ms')
  }
})

const schedule = (...events: Array<[number, number, string]>): string =>
  [
    { format: 'swarm-churn/1', nodes: 3, durationMs: 600_000, online: [0, 1] },
    ...events.map(([at, node, event]) => ({ t: at * 1000, node, event, identity: 0 }))
  ]
    .map((line) => JSON.stringify(line))
    .join('\n')

const ONE_JOB = `phases: {measure: 10m}
population: [{class: gpu, count: 3, gpu: "A100:80GB:1", churn: "schedule:churn"}, {class: user, count: 1}]
workload: {jobs: {trace: jobs}}`

// One of the two nodes is the lead. The times are those of protocol/README.md, section 9.
for (const node of [0, 1])
  for (const [event, seconds] of [
    ['crash', 10],
    ['hang', 60]
  ] as const)
    test(`a ${event} of member ${node} is noticed after ${seconds} s`, async (t) => {
      const files = { jobs: 'arrival_s,duration_s,nodes\n1,200,2', churn: schedule([20, 2, 'up'], [60, node, event]) }
      const { distributions, events, counters } = await run(t, ONE_JOB, files)
      t.true(
        Math.abs(distributions['detection_time']!.mean! - seconds * 1000) < 3_000,
        JSON.stringify(distributions['detection_time'])
      )
      t.is(distributions['restart_time']?.mean, events('job:started')[1]!.t - 60_000)
      t.like(counters, { jobs_completed: 1, suspicions: 1, suspicions_false: 0 })
    })

test('providers that hang while jobs are placed break no invariant, and fire no stale timer', async (t) => {
  const yaml = `phases: {measure: 8m}
population: [{class: gpu, count: 50, gpu: "A100:80GB:1"}, {class: user, count: 8}]
workload: {jobs: {trace: jobs, duration: 1m}}
faults: [{kind: mass-leave, at: 60s, part: 50%, how: hang, back: 3m}]`
  const arrivals = Array.from({ length: 20 }, (_, index) => 59 + index / 20)
  const { ends } = await run(t, yaml, { jobs: ['arrival_s', ...arrivals].join('\n') })
  t.deepEqual(Object.keys(ends), ['succeeded'])
})

test('the central schedulers start and end jobs at the times worked out by hand', async (t) => {
  const files = {
    jobs: 'arrival_s,duration_s,nodes,limit_s\n0,100,1,\n1,50,2,\n2,30,1,200\n3,90,1,40',
    churn: schedule()
  }
  const times = async (scheduler: string, churn = files.churn) =>
    (await run(t, ONE_JOB, { ...files, churn }, [`workload.jobs.scheduler=${scheduler}`])).jobs.map(
      ({ startedMs, endedMs, outcome }) => `${Math.round(startedMs! / 1000)}-${Math.round(endedMs! / 1000)} ${outcome}`
    )
  t.deepEqual(await times('fifo'), ['0-100 succeeded', '100-150 succeeded', '150-180 succeeded', '150-190 term-over'])
  t.deepEqual(await times('easy'), ['0-100 succeeded', '100-150 succeeded', '150-180 succeeded', '3-43 term-over'])
  t.like(await times('fifo', schedule([20, 0, 'crash'], [130, 2, 'up'])), ['0-120 succeeded', '130-180 succeeded'])
})

for (const scheduler of ['swarm', 'fifo'])
  test(`${scheduler}: a short hang costs no progress, hung GPUs do not count, and an instant job has a wait`, async (t) => {
    const churn = schedule([30, 0, 'hang'], [33, 0, 'resume'], [300, 0, 'hang'], [300, 1, 'hang'])
    const jobs = `arrival_s,duration_s,nodes\n0,100,2\n${[120, 140, 160, 180].map((at) => `${at},0,1\n`).join('')}250,100,2`
    const result = await run(t, ONE_JOB, { churn, jobs }, [
      `workload.jobs.scheduler=${scheduler}`,
      'workload.jobs.ray=false'
    ])
    t.like(result.jobs, [{ restarts: 0, outcome: 'succeeded' }])
    t.like(result.counters, { jobs_unstarted: 0, gpu_online_ms: 597_000 })
    t.true(Math.abs(result.ratios['utilization']! - 303 / 597) < 0.03, String(result.ratios['utilization']))
  })

test('a run without any GPU online lowers no mean of utilization', async (t) => {
  const runs = []
  for (const churn of [schedule(), schedule().replace('[0,1]', '[]')])
    runs.push(await run(t, ONE_JOB, { churn, jobs: 'arrival_s,duration_s\n0,300' }, ['workload.jobs.scheduler=fifo']))
  t.deepEqual(
    withSameMetrics(runs).map(({ metrics }) => metrics.counters['utilization_by_size/1']),
    [0.25, undefined]
  )
})

test('Swarm and the central schedulers get the same jobs', async (t) => {
  const jobsOf = async (scheduler: string) =>
    (await run(t, LAB, {}, [`workload.jobs.scheduler=${scheduler}`, 'phases.measure=5m'])).jobs.map(
      ({ plan, node, submittedMs }) => ({ plan, node, submittedMs })
    )
  const jobs = await jobsOf('swarm')
  t.true(jobs.length > 5)
  t.deepEqual(await jobsOf('easy'), jobs)
})

test("Kademlia's settings and churn affect how jobs find providers", async (t) => {
  const yaml = `phases: {transition: 1m, measure: 4m}
population: [{class: gpu, count: 80, gpu: "A100:80GB:1"}, {class: user, count: 20}]
workload: {jobs: {every: 10s, duration: 10s}}`
  const discovery = async (faults: string, ...set: string[]) => {
    const { distributions, counters } = await run(t, `${yaml}\n${faults}`, {}, set)
    return {
      ms: distributions['discovery_time']!.mean!,
      found: counters['provider_dials']!
    }
  }
  const calm = await discovery('')
  t.true(calm.found > 0)
  t.true((await discovery('', 'protocol.kad.k=4')).ms < calm.ms / 1.5)
  t.true((await discovery('', 'protocol.kad.timeout=1ms')).found < calm.found)
  t.true((await discovery('faults: [{kind: mass-leave, at: 1m, part: 40%}]')).ms > calm.ms * 1.2)
})

test('a counter that stayed at zero counts in the summary, the CSV and comparisons', async (t) => {
  const yaml = `phases: {measure: 10m}
population: [{class: peer, count: 10, churn: {on: "exponential(2h)", off: "exponential(10m)"}}]
workload: {lookups: {every: 2h}}`
  const read = readScenario(scenarioFile(t, yaml))
  const seeds = [0, 1, 2, 3, 4, 5, 6, 7]
  const experiment = planExperiment(read, cellsOf(read), seeds, 1)
  const result = await runExperiment(experiment)
  const schedules = await Promise.all(
    seeds.map(async (each) => (await simulate(experiment.cells[0]!.scenario, each)).schedule)
  )
  const crashes = schedules.map(({ events }) => events.filter(({ event }) => event === 'crash').length)
  t.true(crashes.includes(0) && sum(crashes) > 0)
  const cell = result.summary.cells[0]!
  const row = (metric: string, statistic = 'value') =>
    cell.rows.find((each) => each.metric === metric && each.statistic === statistic)
  t.like(row('node_crashes'), { values: crashes, value: sum(crashes) / 8 })
  t.is(row('node_hangs')?.value, 0)
  t.deepEqual(row('lookup_rpcs', 'n')?.values, row('lookups')?.values)
  t.is(resultTexts(experiment, result)['metrics.csv']!.match(/,node_crashes,/g)?.length, 8)
})

test('jobs with totalGpus fill unequal providers, and count with all of their GPUs', async (t) => {
  const yaml = `phases: {transition: 2m, measure: 10m}
population:
  - {class: tower, count: 1, gpu: "A100:80GB:4"}
  - {class: desk, count: 2, gpu: "A100:80GB:1"}
  - {class: user, count: 2}
network: {private: true}
workload: {jobs: {every: 20s, totalGpus: 6, duration: 1m}}`
  const { events, ratios } = await run(t, yaml)
  t.deepEqual([...new Set(events('job:committed').map((line) => String(line['gpus'])))], ['4,1,1'])
  t.true(Number(ratios['utilization']) > 0.85 && Number(ratios['utilization']) <= 1, String(ratios['utilization']))
  t.throws(() => scenarioOf(t, yaml.replace('totalGpus: 6', 'totalGpus: 7')), { message: /offer 6 GPUs/ })
  t.throws(() => scenarioOf(t, yaml.replace('totalGpus', 'nodes: 2, totalGpus')), { message: /with nodes/ })
})

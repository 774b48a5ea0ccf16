import test from 'ava'
import { mean, meanInterval } from '../../../testnet/sim/math/statistics.ts'
import { takeMeasurements } from '../bench.ts'
import { runEasy } from './easy.ts'
import { linearizedRatios, meanWaitHours, utilizationPct } from './metrics.ts'
import { LAB_BENCHES } from './registry.ts'
import { runSwarm } from './swarm.ts'
import { HEAVY_JOB_HOURS, heavyWorkload, type LabJob, type StartedJob, type Workload } from './workload.ts'

const SEED = 1

function jobOf(user: number, submittedAt: number, hours: number, size = { nodes: 1, gpus: 1 }): LabJob {
  return { user, submittedAt, hours, limitHours: hours + 0.25, ...size }
}

/** User 0 fills the lab until hour 8, and keeps submitting. User 1 needs all of it. User 2's job is short. */
const CONTENDED: Workload = {
  machines: [2, 2],
  jobs: [
    ...[2, 4, 6, 8].map((hours) => jobOf(0, 0, hours)),
    jobOf(1, 1, 2, { nodes: 2, gpus: 2 }),
    ...Array.from({ length: 12 }, () => jobOf(0, 1.5, 9)),
    jobOf(2, 3, 1)
  ],
  sweepUsers: [0],
  warmUpHours: 0,
  hours: 48,
  isEndless: false
}

const SCHEDULERS: Record<string, (workload: Workload) => StartedJob[]> = {
  EASY: runEasy,
  Swarm: (workload) => runSwarm(workload, SEED)
}

for (const [name, run] of Object.entries(SCHEDULERS))
  test(`${name} starts a large job when the earlier ones end, and backfills a short one`, (t) => {
    const byUser = Map.groupBy(run(CONTENDED), ({ user }) => user)
    const waits = [1, 2].map((user) => Math.round(meanWaitHours(CONTENDED, byUser.get(user) ?? [])))
    t.deepEqual(waits, [7, 0])
  })

test('three heavy users each get 25 to 40 % of the lab, however long their jobs are', (t) => {
  const workload = { ...heavyWorkload(SEED), machines: [4, 4, 2, 2], warmUpHours: 24, hours: 48 }
  const byUser = Map.groupBy(runSwarm(workload, SEED), ({ user }) => user)
  const shares = HEAVY_JOB_HOURS.map((_, user) => utilizationPct(workload, byUser.get(user) ?? []))
  t.true(
    shares.every((share) => share >= 25 && share <= 40),
    shares.join(' / ')
  )
})

test('utilization counts only the time between the warm-up and the end', (t) => {
  const jobs = [0, 8, 18, 30].map((startedAt) => ({ ...jobOf(0, 0, 4, { nodes: 2, gpus: 2 }), startedAt }))
  t.is(utilizationPct({ ...CONTENDED, warmUpHours: 10, hours: 20 }, jobs), 40)
})

test('a ratio is that of the means, and its interval ignores what a seed does to both schedulers', async (t) => {
  t.is(mean(linearizedRatios([5, 3], [1, 3])), 2)
  const [measurement] = await takeMeasurements(
    {
      measurements: [{ name: 'ratio', unit: '×', better: 'less', pick: mean, pickInterval: meanInterval }],
      run: async () => ({ ratio: linearizedRatios([2, 20], [1, 10]) })
    },
    t.log
  )
  t.like(measurement, { value: 2, interval: { low: 2, high: 2 } })
})

test('the benchmarks of the lab take the measurements that their registry names', async (t) => {
  for (const { names, load } of LAB_BENCHES) {
    const { measurements } = await load()
    t.deepEqual(
      measurements.map(({ name }) => name),
      names
    )
  }
})

import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import type { JobPlan } from '../scenario.ts'
import { jobOf, runPaid } from './_runs.ts'

const USUAL = 360_000
const BOTH_GPUS = { gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 2 } }

function withSpec(job: JobPlan, spec: Partial<JobSpec>): JobPlan {
  return { ...job, spec: { ...job.spec, prices: [], hasCeiling: true, waitMs: 300_000, ...spec } }
}

/** A job that is queued behind another, while its only provider becomes 20 times as expensive. */
function queued(spec: Partial<JobSpec> = {}) {
  const jobs = [jobOf(0, 60_000, BOTH_GPUS), withSpec(jobOf(10_000, 5_000), spec)]
  return { jobs, job: jobs[1]!.job, priceChanges: [{ atMs: 30_000, peer: 'p0', priceMicroPerGpuHour: 20 * USUAL }] }
}

function pricesPaid({ receipts }: ReturnType<typeof runPaid>, job: string): number[] {
  return receipts.filter((receipt) => receipt.job === job).map(({ priceMicroPerGpuHour }) => priceMicroPerGpuHour)
}

test('a queued job does not pay a price that rose, and says why it waited', (t) => {
  const { jobs, job, priceChanges } = queued()
  const report = runPaid(t, jobs, { priceChanges })
  t.deepEqual(pricesPaid(report, job), [])
  const lines = report.log.filter((line) => line.job === job)
  t.like(
    lines.find(({ event }) => event === 'job:waiting'),
    { isPriceCeiling: true, prices: [{ currency: 'USD', lowestMicro: USUAL, highestMicro: USUAL }] }
  )
  t.regex(String(lines.find(({ event }) => event === 'job:attempt-failed')?.['detail']), /above the ceiling/)
  t.is(report.outcomes[job], 'no-provider')
})

test('a queued job starts when the price is back, and keeps its ceiling when its node restarts', (t) => {
  const { jobs, job, priceChanges } = queued()
  const report = runPaid(t, jobs, {
    priceChanges: [...priceChanges, { atMs: 200_000, peer: 'p0', priceMicroPerGpuHour: USUAL }],
    faults: [{ type: 'crash', peer: 'r', atMs: 100_000, downMs: 2_000 }]
  })
  t.deepEqual(pricesPaid(report, job), [USUAL])
})

test('a job that refuses a price does not hold up the next one in the queue', (t) => {
  const { jobs, priceChanges } = queued({ needs: jobOf(0, 0, BOTH_GPUS).spec.needs })
  const next = withSpec(jobOf(12_000, 5_000, BOTH_GPUS), { hasCeiling: false })
  const { log } = runPaid(t, [...jobs, next], { priceChanges })
  const timeOf = (event: string, job: string): number => log.find((line) => line.event === event && line.job === job)!.t
  t.true(timeOf('job:awarded', next.job) - timeOf('lease:ended', jobs[0]!.job) < 2_000)
})

for (const [title, spec] of [
  ['a limit of its own', { hasCeiling: false }],
  ['no recorded prices', { prices: undefined, hasCeiling: undefined }]
] as const)
  test(`a job with ${title} takes the higher price`, (t) => {
    const { jobs, job, priceChanges } = queued(spec as Partial<JobSpec>)
    t.deepEqual(pricesPaid(runPaid(t, jobs, { priceChanges }), job), [20 * USUAL])
  })

for (const [title, laterMicro, paid] of [
  ['goes to the dearest provider of its submission', 2 * USUAL, [USUAL, 2 * USUAL]],
  ['does not go there if it asks more by then', 2 * USUAL + 1, [USUAL]]
] as const)
  test(`a restart ${title}`, (t) => {
    const job = withSpec(jobOf(5_000, 120_000, { minNodes: 1 }), { prefer: 'cheap' })
    const report = runPaid(t, [job], {
      providers: 2,
      priceChanges: [
        { atMs: 1_000, peer: 'p1', priceMicroPerGpuHour: 2 * USUAL },
        { atMs: 20_000, peer: 'p1', priceMicroPerGpuHour: laterMicro },
        { atMs: 20_000, peer: 'p0', priceMicroPerGpuHour: 3 * USUAL }
      ],
      faults: [{ type: 'crash', peer: 'p0', atMs: 50_000, downMs: 30_000 }]
    })
    t.deepEqual(pricesPaid(report, job.job).toSorted(), [...paid])
  })

test('a job of a workload is bound by the prices of that submission, in each unit', (t) => {
  for (const [currency, highestMicro, paid] of [
    ['USD', USUAL, [USUAL]],
    ['USD', USUAL - 1, []],
    [undefined, 10 * USUAL, []]
  ] as const) {
    const job = withSpec(jobOf(0, 5_000), { prices: [{ currency, lowestMicro: 0, highestMicro }] })
    t.deepEqual(pricesPaid(runPaid(t, [job]), job.job), [...paid])
  }
})

/** The prices that workloads and waiting jobs get at their submission, from real nodes. */
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { JobSubmission } from '../jobs/job.ts'
import { testPool } from '../jobs/pool/_pool.ts'
import { needs, TestNetwork } from '../jobs/running/_network.ts'

const JOB = { needs: { ...needs, nodes: 1 }, command: ['true'] }

async function setUp(t: ExecutionContext) {
  const exit = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await exit.promise })
  t.teardown(() => exit.resolve(0))
  const cheap = await network.start('cheap', 'provider', {}, { price: '0.20USD' })
  const dear = await network.start('dear', 'provider', {}, { price: '0.90USD' })
  const ben = await network.start('ben', 'requester', {}, { monthlyLimit: '50USD' })
  // Providers that a job names may send a statement.
  const only = [cheap.peer, dear.peer].join()
  for (const provider of [cheap, dear]) await provider.provider.set({ allow: [ben.peer] })
  const submit = async (more: Partial<JobSubmission>) =>
    (await ben.submit(await network.submission(undefined, { needs: JOB.needs, only, prices: [], ...more }))).job
  // Once both have bid, they are connected.
  await ben.wait(await submit({ needs: { ...needs, nodes: 2 }, dryRun: true }))
  return { network, cheap, dear, ben, only, submit, finish: () => exit.resolve(0) }
}

test('a quote has the prices of busy providers too, and of none that does not fit, or cannot be paid while others can', async (t) => {
  const { cheap, dear, ben, only, submit } = await setUp(t)
  await ben.wait(await submit({ only: dear.peer }), { until: 'running' })
  const both = [cheap.peer, dear.peer]
  t.deepEqual(await ben.quote({ ...JOB, only }, both), [
    { currency: 'USD', lowestMicro: 200_000, highestMicro: 900_000 }
  ])
  t.deepEqual(await ben.quote({ ...JOB, only, needs: { ...JOB.needs, region: 'mars' } }, both), [])
  t.like(await ben.quote({ ...JOB, only: cheap.peer }, both), [{ highestMicro: 200_000 }], 'not named, so no statement')
  ben.limit.set(undefined)
  t.like(await ben.quote({ ...JOB, only }, both), [{ highestMicro: 900_000 }], 'a limit may be set later')
})

test('a quote reaches only the audience, and leaves no job behind', async (t) => {
  const { cheap, dear, ben, only } = await setUp(t)
  const jobs = ben.jobs().length
  const heard: unknown[] = []
  const over = new AbortController()
  const listening = (async () => {
    for await (const event of dear.events({ signal: over.signal })) if (event['type'] === 'jobOffer') heard.push(event)
  })().catch(() => {})
  t.like(await ben.quote({ ...JOB, only }, [cheap.peer]), [{ highestMicro: 200_000 }])
  t.like(await ben.quote({ ...JOB, only }, [dear.peer]), [{ highestMicro: 900_000 }])
  over.abort()
  await listening
  t.is(heard.length, 1)
  t.is(ben.jobs().length, jobs)
})

test('a job of a workload without prices reports those of its search, and has no ceiling', async (t) => {
  const { ben, submit } = await setUp(t)
  const view = await ben.wait(await submit({ prices: undefined, dryRun: true }))
  t.like(view, { prices: [{ highestMicro: 900_000 }], isPriceCeiling: false })
})

test('a job names how many machines it pays for, and the unit of a limit that is too low', async (t) => {
  const { ben, submit } = await setUp(t)
  const limited = { ...needs, nodes: 2, maxPriceMicroPerGpuHour: 1, limitUnit: 'USD' }
  const view = await ben.wait(await submit({ needs: limited, dryRun: true }))
  t.like(view, { unitsPerJob: 2, funnel: { refusals: [{ code: 'price', limitUnit: 'USD' }] } })
})

test('a job that waits for another keeps the ceiling of its submission, also after a restart', async (t) => {
  const { network, cheap, dear, ben, submit, finish } = await setUp(t)
  const first = await submit({ only: dear.peer })
  await ben.wait(first, { until: 'running' })
  const second = await submit({ only: cheap.peer, after: [first] })
  const limited = await submit({ only: cheap.peer, after: [first], maxCostMicro: 5_000_000 })
  await cheap.provider.set({ priceMicroPerGpuHour: 200_001, currency: 'USD' })
  await network.crash('ben')
  const again = await network.start('ben', 'requester', {}, { monthlyLimit: '50USD' })
  finish()
  t.like((await again.wait(limited)).members, [{ priceMicroPerGpuHour: 200_001 }])
  const refused = async (): Promise<void> => {
    for await (const event of again.events({ signal: AbortSignal.timeout(60_000) }))
      if (event.job === second && String(event['detail']).includes('above the ceiling')) return
  }
  await refused()
  t.is(again.job(second).startedAt, undefined)
  // The requester's refusal may still be on its way.
  for (let tries = 0; tries < 300 && (await cheap.provider.missed(2)).jobs === 0; tries++) await delay(100)
  t.like(await cheap.provider.missed(2), { jobs: 1, bestMicro: 200_000 })
})

test('a pool states the price of providers that it has yet to start', async (t) => {
  const { owner, pool } = await testPool(t)
  await pool.provider.set({ priceMicroPerGpuHour: 2_000_000 })
  const prices = [{ lowestMicro: 2_000_000, highestMicro: 2_000_000 }]
  t.deepEqual(await owner.quote({ ...JOB, only: 'mine' }, [pool.peer]), prices)
})

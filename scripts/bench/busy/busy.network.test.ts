import test from 'ava'
import { parseCase } from './case.ts'
import { BusyRun, type Values } from './run.ts'
import { plotOf, type Result, tableOf } from './suite.ts'

function measure(words: string): Values {
  return new BusyRun(parseCase(`providers=80 age=0 settle=1 minutes=3 ${words}`.split(' ')), 1).measure(() => {})
}

function saved(providers: number, seed: number, sentKBps: number, minutes = 1): Result {
  const spec = parseCase([`providers=${providers}`, `minutes=${minutes}`])
  return { name: `scale/busy/${providers}`, spec, seed, values: { sentKBps } }
}

test('a backlog keeps the GPUs busy, and waiting jobs rarely gossip', (t) => {
  const values = measure('load=1.5')
  const { utilization = 0, queued = 0, waitMaxS = 0, offersPerS = Infinity } = values
  t.like(values, { violations: 0, failedJobs: 0, onlineProviders: 80 })
  t.true(utilization > 0.95 && utilization <= 1, `utilization ${utilization}`)
  t.true(queued >= 40 && queued <= 48, `${queued} jobs are queued`)
  t.true(waitMaxS >= 240, 'some job has waited since the fill')
  t.true(offersPerS < 40 / 60 / 2, `${offersPerS} offers per second: less than one in two minutes for each waiting job`)
})

test('saved runs are averaged only over the seeds of the latest parameters', (t) => {
  const results = [saved(100, 3, 50, 2), saved(100, 1, 50), saved(100, 1, 1), saved(100, 2, 3), saved(300, 1, 4)]
  t.regex(tableOf(results, [saved(100, 1, 8)]), /scale\/busy\/100 +2 +2 ± 13\s+over the baseline +1 +0\.25×/)
  t.regex(plotOf(results, []), /backlog: 100: 2\b.*backlog: 300: 4\b/s)
})

test('a misspelled or impossible parameter is refused', (t) => {
  for (const word of ['provider=10', 'cheap=50', 'churn=daily', 'load='])
    t.throws(() => parseCase([word]), { message: /--help lists the parameters/ })
})

test('in a large network, samples fill the providers with gangs, and little is gossiped', (t) => {
  const values = measure('providers=700 gang=3 mixed=1 minutes=2')
  const { utilization = 0, offersPerS = 0 } = values
  t.like(values, { violations: 0, failedJobs: 0 })
  t.true(utilization >= 0.98, `utilization ${utilization}`)
  t.true(Number(values['started/3']) > 0)
  t.true(offersPerS < 0.6, `${offersPerS} offers per second`)
})

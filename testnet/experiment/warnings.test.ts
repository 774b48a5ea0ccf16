import test from 'ava'
import { testScenario } from '../sim/_world.ts'
import type { Scenario } from '../sim/scenario/scenario.ts'
import { readTrace } from '../sim/churn/trace.ts'
import { DEFAULT_JOBS_SPEC, type JobsSpec } from '../sim/workload/jobs.ts'
import { summarize } from './summary.ts'
import { longJobsWarning, shortTraceWarnings, warningsOf } from './warnings.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE

function withJobs(transitionMs: number, shape: JobsSpec['durationMs']['shape']): Scenario {
  return testScenario(3, {
    phases: { initMs: 10 * MINUTE, transitionMs, measureMs: HOUR },
    workload: { jobs: { ...DEFAULT_JOBS_SPEC, durationMs: { meanMs: HOUR, shape } } }
  })
}

test('jobs that are longer than the time before the measured phase give a warning, which says what transition is enough', (t) => {
  const warning = longJobsWarning(withJobs(10 * MINUTE, 'lognormal')) ?? ''
  t.regex(warning, /^job_time and job_restarts .* up to 6 h, .* after 20 min; set phases\.transition to 350m/)
  t.is(longJobsWarning(withJobs(350 * MINUTE, 'lognormal')), undefined)
  t.is(longJobsWarning(withJobs(10 * MINUTE, 'constant')), undefined, 'none is short if all are equal')
  t.is(longJobsWarning(testScenario(3)), undefined)
})

test('runs that share the churn of a short trace give a warning, which says by how much it is too short', (t) => {
  const over = (hours: number, type: 'trace' | 'schedule' = 'trace'): Scenario =>
    testScenario(1, {
      phases: { initMs: 0, transitionMs: 0, measureMs: HOUR },
      churn: [{ type, schedule: readTrace('zone.csv', `a,0,${hours * 3600}`) }]
    })
  t.deepEqual(shortTraceWarnings(over(10), 10), [])
  t.deepEqual(shortTraceWarnings(over(1), 1), [], 'one run has no interval')
  t.deepEqual(shortTraceWarnings(over(1, 'schedule'), 10), [], 'a schedule is meant to be the same in all runs')
  t.regex(
    shortTraceWarnings(over(9), 10)[0] ?? '',
    /^trace:zone\.csv covers 9 h, and each of 10 runs takes 1 h of it: runs share a part/
  )
  t.regex(shortTraceWarnings(over(1), 2)[0] ?? '', /all runs have the same churn, so intervals are too narrow/)
})

test('a warning that several cells have is given once, and there is none before a run has finished', (t) => {
  const scenarios = [withJobs(0, 'exponential'), withJobs(0, 'exponential')]
  const measurements = summarize({ name: 'x' }, [], [], 2, () => 0)
  t.deepEqual(warningsOf(scenarios, measurements, []), [])
  t.is(warningsOf(scenarios, { ...measurements, runs: { planned: 2, finished: 2 } }, []).length, 1)
})

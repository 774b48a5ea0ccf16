import test from 'ava'
import type { SeenRun } from '../../../../protocol/market/speeds.ts'
import { forecastOf } from './forecast.ts'

const MINUTE_MS = 60_000
const RUN = { command: ['python', 'train.py', '--lr', '0.1'], gpu: 'v100', gpus: 1, nodes: 1, bytes: 0 }
const job = (at: number, command: string[], startMs?: number) => ({
  job: `j-${at}`,
  command,
  submittedAt: 1000,
  startedAt: startMs === undefined ? undefined : 1000 + startMs
})
const ran = (at: number, runMs: number, gpu = 'v100'): [string, SeenRun] => [
  `j-${at}`,
  { family: 'f-train', gpu, gpus: 1, provider: 'p', runMs }
]

test('earlier runs of the same program tell how long it takes on a GPU, and how soon it begins', (t) => {
  const jobs = [
    job(1, ['/home/a/.venv/bin/python', 'train.py'], 3000),
    job(2, ['python', 'train.py', '--lr', '1'], 5000),
    job(3, ['python', 'train.py'], 900_000),
    job(4, ['python', 'other.py'], 100)
  ]
  const runs = new Map([ran(1, 40 * MINUTE_MS), ran(2, 44 * MINUTE_MS), ran(3, 42 * MINUTE_MS)])
  const { run, startMs } = forecastOf(RUN, jobs, runs)
  t.is(startMs, 5000)
  const { ms = 0, leastMs = 0, mostMs = 0 } = run ?? {}
  t.true(Math.abs(ms - 42 * MINUTE_MS) < 4 * MINUTE_MS && leastMs < ms && ms < mostMs, `${leastMs} ${ms} ${mostMs}`)
  const onFaster = forecastOf({ ...RUN, gpu: 'h100' }, jobs, runs).run?.ms ?? Infinity
  t.true(onFaster < ms / 2, `${onFaster} on a faster GPU`)
})

test('of a new program, only its start is known: as that of other jobs, and the time for what has to be sent', (t) => {
  const jobs = [job(1, ['python', 'other.py'], 4000), job(2, ['python', 'waits.py'])]
  t.deepEqual(forecastOf(RUN, jobs, new Map([ran(1, MINUTE_MS)])), { startMs: 4000 })
  t.deepEqual(forecastOf({ ...RUN, bytes: 125_000_000 }, jobs, new Map()), { startMs: 14_000 })
  t.deepEqual(forecastOf(RUN, [], new Map()), {})
})

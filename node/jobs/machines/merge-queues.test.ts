import test from 'ava'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { HOUR_MS } from '../../core/text/duration.ts'
import { type MachineView, QueueSchema, type ReportedJob, SentReportSchema } from '../machine-schema.ts'
import type { ReceivedQueue } from './forecast.ts'
import { mergeQueues } from './merge-queues.ts'
import { rowIdOf } from './queue-report.ts'

const NOW = Date.UTC(2030, 0)

function machine(peer: string, changes: Partial<MachineView> = {}): MachineView {
  return { peer, name: peer, version: '', relation: 'member', isOnline: true, units: [], warnings: [], ...changes }
}

function waits(id: string, count: number, hours: number, changes: Partial<ReportedJob> = {}): ReportedJob {
  return { id, nodes: 1, count, gpus: [0, 1], maxTimeMs: hours * HOUR_MS, ageMs: 0, ...changes }
}

function runs(id: string, gpus: number[], hours: number): ReportedJob {
  return waits(id, gpus.length, hours, { gpus, leftMs: hours * HOUR_MS })
}

function queue(peer: string, jobs: ReportedJob[], changes: Partial<ReceivedQueue> = {}): ReceivedQueue {
  return { peer, at: NOW, opensInMs: 0, jobs, ...changes }
}

const X = waits('x', 2, 1)
const Y = waits('y', 2, 1)
const GANG = waits('g', 2, 1, { nodes: 2 })
const RIVAL = { ...GANG, id: 'h' }

/** The rows as `ID START-HOUR MACHINES`. */
const CASES: Record<string, [ReceivedQueue[], string]> = {
  'queued jobs ahead count': [[queue('a', [runs('r', [0, 1], 3), X, Y])], 'r 0 a, x 3 a, y 4 a'],
  'a job that is queued twice takes only the earlier provider': [
    [queue('a', [runs('r', [0, 1], 3), X, Y]), queue('b', [runs('s', [0, 1], 2.5), X, Y])],
    's 0 b, r 0 a, x 2.5 b, y 3 a'
  ],
  'only a short job backfills': [
    [queue('a', [runs('r', [0], 3), X, waits('long', 1, 4), waits('short', 1, 3)])],
    'r 0 a, short 0 a, x 3 a, long 4 a'
  ],
  'a gang waits for its last provider': [[queue('a', [GANG]), queue('b', [runs('r', [0], 2), GANG])], 'r 0 b, g 2 ab'],
  'gangs in opposite orders both start': [[queue('a', [GANG, RIVAL]), queue('b', [RIVAL, GANG])], 'g 0 ab, h 1 ab'],
  'a gang with too few known providers has no estimate': [[queue('a', [GANG, X])], 'x 0 a, g ? '],
  'a running gang is one row, though still queued elsewhere': [
    [queue('a', [runs('g', [0], 1)]), queue('b', [runs('g', [1], 1)]), queue('c', [GANG, X])],
    'g 0 ab, x 0 c'
  ],
  'a free GPU of the wrong model does not help': [
    [queue('a', [runs('r', [1], 2), waits('x', 1, 1, { gpus: [1] })])],
    'r 0 a, x 2 a'
  ],
  "a map's GPUs are free only for the job that it yields to": [
    [queue('a', [runs('m', [0, 1], 24), { ...X, yielded: [0, 1] }, Y])],
    'm 0 a, x 0 a, y 24 a'
  ],
  'a job behind a service has no estimate': [
    [queue('a', [{ ...runs('s', [0], 24), isService: true }, X])],
    's 0 a, x ? '
  ],
  'a closed provider starts jobs when it opens': [[queue('a', [X], { opensInMs: 5 * HOUR_MS })], 'x 5 a'],
  'an open-ended pause has no estimate': [[queue('a', [X], { opensInMs: undefined })], 'x ? '],
  'nothing starts after closing time': [[queue('a', [X, Y], { closesInMs: HOUR_MS })], 'x 0 a, y ? ']
}

for (const [title, [queues, expected]] of Object.entries(CASES))
  test(title, (t) => {
    const machines = queues.map(({ peer }) => machine(peer))
    const rows = QueueSchema.parse(mergeQueues(machines, queues, [], NOW)).jobs.map((job) => {
      const start = job.startAt === undefined ? '?' : (job.startAt - NOW) / HOUR_MS
      return `${job.id} ${start} ${job.machines.map(({ peer }) => peer).join('')}`
    })
    t.is(rows.join(', '), expected)
  })

test('machines without a current report are unknown, and an own job that waits for them is listed', (t) => {
  const machines = [
    machine('gone', { isOnline: false }),
    machine('slow', { notOffered: 'no-answer' }),
    machine('old', { warnings: ['outdated'], use: { busy: 1 } }),
    machine('shy'),
    machine('laptop', { notOffered: 'disabled' })
  ]
  const own = { job: 'j-1', name: 'train', needs: NO_REQUIREMENTS, isWaiting: true }
  const merged = mergeQueues(machines, [queue('gone', [X]), queue('slow', [Y])], [own], NOW)
  t.is(merged.machines.map(({ unknown }) => unknown).join(), 'offline,no-answer,outdated,not-shared')
  t.is(merged.jobs.length, 1)
  t.like(merged.jobs[0], { id: rowIdOf('j-1'), own: { name: 'train' }, state: 'waiting', startAt: undefined })
})

test('an invalid queue leaves the rest of a report usable', (t) => {
  const report = { ...machine('a'), queue: { jobs: [{ ...X, nodes: 0 }] } }
  t.like(SentReportSchema.parse(report), { name: 'a', queue: undefined })
})

test('only the worker that yields ends early', (t) => {
  const jobs = [runs('m', [0], 24), runs('n', [1], 24), waits('x', 1, 1, { yielded: [0, 1] })]
  const merged = mergeQueues([machine('a')], [queue('a', jobs)], [], NOW)
  t.deepEqual(
    merged.jobs.map(({ untilAt = 0 }) => (untilAt - NOW) / HOUR_MS),
    [0, 24, 1]
  )
})

const FREE_GPU_CASES: Record<string, [ReceivedQueue, boolean]> = {
  'an idle GPU': [queue('a', [runs('r', [0], 1)]), true],
  'busy GPUs': [queue('a', [runs('r', [0, 1], 1)]), false],
  'an idle GPU that is reserved': [queue('a', [runs('r', [0], 1), X], { backfillMs: HOUR_MS }), false],
  'a closed provider': [queue('a', [], { opensInMs: HOUR_MS }), false],
  'a provider that closes soon': [queue('a', [], { closesInMs: HOUR_MS }), false]
}

for (const [title, [report, isFree]] of Object.entries(FREE_GPU_CASES))
  test(`any job would ${isFree ? '' : 'not '}start on ${title}`, (t) => {
    const gpu = { model: 'rtx4090', memoryGb: 24, claimed: false }
    const { machines } = mergeQueues([machine('a', { units: [gpu, gpu] })], [report], [], NOW)
    t.is(machines[0]?.hasFreeGpu === true, isFree)
  })

test('a row says that it yields, and when an own waiting job gives up', (t) => {
  const jobs = [{ ...runs(rowIdOf('j-1'), [0], 1), isYielding: true }, waits(rowIdOf('j-2'), 2, 1)]
  const own = ['j-1', 'j-2'].map((job) => ({ job, name: '', needs: NO_REQUIREMENTS, isWaiting: true, givesUpAt: NOW }))
  t.like(mergeQueues([machine('a')], [queue('a', jobs)], own, NOW).jobs, [
    { isYielding: true, givesUpAt: undefined },
    { isYielding: undefined, givesUpAt: NOW }
  ])
})

test('a job whose plan is to be confirmed gets no estimate from a busy provider', (t) => {
  const jobs = [runs('r', [0, 1], 50), waits(rowIdOf('j-1'), 1, 1)]
  const own = {
    job: 'j-1',
    name: '',
    needs: NO_REQUIREMENTS,
    isWaiting: false,
    needsConfirmation: true,
    givesUpAt: NOW
  }
  t.like(mergeQueues([machine('a')], [queue('a', jobs)], [own], NOW).jobs[1], {
    own: { job: 'j-1' },
    needsConfirmation: true,
    startAt: undefined,
    givesUpAt: undefined
  })
})

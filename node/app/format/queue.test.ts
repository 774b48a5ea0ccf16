import test from 'ava'
import { HOUR_MS, parseDuration } from '../../core/text/duration.ts'
import { busyText, maxTimeFlag } from '../../core/text/waiting-for-busy.ts'
import type { JobView } from '../../jobs/job.ts'
import type { QueueJob } from '../../jobs/machine-schema.ts'
import { giveUpLines, giveUpWarnings } from './give-up.ts'
import { queuedText } from './job-rows.ts'
import { backfillHints, confirmationHints, shortUserText, stateText, userText, userTotals } from './queue.ts'

const JOB: QueueJob = { id: 'a', state: 'waiting', gpus: 1, nodes: 1, maxTimeMs: 1, isReserved: false, machines: [] }

test('the suggested time limit still fits a little later', (t) => {
  t.is(maxTimeFlag(5_000), '')
  for (const gapMs of [20_000, 119_999, 120_000, HOUR_MS, 50 * HOUR_MS]) {
    const limitMs = parseDuration(maxTimeFlag(gapMs).replace('--max-time ', ''))
    t.true(limitMs > gapMs / 3 && limitMs <= gapMs - 10_000, `${limitMs} for ${gapMs}`)
  }
})

test('the queue and the waiting line say which time limit would start now', (t) => {
  const machines = [1, 3].map((hours) => ({ peer: 'p', name: `ws-${hours}`, gpus: 2, backfillMs: hours * HOUR_MS }))
  t.regex(backfillHints({ at: 0, machines, jobs: [JOB] }).join(), /^idle GPUs on ws-3 .* 170m$/)
  const jobs = [{ ...JOB, own: { job: 'j-1', name: 'eval' }, backfillMs: HOUR_MS }]
  t.regex(backfillHints({ at: 0, machines, jobs }).join(), /eval would start now with --max-time 59m$/)
  const queue = { peer: 'p', resource: 'gpu', jobs: 2, backfillMs: HOUR_MS } as const
  t.regex(busyText({ busy: 1, calls: 1, queue }), /--max-time 59m would start now/)
})

test('a member cannot pass for the viewer', (t) => {
  t.not(userText({ ...JOB, user: 'you' }), 'you')
})

test('no time limit is advised beside a free GPU', (t) => {
  const machines = [
    { peer: 'p', name: 'reserved', gpus: 2, backfillMs: HOUR_MS },
    { peer: 'q', name: 'free', gpus: 1, hasFreeGpu: true as const }
  ]
  t.deepEqual(backfillHints({ at: 0, machines, jobs: [JOB] }), [])
})

const LATE = { ...JOB, own: { job: 'j-1', name: 'large' }, givesUpAt: HOUR_MS, startAt: 2.5 * HOUR_MS }
const linesOf = (...jobs: QueueJob[]): string[] => giveUpLines(giveUpWarnings({ at: 0, machines: [], jobs }))

test('a job that gives up before its start gets a command that covers the estimate', (t) => {
  t.deepEqual(linesOf(LATE), [
    'large gives up in 1 h, before its estimated start in 2 h 30 min',
    '  to keep its place: swarm job extend j-1 --wait 4h'
  ])
  t.is(linesOf(...Array.from({ length: 10 }, () => LATE)).at(-1), 'the same holds for 7 more jobs')
})

for (const [title, changes] of Object.entries<Partial<QueueJob>>({
  'waits long enough': { givesUpAt: 3 * HOUR_MS },
  'has no estimate': { startAt: undefined },
  'has no deadline': { givesUpAt: undefined },
  'starts now': { startAt: 0, givesUpAt: -1 },
  runs: { state: 'running' }
}))
  test(`a job that ${title} gets no warning`, (t) => {
    t.deepEqual(linesOf({ ...LATE, ...changes }), [])
  })

test('each name has a total, and all unnamed jobs share one', (t) => {
  const running = { ...JOB, state: 'running', gpus: 2 } as const
  const jobs = [JOB, JOB, { ...running, user: 'dan' }, { ...running, user: 'dan' }, { ...JOB, user: 'dan' }, LATE]
  const none = { jobs: 0, gpus: 0 }
  t.deepEqual(userTotals({ at: 0, machines: [], jobs }), [
    { user: 'dan', running: { jobs: 2, gpus: 4 }, waiting: { jobs: 1, gpus: 1 } },
    { user: 'anonymous', running: none, waiting: { jobs: 2, gpus: 2 } },
    { user: 'you', running: none, waiting: { jobs: 1, gpus: 1 } }
  ])
})

test('an owner sees a verified name instead of a chosen one', (t) => {
  const hosted = { job: 'j-1', requester: 'peer', user: 'member:ben', isVerified: true }
  t.is(userText({ ...JOB, user: 'anna', hosted }), 'member:ben')
  t.is(userText({ ...JOB, user: 'anna', hosted: { ...hosted, user: '"laptop"', isVerified: false } }), 'anna')
  t.not(userText({ ...JOB, hosted: { ...hosted, user: undefined, isVerified: false } }), 'anonymous')
})

test('a narrow column keeps the whole name, and its quotes', (t) => {
  const hosted = { job: 'j-1', requester: 'peer', user: '"dan" (unverified, …o7VAptHs)', isVerified: false }
  t.is(shortUserText({ ...JOB, hosted }), '"dan"')
  t.is(userText({ ...JOB, hosted }), hosted.user)
})

test('a job that waits for its user says how to confirm it', (t) => {
  const job = { ...JOB, own: LATE.own, needsConfirmation: true } as const
  t.is(stateText(job), 'to confirm')
  t.deepEqual(confirmationHints({ at: 0, machines: [], jobs: [LATE, job] }), [
    'to confirm the plan of large: swarm job wait j-1'
  ])
})

test("a job's place keeps the wording that scripts look for", (t) => {
  const textOf = (place?: number) => queuedText({ phase: 'waiting', waiting: { queue: { jobs: 4, place } } } as JobView)
  t.is(textOf(2), 'waiting, 2 of 4 in queue')
  t.is(textOf(), 'waiting, 4 in queue')
})

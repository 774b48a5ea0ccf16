import test from 'ava'
import { HOUR_MS, parseDuration } from '../../core/text/duration.ts'
import { busyText, maxTimeFlag } from '../../core/text/waiting-for-busy.ts'
import type { QueueJob } from '../../jobs/machine-schema.ts'
import { backfillHints, userText } from './queue.ts'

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

import { PassThrough } from 'node:stream'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'
import type { UsageUpdate } from '../../core/usage/view.ts'
import { stepTimesOf } from '../../core/usage/_step-times.ts'
import { UsageFollower } from './usage-follower.ts'

const JOB = 'j-1'
const members = ['alice', 'bob', 'eve'].map((peer) => ({ peer }))
const MINUTE = 60_000

const gpu = (utilisationPct: number): UsageUpdate => {
  const levels = { utilisationPct, memoryMib: 9000 }
  const meter = { unit: 'GPU-a', model: 'rtx4090', now: levels, mean: levels, peak: levels }
  return { meters: [{ ...meter, points: [{ agoMs: 0, ...levels }] }] }
}

/** Each minute, alice says that she is busy, and bob that he was at first. Eve's version does not know the question. */
async function follow(t: ExecutionContext, minutes: number) {
  const written: LogEvent[] = []
  const reports: unknown[] = []
  let now = 0
  let record = { job: JOB } as JobRecord
  const saved = Promise.withResolvers<JobRecord>()
  const pieces = { alice: new PassThrough({ objectMode: true }), bob: new PassThrough({ objectMode: true }) }
  let onEvent = (_: LogEvent): void => {}
  const state = { requester: { jobs: { [JOB]: { gangs: { 1: { members, startedAt: 0 } } } } } }
  const follower = new UsageFollower({
    clock: { monoMs: () => now, wallMs: () => now },
    stateOf: () => state as unknown as PeerState,
    report: (report) => void reports.push(report),
    events: {
      emit: (event) => void written.push(event as LogEvent),
      subscribe: (listener) => {
        onEvent = listener
        return () => {}
      }
    },
    files: {
      get: () => record,
      save: async (given) => {
        record = given
        saved.resolve(given)
      }
    },
    client: {
      async *followUsage(member) {
        if (member === 'eve') return
        yield* pieces[member as 'alice' | 'bob'] as AsyncIterable<UsageUpdate>
      }
    }
  })
  t.teardown(() => follower.stop())
  const tell = (event: string) => onEvent({ event, job: JOB, attempt: 1, t: 0, mono: 0, node: '' })
  tell('job:committed')
  for (let minute = 0; minute <= minutes; minute++) {
    now = minute * MINUTE
    pieces.alice.write({ ...gpu(97), stepTimes: stepTimesOf(500, 3400) })
    pieces.bob.write({ ...gpu(minute === 0 ? 50 : 0), stepTimes: { total: 'many' } })
    while (pieces.alice.readableLength + pieces.bob.readableLength > 0) await yieldToEventLoop()
    await yieldToEventLoop()
  }
  const end = async () => {
    for (const stream of Object.values(pieces)) stream.end()
    tell('job:ended')
    return await saved.promise
  }
  return { follower, written, reports, end }
}

test('GPUs that idle while others compute are told once, and shown as long as they do', async (t) => {
  const { follower, written } = await follow(t, 10)
  t.deepEqual(
    written.map(({ event }) => event),
    ['job:gpus-idle']
  )
  t.like(written[0], { job: JOB, attempt: 1, peers: ['bob'], idleMs: 3 * MINUTE })
  t.like(follower.idle(JOB, 1), { peers: ['bob'], idleMs: 10 * MINUTE })
  t.is(follower.idle(JOB, 2), undefined)
})

test('a short pause is no event', async (t) => {
  const { follower, written } = await follow(t, 2)
  t.deepEqual(written, [])
  t.is(follower.idle(JOB, 1), undefined)
})

test('what the members said last is kept with the job', async (t) => {
  const { follower, end } = await follow(t, 1)
  t.deepEqual(
    follower.latest(JOB, 1)?.map(({ peer, meters }) => [peer, meters[0]?.now.utilisationPct]),
    [
      ['alice', 97],
      ['bob', 0]
    ]
  )
  const { usage = [] } = await end()
  t.deepEqual(
    usage.map(({ peer, meters }) => [peer, meters[0]?.peak.utilisationPct, meters[0]?.series?.utilisationPct]),
    [
      ['alice', 97, [97, null, null, null, null, null, 97]],
      ['bob', 0, [50, null, null, null, null, null, 0]]
    ]
  )
})

test('valid step times reach the protocol, and are kept with the job', async (t) => {
  const { reports, end } = await follow(t, 0)
  t.deepEqual(reports, [{ type: 'stepsMeasured', job: JOB, attempt: 1, peer: 'alice', step: 10, computeMs: 500 }])
  t.deepEqual(
    (await end()).usage?.map(({ stepTimes }) => stepTimes),
    [stepTimesOf(500, 3400), undefined]
  )
})

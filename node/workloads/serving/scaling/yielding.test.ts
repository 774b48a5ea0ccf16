import test from 'ava'
import { HOUR_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import { replay, type ReplayOptions, type ServiceTrace, type TracedRequest } from './_replay.ts'

function at(...minutes: number[]): TracedRequest[] {
  return minutes.map((minute) => ({ at: minute * MINUTE_MS, durationMs: 2000 }))
}

const ONE_GPU: ReplayOptions = { fromAt: 0, toAt: HOUR_MS, gpus: 1, startMs: MINUTE_MS }

/** The first service holds the GPU. The second gets a request in minute 3, which waits this many minutes. */
const CASES: Array<{
  name: string
  holder: Partial<ServiceTrace>
  waiter?: Partial<ServiceTrace>
  options?: Partial<ReplayOptions>
  minutes: number
}> = [
  { name: 'an idle replica yields', holder: {}, minutes: 1 },
  { name: 'a warm replica yields', holder: { warm: 'always', requests: [] }, minutes: 1 },
  { name: 'a busy replica does not', holder: { requests: [{ at: 0, durationMs: HOUR_MS }] }, minutes: 9 },
  { name: 'nor one within its minimum', holder: { replicas: { min: 1, max: 2 } }, minutes: 9 },
  { name: 'nor one before its --idle', holder: { idleMs: 5 * MINUTE_MS }, minutes: 4 },
  { name: 'nor a warm one before its --idle', holder: { warm: 'always', idleMs: 5 * MINUTE_MS }, minutes: 4 },
  { name: 'nor one whose GPU is too small', holder: {}, waiter: { gpus: '80GB..' }, minutes: 9 },
  { name: "nor one whose GPU another user's job would get", holder: {}, options: { isBehindOthers: true }, minutes: 9 }
]

for (const { name, holder, waiter, options, minutes } of CASES)
  test(name, (t) => {
    const services = [
      { requests: at(0), ...holder },
      { requests: at(3), ...waiter }
    ]
    const [, result] = replay(services, { ...ONE_GPU, ...options })
    t.is(Math.round((result?.waitedMs ?? 0) / MINUTE_MS), minutes)
  })

test('warm services do not displace each other without requests', (t) => {
  const services = [
    { warm: 'always', requests: [] },
    { warm: 'always', requests: at(5) }
  ]
  t.like(replay(services, { ...ONE_GPU, toAt: 24 * HOUR_MS }), [{ starts: 2 }, { starts: 1, refused: 0 }])
})

test('a warm replica returns when the other service has stopped', (t) => {
  const services = [{ warm: 'always', requests: at(30) }, { requests: at(5) }]
  t.like(replay(services, ONE_GPU), [{ cold: 0 }, { refused: 0 }])
})

test('a warm replica that is first in the queue does not block a service with requests', (t) => {
  const services = [{ warm: 'always', requests: [] }, { warm: 'always', requests: [] }, { requests: at(5) }]
  t.true((replay(services, ONE_GPU)[2]?.waitedMs ?? Infinity) < 2 * MINUTE_MS)
})

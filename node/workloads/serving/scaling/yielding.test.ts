import test from 'ava'
import { parseGpuRequest } from '../../../../protocol/fit/gpu-grammar.ts'
import { HOUR_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import { job, setUp, until } from '../_set-up.ts'
import { GPU, replay, type ReplayOptions, type ServiceTrace, type TracedRequest } from './_replay.ts'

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
  { name: 'nor one with too few GPUs', holder: {}, waiter: { gpus: 'l4:2' }, minutes: 9 },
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

test('of several replicas, only the one at the provider where the other service is next stops', async (t) => {
  t.timeout(30_000)
  const { node, services, begin } = await setUp(t, () => (_req, res) => res.end('{}'))
  node.room = 2
  await begin({ replicas: 2 })
  await until(services, ({ replicas }) => replicas.filter(({ state }) => state === 'ready').length === 2)
  for (const view of node.jobs())
    view.members = view.members.map((member) => ({ ...member, peer: member.name, units: [GPU] }))
  await services.change('chat', { replicas: { min: 0, max: 2 } })
  node.nextAt = () => ['provider-1']
  await begin({
    name: 'embed',
    job: { ...job, needs: { ...job.needs, gpus: parseGpuRequest('1') } }
  })
  const { replicas } = await until(services, (view) => view.replicas.length === 1)
  t.like(replicas, [{ job: 'j-2', state: 'ready' }])
  t.is(node.submitted.length, 3)
  t.like(node.noted.at(-1), { event: 'service:scaled', service: 'chat', from: 2, to: 1, reason: 'yielded to embed' })
})

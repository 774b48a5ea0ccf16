import test from 'ava'
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { TestWorld } from '../_world.ts'
import { JobMetrics } from './job-metrics.ts'
import type { Programs } from './programs.ts'

/** Job metrics of one requester (node 0) and two providers, with a function that adds a log line. */
function setUp() {
  const cut = { is: false }
  const world = Object.assign(new TestWorld({ nodes: 3 }), { isCut: () => cut.is })
  const away = [-1, -1, -1]
  const worked = () => ({ usefulMs: 0, wastedMs: 0 })
  const programs = { settle: worked, workOf: worked } as unknown as Programs
  const look = { nodeOf: (id: string) => Number(id), awaySince: (node: number) => away[node] as number }
  const metrics = new JobMetrics(world, programs, look as never, () => {})
  const log = (event: string, node: number, more: Partial<LogLine> = {}): void =>
    metrics.add({ t: 0, mono: 0, node: String(node), event, job: 'j', attempt: 1, epoch: 5, ...more }, node)
  log('job:submitted', 0)
  log('lease:granted', 1, { units: ['gpu:0'] })
  return { metrics, world, cut, away, log }
}

test('a lapsed lease counts as false only if both sides are online and can reach each other', (t) => {
  const { world, cut, away, log } = setUp()
  const counted = (): number[] => ['lease_expiries', 'lease_expiries_false'].map((name) => world.metrics.counted(name))
  log('lease:lapsed', 1)
  t.deepEqual(counted(), [1, 1])
  cut.is = true
  log('lease:lapsed', 1)
  t.deepEqual(counted(), [2, 1])
  cut.is = false
  away[0] = 0
  log('lease:lapsed', 1)
  t.deepEqual(counted(), [3, 1])
})

test('a partition is detected by the first suspicion across it, and only once', (t) => {
  const { metrics, world, cut, log } = setUp()
  const suspect = (): void => log('member:lost', 1, { peer: '2', cause: 'provider-lost', reasonCode: 'silent' })
  world.run(10_000)
  cut.is = true
  metrics.onPartition(true)
  world.run(19_500)
  suspect()
  world.run(30_000)
  suspect()
  t.deepEqual(world.metrics.sampled('partition_detection_time'), [9_500])
  t.is(world.metrics.counted('suspicions'), 2)
  t.is(world.metrics.counted('suspicions_false'), 0)
  cut.is = false
  metrics.onPartition(false)
  suspect()
  t.is(world.metrics.counted('suspicions_false'), 1)
})

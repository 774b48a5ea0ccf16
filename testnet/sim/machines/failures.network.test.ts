import test from 'ava'
import { Purpose, Stream } from '../math/random.ts'
import { fleet, type Fleet } from './_fleet.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const MINUTE = 60_000
const LONG = { meanMs: 10 * MINUTE, shape: 'constant' } as const
/** One long job with a checkpoint every minute. */
const SAVED = {
  atMs: [1_000],
  durationMs: LONG,
  checkpointEveryMs: MINUTE,
  checkpointMs: 1_000,
  restoreMs: 5_000
}

/** The nodes that are the lead and another member of the first job. */
function gangOf({ lines }: Fleet): { driver: number; other: number } {
  const started: Record<string, unknown> = lines.find(({ event }) => event === 'job:started') ?? {}
  const driver = String(started['driver'])
  const other = (started['peers'] as string[]).find((peer) => peer !== driver)
  return { driver: Number(driver.slice(1)), other: Number(String(other).slice(1)) }
}

test('a crashed member is detected by its silence, and an elastic job goes on without it', (t) => {
  const run = fleet({
    seed,
    jobs: { ...SAVED, nodes: { least: 3, most: 3 }, minNodesPart: 0.5 }
  })
  const { world } = run
  world.run(5 * MINUTE)
  world.change(gangOf(run).other, 'crash')
  t.deepEqual(run.end(30 * MINUTE), [])
  const { metrics } = world
  const [detection] = metrics.sampled('detection_time')
  t.true(detection !== undefined && detection >= 9_000 && detection <= 13_000, `${detection} ms`)
  t.is(metrics.counted('suspicions_false'), 0)
  t.is(metrics.counted('jobs_completed'), 1)
  t.deepEqual(metrics.sampled('job_restarts'), [0])
  const wasted = metrics.counted('work_wasted_ms')
  t.true(wasted > 0 && wasted <= 3 * MINUTE, `${wasted} member ms lost, at most the work since the last checkpoint`)
  t.true(metrics.counted('checkpoints') >= 8)
})

test('a job that loses its lead restarts from its checkpoint', (t) => {
  const run = fleet({
    seed,
    jobs: { ...SAVED, nodes: { least: 2, most: 2 }, minNodesPart: 1 }
  })
  const { world } = run
  world.run(6 * MINUTE)
  world.change(gangOf(run).driver, 'crash')
  t.deepEqual(run.end(40 * MINUTE), [])
  t.is(world.metrics.counted('jobs_completed'), 1)
  t.deepEqual(world.metrics.sampled('job_restarts'), [1])
  t.is(world.metrics.counted('checkpoints_lost'), 0, 'the second holder still has it')
  const wasted = world.metrics.counted('work_wasted_ms')
  t.true(wasted > 0 && wasted <= 2 * MINUTE, `${wasted}`)
})

test('without checkpoints a restarted job does all its work again', (t) => {
  const jobs = { atMs: [1_000], nodes: { least: 2, most: 2 }, durationMs: LONG, minNodesPart: 1 }
  const run = fleet({ seed, jobs })
  run.world.run(6 * MINUTE)
  run.world.change(gangOf(run).driver, 'crash')
  t.deepEqual(run.end(40 * MINUTE), [])
  t.is(run.world.metrics.counted('jobs_completed'), 1)
  t.true(run.world.metrics.counted('work_wasted_ms') > 2 * 4.5 * MINUTE)
})

test('a crashed node keeps its disk: it comes back, ends its lease and offers itself again', (t) => {
  const run = fleet({
    seed,
    providers: 3,
    jobs: { atMs: [1_000, 8 * MINUTE], nodes: { least: 2, most: 3 }, durationMs: LONG }
  })
  const { world } = run
  world.run(3 * MINUTE)
  const { other } = gangOf(run)
  world.change(other, 'crash')
  world.run(3 * MINUTE + 2_000)
  world.change(other, 'up')
  t.deepEqual(run.end(40 * MINUTE), [])
  const own = run.lines.filter(({ node, at }) => node === `n${other}` && at >= 3 * MINUTE)
  t.true(own.some(({ event }) => event === 'node:restarted'))
  t.true(own.some((line) => line.event === 'lease:ended' && line['cause'] === 'restarted'))
  const epochs = run.lines
    .filter(({ event, node }) => event === 'hold:granted' && node === `n${other}`)
    .map(({ epoch }) => epoch ?? 0)
  t.deepEqual(
    epochs,
    epochs.toSorted((a, b) => a - b)
  )
})

test('a member that hangs briefly is kept, and one that hangs long is lost', (t) => {
  const lost = [5_000, 30_000, 90_000].map((hangMs) => {
    const jobs = { atMs: [1_000], nodes: { least: 3, most: 3 }, durationMs: LONG, minNodesPart: 0.5 }
    const run = fleet({ seed, jobs })
    run.world.run(2 * MINUTE)
    const { other } = gangOf(run)
    run.world.change(other, 'hang')
    run.world.run(2 * MINUTE + hangMs)
    run.world.change(other, 'resume')
    t.deepEqual(run.end(40 * MINUTE), [])
    t.is(run.world.metrics.counted('jobs_completed'), 1)
    return run.lines.filter(({ event }) => event === 'member:lost').length
  })
  t.deepEqual(lost, [0, 0, 1])
})

test('a node that leaves ends its leases at once and withdraws its advert', (t) => {
  const jobs = { atMs: [1_000], nodes: { least: 2, most: 2 }, durationMs: LONG, minNodesPart: 0.5 }
  const run = fleet({ seed, jobs })
  run.world.run(2 * MINUTE)
  const { other } = gangOf(run)
  run.world.change(other, 'leave')
  t.deepEqual(run.end(4 * MINUTE), [])
  const ended = run.lines.find(({ event, node }) => event === 'lease:ended' && node === `n${other}`)
  t.is(ended?.['cause'], 'withdrawn')
  t.true((ended?.at ?? 0) < 2 * MINUTE + 3_000)
  t.is(run.world.metrics.counted('suspicions'), 0)
})

test('a new node that replaces another does not inherit its state', (t) => {
  const run = fleet({ seed, jobs: { atMs: [1_000, 3 * MINUTE], nodes: { least: 1, most: 1 } } })
  const { world } = run
  world.run(2 * MINUTE)
  for (let node = 0; node < 20; node++) world.change(node, 'crash')
  for (let node = 0; node < 20; node++) {
    world.identity[node] = 1
    world.change(node, 'up')
  }
  t.deepEqual(run.end(6 * MINUTE), [])
  t.is(world.metrics.counted('jobs_completed'), 2)
  t.false(run.lines.some(({ event }) => event === 'node:restarted'))
  t.true(run.lines.some(({ node }) => /^n\d+\.1$/.test(node)))
})

test('two-hour jobs on pairs of machines that come and go all end well, with the restarts and goodput of theory', (t) => {
  const providers = 10
  const count = 8
  const endMs = 9 * 60 * MINUTE
  const run = fleet({
    seed,
    providers,
    jobs: {
      atMs: Array.from({ length: count }, (_, job) => 1_000 + job * 40 * MINUTE),
      nodes: { least: 2, most: 2 },
      durationMs: { meanMs: 120 * MINUTE, shape: 'constant' },
      minNodesPart: 1,
      checkpointEveryMs: 5 * MINUTE
    }
  })
  const stream = new Stream(seed, Purpose.churn, 1)
  const changeAt = Array.from({ length: providers }, () => 30 * MINUTE * stream.exponential())
  const isUp = changeAt.map(() => true)
  for (let now = 0; now < endMs; ) {
    const next = Math.min(...changeAt)
    const node = changeAt.indexOf(next)
    run.world.run(Math.ceil(next))
    now = next
    isUp[node] = isUp[node] !== true
    run.world.change(node, isUp[node] ? 'up' : 'crash')
    changeAt[node] = next + (isUp[node] ? 30 : 5) * MINUTE * stream.exponential()
  }
  t.deepEqual(run.end(endMs), [])
  const { metrics } = run.world
  t.is(metrics.counted('jobs_completed'), count)
  const restarts = metrics.sampled('job_restarts')
  const mean = restarts.reduce((sum, each) => sum + each, 0) / restarts.length
  t.true(mean > 6 && mean < 14, `${mean} restarts; 9.8 by theory`)
  const useful = count * 2 * 120 * MINUTE
  const goodput = useful / (useful + metrics.counted('work_wasted_ms'))
  t.true(goodput > 0.7 && goodput < 0.92, `${goodput}; 0.80 by theory`)
})

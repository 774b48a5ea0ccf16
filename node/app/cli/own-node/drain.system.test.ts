/** `swarm drain` and `swarm stop --when-idle` as child processes, with a node double. */
import test, { type ExecutionContext } from 'ava'
import { GPU, JOB, OTHER } from '../../http/_samples.ts'
import type { LeaseView } from '../../../jobs/node.ts'
import { makePlace, serveDouble, start, swarm } from '../_harness.ts'

const LEASE: LeaseView = {
  job: JOB,
  attempt: 1,
  epoch: 1,
  requester: OTHER,
  phase: 'started',
  units: [GPU],
  priceMicroPerGpuHour: 0,
  name: 'theirs'
}

async function setUp(t: ExecutionContext, leases: LeaseView[]) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const change = (provider: object) => Object.assign(node.state.status.provider, provider)
  change({ leases, draining: true })
  return { node, change, at: { cwd: place.workDir, env: place.env } }
}

test('drain names the jobs that it waits for, and ends with the last one', async (t) => {
  const { node, change, at } = await setUp(t, [LEASE])
  const child = start(['drain', '--deadline', '10m'], at)
  await child.printed(
    'stderr',
    new RegExp(`1 hosted job is running here:\n +${JOB} +theirs +\\(running\\) for ${OTHER}`)
  )
  t.deepEqual(node.calls, [['drain', { deadlineMs: 600_000 }]])
  change({ leases: [] })
  const { code, stderr } = await child.ended
  t.is(code, 0, stderr)
  t.regex(stderr, new RegExp(`${JOB} +theirs +has ended\n.*swarm provider resume`))
})

test('Ctrl+C ends the waiting and not the drain, and says how to end the jobs or to take new ones', async (t) => {
  const { at } = await setUp(t, [LEASE])
  const child = start(['stop', '--when-idle'], at)
  await child.printed('stderr', /stops when these have finished\. Ctrl\+C stops waiting/)
  child.kill('SIGINT')
  const { code, stderr } = await child.ended
  t.is(code, 130)
  t.regex(stderr, /even after this command exits\n.*swarm drain --deadline 0s\n.*swarm provider resume/)
})

test('a node with jobs of others is stopped by --when-idle or --force only, and the error says so', async (t) => {
  const { at } = await setUp(t, [LEASE])
  const { code, stderr } = await swarm(['stop'], at)
  t.is(code, 120)
  t.regex(stderr, new RegExp(`${JOB} \\(theirs\\)\n.*swarm stop --when-idle.*swarm stop --force`))
})

test('a drain ends with 124 if the node is told to offer again', async (t) => {
  const { change, at } = await setUp(t, [LEASE])
  const child = start(['drain', '--json'], at)
  await child.printed('stderr', /Ctrl\+C/)
  change({ draining: false })
  const { code, stdout } = await child.ended
  t.is(code, 124)
  t.like(JSON.parse(stdout), { error: { code: 'ERR_DRAIN_CANCELLED' } })
})

test('a deadline without a unit, and --force with --when-idle, are refused', async (t) => {
  const { node, at } = await setUp(t, [])
  t.is((await swarm(['drain', '--deadline', '10'], at)).code, 2)
  t.is((await swarm(['stop', '--force', '--when-idle'], at)).code, 2)
  t.deepEqual(node.calls, [])
})

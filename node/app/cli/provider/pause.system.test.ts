/** `swarm provider pause` and `resume` as child processes, with a node double. */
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

async function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  node.state.status.provider.leases = [LEASE]
  return { node, at: { cwd: place.workDir, env: place.env } }
}

test('a pause names the jobs that go on and how to end them, and resume takes new ones', async (t) => {
  const { node, at } = await setUp(t)
  const paused = await swarm(['provider', 'pause', '--for', '2h'], at)
  t.is(paused.code, 0, paused.stderr)
  t.regex(
    paused.stderr,
    new RegExp(`paused\\n.*\\n +${JOB} +theirs.*\\nthey keep running; .*swarm provider pause --now`)
  )
  const resumed = await swarm(['provider', 'resume'], at)
  t.regex(resumed.stderr, /is accepting jobs again/)
  t.is((await swarm(['provider', 'pause', '--for', '2'], at)).code, 2)
  t.deepEqual(node.calls, [['pauseProvider', { forMs: 7_200_000, now: false }], ['resumeProvider']])
})

test('with --now the command waits until these jobs have ended, also if the pause is over before', async (t) => {
  const { node, at } = await setUp(t)
  const { provider } = node.state.status
  const slow = { ...LEASE, job: 'j-00112233445566bb', name: 'slow' }
  const later = { ...LEASE, job: 'j-00112233445566cc', name: 'later' }
  provider.leases = [LEASE, slow]
  const child = start(['provider', 'pause', '--for', '1m', '--now'], at)
  await child.printed('stderr', /the jobs are being stopped/)
  node.state.status.provider = { ...provider, leases: [slow, later] }
  await child.printed('stderr', /theirs +has ended/)
  node.state.status.provider = { ...provider, leases: [later] }
  const { code, stderr } = await child.ended
  t.is(code, 0, stderr)
  t.regex(stderr, /slow +has ended\n2 jobs stopped/)
})

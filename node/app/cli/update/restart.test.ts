import test, { type ExecutionContext } from 'ava'
import { INSTALLED_IN } from '../../../core/installation.ts'
import { plainSink } from '../../terminal/output.ts'
import { makePlace, serveDouble } from '../_harness.ts'
import { deadlineOf } from '../own-node/drain.ts'
import { type RestartFlags, restartNode } from './restart.ts'
import { jobOf } from '../../http/_samples.ts'

test('--drain gives the node its --deadline, and waits for the restart', async (t) => {
  const { dataDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir, async (): Promise<void> => {
    node.state.status.startedAt += 1
  })
  node.state.status.pid = process.pid
  node.state.status.installed = { folder: INSTALLED_IN, running: '1.0.0', newer: '1.1.0' }
  const sink = plainSink(() => {})
  const output = { json: false, out: sink, err: sink }
  const flags = { drain: true, deadline: '2m' } as const
  const ended = await restartNode({ flags, env, args: [], output, command: undefined as never }, deadlineOf(flags))
  t.deepEqual(ended, { exitCode: 0, node: { running: true, restarted: true } })
  t.deepEqual(
    node.calls.find(([name]) => name === 'drain'),
    ['drain', { deadlineMs: 120_000 }]
  )
})

/** A node of this version with a running, a paid, a queued and an unreachable job. */
async function withOwnJobs(t: ExecutionContext, version: string) {
  const { dataDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir, async (): Promise<void> => {
    node.state.status.startedAt += 1
  })
  const changes = {
    running: {},
    paid: {},
    queued: { phase: 'waiting' },
    unreachable: { unreachableSinceAt: 1 }
  } as const
  const jobs = Object.entries(changes).map(([name, change], index) =>
    jobOf({ job: `j-000000000000000${index}`, name, phase: 'running', ...change })
  )
  for (const job of jobs) node.state.jobs.set(job.job, job)
  const ids = jobs.map(({ job }) => job)
  const installed = { folder: INSTALLED_IN, running: version, newer: '99.0.0' }
  Object.assign(node.state.status, { version, pid: process.pid, installed })
  Object.assign(node.state.status, { activeJobs: ids, paidJobs: [ids[1]], waitingJobs: [ids[2]] })
  const restart = async (flags: RestartFlags, onText: (text: string) => void) => {
    const sink = plainSink((text) => onText(String(text)))
    const output = { json: false, out: sink, err: sink }
    return await restartNode({ flags, env, args: [], output, command: undefined as never }, undefined)
  }
  return { node, jobs, restart }
}

for (const [version, named] of [
  ['0.1.0', ['paid', 'running']],
  ['98.0.0', ['paid']]
] as const) {
  test(`an update from ${version} names the jobs that it would cut off: ${named.join(', ')}`, async (t) => {
    const { restart } = await withOwnJobs(t, version)
    let text = ''
    const ended = await restart({}, (part) => void (text += part))
    t.deepEqual(ended.node, { running: true, restarted: false })
    t.deepEqual(
      Array.from(text.matchAll(/^ {2}j-\w+ {2}(\w+)/gm), ([, name]) => name),
      [...named]
    )
  })
}

test('--drain restarts only after those jobs have ended', async (t) => {
  const { node, jobs, restart } = await withOwnJobs(t, '0.1.0')
  const isWaiting = Promise.withResolvers<void>()
  const ended = restart({ drain: true }, (text) => void (text.includes('when they have ended') && isWaiting.resolve()))
  await isWaiting.promise
  t.false(node.calls.some(([name]) => name === 'drain'))
  for (const job of jobs.slice(0, 2)) node.state.jobs.set(job.job, { ...job, phase: 'ended' })
  t.deepEqual((await ended).node, { running: true, restarted: true })
})

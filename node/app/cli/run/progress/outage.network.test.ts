import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { outcomeOf } from '../../../../../protocol/messages/make.ts'
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import { within } from '../../../../core/waiting.ts'
import { jobOf } from '../../../client/job.ts'
import { JOB } from '../../../http/_samples.ts'
import { apiClient } from '../../../http/client.ts'
import { socketPath } from '../../../http/socket.ts'
import { makePlace, serveDouble, swarm } from '../../_harness.ts'
import { MEMBERS } from '../../_play.ts'

const MAY_CONTINUE = new RegExp(`${JOB} has been unreachable for \\d+ min; .* may continue`)

async function unreachableJob(t: ExecutionContext) {
  const { dataDir, workDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  mock.timers.enable({ apis: ['setInterval'] })
  t.teardown(() => mock.reset())
  node.change({ phase: 'running', members: MEMBERS, startedAt: 1, unreachableSinceAt: Date.now() - 12 * 60_000 })
  node.appendLog('epoch 1\n')
  void node.wait(JOB).then(() => {
    node.change({ unreachableSinceAt: undefined })
    node.appendLog('', true)
    node.push({ event: 'job:ended' })
  })
  return {
    node,
    workDir,
    socket: socketPath(dataDir),
    cli: (...args: string[]) => fastForward(swarm(args, { cwd: workDir, env })),
    isCanceled: () => node.calls.some(([name]) => name === 'stop')
  }
}

/** Lets the node's minutes pass until the work is done. */
async function fastForward<T>(work: Promise<T>): Promise<T> {
  while ((await within(20, Promise.allSettled([work]))) === undefined) mock.timers.tick(60_000)
  return await work
}

test.serial('run without a terminal cancels its job, and exits as for a lost provider', async (t) => {
  const { cli, isCanceled } = await unreachableJob(t)
  const { code, stdout, stderr } = await cli('run', '--yes', '--json', '--', 'python', 'train.py')
  t.is(code, 123, stderr)
  t.like(JSON.parse(stdout), { job: JOB, exitCode: 123, exit: 'lost' })
  t.regex(stderr, /unreachable for \d+ min/)
  t.true(isCanceled())
})

test.serial('run leaves a job alone that is back by the time it reads the error', async (t) => {
  const { node, cli, isCanceled } = await unreachableJob(t)
  const wait = node.wait.bind(node)
  let isBack = false
  node.wait = async (...args) => {
    if (isBack) node.change({ phase: 'ended', outcome: outcomeOf(EndCause.succeeded, '') })
    return await wait(...args).catch((error: unknown) => {
      isBack = true
      node.change({ unreachableSinceAt: undefined })
      throw error
    })
  }
  const { stderr } = await cli('run', '--yes', '--', 'python', 'train.py')
  t.false(isCanceled())
  t.regex(stderr, /succeeded/)
})

test.serial('a pipeline without a terminal is stopped, and exits as for a failed step', async (t) => {
  const { cli, isCanceled, workDir } = await unreachableJob(t)
  writeFileSync(join(workDir, 'steps.yaml'), 'steps:\n  train:\n    command: python train.py\n')
  const { code, stderr } = await cli('run', '--yes', 'steps.yaml')
  t.is(code, 1, stderr)
  t.regex(stderr, /unreachable for \d+ min/)
  t.true(isCanceled())
})

test.serial('commands that only follow a job fail, and leave it running', async (t) => {
  const { cli, isCanceled } = await unreachableJob(t)
  for (const { code, stderr } of [await cli('job', 'wait', JOB), await cli('job', 'logs', '--follow', JOB)]) {
    t.is(code, 123, stderr)
    t.regex(stderr, MAY_CONTINUE)
  }
  t.false(isCanceled())
})

test.serial('a client gets the log so far, and then the error', async (t) => {
  const { socket, isCanceled } = await unreachableJob(t)
  const job = jobOf(apiClient(socket), JOB, () => {})
  await t.throwsAsync(fastForward(job.wait()), { code: 'ERR_JOB_UNREACHABLE', message: MAY_CONTINUE })
  const lines = job.logs()[Symbol.asyncIterator]()
  t.is((await lines.next()).value, 'epoch 1')
  await t.throwsAsync(fastForward(lines.next()), { message: MAY_CONTINUE })
  t.false(isCanceled())
})

test.serial('ps shows the outage, and cancel returns without an answer from the provider', async (t) => {
  const { node, cli } = await unreachableJob(t)
  t.regex((await cli('ps')).stdout, /unreachable for \d+ min/)
  node.stop = async () => node.change({ phase: 'finishing', unreachableSinceAt: undefined })
  const { code, stderr } = await cli('cancel', JOB)
  t.is(code, 0)
  t.regex(stderr, /is canceled; its provider is unreachable, so the program may run on/)
})

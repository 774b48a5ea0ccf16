import { spawnSync } from 'node:child_process'
import test, { type ExecutionContext } from 'ava'
import { SELF } from '../../http/_samples.ts'
import { type Output, plainSink } from '../../terminal/output.ts'
import { makePlace, serveDouble } from '../_harness.ts'
import { confirmEndOfPaidJobs } from './paid-jobs.ts'
import { type StopFlags, stopNode } from './stop.ts'

function recordedOutput(lines: string[] = []): Output {
  const sink = plainSink((text) => void lines.push(String(text)))
  return { json: false, out: sink, err: sink }
}

async function setUp(t: ExecutionContext) {
  const { dataDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  // A process that has ended, so that the command does not wait for it.
  node.state.status.pid = spawnSync('true').pid
  node.events = async function* () {}
  const stop = async (flags: StopFlags): Promise<string> => {
    const lines: string[] = []
    t.is(await stopNode({ flags, env, args: [], output: recordedOutput(lines), command: undefined as never }), 0)
    return lines.join('')
  }
  return { status: node.state.status, stop }
}

test('a script is warned about paid jobs, and only the others are said to keep running', async (t) => {
  const { status, stop } = await setUp(t)
  status.activeJobs = ['j-paid', 'j-free']
  status.paidJobs = ['j-paid']
  t.regex(await stop({}), /^warning: paid jobs end .*: j-paid\nstopped the node.*\n.* on their providers: j-free;/)
})

test('a terminal must agree to the end of paid jobs, except with --force', async (t) => {
  const confirm = async (jobs: string[], isForced: boolean, reply: boolean | undefined): Promise<void> =>
    await confirmEndOfPaidJobs(recordedOutput(), jobs, isForced, async () => reply)
  for (const reply of [false, undefined])
    await t.throwsAsync(confirm(['j'], false, reply), { code: 'ERR_STOP_DECLINED' })
  await t.notThrowsAsync(confirm(['j'], false, true))
  await t.notThrowsAsync(confirm(['j'], true, false))
  await t.notThrowsAsync(confirm([], false, false))
})

test('--force does not say that a job which ran on this node keeps running', async (t) => {
  const { status, stop } = await setUp(t)
  status.activeJobs = ['j-here', 'j-remote']
  status.provider.leases = [
    {
      job: 'j-here',
      requester: SELF,
      name: '',
      attempt: 1,
      epoch: 1,
      priceMicroPerGpuHour: 0,
      phase: 'started',
      units: []
    }
  ]
  t.regex(await stop({ force: true }), /grace period.* on their providers: j-remote;/s)
})

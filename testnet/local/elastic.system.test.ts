/**
 * Jobs that survive the loss of a provider (`--min-nodes`). If a member is lost, the program goes on. If the lead is
 * lost, the program starts again on the other providers.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { EndCause } from '../../protocol/messages/messages.ts'
import { COUNTING_NODES } from './_programs.ts'
import { programOf, signalProgram } from './_processes.ts'
import { TIMEOUT_MS, type Running } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 41 })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a member is killed, and the program goes on without it and succeeds`, async (t) => {
  const { requester, testnet } = stage
  // The third provider would replace the lost one.
  const audience = stage.providers.slice(0, 2).map((provider) => stage.peerOf(provider))
  const { run, job } = await started(2, '--only', audience.join())
  const { lead, others, program, view } = await stage.waitForProgram(requester, job)
  t.deepEqual(view.members.map(({ roles }) => roles.join()).sort(), ['', 'head,driver'])
  await run.waitFor('stdout', /round \d+ on 2 nodes/)
  const [lost = lead] = others
  await testnet.kill(lost)
  const told = await stage.waitForJobEvent(requester, job, 'job:member-lost')
  t.like(told, { peer: stage.peerOf(lost), left: 1, nodes: 2 })
  t.like((await stage.view(requester, job)).members.find(({ name }) => name === lost.name)?.lost, {
    cause: 'provider-lost' satisfies EndCause
  })
  await run.waitFor('stdout', /round \d+ on 1 nodes/)
  t.regex(
    (await stage.swarm(requester, 'job', 'show', job)).stdout,
    new RegExp(`${lost.name}.*lost .*silent for 1\\d s`)
  )
  signalProgram(program)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  t.regex(stdout, /released/)
  t.regex(stderr, new RegExp(`lost ${lost.name} \\(1 of 2; silent for 1\\d s\\), continuing with 1`))
  t.is((await stage.view(requester, job)).attempt, view.attempt)
  await checkRecovery(t, lost)
})

it(`${NEEDS} the lead is killed, and the program succeeds in a second attempt on the other providers`, async (t) => {
  const { requester, testnet } = stage
  const { run, job } = await started(2)
  const { lead, others } = await stage.waitForProgram(requester, job)
  await run.waitFor('stdout', /round \d+ on 2 nodes/)
  await testnet.kill(lead)
  const again = await stage.event(
    requester,
    ({ event, job: id, attempt = 0 }) => id === job && event === 'job:started' && attempt > 1,
    `a second start of ${job}`
  )
  const view = await stage.view(requester, job)
  // The remaining member has the storage and should be the new head. On a busy machine an attempt may fail there, and
  // then another provider is preferred.
  const holder = stage.peerOf(others[0] ?? lead)
  if (again.attempt === 2 && view.members.some(({ peer }) => peer === holder)) t.is(again['head'], holder)
  const newLead = stage.byPeer(view.members.find(({ roles }) => roles.includes('driver'))?.peer)
  await run.waitFor('stdout', /round 1 on \d nodes[\s\S]*round 1 on \d nodes/)
  signalProgram(
    await until(
      'the program of the second attempt',
      () => programOf(stage.peerOf(newLead), job, view.attempt),
      TIMEOUT_MS
    )
  )
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  t.is(stdout.match(/ready/g)?.length, 2, 'the log has both attempts')
  t.is(readFileSync(join(view.output, 'log.txt'), 'utf8').match(/ready/g)?.length, 2)
  t.regex(stderr, new RegExp(`attempt 1 failed: lost ${lead.name}: .*; restarting on the remaining providers`))
  t.regex((await stage.swarm(requester, 'job', 'show', job)).stdout, /restarted: attempt 1 lost /)
  await checkRecovery(t, lead)
})

it(`${NEEDS} --min-nodes of 0 or above --nodes is refused`, async (t) => {
  for (const least of ['0', '3']) {
    const { code, stderr } = await stage.swarm(
      stage.requester,
      'run',
      '--nodes',
      '2',
      '--min-nodes',
      least,
      '--',
      'python',
      'main.py'
    )
    t.is(code, 2)
    t.regex(stderr, /--min-nodes/)
  }
})

/** Starts `swarm run --nodes N --min-nodes 1`, and resolves when it has a job id. */
async function started(nodes: number, ...flags: string[]): Promise<{ run: Running; job: string }> {
  const run = stage.start(stage.requester, [
    'run',
    '--nodes',
    String(nodes),
    ...flags,
    '--min-nodes',
    '1',
    '--cpus',
    '1',
    '--memory',
    '800MB',
    '--working-dir',
    stage.folder(COUNTING_NODES),
    '--output',
    stage.output(),
    '--',
    'python',
    'main.py'
  ])
  const job = await run.job()
  return { run, job }
}

/** Starts the killed provider again, and checks that no job left anything and that no invariant is broken. */
async function checkRecovery(t: Parameters<Stage['expectNothingLeft']>[0], killed: NodePlan): Promise<void> {
  await stage.testnet.start(killed)
  await stage.waitForProviders()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
}

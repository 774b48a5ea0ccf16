/**
 * Kills everything that can fail: providers before and after a job's start, a requester, and every kind of process that
 * a node starts. Meanwhile a job on two other providers goes on undisturbed, although its requester's node was killed
 * at the beginning.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import test from 'ava'
import { runIn } from '../../node/machine/privileged/host/command.ts'
import { type ProcessId, isAlive, signalProcess } from '../../node/machine/privileged/host/process-table.ts'
import { responseJson } from '../../node/app/http/client.ts'
import type { EndCause } from '../../protocol/messages/messages.ts'
import { WAITING, WAITING_BESIDE_RAY } from './_programs.ts'
import { waitForExit, processesOf, signalProgram } from './_processes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'

let stage: Stage
/** The job that runs during all tests. Its requester's node is down. */
let bystander: { job: string; lead: NodePlan; others: NodePlan[]; program: ProcessId }

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({
    providers: 5,
    requesters: 2,
    seed: 12,
    // Providers would relay for the job that goes on all the time, and what they relay with would count as left over.
    // Streams would join the providers that `withoutTunnels` keeps apart.
    env: () => ({ SWARM_RELAY_MBPS: '0', SWARM_MESH: 'wireguard' })
  })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp([stage.requester])
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a job goes on after its requester's node was killed`, async (t) => {
  const vanishing = stage.requesters[1] ?? stage.requester
  const job = await stage.submit(vanishing, WAITING, { nodes: 2 })
  const { lead, others, program } = await stage.waitForProgram(vanishing, job)
  await stage.testnet.kill(vanishing)
  bystander = { job, lead, others, program }
  t.true(isAlive(program))
})

/** How a planned provider is lost before it has granted its units, and how that is undone. */
const LOST_BEFORE_GRANT: Record<string, [(node: NodePlan) => Promise<unknown>, (node: NodePlan) => Promise<unknown>]> =
  {
    vanishes: [async (node) => await stage.testnet.kill(node), async (node) => await stage.testnet.start(node)],
    refuses: [async (node) => await allow(node, [stage.peerOf(node)]), async (node) => await allow(node, ['*'])]
  }

for (const [how, [lose, restore]] of Object.entries(LOST_BEFORE_GRANT)) {
  it(`${NEEDS} a provider that ${how} before its grant is replaced by a spare in the same attempt`, async (t) => {
    const { requester, testnet } = stage
    const { job, plan, attempt } = await planWithSpare(requester)
    const lost = stage.byPeer(plan.find(({ role }) => role === 'member')?.peer)
    await lose(lost)
    await responseJson(testnet.client(requester).jobs[':job'].confirm.$post({ param: { job }, json: { accept: true } }))
    const { program, view } = await stage.waitForProgram(requester, job)
    t.is(view.attempt, attempt)
    t.is(view.members[0]?.peer, plan.find(({ role }) => role === 'spare')?.peer)
    signalProgram(program)
    t.is((await stage.waitForEnd(requester, job)).outcome?.cause, 'succeeded')
    await restore(lost)
    await settled(t)
  })
}

it(`${NEEDS} a member that is killed while the gang forms is replaced in a new attempt`, async (t) => {
  const { requester, testnet } = stage
  const { job, killed } = await withoutTunnels(async () => {
    const job = await stage.submit(requester, WAITING, { nodes: 2, waitMs: 120_000 })
    await stage.waitForJobEvent(requester, job, 'job:leased')
    const first = await stage.view(requester, job)
    const killed = stage.byPeer(first.members.find(({ roles }) => !roles.includes('driver'))?.peer)
    await testnet.kill(killed)
    return { job, killed }
  })
  const failed = await stage.waitForJobEvent(requester, job, 'job:attempt-failed')
  t.log(`attempt ${failed.attempt} failed: ${JSON.stringify(failed['failure'] ?? failed['cause'])}`)
  const { program, view } = await stage.waitForProgram(requester, job)
  t.true(view.attempt > 1)
  t.false(view.members.some(({ peer }) => peer === stage.peerOf(killed)))
  signalProgram(program)
  t.is((await stage.waitForEnd(requester, job)).outcome?.cause, 'succeeded')
  await testnet.start(killed)
  await settled(t)
})

it(`${NEEDS} a job whose provider is killed ends with 123 and the provider's name, and the restarted provider removes what was left`, async (t) => {
  const { requester, testnet } = stage
  const run = stage.start(requester, stage.program(WAITING, ['--nodes', '2'], { ray: true }))
  await run.waitFor('stdout', /ready/)
  const job = await run.job()
  const {
    lead,
    others: [lost = lead]
  } = await stage.waitForProgram(requester, job)
  await testnet.kill(lost)
  const { code, stderr } = await run.ended
  t.is(code, 123, stderr)
  t.true(stderr.includes(`lost the provider ${lost.name}`), stderr)
  const view = await stage.view(requester, job)
  t.is(view.outcome?.cause, 'provider-lost')
  t.is(
    readFileSync(join(view.output, lead.name, 'made.txt'), 'utf8'),
    'made before the end',
    'the output of the other provider comes back'
  )
  t.regex(stderr, new RegExp(`incomplete result: ${lost.name}: .* are lost`))
  t.is((await stage.swarm(requester, 'job', 'result', job)).code, 125)
  await testnet.start(lost)
  await settled(t)
})

it(`${NEEDS} a job whose lead is killed ends with 123 and the lead's name`, async (t) => {
  const { requester, testnet } = stage
  // The other member's Ray loses its head, which must not be reported as the cause.
  const run = stage.start(requester, stage.program(WAITING, ['--nodes', '2'], { ray: true }))
  await run.waitFor('stdout', /ready/)
  const job = await run.job()
  const { lead } = await stage.waitForProgram(requester, job)
  await testnet.kill(lead)
  const { code, stderr } = await run.ended
  t.is(code, 123, stderr)
  t.true(stderr.includes(`lost the provider that ran the program, ${lead.name}`), stderr)
  t.is((await stage.view(requester, job)).outcome?.cause, 'driver-lost')
  await testnet.start(lead)
  await settled(t)
  const result = await stage.swarm(requester, 'job', 'result', job)
  t.is(result.code, 125)
  t.true(result.stderr.includes(`incomplete result: ${lead.name}:`), result.stderr)
})

/**
 * The processes that are killed, and how the job ends then. A job on one provider does not need wireguard-go and goes
 * on without it.
 */
const KINDS: Array<{
  kind: string
  of: (node: NodePlan, program: ProcessId) => ProcessId | undefined
  cause: EndCause
  exitCode: number
}> = [
  { kind: 'the program', of: (_, program) => program, cause: 'failed', exitCode: 137 },
  {
    kind: 'the Ray head’s gcs_server',
    of: (node) => byName(node, 'gcs_server'),
    cause: 'runtime-failed',
    exitCode: 123
  },
  { kind: 'the raylet', of: (node) => byName(node, 'raylet'), cause: 'runtime-failed', exitCode: 123 },
  { kind: 'bubblewrap', of: (node) => byName(node, 'bwrap'), cause: 'runtime-failed', exitCode: 123 },
  { kind: 'wireguard-go', of: daemonOf, cause: 'succeeded', exitCode: 0 }
]

for (const { kind, of, cause, exitCode } of KINDS) {
  it(`${NEEDS} ${kind} is killed: ${cause}, and nothing is left`, async (t) => {
    const { requester } = stage
    const job = await stage.submit(requester, WAITING_BESIDE_RAY, { ray: true })
    const { lead, program } = await stage.waitForProgram(requester, job)
    // The program starts while Ray still does.
    await stage.event(lead, (event) => event.job === job && event['step'] === 'ray', 'Ray is up')
    const victim = of(lead, program)
    if (victim === undefined) return t.log('this host has no such process, since its kernel has WireGuard')
    signalProcess(victim, 'SIGKILL')
    await waitForExit(victim)
    if (cause === 'succeeded') signalProgram(program)
    const view = await stage.waitForEnd(requester, job)
    t.is(view.outcome?.cause, cause, view.outcome?.detail)
    t.is((await stage.swarm(requester, 'job', 'wait', job)).code, exitCode)
    await settled(t)
  })
}

it(`${NEEDS} the killed requester's job was renewed by its providers, and its result arrives when the requester runs again`, async (t) => {
  const { testnet } = stage
  const vanished = stage.requesters[1] ?? stage.requester
  const {
    job,
    lead,
    others: [other = lead],
    program
  } = bystander
  const renewed = await stage.event(
    other,
    (event) => event.event === 'lease:renewed' && event.job === job && event.peer === stage.peerOf(lead),
    'a renewal by the lead'
  )
  t.true(Number(renewed['unitMs']) > 0)
  signalProgram(program)
  await stage.waitForJobEvent(lead, job, 'program:exited')
  await stage.event(
    other,
    (event) => event.event === 'lease:ended' && event.job === job,
    `the end of the lease of ${job}`
  )
  await testnet.start(vanished)
  const view = await stage.waitForEnd(vanished, job)
  t.is(view.outcome?.cause, 'succeeded', view.outcome?.detail)
  t.deepEqual(readdirSync(view.output).sort(), [lead.name, other.name, 'log.txt'].sort())
  t.is(readFileSync(join(view.output, 'log.txt'), 'utf8'), 'ready\nreleased\n')
  await stage.waitForReceipts(vanished, job, 2)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

/** Checks that nothing is left of other jobs, and that the bystander still runs. */
async function settled(t: Parameters<typeof stage.expectNothingLeft>[0]): Promise<void> {
  await stage.waitForProviders([stage.requester])
  await stage.expectNothingLeft(t, [bystander.lead, ...bystander.others, ...stage.requesters.slice(1)])
  t.true(isAlive(bystander.program), 'the other job on this machine still runs')
  await stage.checkHistory(t, false)
}

/**
 * Submits jobs that wait for confirmation, until one has a spare provider in its plan. Bids close soon after there are
 * enough, so the first plan may have none.
 */
async function planWithSpare(
  requester: NodePlan
): Promise<{ job: string; plan: Array<{ peer: string; role: string }>; attempt: number }> {
  for (;;) {
    const job = await stage.submit(requester, WAITING, { confirm: true })
    const planned = await stage.waitForJobEvent(requester, job, 'job:planned')
    const plan = planned['plan'] as Array<{ peer: string; role: string }>
    if (plan.some(({ role }) => role === 'spare')) return { job, plan, attempt: planned.attempt ?? 0 }
    await stage.swarm(requester, 'job', 'stop', job)
  }
}

/**
 * Does something while no two free providers can be joined, so that no gang of them gets ready meanwhile. Tunnels need UDP,
 * and all but one of these providers send none.
 */
async function withoutTunnels<T>(work: () => Promise<T>): Promise<T> {
  const free = stage.providers.filter((node) => node !== bystander.lead && !bystander.others.includes(node))
  const places = free.slice(1).map(({ namespace }) => `/run/netns/${namespace}`)
  const chain = 'chain out { type filter hook output priority 0; meta l4proto udp drop; }'
  for (const place of places) await runIn(place, ['nft', '-f', '-'], `table inet silent {\n${chain}\n}\n`)
  try {
    return await work()
  } finally {
    for (const place of places) await runIn(place, ['nft', 'delete', 'table', 'inet', 'silent'])
  }
}

async function allow(node: NodePlan, peers: string[]): Promise<void> {
  await responseJson(stage.testnet.client(node).provider.$patch({ json: { allow: peers } }))
}

function byName(node: NodePlan, name: string): ProcessId | undefined {
  return processesOf(stage.peerOf(node), ([file = '']) => basename(file) === name)[0]
}

/** The wireguard-go process of the node's only job, from the job's record; undefined if the kernel has WireGuard. */
function daemonOf(node: NodePlan): ProcessId | undefined {
  const folder = join(node.dataDir, 'host', 'records')
  const [record = ''] = readdirSync(folder).filter((name) => !name.startsWith('w'))
  return (JSON.parse(readFileSync(join(folder, record), 'utf8')) as { daemon?: ProcessId }).daemon
}

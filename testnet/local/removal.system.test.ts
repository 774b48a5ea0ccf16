/** An admin removes a user from a managed network whose members are behind NAT, and meet at one public relay. */
import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { LogEvent } from '../../node/core/events/events.ts'
import { saveNetworkSecret } from '../../node/core/networks/networks.ts'
import { newRecoveryKey, readRecoveryKey } from '../../node/jobs/members/recovery-key.ts'
import { idOfRecoveryKey, networkKeysOf } from '../../node/network/members/keys.ts'
import { saveMemberList } from '../../node/network/members/store.ts'
import { createVerify, loadOrCreateIdentity } from '../../node/network/p2p/identity.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { draftAdmit, draftCharter } from '../../protocol/network/members/drafts.ts'
import { MemberList } from '../../protocol/network/members/list.ts'
import { signRecord } from '../../protocol/network/members/records.ts'
import { waitForExit } from './_processes.ts'
import { WAITING } from './_programs.ts'
import { TIMEOUT_MS, withTimeout } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { command } from './command.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace, until } from './process.ts'

/** The person of each node: five providers, two requesters and the relay. */
const PEOPLE = ['ben', 'carl', 'dora', 'eve', 'eve', 'anna', 'eve', 'hub']
/** Limits an uplink to 250 kB/s, at which the dataset takes minutes. */
const SLOW_UPLINK = ['tbf', 'rate', '2mbit', 'burst', '64kb', 'latency', '200ms']
const DATASET_MIB = 64
/** 10 s for the removal to spread and 30 s of grace, with time for a busy machine. The job asks for ten minutes. */
const KILLED_WITHIN_MS = 90_000

const IGNORING_SIGTERM = `
import signal, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print('ready', flush=True)
time.sleep(3600)
`
const READING = `
import swarm.data
swarm.data.wait_all('corpus')
`
const ENGINE = `
import os
from http.server import BaseHTTPRequestHandler, HTTPServer

class Engine(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"data": [{"id": "tiny-llm"}]}')

HTTPServer(('127.0.0.1', int(os.environ['PORT'])), Engine).serve_forever()
`
const serviceOn = (providers: string): string => `
name: chat
job:
  command: python main.py
  memory: 400MB
  ray: none
  only: ${providers}
  timeouts: {bids: 50s, start: 110s}
port: 8080
`

/** Makes all nodes members of a managed network, with anna as its admin. */
function admitAll(nodes: readonly NodePlan[]): void {
  const recoveryKey = readRecoveryKey(newRecoveryKey())
  const id = idOfRecoveryKey(recoveryKey)
  const list = new MemberList(networkKeysOf(id, createVerify()))
  const identityOf = ({ dataDir }: NodePlan) => loadOrCreateIdentity(join(dataDir, 'identity.key'))
  for (const { dataDir, env } of nodes) saveNetworkSecret(dataDir, env['SWARM_NETWORK'] ?? '', { id, addresses: [] })
  const admin = identityOf(nodes[PEOPLE.indexOf('anna')] as NodePlan)
  const madeAt = Date.now()
  list.merge([signRecord(draftCharter([admin.peer], madeAt), recoveryKey, list.keys)])
  for (const node of nodes) {
    const member = { key: identityOf(node).peer, name: PEOPLE[node.index] ?? '', invitation: '', madeAt }
    list.merge([signRecord(draftAdmit(list, admin.peer, member), admin, list.keys)])
  }
  for (const { dataDir } of nodes) saveMemberList(dataDir, list)
}

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  const homes = { nat: 'hard', meetingPoints: 1 } as const
  stage = await Stage.up({ providers: 5, requesters: 2, seed: 23, homes, prepare: async (nodes) => admitAll(nodes) })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

async function json<T>(node: NodePlan, ...args: string[]): Promise<T> {
  const { code, stdout, stderr } = await stage.swarm(node, ...args, '--json')
  if (code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${code}: ${stderr}`)
  return JSON.parse(stdout) as T
}

async function eventually(what: string, isSo: () => Promise<boolean>): Promise<void> {
  await until(what, async () => (await isSo()) || undefined, TIMEOUT_MS)
}

const only = (...nodes: NodePlan[]): string => nodes.map((node) => stage.peerOf(node)).join()

async function replicaHosts(node: NodePlan): Promise<string[]> {
  const { replicas } = await json<ServiceView>(node, 'serve', 'show', 'chat')
  const ready = replicas.filter(({ state }) => state === 'ready')
  const views = await Promise.all(ready.map(async ({ job }) => await stage.view(node, job)))
  return views.flatMap(({ members }) => members.map(({ peer }) => peer))
}

/** Starts a job whose dataset is still being transferred when this resolves. Other streams would queue behind it. */
async function startSlowTransfer(laptop: NodePlan, provider: NodePlan): Promise<string> {
  const dataset = join(stage.dir, 'corpus')
  mkdirSync(dataset)
  for (let part = 0; part < DATASET_MIB; part++) writeFileSync(join(dataset, `part-${part}`), randomBytes(2 ** 20))
  const [tc = '', ...args] = inNamespace(laptop.namespace, [
    'tc',
    'qdisc',
    'add',
    'dev',
    'eth0',
    'root',
    ...SLOW_UPLINK
  ])
  await command(tc, args)
  const flags = ['-y', '--only', only(provider), '--data', `corpus=${dataset}`]
  const job = await stage.start(laptop, stage.program(READING, flags)).job()
  await stage.waitForJobEvent(provider, job, 'program:running')
  return job
}

async function endOfLease(provider: NodePlan, job: string): Promise<LogEvent> {
  return await stage.event(provider, (line) => line.event === 'lease:ended' && line.job === job, `the end of ${job}`)
}

it(`${NEEDS} a removal ends a user's job, replica, transfer, shell and keys, also at an offline member`, async (t) => {
  const { testnet } = stage
  const [ben, carl, dora, desk, tower] = stage.providers as [NodePlan, NodePlan, NodePlan, NodePlan, NodePlan]
  const [anna, laptop] = stage.requesters as [NodePlan, NodePlan]
  const hub = testnet.node(PEOPLE.indexOf('hub'))
  const relayedPairs = async (): Promise<number> => (await testnet.status(hub))?.relaying?.pairs ?? 0

  const atCarl = await stage.submit(laptop, WAITING, { only: only(carl), waitMs: TIMEOUT_MS })
  const { program: carlsProgram } = await stage.waitForProgram(laptop, atCarl)

  const flags = ['-y', '--nodes', '2', '--only', only(ben, desk), '--grace', '10m']
  const run = stage.start(laptop, stage.program(IGNORING_SIGTERM, flags))
  const job = await run.job()
  const { program, view } = await stage.waitForProgram(laptop, job)
  await eventually('the tunnel to be relayed', async () => (await relayedPairs()) === 1)
  const rank = String(view.members.findIndex(({ peer }) => peer === stage.peerOf(ben)))
  const shell = stage.start(laptop, ['job', 'exec', job, '--rank', rank, '--', 'sh', '-c', 'echo open; sleep 3600'])
  await shell.waitFor('stdout', /open/)

  // Ben is busy, so the replica starts on eve's tower.
  const serviceFile = join(stage.folder(ENGINE), 'service.yaml')
  writeFileSync(serviceFile, serviceOn(only(ben, tower)))
  await json(anna, 'serve', serviceFile)
  t.deepEqual(await replicaHosts(anna), [stage.peerOf(tower)])
  for (const name of ['eve', 'ben']) await json(anna, 'serve', 'key', 'add', name)

  const withData = await startSlowTransfer(laptop, dora)
  await testnet.setHomeUplink(carl, false)
  const removedAt = Date.now()
  const removal = await stage.swarm(anna, 'network', 'remove', 'eve', '-y')
  t.regex(removal.stdout + removal.stderr, /carl/, 'it names who has not confirmed')

  t.not((await withTimeout(shell.ended, () => 'the shell to end')).code, 0)
  const { code, stderr } = await withTimeout(run.ended, () => `the job to end:\n${run.stderr}`)
  t.not(code, 0)
  // The laptop and the desk are both eve's. If the desk leads the job and learns of the removal first, it ends the job.
  t.regex(stderr, new RegExp(`(?:the machine that submitted it|${desk.name}: it) was removed from the network`))
  await eventually('the relay to delete its allocation', async () => (await relayedPairs()) === 0)
  await waitForExit(program)
  const { t: endedAt } = await endOfLease(ben, job)
  t.true(endedAt - removedAt < KILLED_WITHIN_MS, `the lease ended after ${endedAt - removedAt} ms`)
  await endOfLease(dora, withData)
  t.false(stage.history(dora).some(({ event }) => event === 'data:complete'))
  for (const node of [laptop, desk, tower])
    await eventually(`${node.name} to be alone`, async () => (await testnet.status(node))?.connectedPeers === 0)
  await eventually('the replica to move to ben', async () => (await replicaHosts(anna)).join() === only(ben))
  const { stdout: keys } = await stage.swarm(anna, 'serve', 'key', 'list')
  t.regex(keys, /\bben\b/)
  t.notRegex(keys, /\beve\b/)

  t.is((await testnet.status(carl))?.provider.leases.length, 1, 'the offline member does not know yet')
  await json(anna, 'serve', 'stop', 'chat')
  await eventually('the replica to end', async () => (await testnet.status(anna))?.activeJobs.length === 0)
  await testnet.stop(anna)
  await testnet.setHomeUplink(carl, true)
  await waitForExit(carlsProgram)
  const ended = await endOfLease(carl, atCarl)
  t.regex(String(ended['detail']), /was removed from the network/)
  await stage.expectNothingLeft(t, [anna])
  await stage.checkHistory(t)
})

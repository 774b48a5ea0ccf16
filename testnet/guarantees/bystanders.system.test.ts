/**
 * With default settings, nothing of a workload reaches a stranger, a relay or the host of a deputy that does not manage
 * it. All are behind NAT that needs the relay. The stranger is free, and the friends charge credits.
 */
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { stringify } from 'yaml'
import { responseJson } from '../../node/app/http/client.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { markers, search } from '../../node/jobs/running/deletion/_markers.ts'
import { Running, TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test } from '../local/_stage.ts'
import type { NodePlan } from '../local/plan.ts'
import { inNamespace, until } from '../local/process.ts'
import { EXAMPLES, FILE, WORKLOADS } from './_workloads.ts'

const HUB_PORT = '4580'
const RECEIVED = 'received'
const MODEL_CONFIG = {
  architectures: ['LlamaForCausalLM'],
  model_type: 'llama',
  num_hidden_layers: 2,
  hidden_size: 64,
  intermediate_size: 128,
  vocab_size: 256,
  num_attention_heads: 2
}
const logins = markers('hubToken', 'bucketKey')
const SHELL = { HF_TOKEN: logins.hubToken, AWS_ACCESS_KEY_ID: 'laptop', AWS_SECRET_ACCESS_KEY: logins.bucketKey }

let stage: Stage
let friends: NodePlan[]
let bystanders: Record<'stranger' | 'relay' | 'host', NodePlan>
const hubs: Running[] = []

if (!NEEDS.includes(':')) {
  ava.before(async (t) => {
    t.timeout(3 * TIMEOUT_MS)
    await startStage()
    const [stranger, ...others] = stage.providers
    friends = others
    bystanders = { stranger: stranger!, relay: stage.testnet.nodes.at(-1)!, host: stage.requesters[1]! }
    for (const friend of [...friends, bystanders.host])
      await ok(stage.requester, 'join', /swarm-friend-\w+/.exec(await ok(friend, 'invite', 'laptop'))![0])
    for (const friend of friends) await ok(friend, 'provider', 'set', '--price=1', '--charge-friends=on')
    await ok(bystanders.host, 'provider', 'set', '--deputies=friends')
    await ok(stage.requester, 'deputy', 'use', stage.peerOf(bystanders.host), '--yes')
    await startHubs()
  })
  ava.after.always(async () => {
    for (const hub of hubs) hub.child.kill()
    await (stage as Stage | undefined)?.down()
  })
}

for (const [title, workload] of Object.entries(WORKLOADS))
  test(`${NEEDS} ${title}: only friends get its code, command and variables`, async (t) => {
    t.timeout(3 * TIMEOUT_MS)
    const planted = markers('name', 'file', 'command', 'variable')
    const { name } = planted
    const folder = stage.folder(`import time\nprint('${planted.file}', flush=True)\ntime.sleep(600)\n`)
    const isTuning = workload.directory === 'fine-tuning'
    const work = { name, command: `python main.py ${planted.command}`, variable: 'TOKEN' }
    const { args, file } = workload.start({ ...work, fields: { cpus: 0.1, memory: '700MB' } })
    if (file !== undefined) writeFileSync(join(folder, FILE), stringify(file))
    writeFileSync(join(folder, EXAMPLES), `{"prompt": "${planted.file}", "completion": "yes"}\n`.repeat(16))
    const [verb = '', ...rest] = args
    const shell = { ...SHELL, TOKEN: planted.variable }
    const command = stage.start(stage.requester, [verb, '--yes', ...rest], folder, shell)
    t.teardown(() => void command.child.kill())

    const { job, members } = await until(
      `${title} to start`,
      async () => (await jobsOf(name)).find(({ startedAt }) => startedAt !== undefined),
      TIMEOUT_MS
    ).catch((cause: unknown) => Promise.reject(new Error(command.stdout + command.stderr, { cause })))
    const providers = members.map(({ peer }) => stage.byPeer(peer))
    t.true(providers.every((provider) => friends.includes(provider)))
    if (providers.length > 1)
      await stage.event(stage.requester, (event) => event.job === job && event['kind'] === 'relay', 'a relayed tunnel')
    // The search finds what a node has got, so its silence about the others counts.
    const expected = Object.keys(planted).filter((kind) => !isTuning || kind !== 'command')
    const hasAll = async () => {
      const found = await search(providers[0]!.dataDir, planted)
      return expected.every((kind) => kind in found) || undefined
    }
    await until(`a friend to have the ${expected.join(', ')}`, hasAll, TIMEOUT_MS, 1000)
    await stage.swarm(stage.requester, ...workload.stop, name)
    const hasEnded = async () => (await jobsOf(name)).every(({ phase }) => phase === 'ended') || undefined
    await until(`${title} to end`, hasEnded, TIMEOUT_MS)

    for (const [role, { dataDir }] of Object.entries(bystanders)) {
      const { peer, ...found } = await search(dataDir, { ...planted, ...logins, peer: stage.peerOf(stage.requester) })
      t.deepEqual(found, {}, role)
      t.true(peer?.includes(join(dataDir, RECEIVED)), `the messages of the ${role} are recorded`)
    }
  })

async function startStage(): Promise<void> {
  stage = await Stage.up({
    providers: 3,
    requesters: 2,
    homes: { nat: 'hard', meetingPoints: 1 },
    main: (index) => (index === 3 ? undefined : join(import.meta.dirname, '_recording-main.ts')),
    // An empty value gives the default that users have.
    env: () => ({ SWARM_ONLY: '', SWARM_MODEL_HUB: `http://127.0.0.1:${HUB_PORT}` }),
    prepare: async (nodes) => {
      for (const node of nodes) node.env['RECEIVED_FILE'] = join(node.dataDir, RECEIVED)
    }
  })
}

async function startHubs(): Promise<void> {
  const model = join(stage.dir, 'model')
  mkdirSync(model)
  writeFileSync(join(model, 'config.json'), JSON.stringify(MODEL_CONFIG))
  writeFileSync(join(model, 'model.safetensors'), Buffer.alloc(2048))
  const hub = [process.execPath, join(import.meta.dirname, '../local/_hub-main.ts'), HUB_PORT, model]
  for (const { namespace } of [stage.requester, ...stage.providers]) {
    const [file = '', ...args] = inNamespace(namespace, hub)
    hubs.push(new Running(spawn(file, args)))
  }
  await Promise.all(hubs.map((running) => running.waitFor('stdout', /ready/)))
}

async function ok(node: NodePlan, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await stage.swarm(node, ...args)
  if (code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${code}:\n${stderr}`)
  return stdout
}

async function jobsOf(name: string): Promise<JobView[]> {
  const { jobs } = await responseJson(stage.testnet.client(stage.requester).jobs.$get({ query: {} }))
  return (jobs as JobView[]).filter((job) => job.name.startsWith(name))
}

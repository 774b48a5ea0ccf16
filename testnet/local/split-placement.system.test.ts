/** A model's layers on real nodes with unequal fake GPUs, before and after the loss of a member. */
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

/** Only the largest GPU and one of the others hold it: 22 and 14 layers. */
const split = {
  layers: 36,
  layerMib: 1024,
  memberMib: 256,
  firstMib: 0,
  lastMib: 0,
  data: 'model',
  firstHasData: false,
  token: { roundTrips: 1, readMib: 30_000 }
}
const needs = {
  nodes: 1,
  cpus: 1,
  memoryMib: 800,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  durationMs: 0,
  termMs: 600_000,
  ray: 'none',
  python: '',
  acceptClaimed: true,
  gpus: { models: [], minMemoryGb: 38, maxMemoryGb: 0, count: 1 }
}
const job = { needs, split, command: ['python', 'main.py'], times: { bidsMs: 10_000, startMs: 110_000 } }

const SERVER = `
import http.server, os, signal
print("layers", os.environ["SWARM_SPLIT_LAYERS"], flush=True)
if os.environ["SWARM_NODE_RANK"] != "0":
    signal.pause()
http.server.HTTPServer(("", int(os.environ["PORT"])), http.server.SimpleHTTPRequestHandler).serve_forever()
`

const TRAINING = `
import os, signal
from swarm import storage
if os.environ["SWARM_NODE_RANK"] == "0":
    if not storage.exists("checkpoint"):
        storage.put("checkpoint", os.environ["SWARM_SPLIT_LAYERS"])
        print("saved", flush=True)
        signal.pause()
    print("from", storage.get("checkpoint").decode(), "to", os.environ["SWARM_SPLIT_LAYERS"])
`

let stage: Stage
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(2 * TIMEOUT_MS)
  const env = (index: number, role: string): Record<string, string> =>
    role === 'provider' ? { SWARM_CLAIM_GPUS: `L4:${index % 3 === 0 ? 24 : 16}GB:1` } : {}
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 173, env })
  for (const provider of stage.providers) {
    const { stdout } = await stage.swarm(provider, 'invite', 'me')
    t.is((await stage.swarm(stage.requester, 'join', /swarm-friend-\w+/.exec(stdout)?.[0] ?? '')).code, 0)
  }
})
test.after.always(async () => await (stage as Stage | undefined)?.down())

it(`${NEEDS} a replacement for rank 0 takes its layers and resumes from its checkpoint`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const { requester, testnet } = stage
  const json = {
    ...job,
    needs: { ...needs, minNodes: 1 },
    split: { ...split, layers: 23 },
    name: 'train',
    env: {},
    source: { dir: stage.folder(TRAINING) },
    output: stage.output(),
    waitMs: 0,
    dryRun: false,
    confirm: false
  }
  const { job: id } = await responseJson(testnet.client(requester).jobs.$post({ json }))
  const { view, lead } = await stage.waitForProgram(requester, id)
  await testnet.stop(lead)
  const { outcome, members } = await stage.waitForEnd(requester, id)
  await testnet.start(lead)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  t.is(members[1]?.peer, view.members[1]?.peer)
  const layers = view.members.map((member) => member.layers).join()
  t.regex((await stage.swarm(requester, 'job', 'logs', id)).stdout, new RegExp(`from ${layers} to ${layers}`))
})

it(`${NEEDS} a service is split by memory, and its next replica keeps the survivor's layers`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const { requester, testnet } = stage
  const client = testnet.client(requester)
  const service = { name: 'chat', job, replicas: 1, dir: stage.folder(SERVER), env: {} }
  await responseJson(
    client.services.$post({ json: { ...service, port: 8000, health: '/', loadMs: TIMEOUT_MS, maxRequests: 4 } })
  )
  const ready = async (except = '') => {
    const find = async () =>
      (await responseJson(client.services.$get())).services[0]?.replicas.find(
        ({ job, state, tokenRate }) => job !== except && state === 'ready' && tokenRate?.isMeasured === true
      )
    return await stage.view(requester, (await until('a measured replica', find, TIMEOUT_MS)).job)
  }
  const first = await ready()
  const { stdout: shown } = await stage.swarm(requester, 'serve', 'show', 'chat')
  t.regex(shown, /split by layers: 22 on \S+, 14 on \S+\nexpect about [\d.]+ tokens\/s per request, with measured/)
  t.regex((await stage.swarm(requester, 'job', 'logs', first.job)).stdout, /layers 22,14/)

  const [survivor, lost] = first.members
  await testnet.stop(stage.byPeer(lost?.peer))
  const { members } = await ready(first.job)
  t.like(members, [{ peer: survivor?.peer, layers: 22 }, { layers: 14 }])
  t.not(members[1]?.peer, lost?.peer)

  await testnet.stop(stage.byPeer(members[1]?.peer))
  const isExplained = async () =>
    JSON.stringify(await responseJson(client.services.$get())).includes('14 GB of GPU memory are missing') || undefined
  await until('the shortfall', isExplained, TIMEOUT_MS)
  await stage.checkHistory(t, false)
})

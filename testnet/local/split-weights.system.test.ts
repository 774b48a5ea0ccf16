/** What the members of a split download and keep, on real nodes whose caches are smaller than the model. */
import type { ChildProcess } from 'node:child_process'
import { hash } from 'node:crypto'
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { noise, writeSet } from '../../node/files/data/_sets.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

const MIB = 2 ** 20
const WEIGHTS = noise(21 * MIB, 1)
const HALF = WEIGHTS.length / 2
const PROGRAM = `
import hashlib, os, _swarm_weights
half = _swarm_weights.Weights("model").read("model.safetensors", int(os.environ["SWARM_NODE_RANK"]) * ${HALF}, ${HALF})
print(hashlib.sha256(half).hexdigest())
`
const split = { layers: 2, layerMib: 10_000, memberMib: 0, firstMib: 0, lastMib: 0, data: 'model', firstHasData: false }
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
  gpus: { models: [], minMemoryGb: 20, maxMemoryGb: 0, count: 1 }
}

let stage: Stage
let hubs: ChildProcess[] = []
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(2 * TIMEOUT_MS)
  const env = (index: number, role: string) =>
    role === 'provider'
      ? { ...HUB_ENV, SWARM_CLAIM_GPUS: `L4:${index % 2 === 0 ? 16 : 12}GB:1`, SWARM_BLOB_CACHE_MIB: '16' }
      : HUB_ENV
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 174, env })
  hubs = await startHubs(stage.testnet, await writeSet(join(stage.dir, 'wide'), { 'model.safetensors': WEIGHTS }))
  for (const provider of stage.providers) {
    const { stdout } = await stage.swarm(provider, 'invite', 'me')
    t.is((await stage.swarm(stage.requester, 'join', /swarm-friend-\w+/.exec(stdout)?.[0] ?? '')).code, 0)
  }
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
})

/** Checks what the members read, and returns how many MiB they downloaded together. */
async function run(t: ExecutionContext, path: string): Promise<number> {
  const { requester, providers, testnet } = stage
  const json = {
    name: 'halves',
    needs,
    split,
    command: ['python', 'main.py'],
    source: { dir: stage.folder(PROGRAM) },
    data: [{ name: 'model', path }],
    env: {},
    output: stage.output(),
    dryRun: false,
    confirm: false,
    waitMs: TIMEOUT_MS,
    times: { bidsMs: 10_000, startMs: 110_000 }
  }
  const { job } = await responseJson(testnet.client(requester).jobs.$post({ json }))
  await stage.waitForEnd(requester, job)
  const { stdout } = await stage.swarm(requester, 'job', 'logs', job)
  for (const at of [0, HALF]) t.regex(stdout, new RegExp(hash('sha256', WEIGHTS.subarray(at, at + HALF))))
  let mib = 0
  for (const provider of providers) {
    const ended = await stage.event(provider, (each) => each.job === job && each.event === 'data:stopped', 'the end')
    mib += Number(ended['fetchedBytes']) / MIB
  }
  return mib
}

const cached = (pattern: string): string[] =>
  stage.providers.flatMap(({ dataDir }) => globSync(join(dataDir, 'blob-cache', pattern)))

it(`${NEEDS} members get their chunks of a local directory, and delete them on request`, async (t) => {
  const path = join(stage.dir, 'wide')
  t.is((await stage.swarm(stage.requester, 'data', 'add', 'model', path)).code, 0)
  t.is(await run(t, path), 22)
  t.is(cached('*').length, 2)
  t.is((await stage.swarm(stage.requester, 'data', 'forget', 'model')).code, 0)
  await until('empty caches', async () => cached('*').length === 0 || undefined, TIMEOUT_MS)
})

it(`${NEEDS} members download only their ranges from the hub, and next time only a damaged one`, async (t) => {
  t.is(await run(t, 'hf:owner/wide'), 21)
  for (const file of cached(`*/*-0-${MIB}-*`)) writeFileSync(file, 'other', { flag: 'r+' })
  t.is(await run(t, 'hf:owner/wide'), 1)
})

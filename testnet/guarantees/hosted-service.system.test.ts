/**
 * A guest sends steady requests to a service on a deputy, with every machine behind its own NAT. The tests run in order,
 * and each adds a fault. `SHOW_OUTPUT=1` prints what each fault cost.
 */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import ava, { type ExecutionContext } from 'ava'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test } from '../local/_stage.ts'
import type { NodePlan } from '../local/plan.ts'
import { inNamespace } from '../local/process.ts'

/** Answers with the job that it runs in. */
const ENGINE = `
import json, os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Engine(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer({'data': [{'id': 'tiny-llm'}]})
    def do_POST(self):
        self.rfile.read(int(self.headers['content-length']))
        self.answer({'job': os.environ['SWARM_JOB']})
    def answer(self, body):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

ThreadingHTTPServer(('127.0.0.1', int(os.environ['PORT'])), Engine).serve_forever()
`
const SERVICE = `
name: chat
job:
  command: python main.py
  cpus: 0.1
  memory: 300MB
  ray: none
  only: friends
  timeouts: {bids: 50s, start: 110s}
port: 8080
`
const PAUSE_MS = 250
/** This many answers in a row show that the service is back. */
const STEADY_ANSWERS = 10

interface Endpoint {
  address: string
  key: string
}

let stage: Stage
let laptop: NodePlan
let host: NodePlan
let guest: NodePlan
let guestsEndpoint: Endpoint

async function ok(node: NodePlan, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await stage.swarm(node, ...args)
  if (code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${code}:\n${stderr}`)
  return stdout.trim()
}

/** The job that answered, or the error. */
async function ask(node: NodePlan, { address, key }: Endpoint): Promise<{ job?: string; error?: { message: string } }> {
  const headers = ['-H', 'content-type: application/json', '-H', `authorization: Bearer ${key}`]
  const curl = [
    'curl',
    '-sS',
    '--max-time',
    '170',
    ...headers,
    '-d',
    '{"model": "chat"}',
    `${address}/chat/completions`
  ]
  const [command = '', ...args] = inNamespace(node.namespace, curl)
  return JSON.parse((await promisify(execFile)(command, args)).stdout)
}

/** Sends requests from before the fault until the service is back. */
async function requestsDuring(t: ExecutionContext, fault: () => Promise<void>) {
  const errors: string[] = []
  let isOver = false
  let longestGapMs = 0
  let slowestErrorMs = 0
  let job = (await ask(guest, guestsEndpoint)).job
  const before = job
  let answeredAt = performance.now()
  const faulted = fault().finally(() => (isOver = true))
  faulted.catch(() => {})
  for (let answers = 0; answers < STEADY_ANSWERS; await delay(PAUSE_MS)) {
    const askedAt = performance.now()
    if (askedAt - answeredAt > 2 * TIMEOUT_MS) throw new Error(`the service is not back: ${errors.at(-1)}`)
    const answer = await ask(guest, guestsEndpoint)
    answers = answer.job !== undefined && isOver ? answers + 1 : 0
    if (answer.job === undefined) {
      errors.push(String(answer.error?.message))
      slowestErrorMs = Math.max(slowestErrorMs, performance.now() - askedAt)
      continue
    }
    job = answer.job
    longestGapMs = Math.max(longestGapMs, performance.now() - answeredAt)
    answeredAt = performance.now()
  }
  await faulted
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
  t.log(`${errors.length} failed, the slowest in ${seconds(slowestErrorMs)}; no answer for ${seconds(longestGapMs)}`)
  for (const message of new Set(errors)) t.log(message)
  return { errors, before, after: job }
}

ava.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(5 * TIMEOUT_MS)
  stage = await Stage.up({ providers: 2, requesters: 3, seed: 23, homes: { nat: 'easy' } })
  ;[laptop, host, guest] = stage.requesters as [NodePlan, NodePlan, NodePlan]
  for (const node of [host, ...stage.providers])
    await ok(laptop, 'join', /swarm-friend-\w+/.exec(await ok(node, 'invite', laptop.name))?.[0] ?? '')
  await ok(host, 'provider', 'set', '--deputies=friends')
  await ok(laptop, 'deputy', 'use', host.name, '--yes')
})
ava.after.always(async () => await (stage as Stage | undefined)?.down())

test(`${NEEDS} the owner and her guest reach the service on the deputy, and not its standby`, async (t) => {
  const file = join(stage.folder(ENGINE), 'service.yaml')
  writeFileSync(file, SERVICE)
  const served = JSON.parse(await ok(laptop, 'serve', '--on', '@deputy', '--json', file))
  const [{ job }] = served.replicas
  await ok(laptop, 'serve', '--replicas', '0..1', file)
  await ok(guest, 'serve', 'join', await ok(laptop, 'serve', 'invite', 'chat', 'carol'))
  guestsEndpoint = JSON.parse(await ok(guest, 'serve', 'list', '--json'))
  t.deepEqual(await ask(laptop, served), { job })
  t.deepEqual(await ask(guest, guestsEndpoint), { job })
})

test(`${NEEDS} the laptop's stop costs no request`, async (t) => {
  const { errors, before, after } = await requestsDuring(t, async () => void (await ok(laptop, 'stop', '--force')))
  t.deepEqual(errors, [])
  t.is(after, before)
})

test(`${NEEDS} the deputy replaces a replica whose provider is killed`, async (t) => {
  const { job } = await ask(guest, guestsEndpoint)
  const ran = (node: NodePlan): boolean =>
    stage.history(node).some((line) => line.event === 'program:started' && line.job === job)
  const { before, after } = await requestsDuring(t, async () => await stage.testnet.kill(stage.providers.find(ran)!))
  t.not(after, before)
})

test(`${NEEDS} the service is back by itself after its host's restart`, async (t) => {
  const { errors } = await requestsDuring(t, async () => {
    await stage.testnet.stop(host)
    await stage.testnet.start(host)
  })
  t.not(errors.length, 0)
})

test(`${NEEDS} the standby takes over if the host is lost for good`, async (t) => {
  await stage.testnet.start(laptop)
  const { after } = await requestsDuring(t, async () => await stage.testnet.setHomeUplink(host, false))
  t.like(await stage.view(laptop, after ?? ''), { phase: 'running' })
})

test(`${NEEDS} removing the guest names the host that has not confirmed, and ends her access`, async (t) => {
  const { code, stderr } = await stage.swarm(laptop, 'serve', 'key', 'remove', 'carol')
  t.not(code, 0)
  t.regex(stderr, new RegExp(`${host.name}|deputy`))
  t.regex((await ask(guest, guestsEndpoint)).error?.message ?? '', /no longer valid/)
})

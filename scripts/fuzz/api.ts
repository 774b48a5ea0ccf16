/** Sends many requests to a node of its own, which can reach no other machine. No answer may be a fault of the node, or late. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import fc from 'fast-check'
import { startInBackground } from '../../node/app/connection/background.ts'
import { answer, apiClient } from '../../node/app/http/client.ts'
import { OPERATIONS } from '../../node/app/http/operations.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import { unixFetch } from '../../node/app/http/unix-fetch.ts'
import { stateDir } from '../../node/core/config/paths.ts'
import { until } from '../../node/machine/privileged/host/wait.ts'
import { type Asked, type Document, requestsFor } from './requests.ts'

/** Operations that answer when something happens. It is enough that they take the request. */
const WAITING = /\/(wait|events|forward|logs|chat)$/
const WAITED_MS = 50
/** On a busy machine, too, an answer that takes longer never comes. */
const MOST_MS = 20_000
const END_MS = 30_000

/** What has come of the requests. */
export interface Sent {
  seconds: number
  statuses: Map<number, number>
  slowest: { ms: number; operation: string }
  /** Requests that a node has to stand, and did not. */
  failures: string[]
}

/** @throws Error if the node does not stand it at all */
export async function fuzzApi({ requests, seed }: { requests: number; seed: number }): Promise<Sent> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-fuzz-'))
  const work = join(folder, 'work')
  const dataDir = join(folder, 'data')
  mkdirSync(work)
  writeFileSync(join(work, 'train.py'), 'print(1)\n')
  const node = await startInBackground(dataDir, [], isolated(folder))
  try {
    const client = apiClient(socketPath(dataDir))
    const send = unixFetch(socketPath(dataDir))
    const document = (await (await send('http://localhost/openapi.json')).json()) as Document
    const sent: Sent = { seconds: 0, statuses: new Map(), slowest: { ms: 0, operation: '' }, failures: [] }
    const known = new Map<string, string[]>()
    const began = performance.now()
    for (const asked of fc.sample(requestsFor(document, work), { numRuns: requests, seed })) {
      await sendOne(send, asked, known, sent)
    }
    sent.seconds = (performance.now() - began) / 1000
    await answer(client.status.$get())
    return sent
  } finally {
    // It may still look for providers, and nobody needs what it would save.
    if (isRunning(node.pid)) process.kill(node.pid, 'SIGKILL')
    await until(() => !isRunning(node.pid), END_MS, 50)
    rmSync(folder, { recursive: true, force: true })
  }
}

/** What has come of it, and each failure in a line of its own. */
export function sentText({ seconds, statuses, slowest, failures }: Sent): string {
  const counts = [...statuses].sort(([a], [b]) => a - b).map(([status, count]) => `${count} × ${status}`)
  const slow = `slowest ${slowest.operation}, ${Math.round(slowest.ms)} ms`
  return [`${seconds.toFixed(1)} s; ${counts.join(', ')}; ${slow}`, ...failures].join('\n')
}

/** Settings with which a node meets nobody, and asks for models and packages at a port where nobody answers. */
function isolated(folder: string): NodeJS.ProcessEnv {
  return {
    PATH: process.env['PATH'],
    HOME: folder,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    XDG_STATE_HOME: dirname(stateDir()),
    SWARM_NETWORK: 'fuzz',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_OFFER: 'false',
    SWARM_MDNS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_MODEL_HUB: 'http://127.0.0.1:1',
    SWARM_APT_MIRROR: 'http://127.0.0.1:1',
    // A study installs Optuna.
    PIP_INDEX_URL: 'http://127.0.0.1:1'
  }
}

async function sendOne(send: typeof fetch, asked: Asked, known: Map<string, string[]>, sent: Sent): Promise<void> {
  const { operation, method, body } = asked
  const path = asked.path.replaceAll(/\{(\w+)\}/g, (_, name: string) =>
    encodeURIComponent((asked.params[name] ?? known.get(name)?.at(-1) ?? 'unknown').toWellFormed())
  )
  const query = new URLSearchParams(asked.query).toString()
  const isWaiting = WAITING.test(operation)
  const began = performance.now()
  const fail = (what: string): void => {
    sent.failures.push(`${what}: ${method} ${path}?${query} ${(body ?? '').slice(0, 1000)}`)
  }
  const signal = AbortSignal.timeout(isWaiting ? WAITED_MS : MOST_MS)
  try {
    const response = await send(`http://localhost${path}?${query}`, {
      method,
      signal,
      ...(body === undefined ? {} : { body })
    })
    const text = await response.text()
    const { status } = response
    sent.statuses.set(status, (sent.statuses.get(status) ?? 0) + 1)
    if (status === 500) fail(text)
    if (response.ok) {
      const problem = answerProblem(operation, response, text)
      if (problem !== '') fail(problem)
      remember(text, known)
    }
  } catch (error) {
    if (!isWaiting || !signal.aborted) fail(String(error))
  }
  const ms = performance.now() - began
  if (!isWaiting && ms > sent.slowest.ms) sent.slowest = { ms, operation }
}

/** What an answer has otherwise than the OpenAPI document says. */
function answerProblem(operation: string, { status, headers }: Response, text: string): string {
  const [, response, wanted = 200, media = 'application/json'] =
    OPERATIONS[operation.replaceAll(/\{(\w+)\}/g, ':$1')] ?? []
  const type = headers.get('content-type') ?? ''
  if (status !== wanted || !type.startsWith(media)) return `answers with ${status} ${type}, not ${wanted} ${media}`
  const problem = media === 'application/json' ? response?.safeParse(JSON.parse(text)).error : undefined
  return problem === undefined ? '' : `answers otherwise than documented: ${problem.message} ${text.slice(0, 500)}`
}

/** Notes the names of what a request has made, for later ones. */
function remember(text: string, known: Map<string, string[]>): void {
  if (!text.startsWith('{')) return
  const made = JSON.parse(text) as Record<string, unknown>
  for (const name of ['job', 'upload'])
    if (typeof made[name] === 'string') known.set(name, [...(known.get(name) ?? []), made[name]])
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

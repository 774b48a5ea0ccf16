/**
 * Fuzzes the HTTP API of a temporary node that cannot reach other machines. A request fails if it causes an internal
 * error, a timeout or an undocumented response.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import fc from 'fast-check'
import { startInBackground } from '../../node/app/connection/background.ts'
import { responseJson, apiClient } from '../../node/app/http/client.ts'
import { OPERATIONS } from '../../node/app/http/operations.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import { unixFetch } from '../../node/app/http/unix-fetch.ts'
import { stateDir } from '../../node/core/config/paths.ts'
import { saveNetworkSecret } from '../../node/core/networks/networks.ts'
import { newRecoveryKey, readRecoveryKey } from '../../node/jobs/members/recovery-key.ts'
import { until } from '../../node/machine/privileged/host/wait.ts'
import { idOfRecoveryKey } from '../../node/network/members/keys.ts'
import { type FuzzRequest, type Document, requestsFor } from './requests.ts'

/** Long-polling and streaming operations. They only need to accept the request. */
const LONG_POLL_OPERATIONS = /\/(wait|events|forward|logs|chat)$/
const LONG_POLL_TIMEOUT_MS = 50
/** A request that takes longer than this counts as hung, even on a busy machine. */
const REQUEST_TIMEOUT_MS = 20_000
const EXIT_TIMEOUT_MS = 30_000
const NETWORK = 'fuzz'
const MANAGED_PATHS = /^\/v1\/(network|people|audit|status)\b/

/** The results of a fuzzing run. */
export interface ApiFuzzReport {
  seconds: number
  statuses: Map<number, number>
  slowest: { ms: number; operation: string }
  /** One message per request that the node mishandled. */
  failures: string[]
}

interface ApiFuzzOptions {
  requests: number
  seed: number
  /** Makes the node the admin of a managed network, and sends only the requests that depend on that. */
  isManaged?: boolean
}

/** @throws Error if the node is unresponsive afterwards */
export async function fuzzApi({ requests, seed, isManaged = false }: ApiFuzzOptions): Promise<ApiFuzzReport> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-fuzz-'))
  const work = join(folder, 'work')
  const dataDir = join(folder, 'data')
  mkdirSync(work)
  writeFileSync(join(work, 'train.py'), 'print(1)\n')
  const recoveryKey = isManaged ? newRecoveryKey() : undefined
  if (recoveryKey !== undefined) {
    const id = idOfRecoveryKey(readRecoveryKey(recoveryKey))
    saveNetworkSecret(dataDir, NETWORK, { id, credential: {}, addresses: [] })
  }
  const node = await startInBackground(dataDir, [], isolatedEnv(folder))
  try {
    const client = apiClient(socketPath(dataDir))
    const send = unixFetch(socketPath(dataDir))
    const document = (await (await send('http://localhost/openapi.json')).json()) as Document
    if (recoveryKey !== undefined) {
      await responseJson(client.network.charter.$post({ json: { recoveryKey, name: 'a', members: [] } }))
      document.paths = Object.fromEntries(Object.entries(document.paths).filter(([path]) => MANAGED_PATHS.test(path)))
    }
    const report: ApiFuzzReport = { seconds: 0, statuses: new Map(), slowest: { ms: 0, operation: '' }, failures: [] }
    const createdIds = new Map<string, string[]>()
    const startMs = performance.now()
    for (const request of fc.sample(requestsFor(document, work, recoveryKey), { numRuns: requests, seed })) {
      await sendOne(send, request, createdIds, report)
    }
    report.seconds = (performance.now() - startMs) / 1000
    await responseJson(client.status.$get())
    return report
  } finally {
    // Use SIGKILL: the node may still be searching for providers, and its state need not be saved.
    if (isRunning(node.pid)) process.kill(node.pid, 'SIGKILL')
    await until(() => !isRunning(node.pid), EXIT_TIMEOUT_MS, 50)
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Formats a summary line, followed by one line per failure. */
export function formatApiFuzzReport({ seconds, statuses, slowest, failures }: ApiFuzzReport): string {
  const counts = [...statuses].sort(([a], [b]) => a - b).map(([status, count]) => `${count} × ${status}`)
  const slow = `slowest ${slowest.operation}, ${Math.round(slowest.ms)} ms`
  return [`${seconds.toFixed(1)} s; ${counts.join(', ')}; ${slow}`, ...failures].join('\n')
}

/**
 * Environment variables that keep a node from discovering peers, and point model and package downloads at a closed
 * port.
 */
function isolatedEnv(folder: string): NodeJS.ProcessEnv {
  return {
    PATH: process.env['PATH'],
    HOME: folder,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    XDG_STATE_HOME: dirname(stateDir()),
    SWARM_NETWORK: NETWORK,
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_OFFER: 'false',
    SWARM_MDNS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_MODEL_HUB: 'http://127.0.0.1:1',
    SWARM_APT_MIRROR: 'http://127.0.0.1:1',
    // A study would try to install Optuna from the package index.
    PIP_INDEX_URL: 'http://127.0.0.1:1'
  }
}

async function sendOne(
  send: typeof fetch,
  request: FuzzRequest,
  createdIds: Map<string, string[]>,
  report: ApiFuzzReport
): Promise<void> {
  const { operation, method, body } = request
  const path = request.path.replaceAll(/\{(\w+)\}/g, (_, name: string) =>
    encodeURIComponent((request.params[name] ?? createdIds.get(name)?.at(-1) ?? 'unknown').toWellFormed())
  )
  const query = new URLSearchParams(request.query).toString()
  const isLongPoll = LONG_POLL_OPERATIONS.test(operation)
  const startMs = performance.now()
  const fail = (reason: string): void => {
    report.failures.push(`${reason}: ${method} ${path}?${query} ${(body ?? '').slice(0, 1000)}`)
  }
  const signal = AbortSignal.timeout(isLongPoll ? LONG_POLL_TIMEOUT_MS : REQUEST_TIMEOUT_MS)
  try {
    const response = await send(`http://localhost${path}?${query}`, {
      method,
      signal,
      ...(body === undefined ? {} : { body })
    })
    const text = await response.text()
    const { status } = response
    report.statuses.set(status, (report.statuses.get(status) ?? 0) + 1)
    if (status === 500) fail(text)
    if (response.ok) {
      const problem = responseProblem(operation, response, text)
      if (problem !== '') fail(problem)
      recordCreatedIds(text, createdIds)
    }
  } catch (error) {
    if (!isLongPoll || !signal.aborted) fail(String(error))
  }
  const ms = performance.now() - startMs
  if (!isLongPoll && ms > report.slowest.ms) report.slowest = { ms, operation }
}

/** Describes how a response differs from the OpenAPI document. Returns an empty string if it conforms. */
function responseProblem(operation: string, { status, headers }: Response, text: string): string {
  const [, responseSchema, expectedStatus = 200, media = 'application/json'] =
    OPERATIONS[operation.replaceAll(/\{(\w+)\}/g, ':$1')] ?? []
  const type = headers.get('content-type') ?? ''
  if (status !== expectedStatus || !type.startsWith(media))
    return `answers with ${status} ${type}, not ${expectedStatus} ${media}`
  const problem = media === 'application/json' ? responseSchema?.safeParse(JSON.parse(text)).error : undefined
  return problem === undefined ? '' : `answers otherwise than documented: ${problem.message} ${text.slice(0, 500)}`
}

/** Records the IDs of the resources that a request created, for use in later requests. */
function recordCreatedIds(text: string, createdIds: Map<string, string[]>): void {
  if (!text.startsWith('{')) return
  const body = JSON.parse(text) as Record<string, unknown>
  for (const name of ['job', 'upload'])
    if (typeof body[name] === 'string') createdIds.set(name, [...(createdIds.get(name) ?? []), body[name]])
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/**
 * Runs a calibration scenario with real processes (level T), each in its own network namespace. The nodes run the same
 * code as in virtual time (level R), except for the clock and the transport.
 */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { createNetwork, destroyNetwork, planNetwork } from '../local/network.ts'
import { inNamespace } from '../local/process.ts'
import { Collector } from '../sim/metrics/collector.ts'
import type { MetricValues } from '../sim/metrics/values.ts'
import { durationMs, nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import { toJson } from './json.ts'
import { BusyError, VirtualError } from './result.ts'

/** The input of one node's process. */
export interface ProcessJob {
  /** This node's index. */
  place: number
  /** The IP addresses of all nodes, by index. */
  addresses: string[]
  /** The port of every node. */
  port: number
  scenario: Scenario
  seed: number
  /** When the measured phase begins, by the wall clock. */
  measureAtMs: number
  /** When the run ends, by the wall clock. */
  endAtMs: number
}

/** The measurements of one process. Times use the wall clock, which all processes share. */
export interface ProcessReport {
  published: Array<[id: string, atMs: number]>
  /** The first delivery of each message. */
  firsts: Array<[id: string, atMs: number]>
  /** Ids of all copies that arrived, including the first ones. */
  copies: string[]
  lookups: Array<[rpcs: number, ms: number]>
  /** Samples of the gossip mesh degree. */
  mesh: number[]
  connections: number
  /** How late timers fired in the measured phase. */
  lateMs: number[]
}

/** The combined result of all processes. */
export interface ProcessesResult {
  metrics: MetricValues
  connections: number
}

const PORT = 4001
/** Time for the processes to start and to load libp2p, on a busy machine. */
const START_TIMEOUT_MS = 15_000
/** If more than 10% of timers are later than this, the results reflect machine load rather than the network. */
const MAX_TIMER_DELAY_MS = 20

/** The reason why this machine cannot run real processes, or undefined if it can. */
export function whyNoProcesses(): string | undefined {
  if (process.platform !== 'linux') return 'needs Linux: real processes run in network namespaces'
  return hasPrivilege() ? undefined : 'needs root: real processes run in network namespaces'
}

/** Runs a scenario without churn in real time. @throws VirtualError if a process fails or the machine is too busy */
export async function runProcesses(scenario: Scenario, seed: number): Promise<ProcessesResult> {
  const nodes = nodeCount(scenario)
  const plan = planNetwork(randomBytes(3).toString('hex'), nodes)
  const addresses = plan.places.map(({ address }) => address)
  const beginMs = Date.now() + START_TIMEOUT_MS
  const { initMs, transitionMs } = scenario.phases
  const job = (place: number): ProcessJob => ({
    place,
    addresses,
    port: PORT,
    scenario,
    seed,
    measureAtMs: beginMs + initMs + transitionMs,
    endAtMs: beginMs + durationMs(scenario)
  })
  try {
    await createNetwork(plan)
    const reports = await Promise.all(plan.places.map(({ namespace }, place) => runProcess(namespace, job(place))))
    checkTimers(reports.flatMap(({ lateMs }) => lateMs))
    return { metrics: combineReports(reports, scenario), connections: mean(reports.map((each) => each.connections)) }
  } finally {
    await destroyNetwork(plan)
  }
}

async function runProcess(namespace: string, job: ProcessJob): Promise<ProcessReport> {
  const main = fileURLToPath(new URL('process-main.ts', import.meta.url))
  const [file, ...args] = inNamespace(namespace, [process.execPath, '--no-warnings', main]) as [string, ...string[]]
  const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'pipe'] })
  child.stdin.end(toJson(job))
  const [out, errors] = await Promise.all([text(child.stdout), text(child.stderr)])
  if (out === '')
    throw new VirtualError(`the process of node ${job.place} ended without a report: ${errors.slice(-2_000)}`)
  return JSON.parse(out) as ProcessReport
}

function combineReports(reports: ProcessReport[], scenario: Scenario): MetricValues {
  const metrics = new Collector(durationMs(scenario), () => 0)
  metrics.isMeasuring = true
  const published = new Map(reports.flatMap((report) => report.published))
  metrics.count('gossip_published', published.size)
  metrics.count('gossip_expected', published.size * (reports.length - 1))
  for (const { firsts, copies, lookups, mesh } of reports) {
    for (const [id, atMs] of firsts) {
      const sentMs = published.get(id)
      if (sentMs === undefined) continue
      metrics.count('gossip_delivered')
      metrics.sample('gossip_latency', Math.max(0, atMs - sentMs))
    }
    metrics.count('gossip_copies', copies.filter((id) => published.has(id)).length)
    for (const [rpcs, ms] of lookups) {
      metrics.sample('lookup_rpcs', rpcs)
      metrics.sample('lookup_latency', ms)
    }
    for (const degree of mesh) metrics.sample('mesh_degree', degree)
  }
  return metrics.values()
}

/** @throws BusyError if timers were so late that the results are meaningless */
function checkTimers(lateMs: number[]): void {
  const p90LateMs = lateMs.sort((a, b) => a - b)[Math.floor(lateMs.length * 0.9)] ?? Infinity
  if (p90LateMs <= MAX_TIMER_DELAY_MS) return
  throw new BusyError(
    `this machine is too busy for real time: one timer in ten was at least ${Math.round(p90LateMs)} ms late, and at most ${MAX_TIMER_DELAY_MS} ms are accepted; try again when it is less busy, or with fewer processes`
  )
}

function mean(values: number[]): number {
  return values.reduce((sum, each) => sum + each, 0) / Math.max(1, values.length)
}

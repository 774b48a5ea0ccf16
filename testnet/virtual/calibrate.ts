/**
 * Compares the levels of simulation on one scenario: the models (S) with real libp2p in virtual time (R), and that with
 * real processes (T).
 */
import { readFileSync } from 'node:fs'
import { SWARM_GOSSIPSUB } from '../sim/scenario/gossip-options.ts'
import { GossipPart } from '../sim/gossip/part.ts'
import { KadPart } from '../sim/kad/part.ts'
import type { MetricValues } from '../sim/metrics/values.ts'
import { simulate } from '../sim/run.ts'
import { nodeCount, type Scenario } from '../sim/scenario/scenario.ts'
import type { LevelMetric, Levels } from '../sim/validate/check.ts'
import { calibrationScenario, type CalibrationPhases, PHASES } from './calibration-scenario.ts'
import { runProcesses, whyNoProcesses } from './processes.ts'
import type { VirtualResult } from './result.ts'
import { runVirtual } from './run.ts'

/** Packages that level R runs. A calibration holds only for their versions. */
const PACKAGES = ['libp2p', '@libp2p/kad-dht', '@chainsafe/libp2p-gossipsub', '@libp2p/noise', '@libp2p/yamux'] as const

/** A comparison of two levels. */
export interface Comparison {
  levels: 'S and R' | 'R and T'
  nodes: number
  seeds: number[]
  phases: CalibrationPhases
  /** Parameters of the models that were taken from the real nodes, besides the constants of the packages. */
  fitted: Record<string, number>
  rows: LevelMetric[]
}

/** Options of a comparison. */
export interface CompareOptions {
  nodes: number
  seeds: readonly number[]
  phases?: CalibrationPhases
  /** Called with the part of the real runs that is done, from 0 to 1. */
  onProgress?: (part: number, what: string) => void
}

const METRICS: ReadonlyArray<{ name: string; unit: string; of: (values: Measured) => number | null }> = [
  { name: 'lookup_rpcs mean', unit: 'requests', of: (values) => distributionValue(values, 'lookup_rpcs', 'mean') },
  { name: 'gossip copies per node', unit: 'copies', of: copiesPerNode },
  { name: 'gossip_latency p50', unit: 'ms', of: (values) => distributionValue(values, 'gossip_latency', 'p50') },
  { name: 'gossip_latency p99', unit: 'ms', of: (values) => distributionValue(values, 'gossip_latency', 'p99') },
  { name: 'gossip_delivery', unit: '1', of: ({ metrics }) => metrics.ratios['gossip_delivery'] ?? null },
  { name: 'mesh_degree mean', unit: 'peers', of: (values) => distributionValue(values, 'mesh_degree', 'mean') },
  { name: 'lookup_latency p50', unit: 'ms', of: (values) => distributionValue(values, 'lookup_latency', 'p50') },
  { name: 'lookup_latency p90', unit: 'ms', of: (values) => distributionValue(values, 'lookup_latency', 'p90') }
]

/** Row V18 of the validation: how much S may differ from R. */
const S_AND_R_TOLERANCES: Readonly<Record<string, number>> = {
  'lookup_rpcs mean': 0.1,
  'gossip copies per node': 0.1,
  'gossip_latency p50': 0.15,
  'gossip_latency p99': 0.15
}
/** Row V19 of the validation: how much R may differ from T. */
const R_AND_T_TOLERANCES: Readonly<Record<string, number>> = { 'gossip_latency p50': 0.25 }

interface Measured {
  metrics: MetricValues
  nodes: number
}

/** Nodes with real libp2p in row V18 of `sim validate`. */
const VALIDATION_NODES = 60
/** Real processes in row V19. */
const VALIDATION_PROCESSES = 12

/** The comparisons that rows V18 and V19 of `sim validate` ask for. Each takes minutes. */
export function levelComparisons(): Levels {
  return {
    models: async (seed) => (await compareModels({ nodes: VALIDATION_NODES, seeds: [seed] })).rows,
    processes: async (seed) => (await compareProcesses({ nodes: VALIDATION_PROCESSES, seeds: [seed] })).rows,
    whyNoProcesses: whyNoProcesses()
  }
}

/** Compares the models with real libp2p in virtual time. */
export async function compareModels({
  nodes,
  seeds,
  phases = PHASES,
  onProgress
}: CompareOptions): Promise<Comparison> {
  const scenario = calibrationScenario(nodes, phases)
  const real = await runReal(scenario, seeds, onProgress)
  const fitted = fitConnections(real)
  const adapted = withConnections(scenario, fitted)
  const ours: Measured[] = []
  for (const seed of seeds)
    ours.push({ metrics: (await simulate(adapted, seed, { parts: [new KadPart(), new GossipPart()] })).metrics, nodes })
  const theirs = real.map(({ metrics }) => ({ metrics, nodes }))
  return { levels: 'S and R', nodes, seeds: [...seeds], phases, fitted, rows: rowsOf(ours, theirs, S_AND_R_TOLERANCES) }
}

/** Compares real libp2p in virtual time with real processes. Needs root. */
export async function compareProcesses(options: CompareOptions): Promise<Comparison> {
  const { nodes, seeds, phases = PHASES, onProgress } = options
  const scenario = calibrationScenario(nodes, phases)
  const real = await runReal(scenario, seeds, (part, what) => onProgress?.(part / 2, what))
  const theirs: Measured[] = []
  for (const [index, seed] of seeds.entries()) {
    onProgress?.(0.5 + index / seeds.length / 2, `${nodes} processes, seed ${seed}`)
    theirs.push({ metrics: (await runProcesses(scenario, seed)).metrics, nodes })
  }
  const ours = real.map(({ metrics }) => ({ metrics, nodes }))
  return {
    levels: 'R and T',
    nodes,
    seeds: [...seeds],
    phases,
    fitted: {},
    rows: rowsOf(ours, theirs, R_AND_T_TOLERANCES)
  }
}

/** Rows whose difference exceeds their tolerance or is unknown. */
export function outsideTolerance(rows: readonly LevelMetric[]): LevelMetric[] {
  return rows.filter(
    ({ tolerance, difference }) =>
      tolerance !== undefined && !(difference !== null && Math.abs(difference) <= tolerance)
  )
}

/** Versions of the packages, from the lockfile. */
export function packageVersions(): Record<string, string> {
  const file = new URL('../../package-lock.json', import.meta.url)
  const { packages } = JSON.parse(readFileSync(file, 'utf8')) as { packages: Record<string, { version: string }> }
  return Object.fromEntries(PACKAGES.map((name) => [name, packages[`node_modules/${name}`]?.version ?? 'missing']))
}

async function runReal(
  scenario: Scenario,
  seeds: readonly number[],
  onProgress: CompareOptions['onProgress']
): Promise<VirtualResult[]> {
  const results: VirtualResult[] = []
  for (const [index, seed] of seeds.entries())
    results.push(
      await runVirtual(scenario, seed, {
        onProgress: (nowMs, endMs) =>
          onProgress?.((index + nowMs / endMs) / seeds.length, `${nodeCount(scenario)} real nodes, seed ${seed}`)
      })
    )
  return results
}

/** Measures how many connections a real node has. GossipSub does not decide that, so its model has to be told. */
function fitConnections(real: readonly VirtualResult[]): Record<string, number> {
  return { connections: Math.round(mean(real.map(({ connections }) => connections)) * 10) / 10 }
}

function withConnections(scenario: Scenario, { connections = 20 }: Record<string, number>): Scenario {
  const gossip = { ...SWARM_GOSSIPSUB, dials: Math.round(connections / 2), maxLinks: 2 * Math.round(connections) }
  return { ...scenario, protocol: { ...scenario.protocol, gossip } }
}

/** Compares the means over the seeds. */
function rowsOf(ours: Measured[], theirs: Measured[], tolerances: Readonly<Record<string, number>>): LevelMetric[] {
  return METRICS.map(({ name, unit, of }) => {
    const a = meanOf(ours.map(of))
    const b = meanOf(theirs.map(of))
    const difference = a === null || b === null || b === 0 ? null : a / b - 1
    const tolerance = tolerances[name]
    return { figure: name, unit, ours: a, theirs: b, difference, ...(tolerance === undefined ? {} : { tolerance }) }
  })
}

function distributionValue(
  { metrics }: Measured,
  name: string,
  statistic: 'mean' | 'p50' | 'p90' | 'p99'
): number | null {
  return metrics.distributions[name]?.[statistic] ?? null
}

/** Mean number of copies of a message that a node receives. */
function copiesPerNode({ metrics, nodes }: Measured): number | null {
  const { gossip_copies: copies, gossip_published: published } = metrics.counters
  return copies === undefined || published === undefined || published === 0 ? null : copies / published / nodes
}

function meanOf(values: Array<number | null>): number | null {
  const known = values.filter((value) => value !== null)
  return known.length === values.length && known.length > 0 ? mean(known) : null
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, each) => sum + each, 0) / values.length
}

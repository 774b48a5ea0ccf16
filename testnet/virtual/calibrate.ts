/**
 * Compares the simulation levels on one scenario: the models (S) against real libp2p in virtual time (R), and R against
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

/** The packages that level R runs. A calibration is valid only for their current versions. */
const PACKAGES = ['libp2p', '@libp2p/kad-dht', '@chainsafe/libp2p-gossipsub', '@libp2p/noise', '@libp2p/yamux'] as const

/** A comparison of two levels. */
export interface Comparison {
  levels: 'S and R' | 'R and T'
  nodes: number
  seeds: number[]
  phases: CalibrationPhases
  /** Model parameters that were measured on the real nodes, rather than taken from the packages' constants. */
  fitted: Record<string, number>
  rows: LevelMetric[]
}

/** Options of a comparison. */
export interface CompareOptions {
  nodes: number
  seeds: readonly number[]
  phases?: CalibrationPhases
  /** Called with the progress of the real runs, from 0 to 1, and a description of the current run. */
  onProgress?: (fraction: number, description: string) => void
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

/** Validation check V18: how much S may differ from R. */
const S_AND_R_TOLERANCES: Readonly<Record<string, number>> = {
  'lookup_rpcs mean': 0.1,
  'gossip copies per node': 0.1,
  'gossip_latency p50': 0.15,
  'gossip_latency p99': 0.15
}
/** Validation check V19: how much R may differ from T. */
const R_AND_T_TOLERANCES: Readonly<Record<string, number>> = { 'gossip_latency p50': 0.25 }

interface Measured {
  metrics: MetricValues
  nodes: number
}

/** The number of real libp2p nodes in check V18 of `sim validate`. */
const VALIDATION_NODES = 60
/** The number of real processes in check V19. */
const VALIDATION_PROCESSES = 12

/** The comparisons for checks V18 and V19 of `sim validate`. Each takes minutes. */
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
  const virtualRuns = await runVirtualSeeds(scenario, seeds, onProgress)
  const fitted = fitConnections(virtualRuns)
  const fittedScenario = withConnections(scenario, fitted)
  const underTest: Measured[] = []
  for (const seed of seeds)
    underTest.push({
      metrics: (await simulate(fittedScenario, seed, { parts: [new KadPart(), new GossipPart()] })).metrics,
      nodes
    })
  const reference = virtualRuns.map(({ metrics }) => ({ metrics, nodes }))
  return {
    levels: 'S and R',
    nodes,
    seeds: [...seeds],
    phases,
    fitted,
    rows: compareMetrics(underTest, reference, S_AND_R_TOLERANCES)
  }
}

/** Compares real libp2p in virtual time with real processes. Needs root. */
export async function compareProcesses(options: CompareOptions): Promise<Comparison> {
  const { nodes, seeds, phases = PHASES, onProgress } = options
  const scenario = calibrationScenario(nodes, phases)
  const virtualRuns = await runVirtualSeeds(scenario, seeds, (fraction, description) =>
    onProgress?.(fraction / 2, description)
  )
  const reference: Measured[] = []
  for (const [index, seed] of seeds.entries()) {
    onProgress?.(0.5 + index / seeds.length / 2, `${nodes} processes, seed ${seed}`)
    reference.push({ metrics: (await runProcesses(scenario, seed)).metrics, nodes })
  }
  const underTest = virtualRuns.map(({ metrics }) => ({ metrics, nodes }))
  return {
    levels: 'R and T',
    nodes,
    seeds: [...seeds],
    phases,
    fitted: {},
    rows: compareMetrics(underTest, reference, R_AND_T_TOLERANCES)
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

async function runVirtualSeeds(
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

/**
 * Measures the mean number of connections of a real node. GossipSub does not control this, so its model needs it as a
 * parameter.
 */
function fitConnections(virtualRuns: readonly VirtualResult[]): Record<string, number> {
  return { connections: Math.round(mean(virtualRuns.map(({ connections }) => connections)) * 10) / 10 }
}

function withConnections(scenario: Scenario, { connections = 20 }: Record<string, number>): Scenario {
  const gossip = { ...SWARM_GOSSIPSUB, dials: Math.round(connections / 2), maxLinks: 2 * Math.round(connections) }
  return { ...scenario, protocol: { ...scenario.protocol, gossip } }
}

/**
 * Compares the means over the seeds. In each row, `figure` is the metric's name, `ours` is from `underTest`, and
 * `theirs` is from `reference`.
 */
function compareMetrics(
  underTest: Measured[],
  reference: Measured[],
  tolerances: Readonly<Record<string, number>>
): LevelMetric[] {
  return METRICS.map(({ name, unit, of: extract }) => {
    const a = meanOf(underTest.map(extract))
    const b = meanOf(reference.map(extract))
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
  const present = values.filter((value) => value !== null)
  return present.length === values.length && present.length > 0 ? mean(present) : null
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, each) => sum + each, 0) / values.length
}

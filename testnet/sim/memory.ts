/**
 * Estimates the memory that a scenario needs. A scenario that does not fit is rejected up front, so that it cannot
 * exhaust the machine's memory.
 */
import type { ChurnSpec } from './scenario/scenario.ts'
import { durationMs, nodeCount, type Scenario } from './scenario/scenario.ts'
import type { Part } from './part.ts'
import { SwarmError } from '../../protocol/errors.ts'

/** The scenario does not fit in memory. The message breaks down the estimate by component and suggests a fix. */
export class MemoryError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('MemoryError', 'too-large', message, options)
  }
}

/**
 * The memory per node in `World`, the simulation's shared state: arrays, random streams, access links, byte counters,
 * and the node's temporary state while the churn schedule is generated.
 */
const WORLD_BYTES_PER_NODE = 460
/**
 * Memory per churn event, including temporary memory during generation. Measured: 94-126 MB for 284,000 events of
 * 100,000 nodes.
 */
const CHURN_BYTES_PER_EVENT = 260
/** The baseline memory of the process. */
const BASE_BYTES = 60e6

export interface MemoryEstimate {
  total: number
  parts: Array<{ name: string; bytes: number }>
}

/**
 * Estimates a scenario's memory, in total and by component. Simulator components (`parts`) without `bytesFor` count as
 * 0 bytes.
 */
export function estimateMemory(scenario: Scenario, parts: readonly Part[]): MemoryEstimate {
  const rows = [
    { name: 'program', bytes: BASE_BYTES },
    { name: 'world', bytes: nodeCount(scenario) * WORLD_BYTES_PER_NODE },
    { name: 'churn', bytes: churnEvents(scenario) * CHURN_BYTES_PER_EVENT },
    ...parts.map((part) => ({ name: part.name, bytes: part.bytesFor?.(scenario) ?? 0 }))
  ].filter(({ bytes }) => bytes > 0)
  return { total: rows.reduce((sum, { bytes }) => sum + bytes, 0), parts: rows }
}

/**
 * Throws a `MemoryError` if the scenario does not fit.
 * @param freeBytes the memory that may be used. Defaults to the free memory of the machine or of this process's cgroup
 */
export function checkMemory(
  scenario: Scenario,
  parts: readonly Part[],
  freeBytes: number = process.availableMemory()
): MemoryEstimate {
  const estimate = estimateMemory(scenario, parts)
  if (estimate.total <= freeBytes) return estimate
  const rows = estimate.parts.map(({ name, bytes }) => `${name} ${formatBytes(bytes)}`).join(', ')
  const nodes = Math.floor((nodeCount(scenario) * freeBytes) / estimate.total)
  throw new MemoryError(
    `scenario '${scenario.name}' needs about ${formatBytes(estimate.total)} (${rows}) and ${formatBytes(freeBytes)} are free; ` +
      `take about ${nodes} nodes instead of ${nodeCount(scenario)}, or a shorter run`
  )
}

/** The approximate number of events in the scenario's churn schedule. */
function churnEvents(scenario: Scenario): number {
  return scenario.population.reduce((sum, { count, churn }) => {
    const spec = scenario.churn[churn]
    return spec === undefined ? sum : sum + count * eventsPerNode(spec, durationMs(scenario))
  }, 0)
}

function eventsPerNode(spec: ChurnSpec, lengthMs: number): number {
  if (spec.type !== 'model') {
    const { events, nodes, durationMs: coveredMs } = spec.schedule
    return ((events.length / Math.max(1, nodes)) * Math.min(lengthMs, coveredMs)) / Math.max(1, coveredMs)
  }
  return spec.model.classes.reduce((sum, { share, on, off }) => {
    return on === undefined || off === undefined ? sum : sum + (share * 2 * lengthMs) / (on.mean + off.mean)
  }, 0)
}

function formatBytes(bytes: number): string {
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.ceil(bytes / 1e6)} MB`
}

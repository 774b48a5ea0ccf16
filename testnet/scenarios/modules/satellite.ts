/**
 * A latency module: one node in ten has a satellite link, which adds 250 ms to everything that it sends or receives.
 * Usage in a scenario: `modules: { latency: modules/satellite.ts }`
 */
import type { LatencyNetwork } from '../../sim/scenario/modules.ts'

const GROUND_MS = 40
const SATELLITE_MS = 250

/** Called once for a run. The function that it returns is called for every message. */
export function latency({ nodes, stream }: LatencyNetwork): (from: number, to: number) => number {
  const extraDelayMs = Float64Array.from({ length: nodes }, (_, node) =>
    stream(node).uniform() < 0.1 ? SATELLITE_MS : 0
  )
  const jitter = stream()
  return (from, to) => GROUND_MS + (extraDelayMs[from] as number) + (extraDelayMs[to] as number) + 5 * jitter.uniform()
}

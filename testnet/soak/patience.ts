/** Adjusts timeouts and latency measurements for the load on the machine. */
import { availableParallelism, loadavg } from 'node:os'

/** A breakdown of the time spent waiting for a node's response, in ms. */
export interface Wait {
  ms: number
  /**
   * Time that does not count against the node: it could not be scheduled, or the soak test could not read the response.
   */
  excusedMs: number
  /** The node's own CPU time. */
  ranMs: number
  /** Time in which any process on the machine was stalled on CPU or disk. */
  busyMs: number
}

/** The slowdown factor from CPU overload: the load average per core, and at least 1. */
export function loadSlowdown(load = loadavg()[0] ?? 0, cores = availableParallelism()): number {
  return Math.max(1, load / cores)
}

/** Scales a timeout meant for an idle machine by the current slowdown. */
export function scaleTimeout(ms: number): number {
  return Math.round(ms * loadSlowdown())
}

/**
 * The part of a wait that is attributable to the node. Its CPU time counts in full. It also waits for its threads,
 * child processes and disk, which a busy machine delays by an unknown amount, so only that part is divided by the
 * slowdown.
 */
export function adjustedLatencyMs({ ms, excusedMs, ranMs, busyMs }: Wait, slowdown = loadSlowdown()): number {
  const nodeMs = Math.max(0, ms - excusedMs)
  const contendedMs = Math.min(busyMs, Math.max(0, nodeMs - ranMs))
  return nodeMs - contendedMs + contendedMs / slowdown
}

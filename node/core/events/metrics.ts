/**
 * A node's metrics interface, and a no-op implementation. With metrics disabled, a node uses the no-ops and never loads
 * the Prometheus client (5 MiB).
 */
import type { Counter, Gauge, Histogram, Registry } from 'prom-client'
import type { PoolView } from '../../../protocol/pool/types.ts'

/** The `swarm_*` metrics. */
export interface Metrics {
  /** Undefined if no metrics are collected. */
  registry: Registry | undefined
  sent: Pick<Counter<'type'>, 'inc'>
  received: Pick<Counter<'type'>, 'inc'>
  dropped: Pick<Counter<'reason'>, 'inc'>
  /** Messages whose peer could not be reached. */
  unreachable: Pick<Counter, 'inc'>
  /** Journal records written. */
  records: Pick<Counter, 'inc'>
  /** The time from a state machine transition until its records are on disk. */
  journalSeconds: Pick<Histogram, 'startTimer'>
  leases: Pick<Gauge<'phase'>, 'inc' | 'reset'>
  jobs: Pick<Gauge<'phase'>, 'inc' | 'reset'>
  transferredBytes: Pick<Counter<'kind' | 'direction'>, 'inc'>
  /** 1 for each alert rule that is firing. */
  alerts: Pick<Gauge<'rule'>, 'set' | 'reset'>
  /** Metrics of this machine's GPUs, labeled by UUID. */
  gpus: Record<GpuMetricName, Pick<Gauge<'gpu'>, 'set' | 'reset'>>
  setPool: (view: PoolView) => void
}

export type GpuMetricName = 'utilisation' | 'memoryBytes' | 'memoryTotalBytes' | 'celsius' | 'watts'

const NO_OP = { inc: () => {}, set: () => {}, reset: () => {}, startTimer: () => () => 0 }

/** Metrics of a node that collects none. */
export const NO_METRICS: Metrics = {
  registry: undefined,
  sent: NO_OP,
  received: NO_OP,
  dropped: NO_OP,
  unreachable: NO_OP,
  records: NO_OP,
  journalSeconds: NO_OP,
  leases: NO_OP,
  jobs: NO_OP,
  transferredBytes: NO_OP,
  alerts: NO_OP,
  setPool: () => {},
  gpus: { utilisation: NO_OP, memoryBytes: NO_OP, memoryTotalBytes: NO_OP, celsius: NO_OP, watts: NO_OP }
}

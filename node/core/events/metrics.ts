/**
 * What a node counts, and counters that do nothing. A node without metrics uses these and does not load the Prometheus
 * client (5 MiB).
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
  unreachable: Pick<Counter, 'inc'>
  records: Pick<Counter, 'inc'>
  /** Time from a transition until its records are on the disk. */
  journalSeconds: Pick<Histogram, 'startTimer'>
  leases: Pick<Gauge<'phase'>, 'inc' | 'reset'>
  jobs: Pick<Gauge<'phase'>, 'inc' | 'reset'>
  transferredBytes: Pick<Counter<'kind' | 'direction'>, 'inc'>
  /** 1 for each rule that has found something. */
  alerts: Pick<Gauge<'rule'>, 'set' | 'reset'>
  /** How the GPUs of this machine are doing, by their UUID. */
  gpus: Record<GpuLevel, Pick<Gauge<'gpu'>, 'set' | 'reset'>>
  setPool: (view: PoolView) => void
}

export type GpuLevel = 'utilisation' | 'memoryBytes' | 'memoryTotalBytes' | 'celsius' | 'watts'

const IGNORED = { inc: () => {}, set: () => {}, reset: () => {}, startTimer: () => () => 0 }

/** Metrics of a node that collects none. */
export const NO_METRICS: Metrics = {
  registry: undefined,
  sent: IGNORED,
  received: IGNORED,
  dropped: IGNORED,
  unreachable: IGNORED,
  records: IGNORED,
  journalSeconds: IGNORED,
  leases: IGNORED,
  jobs: IGNORED,
  transferredBytes: IGNORED,
  alerts: IGNORED,
  setPool: () => {},
  gpus: { utilisation: IGNORED, memoryBytes: IGNORED, memoryTotalBytes: IGNORED, celsius: IGNORED, watts: IGNORED }
}

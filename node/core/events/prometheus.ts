/** A node's Prometheus metrics. Each node has its own registry, since several may run in one process. */
import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import type { Metrics } from './metrics.ts'

/** Creates the metrics. libp2p and GossipSub add theirs to the same registry. */
export function createMetrics(): Metrics & { registry: Registry } {
  const registry = new Registry()
  const registers = [registry]
  const counter = <L extends string>(name: string, help: string, ...labelNames: L[]): Counter<L> =>
    new Counter({ name, help, labelNames, registers })
  const gauge = <L extends string>(name: string, help: string, label: L): Gauge<L> =>
    new Gauge({ name, help, labelNames: [label], registers })
  const poolSlots = gauge('swarm_pool_slots', "Slots of this pool, by their provider's phase or free", 'phase')
  return {
    registry,
    setPool({ max, starting, idle, busy, stopping }) {
      const free = Math.max(0, max - starting - idle - busy - stopping)
      for (const [phase, count] of Object.entries({ starting, idle, busy, stopping, free }))
        poolSlots.set({ phase }, count)
    },
    sent: counter('swarm_messages_sent_total', 'Signed messages sent, by type', 'type'),
    received: counter('swarm_messages_received_total', 'Verified messages received, by type', 'type'),
    dropped: counter(
      'swarm_messages_dropped_total',
      'Received messages that were rejected, by invalid field',
      'reason'
    ),
    unreachable: counter('swarm_sends_failed_total', 'Messages whose peer could not be reached'),
    records: counter('swarm_journal_records_total', 'Durable records written'),
    journalSeconds: new Histogram({
      name: 'swarm_journal_write_seconds',
      help: 'Time from a state machine step until its records are on disk',
      buckets: [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5],
      registers
    }),
    leases: gauge('swarm_lease_active', 'Leases of this provider, by phase', 'phase'),
    jobs: gauge('swarm_job_active', 'Jobs of this requester, by phase', 'phase'),
    transferredBytes: counter('swarm_transfer_bytes_total', 'Bytes of archives, logs and outputs', 'kind', 'direction'),
    alerts: gauge('swarm_alert', 'Alerts, by rule: 1 while the alert is firing', 'rule'),
    gpus: {
      utilisation: gauge('swarm_gpu_utilisation_ratio', 'GPU utilization, from 0 to 1', 'gpu'),
      memoryBytes: gauge('swarm_gpu_memory_used_bytes', 'Memory of a GPU or MIG slice that is in use', 'gpu'),
      memoryTotalBytes: gauge('swarm_gpu_memory_total_bytes', 'Memory of a GPU or MIG slice', 'gpu'),
      celsius: gauge('swarm_gpu_temperature_celsius', 'Temperature of a GPU', 'gpu'),
      watts: gauge('swarm_gpu_power_watts', 'Power draw of a GPU', 'gpu')
    }
  }
}

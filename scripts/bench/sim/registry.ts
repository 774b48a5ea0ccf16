/** The benchmarks that `npm run bench:sim` runs: the simulator's speed and memory use. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const SIM_BENCHES: Entry[] = [
  {
    names: [
      'gossip_events_per_s_10k',
      'gossip_events_per_reference_10k',
      'gossip_all_messages_per_s_10k',
      'gossip_events_per_s_1m',
      'gossip_events_per_reference_1m',
      'gossip_rss_1m_mb'
    ],
    load: async () => (await import('./gossip.ts')).bench
  },
  {
    names: [
      'dht_messages_per_s_10k',
      'dht_messages_per_reference_10k',
      'dht_day_10k_minutes',
      'dht_messages_per_s_100k',
      'dht_messages_per_reference_100k',
      'dht_rss_100k_mb'
    ],
    load: async () => (await import('./dht.ts')).bench
  },
  {
    names: ['sim_machine_events_per_s', 'sim_machine_events_per_reference', 'sim_machine_idle_bytes_per_node'],
    load: async () => (await import('./machines.ts')).bench
  },
  {
    names: ['sim_job_hours_per_s', 'sim_job_speedup'],
    load: async () => (await import('./jobs.ts')).bench
  }
]

/**
 * The benchmarks that `npm run bench:net` runs: joining a network, jobs behind NAT, and the network paths between
 * members.
 */
import type { Entry } from '../bench.ts'

/** In run order. Each entry loads its benchmark lazily. */
export const NET_BENCHES: Entry[] = [
  { names: ['join_first_link_s', 'join_third_link_s'], load: async () => (await import('./join.ts')).junkBench },
  { names: ['join_after_month_s'], load: async () => (await import('./join.ts')).monthBench },
  { names: ['join_door_cpu_ms', 'join_door_outside'], load: async () => (await import('./join.ts')).admissionBench },
  { names: ['join_idle_cpu_pct'], load: async () => (await import('./join.ts')).idleBench },
  {
    names: ['home_jobs_ended_well', 'home_start_over_public', 'home_packet_over_public'],
    load: async () => (await import('./jobs.ts')).bench
  },
  { names: ['relayed_packet_ms_p95'], load: async () => (await import('./jobs.ts')).relayedBench },
  {
    names: ['path_cut_s', 'path_upgrade_lost_pings', 'new_address_s'],
    load: async () => (await import('./paths.ts')).bench
  },
  { names: ['relay_over_routed'], load: async () => (await import('./relay.ts')).bench }
]

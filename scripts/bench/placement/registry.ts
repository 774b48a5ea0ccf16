/** The benchmarks that `npm run bench:placement` runs: how well requesters choose providers. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const PLACEMENT_BENCHES: Entry[] = [
  {
    names: [
      'placement_time_030',
      'placement_time_060',
      'placement_time_085',
      'placement_over_truth',
      'placement_liars',
      'placement_equal',
      'placement_eta_off'
    ],
    load: async () => (await import('./placement.ts')).bench
  },
  { names: ['placement_few_providers'], load: async () => (await import('./few.ts')).bench },
  { names: ['placement_replace_slow'], load: async () => (await import('./slow.ts')).bench },
  {
    names: ['pool_unused_pct', 'pool_wait_s', 'pool_fixed_unused_pct', 'pool_short_jobs_unused_pct'],
    load: async () => (await import('./pool.ts')).bench
  },
  { names: ['placement_decide_ms_p99'], load: async () => (await import('./decide.ts')).bench }
]

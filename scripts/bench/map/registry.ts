/** The benchmarks that `npm run bench:map` runs. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const MAP_BENCHES: Entry[] = [
  { names: ['map_wrong_results_pct', 'map_extra_work_pct'], load: async () => (await import('./checks.ts')).bench },
  { names: ['map_busy_share', 'map_piece_cpu_ms'], load: async () => (await import('./sleep.ts')).bench },
  {
    names: ['map_two_over_one_provider', 'map_over_gnu_parallel', 'map_over_halves_by_hand'],
    load: async () => (await import('./embed.ts')).bench
  }
]

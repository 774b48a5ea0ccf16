/** The benchmarks that `npm run bench:tune` runs: studies. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const TUNE_BENCHES: Entry[] = [
  { names: ['tune_best_minus_random', 'tune_compute'], load: async () => (await import('./tune.ts')).bench }
]

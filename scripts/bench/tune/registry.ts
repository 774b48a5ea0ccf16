/** Benches of `npm run bench:tune`: studies. */
import type { Entry } from '../bench.ts'

/** The benches in the order in which they run. Each is a file that exports `bench`. */
export const TUNE_BENCHES: Entry[] = [
  { names: ['tune_best_minus_random', 'tune_compute'], load: async () => (await import('./tune.ts')).bench }
]

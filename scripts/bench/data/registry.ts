/** The benchmarks that `npm run bench:data` runs: dataset and result transfers, and Python environments. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const DATA_BENCHES: Entry[] = [
  { names: ['blob_over_tcp'], load: async () => (await import('./blob.ts')).bench },
  { names: ['data_first_batch', 'data_second_run'], load: async () => (await import('./dataset.ts')).bench },
  { names: ['environment_warm_ms'], load: async () => (await import('./environment.ts')).bench },
  {
    names: ['environment_cold_over_pip', 'environment_second_over_cold'],
    load: async () => (await import('./environment-build.ts')).bench
  },
  {
    names: ['lock_first_over_uv', 'lock_imported_over_uv', 'lock_repeat_more_s'],
    load: async () => (await import('./environment-lock.ts')).bench
  }
]

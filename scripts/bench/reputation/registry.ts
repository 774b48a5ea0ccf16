/** Benches of `npm run bench:reputation`: queueing when GPUs are scarce. */
import type { Entry } from '../bench.ts'

/** The benches in the order in which they run. Each is a file that exports `bench`. */
export const REPUTATION_BENCHES: Entry[] = [
  {
    names: [
      'standing_wait_min',
      'standing_wait_p95_min',
      'standing_fakes',
      'standing_newcomers',
      'standing_newcomers_full'
    ],
    load: async () => (await import('./reputation.ts')).bench
  },
  {
    names: ['standing_network_wait_min', 'standing_network_wait_p95_min', 'standing_network_fakes'],
    load: async () => (await import('./days.ts')).bench
  }
]

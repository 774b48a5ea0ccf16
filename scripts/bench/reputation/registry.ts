/**
 * The benchmarks that `npm run bench:reputation` runs: queueing when GPUs are scarce, and cheating in a paid market.
 */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const REPUTATION_BENCHES: Entry[] = [
  {
    names: [
      'reputation_wait_min',
      'reputation_wait_p95_min',
      'reputation_fakes',
      'reputation_newcomers',
      'reputation_newcomers_full'
    ],
    load: async () => (await import('./reputation.ts')).bench
  },
  {
    names: ['reputation_network_wait_min', 'reputation_network_wait_p95_min', 'reputation_network_fakes'],
    load: async () => (await import('./days.ts')).bench
  },
  {
    names: ['short', 'long', 'undercut'].flatMap((market) =>
      ['cheats_none', 'cheats_benchmark', 'cheats', 'hindered', 'newcomer_days'].map(
        (name) => `trust_${market}_${name}`
      )
    ),
    load: async () => (await import('./trust.ts')).bench
  }
]

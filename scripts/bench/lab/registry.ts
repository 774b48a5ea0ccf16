/** The benchmarks that `npm run bench:lab` runs: fair share and backfill in a busy private network. */
import type { Entry } from '../bench.ts'

/** In run order. */
export const LAB_BENCHES: Entry[] = [
  {
    names: [
      'lab_utilization_pct',
      'lab_utilization_easy_pct',
      'lab_utilization_below_easy',
      ...['single', 'sweep', 'four_gpus', 'largest', 'all'].flatMap((kind) =>
        ['h', 'easy_h', 'over_easy'].map((suffix) => `lab_${kind}_wait_${suffix}`)
      )
    ],
    load: async () => (await import('./lab.ts')).bench
  },
  {
    names: ['lab_share_16h_pct', 'lab_share_4h_pct', 'lab_share_1h_pct', 'lab_share_max_pct'],
    load: async () => (await import('./lab.ts')).sharesBench
  }
]

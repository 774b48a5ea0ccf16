/** Benches of `npm run bench:train`: distributed training. */
import type { Entry } from '../bench.ts'

/** The benches in the order in which they run. Each is a file that exports `bench`. */
export const TRAIN_BENCHES: Entry[] = [
  {
    names: [
      'torchrun_first_line_s',
      'torchrun_group_up_s',
      'torchrun_first_line_over_bare',
      'torchrun_group_up_over_bare',
      'ddp_step_over_bare'
    ],
    load: async () => (await import('./ranks.ts')).bench
  },
  { names: ['saved_step_over_plain'], load: async () => (await import('./saved-steps.ts')).bench },
  {
    names: ['train_recovery_s', 'train_recovery_worst_s'],
    load: async () => (await import('./train.ts')).bench
  }
]

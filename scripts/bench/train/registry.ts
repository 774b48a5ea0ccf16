/** The benchmarks that `npm run bench:train` runs: distributed training. */
import type { Entry } from '../bench.ts'

/** In run order. Each entry loads its benchmark lazily. */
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
  {
    names: ['tuning_time_to_loss_two_over_one', 'tuning_time_to_loss_four_over_one'],
    load: async () => (await import('./sync/fine-tuning.ts')).bench
  },
  {
    names: [
      'local_time_two_over_one',
      'local_time_four_over_one',
      'local_time_to_loss_two_over_one',
      'local_time_to_loss_four_over_one',
      'compressed_time_two_over_one',
      'ddp_time_two_over_one',
      'ddp_bytes_over_local',
      'ddp_bytes_over_compressed'
    ],
    load: async () => (await import('./sync/time.ts')).bench
  },
  {
    names: [
      'local_gain_kept_tuning',
      'local_gain_kept_lora',
      'compressed_gain_kept_scratch',
      'local_steps_to_loss_two_over_one',
      'local_steps_to_loss_four_over_one'
    ],
    load: async () => (await import('./sync/quality.ts')).bench
  },
  { names: ['local_gain_kept_pretrained'], load: async () => (await import('./sync/quality.ts')).pretrainedBench },
  {
    names: ['local_step_after_kill_s', 'local_step_after_hang_s', 'local_step_with_join_s'],
    load: async () => (await import('./sync/faults.ts')).bench
  },
  {
    names: ['tcp_with_loss_over_link', 'reno_with_loss_over_link'],
    load: async () => (await import('./lossy-link.ts')).bench
  },
  {
    names: ['all_reduce_streams_over_wireguard_go', 'all_reduce_streams_ms'],
    load: async () => (await import('./streams.ts')).bench
  },
  { names: ['split_tuning_memory_over_unsplit'], load: async () => (await import('./split-memory.ts')).bench },
  {
    names: ['lead', 'shared'].flatMap((way) =>
      ['save_over_tcp', 'load_over_tcp', 'growth_mib', 'small_files_s'].map((name) => `${way}_${name}`)
    ),
    load: async () => (await import('./shared-files.ts')).bench
  },
  {
    names: [
      ...['start', 'reader', 'reads', 'own_save', 'logged_step'].map((name) => `one_${name}_over_separate`),
      'one_small_files_s',
      'one_load_over_tcp'
    ],
    load: async () => (await import('./one-directory.ts')).bench
  },
  { names: ['saved_step_over_plain'], load: async () => (await import('./saved-steps.ts')).bench },
  {
    names: ['train_recovery_s', 'train_recovery_worst_s'],
    load: async () => (await import('./train.ts')).bench
  }
]

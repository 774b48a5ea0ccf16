/**
 * All benchmarks by group. `npm run bench` runs the group `main`, `npm run bench:data` runs `data`, and so on. Each
 * benchmark is loaded only when it runs, so that the imports of others do not affect it.
 */
import type { Entry } from './bench.ts'
import { DATA_BENCHES } from './data/registry.ts'
import { ON_HOST_ROWS } from './job/on-host-rows.ts'
import { ROWS as RSYNC_ROWS } from './job/rsync-rows.ts'
import { LAB_BENCHES } from './lab/registry.ts'
import { MAP_BENCHES } from './map/registry.ts'
import { NET_BENCHES } from './net/registry.ts'
import { DASHBOARD_BENCHES } from './dashboard/registry.ts'
import { PLACEMENT_BENCHES } from './placement/registry.ts'
import { SERVE_BENCHES } from './serve/registry.ts'
import { SIM_BENCHES } from './sim/registry.ts'
import { REPUTATION_BENCHES } from './reputation/registry.ts'
import { TRAIN_BENCHES } from './train/registry.ts'
import { TUNE_BENCHES } from './tune/registry.ts'

/**
 * The `main` group, in run order. To add a benchmark, write a file that exports `bench`, and add an entry here or to
 * its group's registry.
 */
const MAIN_BENCHES: Entry[] = [
  { names: ['recover_10k_ms'], load: async () => (await import('./node/recover.ts')).bench },
  { names: ['start_ready_ms'], load: async () => (await import('./node/start.ts')).bench },
  { names: ['idle_rss_mib', 'idle_cpu_pct'], load: async () => (await import('./node/idle.ts')).bench },
  {
    names: ['confined_idle_more_mib', 'confined_start_over_root', 'confined_own_start_over_root'],
    load: async () => (await import('./node/confined.ts')).bench
  },
  {
    names: ['offer_to_commit_ms_p50', 'offer_to_commit_ms_p99', 'grant_to_packet_ms_p99'],
    load: async () => (await import('./job/leases.ts')).bench
  },
  { names: ['work_folder_ms'], load: async () => (await import('./job/work-folder.ts')).bench },
  {
    names: ['one_line_s', 'one_line_without_ray_s', 'status_s'],
    isBlackBox: true,
    load: async () => (await import('./job/one-line.ts')).bench
  },
  { names: ['one_line_over_ssh'], load: async () => (await import('./job/beside-ssh.ts')).bench },
  {
    names: ['edit_upload_kb', 'edit_line_s', 'edit_line_over_empty', 'edit_exit_over_rsync', 'edit_large_over_small'],
    isBlackBox: true,
    load: async () => (await import('./job/upload.ts')).bench
  },
  {
    names: ['small_files_s', 'small_files_over_tar'],
    isBlackBox: true,
    load: async () => (await import('./job/small-files.ts')).bench
  },
  {
    names: ['small_files_time_growth', 'small_files_memory_growth'],
    isBlackBox: true,
    load: async () => (await import('./job/small-files.ts')).growthBench
  },
  ...[...RSYNC_ROWS, ...ON_HOST_ROWS].map((row) => ({
    names: [row.name],
    isBlackBox: true,
    load: async () => (await import('./job/beside-rsync.ts')).benchOf(row)
  })),
  { names: ['s3_over_rclone', 's3_over_rclone_unchecked'], load: async () => (await import('./data/bucket.ts')).bench },
  {
    names: ['environment_add_over_goal', 'environment_add_s', 'environment_add_uv_s'],
    load: async () => (await import('./data/environment-add.ts')).bench
  },
  { names: ['dev_save_ms_p50', 'dev_save_ms_p95'], load: async () => (await import('./job/dev.ts')).bench },
  { names: ['mesh_over_wireguard'], load: async () => (await import('./job/mesh.ts')).bench },
  {
    names: ['second_line_s', 'second_answer_s', 'second_line_over_plain', 'second_answer_over_hand'],
    load: async () => (await import('./job/second.ts')).bench
  },
  {
    names: [
      'cold_answer_s',
      'cold_exit_s',
      'submit_answer_s',
      'submit_exit_s',
      'cold_answer_over_submit',
      'cold_exit_over_submit'
    ],
    isBlackBox: true,
    load: async () => (await import('./job/cold.ts')).bench
  },
  {
    names: ['cold_two_exit_s', 'cold_two_exit_over_submit'],
    isBlackBox: true,
    load: async () => (await import('./job/cold.ts')).twoNodesBench
  },
  { names: ['slurm_pool_start_more_s'], load: async () => (await import('./job/slurm-pool.ts')).bench },
  { names: ['kubernetes_pool_start_more_s'], load: async () => (await import('./job/kubernetes-pool.ts')).bench },
  { names: ['rootless_install_s'], load: async () => (await import('./node/rootless-install.ts')).bench }
]

/** The metrics that `--against` compares by default. The comparison must finish within ten minutes. */
export const SHORT_SET: readonly string[] = ['one_line_s', 'one_line_without_ray_s', 'status_s', 'small_files_s']

/** The groups by name. */
export const BENCH_GROUPS: Readonly<Record<string, readonly Entry[]>> = {
  main: MAIN_BENCHES,
  data: DATA_BENCHES,
  tune: TUNE_BENCHES,
  map: MAP_BENCHES,
  train: TRAIN_BENCHES,
  serve: SERVE_BENCHES,
  net: NET_BENCHES,
  dashboard: DASHBOARD_BENCHES,
  sim: SIM_BENCHES,
  placement: PLACEMENT_BENCHES,
  reputation: REPUTATION_BENCHES,
  lab: LAB_BENCHES
}

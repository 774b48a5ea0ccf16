/** The benchmarks that `npm run bench:serve` runs: services, their endpoint and autoscaling. */
import type { Entry } from '../bench.ts'

/** In run order. Each benchmark is a file that exports `bench`. */
export const SERVE_BENCHES: Entry[] = [
  {
    names: ['unequal_over_least_outstanding', 'unequal_over_least_outstanding_060', 'kept_prompts_two_over_one'],
    load: async () => (await import('./balance.ts')).bench
  },
  {
    names: ['scaling_cold_starts', 'scaling_idle_gpu_time', 'scaling_late_requests'],
    load: async () => (await import('./scaling.ts')).bench
  },
  {
    names: ['trace_refused_pct', 'trace_refused_pct_without_yielding'],
    load: async () => (await import('./trace.ts')).yieldingBench
  },
  {
    names: ['trace_warm_cold_over_idle_busy', 'trace_warm_cold_over_idle_quiet'],
    load: async () => (await import('./trace.ts')).warmBench
  },
  {
    names: ['others_wait_beside_greedy'],
    load: async () => (await import('./greedy.ts')).bench
  },
  {
    names: ['batch_over_fifty_clients', 'person_beside_batch'],
    load: async () => (await import('./batch.ts')).bench
  },
  {
    names: ['first_token_added_ms', 'first_token_over_quickest_router', 'first_token_after_pause_ms'],
    load: async () => (await import('./first-token.ts')).bench
  },
  {
    names: ['first_token_through_host_ms'],
    load: async () => (await import('./through-host.ts')).bench
  },
  {
    names: ['decision_to_scale_s', 'failed_after_lost_provider'],
    load: async () => (await import('./loss.ts')).bench
  },
  {
    names: ['thousand_streams_failed', 'thousand_streams_memory_growth'],
    load: async () => (await import('./streams.ts')).bench
  },
  {
    names: [
      'split_extra_round_trips',
      'split_upload_over_weights',
      'split_download_over_layers',
      'split_four_requests_over_one'
    ],
    load: async () => (await import('./split.ts')).bench
  }
]

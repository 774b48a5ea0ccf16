/** The benchmarks that `npm run bench:dashboard` runs. */
import type { Entry } from '../bench.ts'

export const DASHBOARD_BENCHES: Entry[] = [
  {
    names: ['page_paint_over_empty_ms', 'page_compressed_kb'],
    load: async () => (await import('./dashboard.ts')).paintBench
  },
  { names: ['page_longest_task_ms'], load: async () => (await import('./dashboard.ts')).smoothBench },
  {
    names: ['page_node_cpu_pct', 'usage_history_cpu_pct'],
    load: async () => (await import('./dashboard.ts')).costBench
  }
]

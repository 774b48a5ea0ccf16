import type { WorkloadCosts } from './ledger.ts'

/** For node doubles whose jobs are free. */
export const NO_COSTS: WorkloadCosts = {
  add: () => {},
  of: () => [],
  activeJobs: () => [],
  remove: () => {}
}

/** What several parts of a job's view ask of the node. */
import type { JobEventHistory } from '../../../jobs/job.ts'
import { ask } from '../api.tsx'

/** What happened to a job, without messages, reports and receipts. */
export type TimelineView = Omit<JobEventHistory, 'receipts'>

/** Submits the job once more and shows the new one. Null leaves a flag out. */
export async function runAgain(job: string, flags: Record<string, string | boolean | null> = {}): Promise<void> {
  const submitted = await ask<{ job: string }>('POST', `jobs/${job}/again`, { flags })
  location.hash = `#/jobs/${submitted.job}`
}

/** API calls and types shared by the components of the job view. */
import type { JobEventHistory, SubmittedJob } from '../../../jobs/job.ts'
import { apiRequest } from '../api.tsx'

/** How long a job from the dashboard waits for a busy provider. */
export const QUEUE_TIME = '12h'

/** A job's event history, without messages, reports and receipts. */
export type TimelineView = Omit<JobEventHistory, 'receipts'>

/** Upload notes for jobs submitted from this browser tab, keyed by job ID. The node sends them only once. */
export const uploadNotes: Map<string, string[]> = new Map()

type SubmitResponse = SubmittedJob & { warnings?: string[]; differences?: string[] }

/** Submits a job and navigates to it. */
export async function submitAndShow(path: string, body: object): Promise<void> {
  const { job, archive, warnings, differences } = await apiRequest<SubmitResponse>('POST', path, body)
  uploadNotes.set(job, [
    ...(differences ?? []),
    ...archive.leftOut.map((note) => `Left out ${note}`),
    ...(archive.uploadWarnings ?? []),
    ...(warnings ?? [])
  ])
  location.hash = `#/jobs/${job}`
}

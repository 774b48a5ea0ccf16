/** What several parts of a job's view ask of the node. */
import type { JobEventHistory, SubmittedJob } from '../../../jobs/job.ts'
import { ask } from '../api.tsx'

/** How long a job from the dashboard waits for a busy provider. */
export const QUEUE_TIME = '12h'

/** What happened to a job, without messages, reports and receipts. */
export type TimelineView = Omit<JobEventHistory, 'receipts'>

/** Notes on the uploads of this page, by job. The node sends them only once. */
export const uploadNotes: Map<string, string[]> = new Map()

type Submitted = SubmittedJob & { warnings?: string[]; differences?: string[] }

/** Submits a job and shows it. */
export async function submitAndShow(path: string, body: object): Promise<void> {
  const { job, archive, warnings, differences } = await ask<Submitted>('POST', path, body)
  uploadNotes.set(job, [
    ...(differences ?? []),
    ...archive.leftOut.map((note) => `Left out ${note}`),
    ...(archive.uploadWarnings ?? []),
    ...(warnings ?? [])
  ])
  location.hash = `#/jobs/${job}`
}

/** Submits the job once more and shows the new one. It asks first if something differs. Null leaves a flag out. */
export async function runAgain(job: string, flags: Record<string, string | boolean | null> = {}): Promise<void> {
  const { differences = [] } = await ask<Submitted>('POST', `jobs/${job}/again`, { flags, dryRun: true })
  if (differences.length > 0 && !confirm([...differences, 'Run it anyway?'].join('\n\n'))) return
  await submitAndShow(`jobs/${job}/again`, { flags })
}

/** The jobs that have yet to write their results before another can start. */
import type { JobId } from '../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from './job.ts'

/** Those of these jobs that have not ended, and all that they wait for in turn. */
export async function unfinishedAmong(
  jobs: readonly JobId[],
  find: (job: JobId) => Promise<JobView>
): Promise<JobView[]> {
  const views: JobView[] = []
  const all = new Set(jobs)
  // The set grows while it is read.
  for (const job of all) {
    const view = await find(job)
    if (view.phase === JobPhase.ended) continue
    views.push(view)
    for (const other of view.waitsFor ?? []) all.add(other.job)
  }
  return views
}

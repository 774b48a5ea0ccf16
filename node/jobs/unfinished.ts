/** Finds the jobs that must still write their results before another job can start. */
import type { JobId } from '../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from './job.ts'

/** Returns the given jobs that have not ended, and the unfinished jobs that they transitively wait for. */
export async function unfinishedAmong(
  jobs: readonly JobId[],
  find: (job: JobId) => Promise<JobView>
): Promise<JobView[]> {
  const views: JobView[] = []
  const all = new Set(jobs)
  // Jobs that are added to the set during iteration are visited too.
  for (const job of all) {
    const view = await find(job)
    if (view.phase === JobPhase.ended) continue
    views.push(view)
    for (const other of view.waitsFor ?? []) all.add(other.job)
  }
  return views
}

/** What a job's summary says about `--sync`. */
import { gangOf, type Job } from '../../../protocol/requester/job.ts'
import type { JobView } from '../job.ts'

export function syncView(job: Job): Pick<JobView, 'sync'> {
  const { sync: mode } = job.spec.needs
  if (mode === undefined) return {}
  const { started = false, notes = [] } = gangOf(job)?.sync ?? {}
  return { sync: { mode, started, notes: [...notes, ...(started ? [] : noEffect(job))] } }
}

function noEffect(job: Job): string[] {
  const gang = gangOf(job)
  if (job.outcome === undefined || gang?.startedAt === undefined) return []
  const when = Object.values(job.gangs).some(({ sync }) => sync?.started) ? ' in the last attempt' : ''
  const why = gang.members.length === 1 ? 'ran on one provider' : 'did not train with DistributedDataParallel'
  return [`--sync had no effect${when}: the program ${why}`]
}

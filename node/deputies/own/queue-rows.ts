/** Shows the user her deputy's jobs in the network's queue as her own. */
import type { NetworkQueue } from '../../jobs/machine-schema.ts'
import { rowIdOf } from '../../jobs/machines/queue-report.ts'
import { sectionOf } from '../list.ts'
import type { DeputyReport } from '../report.ts'

export function withDeputyJobs(queue: NetworkQueue, report: DeputyReport | undefined): NetworkQueue {
  const own = new Map(sectionOf(report, 'jobs').rows.map(({ job, name }) => [rowIdOf(job), { job, name }]))
  const jobs = queue.jobs.map((row) => {
    const job = own.get(row.id)
    return job === undefined ? row : { ...row, own: job }
  })
  return { ...queue, jobs }
}

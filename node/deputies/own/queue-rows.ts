/** Shows the user her deputy's jobs in the network's queue as her own. */
import type { NetworkQueue } from '../../jobs/machine-schema.ts'
import { asOwn, asUnconfirmed } from '../../jobs/machines/merge-queues.ts'
import { rowIdOf } from '../../jobs/machines/queue-report.ts'
import { sectionOf } from '../list.ts'
import type { DeputyReport } from '../report.ts'

export function withDeputyJobs(queue: NetworkQueue, report: DeputyReport | undefined): NetworkQueue {
  const own = new Map(sectionOf(report, 'jobs').rows.map((view) => [rowIdOf(view.job), view]))
  const jobs = queue.jobs.map((row) => {
    const view = own.get(row.id)
    if (view === undefined) return row
    const { job, name, parent, waiting, phase, needsConfirmation } = view
    if (phase === 'planned' && needsConfirmation === true) return asUnconfirmed(row, { job, name })
    return asOwn(row, { job, name }, parent === undefined ? waiting?.untilAt : undefined)
  })
  return { ...queue, jobs }
}

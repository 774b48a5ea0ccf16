/** Shows a machine's owner the IDs and users of the jobs that run or wait on it. No peer gets them. */
import { isMemberEntry } from '../../core/text/only.ts'
import { omitUndefined } from '../../core/given.ts'
import type { NetworkQueue } from '../machine-schema.ts'
import type { QueuedView } from '../node-schema.ts'
import { rowIdOf } from './queue-report.ts'

type HostedJob = Pick<QueuedView, 'job' | 'requester' | 'friend' | 'knownAs'>

export function withHostedJobs(queue: NetworkQueue, hostedJobs: readonly HostedJob[]): NetworkQueue {
  const byRow = new Map(hostedJobs.map((each) => [rowIdOf(each.job), each]))
  const jobs = queue.jobs.map((row) => {
    const found = byRow.get(row.id)
    if (found === undefined) return row
    const { job, requester, friend, knownAs } = found
    const isVerified = friend !== undefined || isMemberEntry(knownAs ?? '')
    return { ...row, hosted: { job, requester, ...omitUndefined({ user: friend ?? knownAs }), isVerified } }
  })
  return { ...queue, jobs }
}

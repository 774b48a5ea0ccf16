/** The jobs that a restart after an update would cut off, and the wait for the user's own ones. */
import { setTimeout as delay } from 'node:timers/promises'
import { INSTALLED_IN } from '../../../core/installation.ts'
import { isOlderVersion, oldestReleaseIn } from '../../../core/release.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { createSteps } from '../../format/steps.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { placedJobs } from '../../job-text/node-stop.ts'
import type { Sink } from '../../terminal/output.ts'

const POLL_MS = 1000

/**
 * The user's jobs on other machines that need this node as it is: paid ones, and all of them if the new version does
 * not work with the release that their providers run.
 */
export async function ownJobsCutOff(client: ApiClient, status: NodeStatus): Promise<JobView[]> {
  const { version, paidJobs = [], provider } = status
  const losesProviders = isOlderVersion(version, oldestReleaseIn(INSTALLED_IN))
  return await stillConnected(client, [...paidJobs, ...(losesProviders ? placedJobs(status, provider.leases) : [])])
}

export function printOwnJobs({ line }: Sink, jobs: readonly JobView[]): void {
  line(
    `${count(jobs.length, 'job')} of yours would lose contact with ${jobs.length === 1 ? 'its' : 'their'} providers:`
  )
  for (const { job, name, members } of jobs)
    line(`  ${job}  ${plain(name)}  on ${members.map((member) => plain(member.name)).join(', ')}`)
}

/** Waits until these jobs have ended. Each has a time limit, and `untilAt` is the user's. */
export async function waitForOwnJobs(
  client: ApiClient,
  jobs: readonly JobView[],
  untilAt: number,
  err: Sink
): Promise<void> {
  if (jobs.length > 0) err.line('the node restarts when they have ended. Ctrl+C stops waiting; the node keeps running')
  const steps = createSteps(err, Date.now())
  try {
    for (let left = jobs; left.length > 0 && Date.now() < untilAt; ) {
      steps.now(`waiting for ${count(left.length, 'job')} of yours`)
      await delay(POLL_MS)
      left = await stillConnected(
        client,
        left.map(({ job }) => job)
      )
    }
  } finally {
    steps.close()
  }
}

/** A job that is queued or already cut off gains nothing from a wait. It may be waiting for this very update. */
async function stillConnected(client: ApiClient, ids: readonly string[]): Promise<JobView[]> {
  const views = await Promise.all(
    ids.map(async (job) => await responseJson(client.jobs[':job'].$get({ param: { job } })))
  )
  return views.filter(
    ({ phase, unreachableSinceAt, outdatedLead }) =>
      !['ended', 'waiting', 'offered'].includes(phase) && unreachableSinceAt === undefined && outdatedLead === undefined
  )
}

/**
 * Warns about the user's jobs that still run on providers that are no longer allowed. Banning or removing a friend
 * affects only new attempts.
 */
import type { ApiClient } from '../../http/client.ts'
import { plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import { activeJobs } from '../job/list.ts'

/** @returns whether there are any */
export async function warnOfRunningJobs(client: ApiClient, err: Sink): Promise<boolean> {
  const jobs = await activeJobs(client)
  for (const { job, name, noLongerAllowed } of jobs)
    if (noLongerAllowed !== undefined)
      err.line(
        `warning: your job ${plain(name)} is still running on ${plain(noLongerAllowed.join(', '))}, which is no longer allowed; stop it with: swarm job stop ${job}`
      )
  return jobs.some(({ noLongerAllowed }) => noLongerAllowed !== undefined)
}

/** Submits a job to the node, which reserves its result directory. */
import { withUniqueFolder } from '../../core/disk/own-folder.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { Submission } from '../submit/job/submission.ts'
import { VERSION_HEADER } from '../http/version.ts'
import { swarmVersion } from '../../core/installation.ts'

export async function postJob(client: ApiClient, job: Submission, signal: AbortSignal | null = null) {
  const post = async (json: Submission) => {
    const submitted = await responseJson(client.jobs.$post({ json }, { init: { signal } }))
    return { ...submitted, output: submitted.output ?? json.output }
  }
  if (job.reserveOutput !== true || job.dryRun) return await post(job)
  const status = await client.status.$get(undefined, { init: { signal } })
  await status.arrayBuffer()
  if (status.headers.get(VERSION_HEADER)?.startsWith(`${swarmVersion()} `)) return await post(job)
  // Nodes up to 0.4.0 ignore `reserveOutput`, so jobs submitted in the same second would overwrite each other's
  // results.
  return await withUniqueFolder(job.output, async (output) => await post({ ...job, output, reserveOutput: false }))
}

/** Tells the node which results the project still lacks, so that a job with `--after` can start from their files. */
import { projectRoot, uploadRoot } from '../../../files/archive/upload-root.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { Journal } from '../../apply/journal.ts'
import { applyCommand, type JobRecord, openRecords } from '../../apply/record.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import { recipientsOf } from '../../connection/shell/recipients.ts'
import type { ApiClient } from '../../http/client.ts'
import { workingDirOf } from '../../submit/describe.ts'
import type { Submission } from '../../submit/job/submission.ts'
import { type Audience, covers, reachesStrangers } from '../../submit/shell/consent.ts'

export async function withUnapplied(
  submission: Submission,
  destination: { client: ApiClient; node: NodeLocation },
  env: NodeJS.ProcessEnv
): Promise<Submission> {
  const { dataDir } = destination.node
  if (submission.after === undefined || workingDirOf(submission) === '') return submission
  const workingDir = await realPathOf(workingDirOf(submission))
  const pending = openRecords(dataDir, projectRoot(workingDir, env)).filter((record) => record.pending)
  if (pending.length === 0) return submission
  const { audience } = await recipientsOf(destination, env, submission.only)
  const jobs = pending.map((record) => {
    const { job, project, isInPlace } = record
    const problem = problemOf(record, audience, dataDir)
    const refusal =
      problem && `this job cannot get the files of ${job}, because ${problem}; submit it once that result is applied`
    return { job, project, workingDir: record.workingDir, isInPlace, refusal }
  })
  return { ...submission, unapplied: { root: uploadRoot(workingDir, submission), jobs } }
}

function problemOf(record: JobRecord, audience: Audience, dataDir: string): string | undefined {
  const earlier = record.audience
  if (earlier === undefined || !covers(earlier, audience)) return 'it may go to providers that could not get that job'
  // No yes would stand between a stranger's code and this job's secrets.
  if (reachesStrangers(earlier) && !reachesStrangers(audience)) return 'they may come from a stranger'
  if (new Journal(dataDir, record.job).changes.length === 0) return undefined
  return `only a part of them is in the project (see \`${applyCommand(record)}\`)`
}

/** Records a submission, so that its result can be applied when it has ended, or by a later command. */
import { isNodeWritten } from '../../../core/disk/node-written.ts'
import { homeFolder } from '../../../core/disk/user-folders.ts'
import { includedOf } from '../../../files/archive/include/included.ts'
import { projectRoot, uploadRoot } from '../../../files/archive/upload-root.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { resolveStrict } from '../../../jobs/fields/strict.ts'
import { branchOf } from '../../apply/branch.ts'
import { writeBaseline } from '../../apply/baseline.ts'
import { type JobRecord, writeRecord } from '../../apply/record.ts'
import type { Invocation } from '../../command/command.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import { recipientsOf } from '../../connection/shell/recipients.ts'
import { plain } from '../../format/text.ts'
import type { ApiClient } from '../../http/client.ts'
import { workingDirOf } from '../../submit/describe.ts'
import type { RunFlags, Submission } from '../../submit/job/submission.ts'
import { type Sink, warn } from '../../terminal/output.ts'

export interface Submitted extends Pick<Invocation<RunFlags>, 'flags' | 'env'> {
  client: ApiClient
  node: NodeLocation
  /** The host of `--on` or of the deputy that manages the job, or empty. */
  host: string
  submission: Submission
  /** The node's answer. */
  submitted: { job: string; output: string; continues?: string[] | undefined }
  /** A time before the files were packed. */
  sinceAt: number
  /** Whether the command leaves the result apart unless `--in-place` is given. */
  keepsApart: boolean
  err: Sink
}

export interface Recorded {
  record: JobRecord
  /** Resolves when the files that the job got are recorded too, which happens while it starts. */
  baseline: Promise<void>
}

/** Never rejects, since the job is already running. Undefined if the job has no project, or on a failure. */
export async function recordSubmission(options: Submitted): Promise<Recorded | undefined> {
  const { node, submission, err } = options
  if (workingDirOf(submission) === '' || submission.dryRun) return undefined
  try {
    const record = await recordOf(options)
    await writeRecord(node.dataDir, record)
    const { source, output, data = [], repository } = submission
    const datasets = data.flatMap(({ path, placeIn }) => (placeIn === undefined ? (path ?? []) : []))
    const without = [...('dir' in source ? (source.without ?? []) : []), ...datasets, output]
    const upload = { included: includedOf(record.workingDir, submission), without, repository }
    // Without a baseline, the times of the files decide what has changed.
    return { record, baseline: writeBaseline(node.dataDir, record, upload).catch(() => {}) }
  } catch (error) {
    warn(err, `the result of this job cannot be applied: ${plain((error as Error).message)}`)
    return undefined
  }
}

function isApplied({ submission, flags, keepsApart }: Submitted, config: NodeLocation['config']): boolean {
  if (flags.inPlace !== undefined) return flags.inPlace
  const isElsewhere = flags.output !== undefined || flags.result === 'provider' || submission.result === 'provider'
  return config.inPlace && !isElsewhere && !keepsApart
}

async function recordOf(options: Submitted): Promise<JobRecord> {
  const { node, host, submission, submitted, sinceAt, flags, env } = options
  const workingDir = await realPathOf(workingDirOf(submission))
  const root = projectRoot(workingDir, env)
  const recipients = await recipientsOf(options, env, submission.only).catch(() => {})
  const pending = { isYes: flags.yes === true, isStrict: resolveStrict(submission, node.config) }
  return {
    job: submitted.job,
    name: submission.name,
    submittedAt: sinceAt,
    project: uploadRoot(workingDir, submission),
    workingDir,
    root,
    branch: branchOf(root),
    audience: recipients?.audience,
    home: await realPathOf(homeFolder(env)),
    tmp: await realPathOf('/tmp'),
    output: await outputOf(submission.output, submitted.output),
    searchPath: env['PATH'] ?? '',
    isInPlace: submission.inPlace === true,
    continues: submitted.continues,
    ...(isApplied(options, node.config) && { pending }),
    host
  }
}

/** The node adds a number if the directory is taken. It must not choose another, nor put a link in its place. */
async function outputOf(requested: string, reserved: string): Promise<string> {
  const output = reserved.replace(/-\d+$/, '') === requested ? reserved : requested
  return isNodeWritten(output) ? output : await realPathOf(output)
}

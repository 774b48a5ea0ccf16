/** The part of `swarm run` in applying: it records each submission, and applies the result of `--in-place`. */
import { resolve } from 'node:path'
import { isNodeWritten } from '../../../core/disk/node-written.ts'
import { homeFolder } from '../../../core/disk/user-folders.ts'
import { includedOf } from '../../../files/archive/include/included.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { Question } from '../../apply/plan.ts'
import { applyCommand, type JobRecord, writeRecord } from '../../apply/record.ts'
import type { Invocation } from '../../command/command.ts'
import { describeFailure, type ErrorReport, printFailure } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import type { ApiClient } from '../../http/client.ts'
import { workingDirOf } from '../../submit/describe.ts'
import type { RunFlags, Submission } from '../../submit/job/submission.ts'
import { type Output, warn } from '../../terminal/output.ts'
import type { Applied } from './apply.ts'

/** The `--yes` of `swarm run` was typed before anybody knew where the job would run, and what it would return. */
const UNFORESEEN: readonly Question[] = ['stranger', 'incomplete', 'unsent']

export interface Submitted extends Pick<Invocation<RunFlags>, 'flags' | 'env' | 'output'> {
  client: ApiClient
  dataDir: string
  submission: Submission
  /** The node's answer. */
  submitted: { job: string; output: string }
  /** A time before the files were packed. */
  sinceAt: number
  /** Where questions and warnings go if `--quiet` suppresses `output`. */
  terminal?: Output | undefined
  left: AbortSignal
}

export type InPlaceReport = Applied | { complete: false; error: ErrorReport }

export interface InPlace {
  /** Applies the result of the ended job, and prints what it did. */
  apply: (view: JobView) => Promise<InPlaceReport>
  /** Says how to apply the result later. */
  printCommand: () => void
}

/** Returns undefined unless the job runs in place. */
export async function recordSubmission(options: Submitted): Promise<InPlace | undefined> {
  const { client, dataDir, submission, flags, env, output, terminal = output, left } = options
  if (workingDirOf(submission) === '' || submission.dryRun) return undefined
  const record = await recordOf(options)
  // The job is already running, so do not fail.
  await writeRecord(dataDir, record).catch((error: Error) =>
    warn(terminal.err, `\`swarm job apply\` will not work for this job: ${plain(error.message)}`)
  )
  if (!record.isInPlace) return undefined
  if (submission.after !== undefined)
    warn(
      terminal.err,
      `this job gets the project as it is now, without the files of ${plain(submission.after.join(', '))}; if it needs them, submit it once they are applied`
    )
  return {
    printCommand: () => terminal.err.line(`once it has ended, apply its result with: ${applyCommand(record)}`),
    async apply(view) {
      try {
        const { applyAndReport } = await import('./apply.ts')
        const { result: _, ...applied } = await applyAndReport({
          client,
          dataDir,
          record,
          view,
          env,
          output,
          terminal,
          left,
          isDryRun: false,
          isAnswered: (question) => flags.yes === true && !UNFORESEEN.includes(question)
        })
        return applied
      } catch (error) {
        printFailure(error, { ...terminal, json: false }, false)
        return { complete: false, error: describeFailure(error) }
      }
    }
  }
}

async function recordOf({ submission, submitted, sinceAt, env }: Submitted): Promise<JobRecord> {
  const workingDir = await realPathOf(workingDirOf(submission))
  const { paths, large } = includedOf(workingDir, submission)
  return {
    job: submitted.job,
    name: submission.name,
    submittedAt: sinceAt,
    project: uploadRoot(workingDir, submission),
    workingDir,
    home: await realPathOf(homeFolder(env)),
    tmp: await realPathOf('/tmp'),
    output: await outputOf(submission.output, submitted.output),
    searchPath: env['PATH'] ?? '',
    included: [...paths, ...large].map((path) => resolve(path)),
    isInPlace: submission.inPlace === true,
    host: env['SWARM_ON'] ?? ''
  }
}

/** The node adds a number if the directory is taken. It must not choose another, nor put a link in its place. */
async function outputOf(requested: string, reserved: string): Promise<string> {
  const output = reserved.replace(/-\d+$/, '') === requested ? reserved : requested
  return isNodeWritten(output) ? output : await realPathOf(output)
}

/**
 * Builds a re-run of an earlier job, and lists what differs from it. Shared by all front ends. In a `Caller`, `typed`
 * holds the flags given for the new job, and `own` the caller's environment.
 */
import { existsSync } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { isDevSession } from '../../../protocol/fit/features.ts'
import { imageFiles } from '../../files/images/own-images.ts'
import { isUploadFolder } from '../../files/uploads.ts'
import type { EarlierSubmission } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { NOTEBOOK_TOKEN } from '../../jobs/running/requester/notebook.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { UsageError } from '../command/errors.ts'
import { isYamlFile } from './after-file.ts'
import { type Described, describeJob, type JobOptions } from './describe.ts'
import { withFlags } from './job-file.ts'
import { type Caller, earlierVariables } from './earlier-variables.ts'
import { flagLabel } from './job/needs.ts'
import { isFinetune, REDACTED_WEBHOOK } from './job/recipe.ts'
import { outputFolder } from './job/result-folder.ts'
import type { RunFlags, Submission } from './job/submission.ts'
import { earlierWithoutUnset } from './job/unset.ts'
import { changedFields, type FieldChange } from './requests.ts'

export interface Repeat {
  fields: RunFlags
  /** The options to pass to `describeJob`. */
  options: JobOptions
  /** Takes the new job as the node has stored it, so that it compares exactly what will run. */
  differences: (submitted: EarlierSubmission) => string[]
}

/**
 * The caller's flags take precedence over the earlier ones.
 * @throws UsageError
 */
export async function repeatOf(stored: EarlierSubmission, caller: Caller): Promise<Repeat> {
  refuseUnrepeatableJob(stored)
  refuseLostUpload(stored, caller)
  const earlier = earlierWithoutUnset(stored, caller.typed)
  const { job, jobFile } = earlier
  const { flags, hasLostWebhook } = flagsAgain(earlier)
  const { flags: fields, label } = withFlags({ flags, label: (key) => `${flagLabel(key)} of ${job}` }, caller.typed)
  // A new rule replaces the setting, as it does for a first run.
  if (caller.typed.only !== undefined && caller.typed.withinSetting === undefined) delete fields.withinSetting
  // Variables add up, as those of `--env` do.
  if (flags.shellEnv && caller.typed.shellEnv)
    fields.shellEnv = [...new Set([...flags.shellEnv, ...caller.typed.shellEnv])]
  const variables = await earlierVariables(earlier, caller)
  const secretFiles = [...(await excludedPathsOf(stored)), ...variables.options.secretFiles]
  const isWebhookMissing = hasLostWebhook && caller.typed.notify === undefined
  return {
    fields,
    options: { ...variables.options, label, variables: variables.values, secretFiles, jobFile },
    differences: (submitted) => [
      ...variables.differences,
      ...changedInputs(earlier, submitted),
      ...(isWebhookMissing ? [`the webhook URL of ${job} is not stored; pass it again with --notify`] : [])
    ]
  }
}

/**
 * Re-runs a job for a caller without a shell or a current directory. By default, the results go next to the earlier
 * ones.
 */
export async function repeatedJob(
  node: Pick<SwarmNode, 'submission' | 'findJob' | 'matchVariables'>,
  job: string,
  change: FieldChange,
  env: NodeJS.ProcessEnv
): Promise<Described<Submission> & Pick<Repeat, 'differences'>> {
  const [earlier, { output, name }] = await Promise.all([node.submission(job), node.findJob(job)])
  const { fields, options, differences } = await repeatOf(earlier, {
    typed: {},
    // Use the node's environment, not `env`: a request can set variables in `env`, and could use that to guess their
    // earlier values.
    own: process.env,
    match: async (hashes) => await node.matchVariables(job, hashes),
    commandWith: (flags) => `swarm job again ${job} ${flags}`
  })
  const request = { ...options, fields: changedFields(fields, change), command: earlier.command, env }
  const described = { ...(await describeJob(request)), differences }
  const { recipe } = described.body
  // Such a caller has no standard input to send, so a program that reads it fails.
  if (earlier.hadInput === true && recipe !== undefined)
    described.body = { ...described.body, stdin: 'unread', recipe: { ...recipe, hadInput: true } }
  if (described.body.reserveOutput !== true) return described
  const siblingOutput = join(dirname(output), basename(outputFolder(undefined, name, new Date())))
  return { ...described, body: { ...described.body, output: siblingOutput } }
}

/** The earlier job's flags, except variables, which `earlierVariables` finds, and webhooks, whose URLs are not stored. */
export function flagsAgain({ flags }: EarlierSubmission): { flags: RunFlags; hasLostWebhook: boolean } {
  const { notify = [], env: _env, envFile: _envFile, ...otherFlags } = flags as RunFlags
  const remainingTargets = notify.filter((target) => target !== REDACTED_WEBHOOK)
  // If no target is left, omit `notify`, so that the node's default targets are notified.
  return {
    flags: remainingTargets.length > 0 ? { ...otherFlags, notify: remainingTargets } : otherFlags,
    hasLostWebhook: remainingTargets.length < notify.length
  }
}

/** Throws for notebooks, `swarm dev` sessions and fine-tunings, which cannot be re-run this way. */
function refuseUnrepeatableJob(earlier: EarlierSubmission): void {
  const { job } = earlier
  if (earlier.variables.includes(NOTEBOOK_TOKEN))
    throw new UsageError(
      `${job} is a notebook, and \`swarm job again\` repeats only programs`,
      'start a new one with `swarm notebook` and the same flags'
    )
  if (isDevSession(earlier.command))
    throw new UsageError(`${job} is a session of \`swarm dev\``, 'start a new one with `swarm dev` and the same flags')
  if (isFinetune(earlier))
    throw new UsageError(
      `${job} is a fine-tuning, whose memory is estimated for each run`,
      `repeat its \`swarm finetune\` command, or continue it if it was stopped: swarm finetune --resume ${job}`
    )
}

function refuseLostUpload({ job, flags }: EarlierSubmission, { typed }: Caller): void {
  const { workingDir = '' } = flags as RunFlags
  if (typed.workingDir !== undefined || !isUploadFolder(workingDir) || existsSync(workingDir)) return
  throw new UsageError(
    `the uploaded files of ${job} were removed to make room for newer ones`,
    "upload them again in the dashboard's Run view"
  )
}

/** The paths that the earlier job did not upload. They stay excluded even if the new flags no longer mention them. */
async function excludedPathsOf({ flags, without = [], jobFile = '' }: EarlierSubmission): Promise<string[]> {
  const { data = [], envFile = [], output = '', image } = flags as RunFlags
  const datasets = data.map((pair) => pair.slice(pair.indexOf('=') + 1))
  // Exclude only a YAML job file. A Slurm batch script must be uploaded, because providers run it.
  const file = isYamlFile(jobFile) ? [jobFile] : []
  return [...without, ...file, ...envFile, ...datasets, output, ...(await imageFiles(image))].filter((path) =>
    isAbsolute(path)
  )
}

function changedInputs(earlierJob: EarlierSubmission, newJob: EarlierSubmission): string[] {
  const { job } = earlierJob
  const flags = earlierJob.flags as RunFlags
  const changes: string[] = []
  const incomparable: string[] = []
  const compare = (what: string, earlier: string | undefined, current: string | undefined, change: string): void => {
    if (earlier === undefined || current === undefined) incomparable.push(what)
    else if (earlier !== current) changes.push(change)
  }

  const { workingDir: dir = 'no directory' } = newJob.flags as RunFlags
  if (earlierJob.archive !== newJob.archive)
    changes.push(
      dir === flags.workingDir
        ? `${dir} has changed since ${job}; its current files are uploaded`
        : `${job} used the files in ${flags.workingDir ?? 'no directory'}; this job uses those in ${dir}`
    )
  if (flags.image === undefined)
    compare(
      'packages',
      earlierJob.inputs?.packages,
      newJob.inputs?.packages,
      `the requested packages or their Python version have changed since ${job}`
    )
  if (flags.image !== undefined || flags.apt !== undefined) {
    const what = flags.image === undefined ? 'set of Debian packages' : 'image'
    const change = `the ${what} has changed since ${job}: it was ${earlierJob.image?.name}, and is now ${newJob.image?.name}`
    compare(what, earlierJob.image?.sha256, newJob.image?.sha256, change)
  }
  for (const pair of flags.data ?? []) {
    const [name = ''] = pair.split('=', 1)
    const path = pair.slice(name.length + 1)
    if (!((newJob.flags as RunFlags).data ?? []).includes(pair) && isAbsolute(path) && isWithin(path, dir))
      changes.push(`${path} is not uploaded with the code, because it was a dataset of ${job}`)
    const earlierSourceJob = sourceJobOf(earlierJob, name)
    const newSourceJob = sourceJobOf(newJob, name)
    if (earlierSourceJob !== undefined && newSourceJob !== undefined && earlierSourceJob !== newSourceJob)
      changes.push(
        `the dataset ${name} is now the result of ${newSourceJob}; for ${job}, it was the result of ${earlierSourceJob}`
      )
    // A result has no digest while its job runs.
    else if (
      earlierSourceJob === undefined ||
      newSourceJob === undefined ||
      (datasetDigestOf(earlierJob, name) && datasetDigestOf(newJob, name))
    )
      compare(
        `dataset ${name}`,
        datasetDigestOf(earlierJob, name),
        datasetDigestOf(newJob, name),
        `the dataset ${name} has changed since ${job}`
      )
  }
  if (flags.after !== undefined) {
    const earlier = earlierJob.inputs?.after.join(', ')
    const current = newJob.inputs?.after.join(', ')
    compare('jobs of --after', earlier, current, `this job runs after ${current}; ${job} ran after ${earlier}`)
  }
  if (incomparable.length > 0) changes.push(`could not be compared with ${job}: ${incomparable.join(', ')}`)
  return changes
}

function sourceJobOf({ inputs }: EarlierSubmission, dataset: string): string | undefined {
  return inputs?.results.find(({ name }) => name === dataset)?.job
}

function datasetDigestOf({ data }: EarlierSubmission, dataset: string): string | undefined {
  return data?.find(({ name }) => name === dataset)?.sha256
}

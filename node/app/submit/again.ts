/** Repeats an earlier job for every interface, and lists what differs from it. */
import { existsSync } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { isDevSession } from '../../../protocol/fit/features.ts'
import { isBelow } from '../../files/data/library.ts'
import { imageFiles } from '../../files/images/own-images.ts'
import { isUploadFolder } from '../../files/uploads.ts'
import type { EarlierSubmission } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { NOTEBOOK_TOKEN } from '../../jobs/running/requester/notebook.ts'
import { UsageError } from '../command/errors.ts'
import { isYamlFile } from './after-file.ts'
import { type Described, describeJob, type JobOptions } from './describe.ts'
import { withFlags } from './job-file.ts'
import { type Caller, earlierVariables } from './earlier-variables.ts'
import { flagLabel } from './job/needs.ts'
import { isFinetune, LOST_WEBHOOK } from './job/recipe.ts'
import { outputFolder } from './job/result-folder.ts'
import type { RunFlags, Submission } from './job/submission.ts'
import { earlierWithoutUnset } from './job/unset.ts'
import { changedFields, type FieldChange } from './requests.ts'

export interface Repeat {
  fields: RunFlags
  /** For `describeJob`. */
  options: JobOptions
  /** Takes the new job as the node has stored it, so that it compares exactly what will run. */
  differences: (submitted: EarlierSubmission) => string[]
}

/** The caller's flags take precedence over the earlier ones. @throws UsageError */
export async function repeatOf(stored: EarlierSubmission, caller: Caller): Promise<Repeat> {
  refuseOtherKinds(stored)
  refuseLostUpload(stored, caller)
  const earlier = earlierWithoutUnset(stored, caller.typed)
  const { job, jobFile } = earlier
  const { flags, hasLostWebhook } = flagsAgain(earlier)
  const { flags: fields, label } = withFlags({ flags, label: (key) => `${flagLabel(key)} of ${job}` }, caller.typed)
  const variables = await earlierVariables(earlier, caller)
  const secretFiles = [...(await leftOutOf(stored)), ...variables.options.secretFiles]
  const isUnnotified = hasLostWebhook && caller.typed.notify === undefined
  return {
    fields,
    options: { ...variables.options, label, variables: variables.values, secretFiles, jobFile },
    differences: (submitted) => [
      ...variables.differences,
      ...changedInputs(earlier, submitted),
      ...(isUnnotified ? [`the webhook URL of ${job} is not stored; pass it again with --notify`] : [])
    ]
  }
}

/** For callers without a shell or a current directory: default results go beside the earlier ones. */
export async function repeatedJob(
  node: Pick<SwarmNode, 'submission' | 'findJob' | 'matchVariables'>,
  job: string,
  change: FieldChange,
  env: NodeJS.ProcessEnv
): Promise<Described<Submission> & Pick<Repeat, 'differences'>> {
  const [earlier, { output, name }] = await Promise.all([node.submission(job), node.findJob(job)])
  const { fields, options, differences } = await repeatOf(earlier, {
    typed: {},
    // A request can set variables of `env`, and could guess their earlier values that way.
    own: process.env,
    match: async (hashes) => await node.matchVariables(job, hashes),
    commandWith: (flags) => `swarm job again ${job} ${flags}`
  })
  const request = { ...options, fields: changedFields(fields, change), command: earlier.command, env }
  const described = { ...(await describeJob(request)), differences }
  if (described.body.reserveOutput !== true) return described
  const beside = join(dirname(output), basename(outputFolder(undefined, name, new Date())))
  return { ...described, body: { ...described.body, output: beside } }
}

/** The earlier job's flags, except variables, which `earlierVariables` finds, and webhooks, whose URLs are not stored. */
export function flagsAgain({ flags }: EarlierSubmission): { flags: RunFlags; hasLostWebhook: boolean } {
  const { notify = [], env: _env, envFile: _envFile, ...same } = flags as RunFlags
  const left = notify.filter((how) => how !== LOST_WEBHOOK)
  // If no target is left, omit `notify`, so that the node's default targets are notified.
  return { flags: left.length > 0 ? { ...same, notify: left } : same, hasLostWebhook: left.length < notify.length }
}

function refuseOtherKinds(earlier: EarlierSubmission): void {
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

/** The paths that the earlier job did not upload. They stay out even if new flags no longer name them. */
async function leftOutOf({ flags, without = [], jobFile = '' }: EarlierSubmission): Promise<string[]> {
  const { data = [], envFile = [], output = '', image } = flags as RunFlags
  const datasets = data.map((pair) => pair.slice(pair.indexOf('=') + 1))
  // Providers run a Slurm batch script from the upload.
  const file = isYamlFile(jobFile) ? [jobFile] : []
  return [...without, ...file, ...envFile, ...datasets, output, ...(await imageFiles(image))].filter((path) =>
    isAbsolute(path)
  )
}

function changedInputs(before: EarlierSubmission, now: EarlierSubmission): string[] {
  const { job } = before
  const flags = before.flags as RunFlags
  const changes: string[] = []
  const unknown: string[] = []
  const compare = (what: string, earlier: string | undefined, current: string | undefined, change: string): void => {
    if (earlier === undefined || current === undefined) unknown.push(what)
    else if (earlier !== current) changes.push(change)
  }

  const { workingDir: dir = 'no directory' } = now.flags as RunFlags
  if (before.archive !== now.archive)
    changes.push(
      dir === flags.workingDir
        ? `${dir} has changed since ${job}; its current files are uploaded`
        : `${job} used the files in ${flags.workingDir ?? 'no directory'}; this job uses those in ${dir}`
    )
  if (flags.image === undefined)
    compare(
      'packages',
      before.inputs?.packages,
      now.inputs?.packages,
      `the requested packages or their Python version have changed since ${job}`
    )
  if (flags.image !== undefined || flags.apt !== undefined) {
    const what = flags.image === undefined ? 'set of Debian packages' : 'image'
    const change = `the ${what} has changed since ${job}: it was ${before.image?.name}, and is now ${now.image?.name}`
    compare(what, before.image?.sha256, now.image?.sha256, change)
  }
  for (const pair of flags.data ?? []) {
    const [name = ''] = pair.split('=', 1)
    const path = pair.slice(name.length + 1)
    if (!((now.flags as RunFlags).data ?? []).includes(pair) && isAbsolute(path) && isBelow(path, dir))
      changes.push(`${path} is not uploaded with the code, because it was a dataset of ${job}`)
    const from = resultIn(before, name)
    const to = resultIn(now, name)
    if (from !== undefined && to !== undefined && from !== to)
      changes.push(`the dataset ${name} is now the result of ${to}; for ${job}, it was the result of ${from}`)
    // A result has no digest while its job runs.
    else if (from === undefined || to === undefined || (digestIn(before, name) && digestIn(now, name)))
      compare(
        `dataset ${name}`,
        digestIn(before, name),
        digestIn(now, name),
        `the dataset ${name} has changed since ${job}`
      )
  }
  if (flags.after !== undefined) {
    const earlier = before.inputs?.after.join(', ')
    const current = now.inputs?.after.join(', ')
    compare('jobs of --after', earlier, current, `this job runs after ${current}; ${job} ran after ${earlier}`)
  }
  if (unknown.length > 0) changes.push(`could not be compared with ${job}: ${unknown.join(', ')}`)
  return changes
}

function resultIn({ inputs }: EarlierSubmission, dataset: string): string | undefined {
  return inputs?.results.find(({ name }) => name === dataset)?.job
}

function digestIn({ data }: EarlierSubmission, dataset: string): string | undefined {
  return data?.find(({ name }) => name === dataset)?.sha256
}

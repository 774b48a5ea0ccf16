/** Recovers the fields and variables of an earlier job, to run it again. */
import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { ownValue } from '../../../protocol/own-value.ts'
import type { EarlierSubmission, JobView } from '../../jobs/job.ts'
import { UsageError } from '../command/errors.ts'
import { type Described, describeJob } from './describe.ts'
import { readFileVariables } from './job-file.ts'
import { readEnvironment } from './job/environment.ts'
import { LOST_WEBHOOK } from './job/recipe.ts'
import { outputFolder } from './job/result-folder.ts'
import type { RunFlags, Submission } from './job/submission.ts'
import { changedFields, type FieldChange } from './requests.ts'

/** For callers without a current directory: default results go beside the earlier ones. */
export async function repeatedJob(
  earlier: EarlierSubmission,
  { output, name }: Pick<JobView, 'output' | 'name'>,
  change: FieldChange,
  own: NodeJS.ProcessEnv
): Promise<Described<Submission>> {
  const { job, jobFile, command } = earlier
  const variables = variablesAgain(earlier, {}, own)
  const { env, envFile, fromJobFile, missing } = variables
  if (missing.length > 0)
    throw lostVariables(earlier, variables, `swarm job again ${job} ${missing.map((each) => `-e ${each}=…`).join(' ')}`)
  const fields = changedFields({ ...flagsAgain(earlier).flags, env, envFile }, change)
  const secretFiles = jobFile === undefined ? [] : [jobFile]
  const described = await describeJob({ fields, command, env: own, variables: fromJobFile, secretFiles, jobFile })
  if (described.body.reserveOutput !== true) return described
  const beside = join(dirname(output), basename(outputFolder(undefined, name, new Date())))
  return { ...described, body: { ...described.body, output: beside } }
}

/** The earlier job's flags, except webhooks, whose URLs are not stored. */
export function flagsAgain({ flags }: EarlierSubmission): { flags: RunFlags; hasLostWebhook: boolean } {
  const { notify = [], ...same } = flags as RunFlags
  const left = notify.filter((how) => how !== LOST_WEBHOOK)
  // If no target is left, omit `notify`, so that the node's default targets are notified.
  return { flags: left.length > 0 ? { ...same, notify: left } : same, hasLostWebhook: left.length < notify.length }
}

export interface VariablesAgain extends Required<Pick<RunFlags, 'env' | 'envFile'>> {
  fromJobFile: Record<string, string>
  /** Variables that the user must pass again. */
  missing: string[]
  /** Env files or job files that no longer exist. */
  lost: string[]
}

/** Reloads the earlier job's variables from their sources: its env files, its job file and this shell. */
export function variablesAgain(
  { variables, flags, jobFile }: EarlierSubmission,
  typed: RunFlags,
  own: NodeJS.ProcessEnv
): VariablesAgain {
  const before = flags as RunFlags
  const [there, gone] = [true, false].map((is) => (before.envFile ?? []).filter((file) => existsSync(file) === is))
  const env = [...(before.env ?? []).filter((name) => ownValue(own, name) !== undefined), ...(typed.env ?? [])]
  const envFile = [...(there ?? []), ...(typed.envFile ?? [])]
  const given = readEnvironment(env, envFile, own)
  const wanted = variables.filter((name) => !Object.hasOwn(given, name))
  // The job file may have changed since, so read it only if variables are still missing.
  const isRead = wanted.length > 0 && jobFile !== undefined && existsSync(jobFile)
  const inFile = isRead ? readFileVariables(jobFile, own, typed) : {}
  const fromJobFile = Object.fromEntries(Object.entries(inFile).filter(([name]) => wanted.includes(name)))
  const missing = wanted.filter((name) => !Object.hasOwn(fromJobFile, name))
  const lost = [...(gone ?? []), ...(jobFile === undefined || existsSync(jobFile) ? [] : [jobFile])]
  return { env, envFile, fromJobFile, missing, lost }
}

/** @param command the suggested command, which passes the missing variables */
export function lostVariables(
  { job }: EarlierSubmission,
  { missing, lost }: VariablesAgain,
  command: string
): UsageError {
  return new UsageError(
    `the values of these environment variables of ${job} are not stored: ${missing.join(', ')}${lost.length === 0 ? '' : `; ${lost.join(' and ')} no longer exists`}`,
    `pass them again: ${command}`
  )
}

/**
 * Builds submissions for API clients and the dashboard. They have no current directory, so paths are relative to the
 * request's `folder`.
 */
import { homedir } from 'node:os'
import { basename, join } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { isUrl } from '../../files/buckets/address.ts'
import { refused } from '../../files/buckets/errors.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'
import type { StudyFileContent } from '../../jobs/fields/study-file.ts'
import { preferringPython } from '../../jobs/preferred-python.ts'
import { UsageError } from '../command/errors.ts'
import { type Described, describeJob, describeWorkload, type JobRequest, workingDirOf } from './describe.ts'
import { jobParts } from './job-file.ts'
import { excludeFromUploads, type OnRefused } from '../../files/ignored-results.ts'
import { homeResults, outputFolder } from './job/result-folder.ts'
import { isHomeOrAbove } from './job/source.ts'
import type { RunFlags, Submission } from './job/submission.ts'
import { describeMap } from './map.ts'
import { checkNamedFiles } from './shell/find.ts'
import type { Amend, MapInputs } from './shell/missing.ts'
import { type StudyBody, studyBody } from './study/study-file.ts'
import { withoutReplacedRange } from './job/needs.ts'

type Settings = Pick<Config, 'strict'>
const DEFAULTS: Settings = { strict: true }

/** The body of `POST /v1/run/job`. */
export interface RunRequest {
  job: JobFile
  folder: string
  alsoFrom?: string[]
  imports?: readonly string[] | undefined
  callerPython?: string | undefined
}

/** A submission whose result directory has been prepared. `onRefused` undoes that if the node rejects it. */
export type PreparedSubmission<Body> = Described<Body> & { onRefused: OnRefused }

/** Field overrides by name. Null removes a field. */
export type FieldChange = Readonly<Record<string, string | boolean | null>>

export function changedFields(fields: RunFlags, change: FieldChange): RunFlags {
  const changed = { ...withoutReplacedRange(fields, change), ...change }
  return Object.fromEntries(Object.entries(changed).filter(([, value]) => value !== null))
}

/**
 * Parses job file fields for `describeJob`. Variables without a value are not filled in from `env`.
 * @throws UsageError
 */
export function jobRequest({ job, folder, imports }: RunRequest, env: NodeJS.ProcessEnv): JobRequest {
  if (job.command === undefined && job.image === undefined)
    throw new UsageError('command: the program to run is missing', 'add one, such as "command": "python train.py"')
  const { flags, command, label, ...parts } = jobParts(job, join(folder, 'job'), (path) => path.join('.'), {})
  // Skip the first entry, the job file, which an API request does not have.
  const secretFiles = parts.secretFiles.slice(1)
  const origin = { label, variables: parts.env, variableSources: { envFile: secretFiles }, secretFiles }
  return { ...origin, fields: flags, command, directory: folder, env, imports }
}

/** The module of a function also has code that runs only here, so what it names says nothing about the job. */
function amended(request: JobRequest, amend: Amend, map?: MapInputs): JobRequest {
  return request.imports === undefined ? { ...request, fields: amend({ ...request, map }) } : request
}

/** Like `describeJob`, and refuses a job that would lack a file that it names. @throws UsageError */
export async function describeChecked(request: JobRequest, config: Settings): Promise<Described<Submission>> {
  return await checkNamedFiles(request.env, config, async (amend) => await describeJob(amended(request, amend)))
}

export async function requestedJob(
  request: RunRequest,
  env: NodeJS.ProcessEnv,
  config = DEFAULTS
): Promise<PreparedSubmission<Submission>> {
  const { folder, alsoFrom = [], callerPython } = request
  const described = await describeChecked(jobRequest(request, env), config)
  const body = preferringPython(described.body, callerPython)
  const dir = workingDirOf(body)
  const onRefused = await excludeFromUploads(body.output, dir === '' ? [] : dir, folder)
  if (alsoFrom.length === 0) return { ...described, onRefused, body }
  return { ...described, onRefused, body: { ...withoutRecipe(body), source: { ...body.source, dir, alsoFrom } } }
}

export async function requestedMap(
  { job, folder, imports, callerPython, ...mapOptions }: RunRequest & { inputs: string[] },
  env: NodeJS.ProcessEnv,
  config = DEFAULTS
) {
  if (isUrl(job.output ?? '')) throw refused('output: a map cannot write to a bucket; name a directory')
  const request = jobRequest({ job, folder, imports }, env)
  const map = { inputs: mapOptions.inputs, from: folder }
  const { body, ...described } = await checkNamedFiles(
    env,
    config,
    async (amend) => await describeMap(amended(request, amend, map), mapOptions)
  )
  const dir = body.dir || (isHomeOrAbove(folder, env) ? '' : folder)
  const onRefused = await excludeFromUploads(body.output, dir === '' ? [] : dir, folder)
  return { ...described, onRefused, body: { ...body, dir, job: preferringPython(body.job, callerPython) } }
}

export async function requestedStudy(
  { folder, ...value }: StudyFileContent & { folder: string },
  env: NodeJS.ProcessEnv,
  config = DEFAULTS
): Promise<PreparedSubmission<StudyBody>> {
  const file = { value, at: (path: ReadonlyArray<string | number>) => path.join('.'), digits: () => undefined }
  const described = await checkNamedFiles(env, config, async (amend) => {
    // Pass only HF_ENDPOINT, so that variables without a value cannot read the node's environment.
    const parsed = studyBody(file, join(folder, 'study'), {}, { HF_ENDPOINT: env['HF_ENDPOINT'] }, amend)
    if (value.output === undefined) parsed.output = outputFolder(undefined, value.name, new Date(), 'output', folder)
    return await describeWorkload(parsed, env)
  })
  return { ...described, onRefused: await excludeFromUploads(described.body.output, described.body.dir, folder) }
}

/**
 * Builds a job from a directory that a browser has uploaded. Its results go to the home directory. `isKept` means that
 * the upload outlives the job, so the job can be re-run.
 */
export async function uploadedJob(
  dir: string,
  change: FieldChange,
  { isKept, ...request }: Pick<JobRequest, 'command' | 'env' | 'variables'> & { isKept?: boolean }
): Promise<Described<Submission>> {
  const fields = changedFields({}, { ...change, workingDir: dir })
  const described = await describeJob({ ...request, fields, directory: homedir() })
  return { ...described, body: withResultsAtHome(isKept === true ? described.body : withoutRecipe(described.body)) }
}

/** Puts a job's results under the home directory. Used for jobs from a browser, which has no current directory. */
export function withResultsAtHome(job: Submission): Submission {
  return { ...job, output: join(homeResults(), basename(job.output)), reserveOutput: true }
}

/** Drops the flags saved for a re-run, which is impossible once the job's temporary directories are gone. */
function withoutRecipe({ recipe: _, ...job }: Submission): Submission {
  return job
}

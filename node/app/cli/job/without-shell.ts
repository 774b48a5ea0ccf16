/** Makes jobs of flags for the page, where there is neither a shell nor a terminal. */
import { homedir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import picocolors from 'picocolors'
import type { JobFile } from '../../../jobs/fields/parts.ts'
import type { EarlierSubmission, JobView } from '../../../jobs/job.ts'
import type { Made } from '../../http/context.ts'
import { UsageError } from '../../command/errors.ts'
import { flagsAgain, lostVariables, variablesAgain } from './again.ts'
import { withProject } from '../../submit/job/packages.ts'
import { recipeOf } from '../../submit/job/recipe.ts'
import { jobParts } from '../../submit/job-file.ts'
import { keepOutOfArchives, outputFolder } from '../../submit/job/result-folder.ts'
import type { Given } from '../run/run.ts'
import { readSubmission, type RunFlags, type Submission } from '../../submit/job/submission.ts'
import { failureLines } from '../../job-text/summary.ts'

/** Flags by their names, as they would be typed. Null leaves one out. */
export type FlagChange = Readonly<Record<string, string | boolean | null>>

/** The same job once more, with changed flags. Its results get a folder of their own, beside the earlier ones. */
export async function jobAgain(
  earlier: EarlierSubmission,
  { output, name }: Pick<JobView, 'output' | 'name'>,
  change: FlagChange
): Promise<Made<Submission>> {
  const { job, jobFile, command } = earlier
  const variables = variablesAgain(earlier, {}, process.env)
  const { env, envFile, fromJobFile, missing } = variables
  if (missing.length > 0)
    throw lostVariables(earlier, variables, `swarm job again ${job} ${missing.map((each) => `-e ${each}=…`).join(' ')}`)
  const changed = Object.entries({ ...flagsAgain(earlier).flags, env, envFile, ...change })
  const flags = Object.fromEntries(changed.filter(([, value]) => value !== null)) as RunFlags
  const beside = join(dirname(output), basename(outputFolder(undefined, name, new Date())))
  const made = await jobOf(flags, command, {
    variables: fromJobFile,
    secretFiles: jobFile === undefined ? [] : [jobFile],
    jobFile
  })
  if (flags.output !== undefined && made.body.uploadTo === undefined) return made
  return { ...made, body: { ...made.body, output: beside }, isDefaultOutput: true }
}

/** A program in a folder that was uploaded. Its results go where a person looks for them. */
export async function jobIn(
  dir: string,
  command: string[],
  change: FlagChange,
  given: Given = {}
): Promise<Made<Submission>> {
  const flags = Object.fromEntries(Object.entries(change).filter(([, value]) => value !== null)) as RunFlags
  const { body: made, notes } = await jobOf({ ...flags, workingDir: dir }, command, given)
  const output = join(homedir(), 'swarm-results', basename(made.output))
  // The folder is gone when the job runs, so the same flags could not run it again.
  const { recipe: _, ...job } = made
  return { body: { ...job, output }, notes, isDefaultOutput: true }
}

/**
 * A job with the fields of a job file. Results go into the same folder as if `swarm run` had been typed in `folder`.
 * @param imports modules that the program needs. Default: those that its files import
 */
export async function jobDescribed(
  job: JobFile,
  folder: string,
  imports?: readonly string[]
): Promise<Made<Submission>> {
  if (job.command === undefined && job.image === undefined)
    throw new UsageError('command: the program to run is missing', 'add one, such as "command": "python train.py"')
  const { command, env, secretFiles, label, flags } = jobParts(job, join(folder, 'job'), (path) => path.join('.'), {})
  // The first one is the job file, and here is none.
  const [, ...envFiles] = secretFiles
  const { body: made, notes } = await jobOf(flags, command, { label, variables: env, secretFiles: envFiles }, imports)
  const named = made.uploadTo === undefined ? flags.output : undefined
  const output = named ?? outputFolder(undefined, made.name, new Date(), 'output', folder)
  if ('dir' in made.source && made.source.dir !== '') await keepOutOfArchives(output, made.source.dir, folder)
  return { body: { ...made, output }, notes }
}

/** Why a job has not succeeded, and what helps. Empty if it has. @param self this requester's peer id */
export function explain(view: JobView, self: string): string[] {
  return failureLines({ colors: picocolors.createColors(false) }, view, self)
}

/** @throws UsageError */
export async function jobOf(
  flags: RunFlags,
  command: string[],
  given: Given = {},
  imports?: readonly string[]
): Promise<Made<Submission>> {
  const read = readSubmission(flags, command, process.env, false, given)
  const code = imports?.map((name) => `import ${name}`).join('\n')
  const seen = code === undefined ? read : { ...read, command: ['python', '-c', code] }
  const found = await withProject(seen, 'dir' in read.source ? read.source.dir : undefined)
  const job = code === undefined ? found.job : { ...found.job, command: read.command }
  const recipe = recipeOf(flags, command, { ...read, command: job.command }, given.jobFile)
  return { body: { ...job, recipe }, notes: found.notes }
}

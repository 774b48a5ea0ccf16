/**
 * Builds a job's submission and warnings from its flags. All front ends share this, and only parse input and print
 * output themselves.
 */
import { omitUndefined } from '../../core/given.ts'
import type { IncludeFields } from './shell/include.ts'
import type { MapInputs } from './shell/missing.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'
import { jobAddress } from '../../files/data/address.ts'
import type { FoundProject } from '../../lease/environment/project/packages.ts'
import { isMpiLocal, mpiWarning } from '../../lease/mpi/command.ts'
import { homeWarnings } from './home-datasets.ts'
import { mountWarnings } from './job/outdated-mounts.ts'
import { type ProjectFields, withProject } from './job/packages.ts'
import { recipeOf, type RecipeOrigin } from './job/recipe.ts'
import { jobName } from './job/source.ts'
import { type FieldOrigin, readSubmission, type RunFlags, type Submission } from './job/submission.ts'

export interface JobOptions extends FieldOrigin, RecipeOrigin {
  /** Shown in job lists instead of a generated command. */
  typedCommand?: string[] | undefined
  /** Whether the job is interactive, like a notebook, so that any file in the directory may be imported later. */
  isOpen?: boolean
  /** The modules that the program needs. Default: those that its files import */
  imports?: readonly string[] | undefined
  /**
   * The original paths of converted datasets, keyed by dataset name. The recipe (the flags saved for a re-run) refers
   * to these instead of the copies.
   */
  convertedFrom?: Readonly<Record<string, string>>
  /** Whether the user confirms the plan. */
  confirm?: boolean
}

export interface JobRequest extends JobOptions {
  fields: RunFlags
  command: string[]
  map?: MapInputs
  /** The caller's environment. */
  env: NodeJS.ProcessEnv
}

/** A request body for the node, with notes and warnings for the user. */
export interface Described<Body> {
  body: Body
  project: FoundProject
  /** How the job's environment differs from the project's: packages, Python, conda, or the project itself. */
  notes: string[]
  /** Where the command behaves differently in a job than on this machine. */
  warnings: string[]
}

/** Needs no node, and creates no result directory. @throws UsageError */
export async function describeJob(request: JobRequest): Promise<Described<Submission>> {
  const { fields, command, env, imports } = request
  const parsed = withConvertedFrom(
    readSubmission(fields, command, env, request.confirm === true, { naming: jobName, ...request }),
    request
  )
  const dir = workingDirOf(parsed)
  const importProbe = imports && { command: ['python', '-c', imports.map((name) => `import ${name}`).join('\n')] }
  const { job, project, notes } = await withProject({ ...parsed, ...importProbe }, dir, request.isOpen, env)
  const program = { command: importProbe === undefined ? job.command : parsed.command }
  const recipe = recipeOf(fields, request.typedCommand ?? command, { ...parsed, ...program }, request)
  const isDefaultOutput = fields.output === undefined || parsed.uploadTo !== undefined
  const warnings = [
    ...commandWarnings(parsed, dir, parsed.env),
    ...mountWarnings(parsed),
    ...homeWarnings(parsed, env),
    ...nameWarnings(fields, parsed)
  ]
  const excluded = [...(recipe.without ?? []), parsed.output]
  const body = {
    ...(await withExtraFiles({ ...job, ...program }, { dir, map: request.map, env: parsed.env }, excluded, env)),
    recipe,
    ...(isDefaultOutput && { reserveOutput: true })
  }
  return { body, project, notes, warnings }
}

/** Adds what `--repository` and `--include` send. */
async function withExtraFiles<Job extends IncludeFields & Pick<Submission, 'command'>>(
  parsed: Job,
  work: { dir: string; map?: MapInputs | undefined; env: Submission['env'] },
  excluded: string[],
  env: NodeJS.ProcessEnv
): Promise<Job> {
  const job =
    parsed.repository === undefined
      ? parsed
      : await (await import('./git-state.ts')).withGitState(parsed, work.dir, excluded, env)
  if ((job.include ?? []).length === 0) return job
  const inputs = await (await import('./shell/map-inputs.ts')).pieceFiles(work.map, job.command, work.env)
  return await (await import('./shell/include.ts')).withIncluded(job, work.dir, [...excluded, ...inputs], env)
}

function withConvertedFrom(job: Submission, { convertedFrom }: JobOptions): Submission {
  if (convertedFrom === undefined) return job
  return {
    ...job,
    data: (job.data ?? []).map((dataset) => ({
      ...dataset,
      ...omitUndefined({ convertedFrom: convertedFrom[dataset.name] })
    }))
  }
}

/**
 * Warns if the job's default name shadows a job that it reads from. A shell command is named after its last path, which
 * can be `out/train`.
 */
function nameWarnings(fields: RunFlags, { name, command, data = [] }: Submission): string[] {
  if (fields.name !== undefined || command[1] !== '-c' || !data.some(({ path }) => path === jobAddress(name))) return []
  return [`this job is named ${name} too, so ${jobAddress(name)} will mean it from now on: choose a name with --name`]
}

type Program = Pick<Submission, 'command' | 'needs'> & Pick<ProjectFields, 'repository'>

/** Like `describeJob`, for a study or pipeline step already parsed by `readSubmission`. @throws UsageError */
export async function describeWorkload<
  Body extends {
    job: ProjectFields & Program & IncludeFields
    dir: string
    without?: string[] | undefined
    output?: string
    map?: MapInputs | undefined
    env: Submission['env']
  }
>(parsed: Body, env: NodeJS.ProcessEnv): Promise<Described<Body>> {
  const { job, project, notes } = await withProject(parsed.job, parsed.dir, false, env)
  return {
    body: {
      ...parsed,
      job: await withExtraFiles(job, parsed, [parsed.without ?? [], parsed.output ?? []].flat(), env)
    },
    project,
    notes,
    warnings: [
      ...commandWarnings(parsed.job, parsed.dir, parsed.env),
      ...mountWarnings(parsed.job),
      ...homeWarnings(parsed.job, env)
    ]
  }
}

/** Empty if no directory is uploaded. */
export function workingDirOf({ source }: Submission): string {
  return 'dir' in source ? source.dir : ''
}

export function commandWarnings(
  { command, needs, repository }: Program,
  dir: string,
  variables: Submission['env']
): string[] {
  const root = uploadRoot(dir, { repository })
  const mpi =
    needs.nodes > 1 && !isMpiLocal(variables) ? mpiWarning(command, dir, needs.perNode === true, root) : undefined
  return mpi === undefined ? [] : [mpi]
}

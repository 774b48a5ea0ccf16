/** Finds all that a job would lack of the user's shell, and the fields that would send it. */
import { realpathSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { withScanCache } from '../../../core/disk/scan-cache.ts'
import { CODE_FOLDER, INSTALLED_IN } from '../../../core/installation.ts'
import type { Config } from '../../../core/config/index.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { isNone } from '../../../jobs/fields/kinds.ts'
import { resolveStrict } from '../../../jobs/fields/strict.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { isHomeOrAbove, workingFolder } from '../job/source.ts'
import { missingEnvironment } from './environment.ts'
import { missingPaths } from './ignored.ts'
import { pieceFiles } from './map-inputs.ts'
import { type Amend, isGitHistory, type Missing, type ShellJob, type ShellProject } from './missing.ts'
import { isNamed, namedError, namedText, withNamed } from './named.ts'
import { missingRepository } from './repository.ts'
import { missingVariables } from './variables.ts'

const FINDERS = [missingEnvironment, missingRepository, missingPaths, missingVariables]

export interface Finding {
  project: ShellProject
  missing: Missing[]
}

/** Undefined for a job without a project. */
export async function findMissing(
  job: ShellJob,
  env: NodeJS.ProcessEnv,
  finders = FINDERS
): Promise<Finding | undefined> {
  const { fields, command, isOpen } = job
  if (fields.workingDir === undefined ? command.length === 0 || isHomeOrAbove('.', env) : isNone(fields.workingDir))
    return undefined
  const dir = realpathSync(workingFolder(fields.workingDir))
  // Swarm's own examples need nothing, and the repository around them is not the user's project.
  if ([CODE_FOLDER, INSTALLED_IN].some((folder) => isWithin(dir, join(folder, 'testnet')))) return undefined
  const variables = Object.keys(job.variables ?? {})
  const inputs = await pieceFiles(job.map, command, job.variables)
  const without = [...inputs, ...(job.secretFiles ?? []), ...(fields.envFile ?? [])].map((file) => resolve(file))
  const project = { dir, root: projectRoot(dir, env), fields, command, env, variables, without, isOpen }
  const { unset = [] } = fields
  const isDecided = ({ kind, name, fields: added }: Missing): boolean =>
    Object.keys(added).some((field) => unset.includes(field)) ||
    (kind === 'variable' && (variables.includes(name) || unset.includes('env'))) ||
    (kind === 'path' && without.includes(resolve(project.root, name)))
  const found = await Promise.all(finders.map((find) => find(project)))
  const missing = found.flat().filter((item) => !isDecided(item))
  // A path above the working directory needs the repository, which must not be sent without being named.
  const needsRepository =
    fields.repository !== true && missing.some((item) => item.kind !== 'repository' && item.fields.repository === true)
  if (needsRepository)
    for (const item of missing) if (item.kind === 'repository' && !isGitHistory(item)) item.isUnasked = false
  if (needsRepository && !missing.some(({ kind }) => kind === 'repository'))
    missing.unshift({ kind: 'repository', name: '.', label: 'the repository', fields: { repository: true } })
  return { project, missing: await withNamed(project, missing) }
}

/**
 * For the clients and agents, which have no shell and cannot be asked. A job that is not strict gets a warning.
 * @param describe passes each job with a project through `amend`
 * @throws UsageError if a job would lack a file that its command or code names
 */
export async function checkNamedFiles<Work extends { warnings: string[] }>(
  env: NodeJS.ProcessEnv,
  config: Pick<Config, 'strict'>,
  describe: (amend: Amend) => Promise<Work>
): Promise<Work> {
  const jobs: ShellJob[] = []
  return await withScanCache(async () => {
    const work = await describe((job) => {
      jobs.push(job)
      return job.fields
    })
    for (const job of jobs) {
      const named = (await findMissing(job, env, [missingRepository, missingPaths]))?.missing.filter(isNamed) ?? []
      if (named.length > 0 && resolveStrict(job.fields, config)) throw namedError(named, false)
      if (named.length > 0) work.warnings.push(namedText(named))
    }
    return work
  })
}

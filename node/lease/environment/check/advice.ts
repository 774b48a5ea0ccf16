/**
 * Checks that advice given after a failure, such as `--requirements local`, would produce an environment that the
 * project allows.
 */
import { collectPackages } from './collect.ts'
import { rulesOut } from '../packages/version-ranges.ts'
import { requirementName } from '../project/declared.ts'
import { projectPython } from '../project/python-version.ts'
import { distributionsProviding } from '../project/local/dependencies.ts'
import { readDistributions } from '../project/local/distributions.ts'
import { findEnvironment, isTooOld } from '../project/local/environment.ts'

/**
 * Returns the label of the local Python environment if it is not empty, provides all of `modules`, and has no version
 * that the project excludes.
 * @param env the user's environment variables
 */
export async function fittingEnvironment(
  dir: string,
  modules: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<string | undefined> {
  const environment = findEnvironment(dir, env)
  if (environment === undefined || isTooOld(environment)) return undefined
  const distributions = readDistributions(environment)
  const isEmpty = [...distributions.keys()].every((name) => /^(setuptools|wheel)$/.test(name))
  if (isEmpty || modules.some((module) => distributionsProviding(distributions, [module]).length === 0))
    return undefined
  const { python, others = [] } = await projectPython(dir)
  if (python !== undefined && ![python, ...others].includes(environment.python)) return undefined
  return (await projectExcludes(dir, [...distributions.values()])) ? undefined : environment.label
}

/** Whether the project's requirement files exclude any of these package versions. */
export async function projectExcludes(
  dir: string,
  versions: ReadonlyArray<{ name: string; version: string }>
): Promise<boolean> {
  const { files = [] } = await collectPackages({ dir, isDetected: true, named: [] })
  const lines = files.flatMap(({ requirements, constraints = [] }) => [...requirements, ...constraints])
  return versions.some(({ name, version }) =>
    lines.some((line) => requirementName(line) === name && rulesOut(line, version))
  )
}

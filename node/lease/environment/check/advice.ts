/** Checks advice after a failure against the local environment and the project's requirements. */
import { collectPackages } from './collect.ts'
import { rulesOut } from '../packages/version-ranges.ts'
import { requirementName } from '../project/declared.ts'
import { distributionsProviding } from '../project/local/dependencies.ts'
import { readDistributions } from '../project/local/distributions.ts'
import { findEnvironment, isTooOld } from '../project/local/environment.ts'

/**
 * Returns the label of the local Python environment if it is not empty and provides all of `modules`.
 * @param env the user's environment variables
 */
export function fittingEnvironment(
  dir: string,
  modules: readonly string[],
  env: NodeJS.ProcessEnv
): string | undefined {
  const environment = findEnvironment(dir, env)
  if (environment === undefined || isTooOld(environment)) return undefined
  const distributions = readDistributions(environment)
  const isEmpty = [...distributions.keys()].every((name) => /^(setuptools|wheel)$/.test(name))
  if (isEmpty || modules.some((module) => distributionsProviding(distributions, [module]).length === 0))
    return undefined
  return environment.label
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

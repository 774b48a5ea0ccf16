/** Whether advice after a failure, such as `--requirements local`, leads to an environment that the project allows. */
import { collectPackages } from './collect.ts'
import { rulesOut } from '../packages/version-ranges.ts'
import { nameIn } from '../project/declared.ts'
import { projectPython } from '../project/python-version.ts'
import { providing } from '../project/local/dependencies.ts'
import { readDistributions } from '../project/local/distributions.ts'
import { findEnvironment, isTooOld } from '../project/local/environment.ts'

/**
 * The label of the local environment, if it has packages, all of these modules, and no version that the project excludes.
 * @param env the user's variables
 */
export async function fittingEnvironment(
  dir: string,
  modules: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<string | undefined> {
  const environment = findEnvironment(dir, env)
  if (environment === undefined || isTooOld(environment)) return undefined
  const all = readDistributions(environment)
  const isEmpty = [...all.keys()].every((name) => /^(setuptools|wheel)$/.test(name))
  if (isEmpty || modules.some((module) => providing(all, [module]).length === 0)) return undefined
  const { python, others = [] } = await projectPython(dir)
  if (python !== undefined && ![python, ...others].includes(environment.python)) return undefined
  return (await projectExcludes(dir, [...all.values()])) ? undefined : environment.label
}

/** Whether the files of a project exclude one of these versions. */
export async function projectExcludes(
  dir: string,
  versions: ReadonlyArray<{ name: string; version: string }>
): Promise<boolean> {
  const { files = [] } = await collectPackages({ dir, isDetected: true, named: [] })
  const lines = files.flatMap(({ requirements, constraints = [] }) => [...requirements, ...constraints])
  return versions.some(({ name, version }) => lines.some((line) => nameIn(line) === name && rulesOut(line, version)))
}

/** Tells providers how the local environment departs from the declaration, and nothing about its other packages. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { rangeIn, satisfies } from '../packages/version-ranges.ts'
import { type ProjectFile, requirementName } from '../project/declared.ts'
import { isOwnBuild } from '../project/local/comparison.ts'
import { publicVersion } from '../project/local/dependencies.ts'
import { isProject, readDistributions } from '../project/local/distributions.ts'
import type { LocalEnvironment } from '../project/local/environment.ts'
import type { Declarations } from './declarations.ts'

export function localState(
  environment: LocalEnvironment,
  { files = [], computed }: Declarations,
  { dir, preferred = {} }: { dir: string; preferred?: ProjectFile['preferred'] }
): NonNullable<Declarations['local']> {
  const all = readDistributions(environment)
  const lines = files.flatMap(({ requirements, alternatives = [], constraints = [], direct = [], unnamed = [] }) =>
    [requirements, ...alternatives, constraints, direct, unnamed].flat()
  )
  const departures = lines.flatMap((line): Array<[string, string]> => {
    const name = requirementName(line)
    const installed = all.get(name)
    if (installed === undefined) return [[name, '']]
    const isAsDeclared = satisfies(installed.version, rangeIn(line))
    return isAsDeclared || isOwnBuild(installed) ? [] : [[name, publicVersion(installed)]]
  })
  return {
    python: environment.python,
    // Only the build reveals computed dependencies, so any version that providers know already may be a departure.
    versions: { ...(computed && preferred), ...Object.fromEntries(departures) },
    hasProject: [...all.values()].some((each) => isProject(each, dir)),
    isConda: existsSync(join(environment.prefix, 'conda-meta'))
  }
}

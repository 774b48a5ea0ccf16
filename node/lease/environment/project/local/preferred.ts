/** The local versions that a project with ranges and no lock prefers. */
import type { ProjectFile } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { provides } from '../program/python-modules.ts'
import { providing, publicVersion } from './dependencies.ts'
import { readDistributions } from './distributions.ts'
import type { LocalEnvironment } from './environment.ts'

/** By name. Undefined if the environment has none of the project's packages, or is not one in which the program runs. */
export function preferredVersions(
  environment: LocalEnvironment,
  { packages }: ProjectFile,
  needs: ProgramNeeds
): Record<string, string> | undefined {
  const all = readDistributions(environment)
  const isDeclared = (module: string): boolean => packages.some(({ name }) => provides(name, module))
  const lacks = (module: string): boolean => providing(all, [module]).length === 0
  if ([...needs.eagerImports].some((module) => module !== 'swarm' && isDeclared(module) && lacks(module)))
    return undefined
  // Providers learn nothing of packages that the project cannot reach.
  const names = new Set([...packages, ...providing(all, needs.outside)].map(({ name }) => name))
  for (const name of names) for (const dependency of all.get(name)?.dependencies ?? []) names.add(dependency.name)
  const versions = [...names].sort().flatMap((name) => {
    const installed = all.get(name)
    const isRelease =
      installed !== undefined && installed.origin === undefined && /^\d[\w.!+]*$/.test(installed.version)
    return isRelease ? [[name, publicVersion(installed)] as const] : []
  })
  return versions.length === 0 ? undefined : Object.fromEntries(versions)
}

/** Decides how much of the local environment a job gets. */
import { nameIn, type ProjectFile } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { BASE_MODULES, provides } from '../program/python-modules.ts'
import { providing, publicVersion, withDependencies } from './dependencies.ts'
import { type Distributions, readDistributions } from './distributions.ts'
import type { LocalEnvironment } from './environment.ts'
import type { LocalPackages, LocalRequest } from './packages.ts'

export interface LocalUse extends Partial<Omit<LocalPackages, 'file'>>, Pick<LocalEnvironment, 'label' | 'python'> {
  takes: 'all' | 'imports' | 'versions' | 'nothing'
  /** Why it takes nothing. */
  why?: string
}

/** `local` is absent if the environment has no part in the file. */
export interface LocalChoice {
  file: ProjectFile
  local?: LocalUse
}

/** Without a lock, the versions that work on the user's machine are the best choice. */
export function withLocalVersions(file: ProjectFile, environment: LocalEnvironment, needs: ProgramNeeds): LocalChoice {
  if (file.isLocked === true || file.isComplete === true) return { file }
  const all = readDistributions(environment)
  const isDeclared = (module: string): boolean => file.packages.some(({ name }) => provides(name, module))
  if (lacking(all, needs).some(isDeclared)) return { file }
  // Providers learn nothing of packages that the project cannot reach.
  const names = new Set([...file.packages, ...providing(all, needs.outside)].map(({ name }) => name))
  for (const name of names) for (const dependency of all.get(name)?.dependencies ?? []) names.add(dependency.name)
  const releases = [...all.values()].filter(
    ({ name, version, origin }) => names.has(name) && origin === undefined && /^\d[\w.!+]*$/.test(version)
  )
  if (releases.length === 0) return { file }
  const preferred = Object.fromEntries(releases.map((each) => [each.name, publicVersion(each)]).sort())
  const { label, python } = environment
  return { file: { ...file, preferred }, local: { takes: 'versions', label, python } }
}

/**
 * The packages of a job for which no file declares any.
 * @param added the lines of `--with`
 * @throws LayerError requirements
 */
export async function localPackages(
  request: Omit<LocalRequest, 'all'>,
  takes: 'all' | 'imports',
  added: readonly string[]
): Promise<LocalChoice> {
  const { environment, needs } = request
  const all = readDistributions(environment)
  const none: ProjectFile = { packages: [], options: [] }
  if (takes === 'imports') {
    // An environment that cannot run the program, and adds nothing to what providers have, is for other work.
    const beyondBase = [...needs.imports, ...needs.commands].filter((use) => !BASE_MODULES.has(use))
    if (lacking(all, needs).length > 0 && providing(all, beyondBase).length === 0) return { file: none }
    if (added.length > 0 && coversImports(all, added, needs)) return withLocalVersions(none, environment, needs)
  }
  const { wholeEnvironment, importedPackages } = await import('./packages.ts')
  const { file, ...names } = await (takes === 'all' ? wholeEnvironment : importedPackages)({ ...request, all })
  return { file, local: { takes, label: environment.label, python: environment.python, ...names } }
}

/** The modules that the program imports when it starts, and that the environment lacks. */
function lacking(all: Distributions, { eagerImports }: ProgramNeeds): string[] {
  return [...eagerImports].filter((module) => module !== 'swarm' && providing(all, [module]).length === 0)
}

/** Whether `--with` names all that the program needs. It then counts as the project's declaration. */
function coversImports(all: Distributions, added: readonly string[], { eagerImports }: ProgramNeeds): boolean {
  const brought = withDependencies(
    all,
    added.map((line) => ({ name: nameIn(line) }))
  )
  return [...eagerImports].every((module) => {
    const providers = providing(all, [module])
    return BASE_MODULES.has(module) || providers.length === 0 || providers.some((each) => brought.includes(each))
  })
}

/** Decides how much of the local environment a job gets. */
import { LayerError } from '../../errors.ts'
import { rangeIn, satisfies } from '../../packages/version-ranges.ts'
import { extrasAndMarker, nameIn, type ProjectFile } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { BASE_MODULES, provides } from '../program/python-modules.ts'
import { providing, publicVersion, withDependencies } from './dependencies.ts'
import { type Distributions, readDistributions } from './distributions.ts'
import type { LocalEnvironment } from './environment.ts'
import type { LocalPackages, LocalRequest } from './packages.ts'

export interface LocalUse extends Partial<Omit<LocalPackages, 'file'>>, Pick<LocalEnvironment, 'label' | 'python'> {
  takes: 'all' | 'imports' | 'versions' | 'nothing'
  /** Packages that the program imports and the project does not declare. */
  undeclared?: string[]
  /** Why it takes no packages for the program's imports. */
  why?: string
}

/** `local` is absent if the environment has no part in the file. */
export interface LocalChoice {
  file: ProjectFile
  local?: LocalUse
}

type Request = Omit<LocalRequest, 'all'>

/** The packages of a job that declares none. @throws LayerError requirements */
export async function localPackages(request: Request, takes: 'all' | 'imports'): Promise<LocalChoice> {
  const { environment, needs } = request
  const all = readDistributions(environment)
  // An environment that cannot run the program, and adds nothing to what providers have, is for other work.
  const beyondBase = [...needs.imports, ...needs.commands].filter((use) => !BASE_MODULES.has(use))
  if (takes === 'imports' && lacking(all, needs).length > 0 && providing(all, beyondBase).length === 0)
    return { file: { packages: [], options: [] } }
  const { wholeEnvironment, importedPackages } = await import('./packages.ts')
  const { file, ...names } = await (takes === 'all' ? wholeEnvironment : importedPackages)({ ...request, all })
  return { file, local: { takes, label: environment.label, python: environment.python, ...names } }
}

/**
 * Without a lock, the versions that work on the user's machine are the best choice, also for imports that the project
 * has forgotten to declare.
 * @param added the lines of `--with`
 */
export async function withLocalVersions(
  file: ProjectFile,
  request: Request,
  added: readonly string[]
): Promise<LocalChoice> {
  if (file.isLocked === true || file.isComplete === true) return { file }
  const { environment, needs } = request
  const all = readDistributions(environment)
  const declared = [...file.packages, ...added.map((line) => ({ name: nameIn(line), line }))]
  if (lacking(all, needs).some((module) => isDeclared(declared, module))) return { file }
  const preferred = preferredVersions(all, [...declared, ...providing(all, needs.outside)])
  if (Object.keys(preferred).length === 0) return { file }
  const local: LocalUse = { takes: 'versions', label: environment.label, python: environment.python }
  try {
    const more = await undeclaredPackages({ ...request, all }, declared)
    if (more === undefined) return { file: { ...file, preferred }, local }
    const { file: extra, ...names } = more
    const packages = [...file.packages, ...extra.packages.map(({ isRequested: _, ...each }) => each)]
    // These indexes serve only the packages that were found in them.
    const explicit = (extra.indexUses ?? []).flatMap((each) =>
      each.role === 'links' ? [] : { ...each, role: 'explicit' as const }
    )
    const indexUses = [...(file.indexUses ?? []), ...explicit]
    const undeclared = extra.packages.flatMap(({ name, isRequested }) => (isRequested === true ? name : []))
    return { file: { ...file, packages, indexUses, preferred }, local: { ...local, ...names, undeclared } }
  } catch (error) {
    if (!(error instanceof LayerError)) throw error
    return { file: { ...file, preferred }, local: { ...local, why: error.message } }
  }
}

type Line = { name: string; line: string }

/** Undefined if the declared packages bring all imports, or the environment has versions that they exclude. */
async function undeclaredPackages(
  request: LocalRequest,
  declared: readonly Line[]
): Promise<LocalPackages | undefined> {
  const { all, needs } = request
  const isExcluded = ({ name, line }: Line): boolean => {
    const installed = all.get(name)
    return installed !== undefined && !line.includes(';') && !satisfies(installed.version, rangeIn(line))
  }
  const roots = declared.map(({ name, line }) => ({ name, extras: extrasAndMarker(line).extras ?? [] }))
  const brought = new Set([...declared, ...withDependencies(all, roots)].map(({ name }) => name))
  const rest = new Map([...all].filter(([name]) => !brought.has(name)))
  const uses = new Set([...needs.firmImports, ...needs.commands].filter((use) => !isDeclared(declared, use)))
  if (providing(rest, uses).length === 0 || declared.some(isExcluded)) return undefined
  const { importedPackages } = await import('./packages.ts')
  const imports = { ...needs, firmImports: uses, outside: uses, commands: new Set<string>() }
  return await importedPackages({ ...request, all: rest, needs: imports })
}

/** Providers learn nothing of packages that the project cannot reach. */
function preferredVersions(all: Distributions, roots: ReadonlyArray<{ name: string }>): Record<string, string> {
  const names = new Set(roots.map(({ name }) => name))
  for (const name of names) for (const dependency of all.get(name)?.dependencies ?? []) names.add(dependency.name)
  const releases = [...all.values()].filter(
    ({ name, version, origin }) => names.has(name) && origin === undefined && /^\d[\w.!+]*$/.test(version)
  )
  return Object.fromEntries(releases.map((each) => [each.name, publicVersion(each)]))
}

function isDeclared(declared: readonly Line[], use: string): boolean {
  return declared.some(({ name }) => provides(name, use))
}

/** The modules that the program imports when it starts, and that the environment lacks. */
function lacking(all: Distributions, { eagerImports }: ProgramNeeds): string[] {
  return [...eagerImports].filter((module) => module !== 'swarm' && providing(all, [module]).length === 0)
}

/** Decides how much of the local environment a job gets. */
import { LayerError } from '../../errors.ts'
import { isSupportedRay } from '../../packages/ray/declared-ray.ts'
import { rulesOut } from '../../packages/version-ranges.ts'
import { constraintsAmong, extrasAndMarker, nameIn, type ProjectFile } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { KNOWN_MODULES, provides } from '../program/python-modules.ts'
import { dependenciesOnLinux, providing, publicVersion, withDependencies } from './dependencies.ts'
import { type Distributions, isProject, readDistributions } from './distributions.ts'
import { isTooOld, type LocalEnvironment } from './environment.ts'
import type { LocalPackages, LocalRequest } from './packages.ts'

export interface LocalUse extends Partial<Omit<LocalPackages, 'file'>>, Pick<LocalEnvironment, 'label' | 'python'> {
  takes: 'all' | 'imports' | 'versions' | 'nothing'
  /** Packages that the program imports and the project does not declare. */
  undeclared?: string[]
  /** Why it takes no packages for the program's imports. */
  why?: string
  /** Local editable, git and URL installs of packages that the project takes from an index. */
  replaced?: string[]
  /** Set if the job asks for other versions than the local ones. They may have no wheels for the local Python. */
  differs?: true
  oldRay?: string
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
  const none: ProjectFile = { packages: [], options: [] }
  if (takes === 'imports' && isTooOld(environment)) return withoutOld(none, request)
  const all = readDistributions(environment)
  // An environment is for other work if it lacks what providers have, and adds nothing to that.
  const lacksBase = lacking(all, needs).some((module) => KNOWN_MODULES.has(module))
  const beyondBase = [...needs.imports, ...needs.commands].filter((use) => !KNOWN_MODULES.has(use))
  if (takes === 'imports' && lacksBase && providing(all, beyondBase).length === 0) return { file: none }
  const { wholeEnvironment, importedPackages } = await import('./packages.ts')
  const { file, ...names } = await (takes === 'all' ? wholeEnvironment : importedPackages)({ ...request, all })
  return {
    file,
    local: { takes, label: environment.label, python: environment.python, ...names, ...oldRay(all, needs) }
  }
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
  if (isTooOld(environment)) return withoutOld(file, request)
  const all = readDistributions(environment)
  const own = linesOf(file, all, request.dir)
  const asked = added.map((line) => ({ name: nameIn(line), line }))
  const declared = [...own, ...asked]
  if (lacking(all, needs).some((module) => isDeclared(own, module))) return { file }
  const preferred = preferredVersions(all, [...declared, ...providing(all, needs.outside)])
  const roots = declared.map(({ name, line }) => ({ name, extras: extrasAndMarker(line).extras ?? [] }))
  const brought = withDependencies(all, roots)
  const hasSource = (name: string): boolean => declared.some((each) => each.name === name && /^$|[@/]/.test(each.line))
  const replaced = brought.flatMap(({ name, origin }) => (origin === undefined || hasSource(name) ? [] : name))
  if (Object.keys(preferred).length + replaced.length === 0) return { file }
  const limited = [...own, ...constraintsAmong(file.options).map((line) => ({ name: nameIn(line), line }))]
  const { label, python } = environment
  const differs = [...limited, ...asked].some((each) => excludes(each, all))
  const local: LocalUse = {
    takes: 'versions',
    label,
    python,
    replaced,
    ...oldRay(all, needs),
    ...(differs && { differs })
  }
  const choice = { file: { ...file, preferred }, local }

  const rest = new Map([...all].filter(([, each]) => !brought.includes(each)))
  const isMet = (use: string): boolean => isDeclared(declared, use) || brought.some((each) => each.provides.has(use))
  const uses = new Set([...needs.firmImports, ...needs.commands].filter((use) => !isMet(use)))
  if (providing(rest, uses).length === 0) return choice
  // What another version or a missing package brings along is not known here, and could conflict with an addition.
  const unknown = own.find(({ name }) => !all.has(name)) ?? limited.find((each) => excludes(each, all))
  if (unknown !== undefined)
    return { ...choice, local: { ...local, why: `it does not have the ${unknown.name} that the project declares` } }
  const imports = { ...needs, firmImports: uses, outside: uses, commands: new Set<string>() }
  return await withUndeclared(choice, { ...request, all: rest, needs: imports })
}

function withoutOld(file: ProjectFile, { environment: { label, python }, needs }: Request): LocalChoice {
  const why = 'its Python is too old'
  return needs.imports.size === 0 ? { file } : { file, local: { takes: 'nothing', label, python, why } }
}

/** The version of the local Ray, if the program needs it and Swarm starts no cluster with it. */
function oldRay(all: Distributions, { firmImports }: ProgramNeeds): Pick<LocalUse, 'oldRay'> {
  const version = all.get('ray')?.version
  return version !== undefined && firmImports.has('ray') && !isSupportedRay(version) ? { oldRay: version } : {}
}

/** Adds the packages of a request's imports. */
async function withUndeclared({ file, local }: Required<LocalChoice>, request: LocalRequest): Promise<LocalChoice> {
  const { importedPackages } = await import('./packages.ts')
  try {
    const { file: more, ...names } = await importedPackages(request)
    const packages = [...file.packages, ...more.packages.map(({ isRequested: _, ...each }) => each)]
    // These indexes serve only the packages that were found in them.
    const explicit = (more.indexUses ?? []).map((each) => ({ ...each, role: 'explicit' as const }))
    const indexUses = [...(file.indexUses ?? []), ...explicit]
    const undeclared = more.packages.flatMap(({ name, isRequested }) => (isRequested === true ? name : []))
    const alsoFrom = [...(file.alsoFrom ?? []), local.label]
    return { file: { ...file, packages, indexUses, alsoFrom }, local: { ...local, ...names, undeclared } }
  } catch (error) {
    if (!(error instanceof LayerError)) throw error
    return { file, local: { ...local, why: error.message } }
  }
}

type Line = { name: string; line: string }

/** What a file installs. If only the project's build can tell, its local installation has the answer. */
function linesOf({ packages }: ProjectFile, all: Distributions, dir: string): Line[] {
  const installed = [...all.values()].find((each) => isProject(each, dir))
  return packages.flatMap(({ name, line, folder, origin, isMention }): Line[] => {
    if (isMention === true || (folder === '.' && origin === undefined)) return []
    if (folder !== '.' || installed === undefined) return [{ name, line }]
    const dependencies = dependenciesOnLinux(installed, origin?.extras)
    return dependencies.map((each) => ({ name: each.name, line: `${each.name}[${each.extras.join()}]${each.range}` }))
  })
}

function excludes({ name, line }: Line, all: Distributions): boolean {
  const installed = all.get(name)
  return installed !== undefined && rulesOut(line, installed.version)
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

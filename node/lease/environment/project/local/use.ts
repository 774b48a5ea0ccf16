/** Decides how much of the local environment a job gets. */
import { LayerError, LayerErrorCode } from '../../errors.ts'
import type { Terms } from '../../packages/optional-requirements.ts'
import { isSupportedRay } from '../../packages/ray/declared-ray.ts'
import { rulesOut } from '../../packages/version-ranges.ts'
import { isSupportedPython } from '../../python.ts'
import { constraintsAmong, extrasAndMarker, requirementName, type ProjectFile } from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { KNOWN_MODULES, packageProvides } from '../program/python-modules.ts'
import {
  dependenciesOnLinux,
  distributionsProviding,
  isCpuBuild,
  publicVersion,
  withDependencies
} from './dependencies.ts'
import { type Distributions, isProject, readDistributions } from './distributions.ts'
import { isTooOld, type LocalEnvironment } from './environment.ts'
import type { LocalPackages, LocalRequest } from './packages.ts'

export interface LocalEnvironmentUsage
  extends Partial<Omit<LocalPackages, 'file'>>,
    Pick<LocalEnvironment, 'label' | 'python'> {
  /** What the job takes from the local environment. */
  takes: 'all' | 'imports' | 'versions' | 'nothing'
  /** Packages that the program imports and the project does not declare. */
  undeclared?: string[]
  /** Why no local packages are used for the program's imports. */
  why?: string
  /** Local editable, git and URL installs of packages that the project takes from an index. */
  replaced?: string[]
  /** Set if the job requires versions other than the local ones. Those may have no wheels for the local Python. */
  differs?: true
  /** The local Ray version, if Swarm does not support it. */
  oldRay?: string
  /** Set if the local torch is a CPU build. */
  hasCpuTorch?: true
}

/** `local` is absent if the local environment contributed nothing to `file`. */
export interface LocalChoice {
  file: ProjectFile
  local?: LocalEnvironmentUsage
}

type Request = Omit<LocalRequest, 'all'>

/**
 * Takes packages from the local environment, for a job that declares none.
 * @throws LayerError requirements
 */
export async function localPackages(request: Request, takes: 'all' | 'imports'): Promise<LocalChoice> {
  const { environment, needs } = request
  const none: ProjectFile = { packages: [], options: [] }
  if (takes === 'imports' && isTooOld(environment)) return skipOldEnvironment(none, request)
  const all = readDistributions(environment)
  // Treat the environment as unrelated to the program if it lacks an imported module that providers preinstall, and
  // supplies none of the program's other imports.
  const lacksPreinstalledModule = missingImports(all, needs).some((module) => KNOWN_MODULES.has(module))
  const nonPreinstalledUses = [...needs.imports, ...needs.commands].filter((use) => !KNOWN_MODULES.has(use))
  if (takes === 'imports' && lacksPreinstalledModule && distributionsProviding(all, nonPreinstalledUses).length === 0)
    return { file: none }
  const { allInstalledPackages, importedPackages } = await import('./packages.ts')
  const { file, ...names } = await (takes === 'all' ? allInstalledPackages : importedPackages)({ ...request, all })
  return {
    file,
    local: {
      takes,
      label: environment.label,
      python: environment.python,
      ...names,
      ...oldRay(all, needs),
      ...cpuTorch(all)
    }
  }
}

/**
 * Prefers the locally installed versions if the project has no lock file, since they are known to work. Also adds
 * packages that the program imports but the project does not declare.
 * @param added the requirement lines from `--with`
 */
export async function withLocalVersions(
  file: ProjectFile,
  request: Request,
  added: readonly string[]
): Promise<LocalChoice> {
  if (file.isLocked === true || file.isComplete === true) return { file }
  const { environment, needs } = request
  if (isTooOld(environment)) return skipOldEnvironment(file, request)
  const all = readDistributions(environment)
  const projectLines = requirementLinesOf(file, all, request.dir)
  const addedLines = added.map((line) => ({ name: requirementName(line), line }))
  const declared = [...projectLines, ...addedLines]
  if (missingImports(all, needs).some((module) => isDeclared(projectLines, module))) return { file }
  const preferred = preferredVersions(all, [...declared, ...distributionsProviding(all, needs.outside)])
  const roots = declared.map(({ name, line }) => ({ name, extras: extrasAndMarker(line).extras ?? [] }))
  const transitive = withDependencies(all, roots)
  const hasSource = (name: string): boolean => declared.some((each) => each.name === name && /^$|[@/]/.test(each.line))
  const replaced = transitive.flatMap(({ name, origin }) => (origin === undefined || hasSource(name) ? [] : name))
  if (Object.keys(preferred).length + replaced.length === 0) return { file }
  const versionLimits = [
    ...projectLines,
    ...constraintsAmong(file.options).map((line) => ({ name: requirementName(line), line }))
  ]
  const { label, python } = environment
  // A release that the project began to require after the environment was made may need a newer Python. But the
  // old releases that it pins may have no wheels for one.
  const pinsInstalled = projectLines.some(({ name, line }) => all.has(name) && /^[^;@]*(==|~=|<)/.test(line))
  const lacksRelease =
    !pinsInstalled && projectLines.some(({ name, line }) => !all.has(name) && /^[^;@]*[>=~]=[^;]*$/.test(line))
  const differs = lacksRelease || [...versionLimits, ...addedLines].some((each) => excludesInstalledVersion(each, all))
  const local: LocalEnvironmentUsage = {
    takes: 'versions',
    label,
    python,
    replaced,
    ...oldRay(all, needs),
    ...cpuTorch(all),
    ...(differs && { differs })
  }
  const choice = { file: { ...file, preferred }, local }

  const otherDistributions = new Map([...all].filter(([, each]) => !transitive.includes(each)))
  const isMet = (use: string): boolean => isDeclared(declared, use) || transitive.some((each) => each.provides.has(use))
  const uses = new Set([...needs.firmImports, ...needs.commands].filter((use) => !isMet(use)))
  if (distributionsProviding(otherDistributions, uses).length === 0) return choice
  // The dependencies of a package that is missing locally, or installed in another version, are unknown. They could
  // conflict with an added package.
  const mismatchedRequirement =
    projectLines.find(({ name }) => !all.has(name)) ?? versionLimits.find((each) => excludesInstalledVersion(each, all))
  if (mismatchedRequirement !== undefined)
    return {
      ...choice,
      local: { ...local, why: `it does not have the ${mismatchedRequirement.name} that the project declares` }
    }
  const imports = { ...needs, firmImports: uses, outside: uses, commands: new Set<string>() }
  return await withUndeclared(choice, { ...request, all: otherDistributions, needs: imports })
}

/** Undefined unless providers lack the environment's Python, and the project uses wheels that fit only that version. */
export function oldPythonOf(file: ProjectFile, environment: LocalEnvironment, dir: string): Terms['oldPython'] {
  if (isSupportedPython(environment.python)) return undefined
  const all = readDistributions(environment)
  const lines = requirementLinesOf(file, all, dir)
  const compiled = withDependencies(all, lines).filter(
    ({ name, tags, origin }) =>
      origin === undefined &&
      // A wheel for plain `linux` was built on this machine, so the job has to build it too.
      tags.some((tag) => /^cp\d+-cp\w+-(?!linux_)/.test(tag)) &&
      !lines.some((each) => each.name === name && excludesInstalledVersion(each, all))
  )
  return compiled.length === 0 ? undefined : { version: environment.python, compiled: compiled.map(({ name }) => name) }
}

function skipOldEnvironment(file: ProjectFile, { environment: { label, python }, needs }: Request): LocalChoice {
  const why = 'its Python is too old'
  return needs.imports.size === 0 ? { file } : { file, local: { takes: 'nothing', label, python, why } }
}

/** Returns the local Ray version, if the program needs Ray and Swarm does not support that version. */
function oldRay(all: Distributions, { firmImports }: ProgramNeeds): Pick<LocalEnvironmentUsage, 'oldRay'> {
  const version = all.get('ray')?.version
  return version !== undefined && firmImports.has('ray') && !isSupportedRay(version) ? { oldRay: version } : {}
}

function cpuTorch(all: Distributions): Pick<LocalEnvironmentUsage, 'hasCpuTorch'> {
  const torch = all.get('torch')
  return torch !== undefined && isCpuBuild(torch) ? { hasCpuTorch: true } : {}
}

/** Adds the packages that provide the imports in `request`. */
async function withUndeclared({ file, local }: Required<LocalChoice>, request: LocalRequest): Promise<LocalChoice> {
  const { importedPackages } = await import('./packages.ts')
  try {
    const { file: importedFile, ...names } = await importedPackages(request)
    const packages = [...file.packages, ...importedFile.packages.map(({ isRequested: _, ...each }) => each)]
    // These indexes serve only the packages that were found in them.
    const explicit = (importedFile.indexUses ?? []).map((each) => ({ ...each, role: 'explicit' as const }))
    const indexUses = [...(file.indexUses ?? []), ...explicit]
    const undeclared = importedFile.packages.flatMap(({ name, isRequested }) => (isRequested === true ? name : []))
    const alsoFrom = [...(file.alsoFrom ?? []), local.label]
    return { file: { ...file, packages, indexUses, alsoFrom }, local: { ...local, ...names, undeclared } }
  } catch (error) {
    if (!(error instanceof LayerError) || error.code === LayerErrorCode.unreachable) throw error
    return { file, local: { ...local, why: error.message } }
  }
}

type RequirementLine = { name: string; line: string }

/**
 * Lists the requirements of a file. If the project's dependencies are dynamic, reads them from its local installation.
 */
export function requirementLinesOf({ packages }: ProjectFile, all: Distributions, dir: string): RequirementLine[] {
  const installed = [...all.values()].find((each) => isProject(each, dir))
  return packages.flatMap(({ name, line, folder, origin, isMention }): RequirementLine[] => {
    if (isMention === true || (folder === '.' && origin === undefined)) return []
    if (folder !== '.' || installed === undefined) return [{ name, line }]
    const dependencies = dependenciesOnLinux(installed, origin?.extras)
    return dependencies.map((each) => ({ name: each.name, line: `${each.name}[${each.extras.join()}]${each.range}` }))
  })
}

function excludesInstalledVersion({ name, line }: RequirementLine, all: Distributions): boolean {
  const installed = all.get(name)
  return installed !== undefined && rulesOut(line, installed.version)
}

/** Includes only transitive dependencies of `roots`, so that providers learn nothing about other local packages. */
function preferredVersions(all: Distributions, roots: ReadonlyArray<{ name: string }>): Record<string, string> {
  const names = new Set(roots.map(({ name }) => name))
  for (const name of names) for (const dependency of all.get(name)?.dependencies ?? []) names.add(dependency.name)
  const releases = [...all.values()].filter(
    ({ name, version, origin }) => names.has(name) && origin === undefined && /^\d[\w.!+]*$/.test(version)
  )
  return Object.fromEntries(releases.map((each) => [each.name, publicVersion(each)]))
}

function isDeclared(declared: readonly RequirementLine[], use: string): boolean {
  return declared.some(({ name }) => packageProvides(name, use))
}

/** The modules that the program imports when it starts, and that the environment lacks. */
export function missingImports(all: Distributions, { eagerImports }: ProgramNeeds): string[] {
  return [...eagerImports].filter((module) => module !== 'swarm' && distributionsProviding(all, [module]).length === 0)
}

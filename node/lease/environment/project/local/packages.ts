/** Turns the distributions of a local environment into the packages of a job. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { CPU_INDEX } from '../../../../../protocol/fit/indexes.ts'
import { namesIn } from '../../../../machine/privileged/host/read.ts'
import { LayerError, LayerErrorCode, requirementsError } from '../../errors.ts'
import {
  CUDA_LIBRARY,
  type DeclaredPackage,
  FROM_GIT,
  FROM_URL,
  type IndexUse,
  projectItself,
  localPackage,
  type ProjectFile,
  pytorchOptions,
  TORCH
} from '../declared.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import { KNOWN_MODULES } from '../program/python-modules.ts'
import {
  cudaBuild,
  dependenciesOnLinux,
  installedExtras,
  isCpuBuild,
  overridesFor,
  distributionsProviding,
  publicVersion,
  withDependencies
} from './dependencies.ts'
import { type Distribution, type Distributions, isProject, modulesIn } from './distributions.ts'
import type { LocalEnvironment } from './environment.ts'
import { otherPlatformOnly } from './platforms.ts'
import { findReleases, type Releases } from './releases.ts'
import { userIndexes } from './user-indexes.ts'

export interface LocalPackages {
  file: ProjectFile
  /** The packages that are left out because they exist only for macOS or Windows. */
  otherPlatform: string[]
  /** Optional packages that are omitted because no index has a wheel for them. */
  unavailable: string[]
  /** The packages that come from a directory, a repository or a URL. */
  fromSources: string[]
}

export interface LocalRequest {
  environment: LocalEnvironment
  /** All distributions that are installed in the environment. */
  all: Distributions
  /** The working directory. */
  dir: string
  needs: ProgramNeeds
  /** The user's environment variables. */
  env: NodeJS.ProcessEnv
  /** The kind of local PyTorch build that the job keeps. By default, providers choose the build. */
  torchBuild?: 'cuda' | 'cpu' | undefined
  /** Whether the job has a setup script, which may install packages. */
  hasSetup?: boolean
}

/**
 * Returns everything that is installed, for `--requirements local`.
 * @throws LayerError requirements, or unreachable if an index cannot be read
 */
export async function allInstalledPackages(request: LocalRequest): Promise<LocalPackages> {
  const { all } = request
  const installed = withoutTorchLibraries(all, [...all.values()])
  const indexed = await IndexedPackages.of(installed, request).catch((error: Error) => {
    throw unreadIndexError(`the packages of ${request.environment.label}`, error)
  })
  const otherPlatform = otherPlatformOnly(all, indexed.releases)
  const included = installed.filter((each) => !otherPlatform.has(each))
  const file = { ...indexed.file(included), programs: condaOnly(request) }
  return {
    file,
    otherPlatform: namesOf([...otherPlatform]),
    unavailable: [],
    fromSources: namesOf(file.packages.filter(({ origin }) => origin !== undefined))
  }
}

/**
 * Returns the packages that the program imports and their dependencies, as wheels from an index. This mode is a
 * default, so it never uploads local code.
 * @throws LayerError requirements, if the program needs a package that has no such wheel, or if an index cannot be read.
 * The code is unreachable if an index cannot be read and the program cannot start without its packages
 */
export async function importedPackages(request: LocalRequest): Promise<LocalPackages> {
  const { all, needs, dir } = request
  const withoutProject = (distributions: Distribution[]): Distribution[] =>
    distributions.filter((each) => !isProject(each, dir))
  // The job fails without these. The other imported distributions are optional.
  const required = withoutProject(distributionsProviding(all, [...needs.firmImports, ...needs.commands]))
  // `needs.outside` lists all modules that are imported from outside the working directory.
  const imported = withoutProject(distributionsProviding(all, [...needs.outside, ...needs.commands]))
  const roots = imported.flatMap((each) => [
    { name: each.name, extras: [], isNeeded: required.includes(each) },
    ...installedExtras(all, each).map((extra) => ({ name: each.name, extras: [extra], isNeeded: false }))
  ])
  const groups = roots.map((root) => ({ ...root, members: withoutTorchLibraries(all, withDependencies(all, [root])) }))
  const reachable = [...new Set(groups.flatMap(({ members }) => members))]
  const indexed = await IndexedPackages.of(reachable, request).catch((error: Error) => {
    const [vital] = withoutProject(neededToStart(request))
    throw vital === undefined ? error : unreadIndexError(`${vital.name} of ${request.environment.label}`, error)
  })
  const otherPlatform = otherPlatformOnly(all, indexed.releases)
  const included = new Set<Distribution>()
  const unavailable = new Set<Distribution>()
  for (const { name, members, isNeeded } of groups) {
    const onLinux = members.filter((each) => !otherPlatform.has(each))
    const unusable = onLinux.filter((each) => indexed.whyNoWheel(each) !== undefined)
    const [cause] = unusable
    if (isNeeded && cause !== undefined)
      throw requirementsError(`the program needs ${cause.name}, and ${indexed.whyNoWheel(cause)}`)
    for (const each of unusable) unavailable.add(each)
    if (cause === undefined && onLinux.some((each) => each.name === name))
      for (const each of onLinux) included.add(each)
  }
  return {
    file: indexed.file([...included]),
    otherPlatform: namesOf(reachable.filter((each) => otherPlatform.has(each))),
    unavailable: namesOf([...unavailable]),
    fromSources: []
  }
}

/**
 * The file with PyPI's build of torch instead of the local CUDA build. Undefined if it has none, or if something else
 * needs that build: another package from its index, or a line that the user has added.
 */
export function withPypiTorch(file: ProjectFile, added: readonly string[] = []): ProjectFile | undefined {
  const isBuild = ({ name, line }: DeclaredPackage): boolean => TORCH.test(name) && /\+cu\d+$/.test(line)
  const indexLinesOf = ({ indexes }: DeclaredPackage): string[] => pytorchOptions(indexes?.pinned)
  const indexLines = file.packages.filter(isBuild).flatMap(indexLinesOf)
  const isShared = file.packages.some(
    (each) => !isBuild(each) && indexLinesOf(each).some((line) => indexLines.includes(line))
  )
  if (indexLines.length === 0 || isShared || added.some((line) => line.includes('+cu'))) return undefined
  return {
    ...file,
    packages: file.packages.map((each) =>
      isBuild(each) ? { ...each, line: each.line.replace(/\+cu\d+$/, ''), indexes: undefined } : each
    ),
    options: file.options.filter((line) => !indexLines.includes(line))
  }
}

/** The distributions that the program imports when it starts, and that only this environment can give the job. */
function neededToStart({ all, needs, hasSetup }: LocalRequest): Distribution[] {
  if (needs.installs || hasSetup === true) return []
  const modules = [...needs.eagerImports].filter(
    (module) => needs.outside.has(module) && module !== 'swarm' && !KNOWN_MODULES.has(module)
  )
  return distributionsProviding(all, modules)
}

function unreadIndexError(what: string, cause: Error): LayerError {
  const message = `the job needs ${what}, but ${cause.message}. Check your connection, and run the command again`
  return new LayerError(LayerErrorCode.unreachable, message, { cause })
}

/** The provider's build of torch chooses its own CUDA libraries. */
function withoutTorchLibraries(all: Distributions, distributions: readonly Distribution[]): Distribution[] {
  const libraries = withDependencies(all, [{ name: 'torch' }]).filter(({ name }) => CUDA_LIBRARY.test(name))
  return distributions.filter(
    (each) => !libraries.includes(each) || !distributions.some(({ name }) => name === 'torch')
  )
}

/**
 * Whether providers choose the package's build. They do for torch. For Ray, they compare the version with their own,
 * which needs no index.
 */
function isProvidersBuild({ name, origin }: Distribution): boolean {
  return TORCH.test(name) || (name === 'ray' && origin === undefined)
}

/** conda's OpenCV has the metadata of two wheels, which overwrite each other. The headless one needs no libGL. */
function withOneOpenCv(included: readonly Distribution[]): readonly Distribution[] {
  const hasHeadless = included.some(({ name, installer }) => name === 'opencv-python-headless' && installer === 'conda')
  const isRequired = included.some((each) => dependenciesOnLinux(each).some(({ name }) => name === 'opencv-python'))
  return hasHeadless && !isRequired ? included.filter(({ name }) => name !== 'opencv-python') : included
}

/** The modules and commands that the program uses from conda packages without Python metadata. */
function condaOnly({ all, needs, environment: { prefix, sites } }: LocalRequest): string[] {
  if (!existsSync(join(prefix, 'conda-meta'))) return []
  const modules = sites.flatMap(modulesIn).filter((name) => needs.imports.has(name))
  const commands = namesIn(join(prefix, 'bin')).filter((name) => needs.commands.has(name))
  return [...new Set([...modules, ...commands])].filter(
    (name) => !/^(python|pip|swarm)[\d.]*$/.test(name) && distributionsProviding(all, [name]).length === 0
  )
}

function fromSource(distribution: Distribution, dir: string): DeclaredPackage {
  const { name, origin = {} } = distribution
  if (isProject(distribution, dir)) return projectItself(name)
  if (origin.path !== undefined) return { ...localPackage(name, origin.path), origin }
  if (origin.git !== undefined) return { name, line: '', problem: FROM_GIT, origin }
  if (origin.url !== undefined) return { name, line: '', problem: FROM_URL, origin }
  return { name, line: '', problem: 'it comes from a repository that is not git' }
}

function namesOf(packages: ReadonlyArray<{ name: string }>): string[] {
  return packages.map(({ name }) => name).sort()
}

/** Distributions, with the index releases that match them. */
class IndexedPackages {
  readonly releases: Releases
  readonly #indexes: IndexUse[]
  readonly #request: LocalRequest

  private constructor(request: LocalRequest, indexes: IndexUse[], releases: Releases) {
    this.#request = request
    this.#indexes = indexes
    this.releases = releases
  }

  /** @throws LayerError requirements */
  static async of(distributions: readonly Distribution[], request: LocalRequest): Promise<IndexedPackages> {
    const { dir, environment, env } = request
    try {
      const indexes = await userIndexes(dir, environment.prefix, env)
      const toLookUp = distributions.filter((each) => each.origin === undefined && !isProvidersBuild(each))
      return new IndexedPackages(request, indexes, await findReleases(toLookUp, indexes, environment.prefix, env))
    } catch (error) {
      throw requirementsError(String((error as Error).message.split('\n')[0]))
    }
  }

  /** Returns why providers cannot get the distribution as a wheel from an index, or undefined if they can. */
  whyNoWheel(distribution: Distribution): string | undefined {
    if (isProvidersBuild(distribution)) return undefined
    const release = this.releases.get(distribution.name) ?? 'it was not installed from a package index'
    if (typeof release === 'string') return release
    const { url = '', role } = this.#indexes[release.index] ?? {}
    if (role === 'links' && !/^https?:/.test(url)) return 'it comes from a directory of this machine'
    return release.wheels.length > 0 ? undefined : `its version ${distribution.version} has no wheel for providers`
  }

  /** Describes the given distributions as if they came from a lock file. */
  file(included: readonly Distribution[]): ProjectFile {
    const { all, needs } = this.#request
    // Ray is not marked as requested: `--ray` overrides it, and so does the provider's Ray if this version cannot run a
    // cluster.
    const used = distributionsProviding(all, [...needs.firmImports, ...needs.commands]).filter(
      ({ name }) => name !== 'ray'
    )
    const packages = withOneOpenCv(included).map(
      (each): DeclaredPackage => ({
        ...this.#toDeclaredPackage(each),
        needs: dependenciesOnLinux(each).map(({ name }) => name),
        ...(used.includes(each) && { isRequested: true })
      })
    )
    const overrides = overridesFor(all, included).map((line) => {
      // A wheel's version can differ from conda's.
      const release = this.releases.get(line.split('==')[0] ?? '')
      return typeof release === 'object' && !release.version.includes('+')
        ? line.replace(/==.*/, `==${release.version}`)
        : line
    })
    // The job does not require the CPU index: providers add it if they can (see `withCpuIndex`).
    const options = packages.flatMap(({ indexes }) =>
      indexes?.pinned === CPU_INDEX ? [] : pytorchOptions(indexes?.pinned)
    )
    return { packages, options, overrides, indexUses: this.#indexes, isLocked: true, isComplete: true }
  }

  /** As in a lock, hashes prevent other packages with the same name from being installed. */
  #toDeclaredPackage(distribution: Distribution): DeclaredPackage {
    const { name } = distribution
    const { all, torchBuild } = this.#request
    if (torchBuild === 'cpu' && isCpuBuild(distribution))
      return { name, line: `${name}==${publicVersion(distribution)}`, indexes: { pinned: CPU_INDEX } }
    // The build decides which drivers and GPUs fit.
    const build = torchBuild === 'cuda' ? cudaBuild(distribution, all) : undefined
    if (build !== undefined)
      return {
        name,
        line: `${name}==${distribution.version}`,
        indexes: { pinned: `https://download.pytorch.org/whl/${build}` }
      }
    if (isProvidersBuild(distribution)) return { name, line: `${name}==${publicVersion(distribution)}` }
    const release = this.releases.get(name)
    if (release === undefined) return fromSource(distribution, this.#request.dir)
    if (typeof release === 'string') return { name, line: '', problem: release }
    const { version, kind, wheels, sdist = '' } = release
    const requirement = `${name}==${version}`
    if (kind === 'public' && wheels.length === 0) return { name, line: requirement, sdistHash: sdist || undefined }
    const hashes = (wheels.length > 0 ? wheels : [sdist]).filter((hash) => hash !== '')
    const line = [requirement, ...hashes.map((hash) => `--hash=sha256:${hash}`)].join(' ')
    if (kind === 'public') return { name, line }
    const isVerifiable = kind === 'mirror' && hashes.length > 0
    return { name, line, indexes: isVerifiable ? {} : { pinned: this.#indexes[release.index]?.url ?? '' } }
  }
}

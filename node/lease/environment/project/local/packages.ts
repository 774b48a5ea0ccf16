/** Turns the distributions of a local environment into the packages of a job. */
import { refusal } from '../../errors.ts'
import {
  type Declared,
  FROM_GIT,
  FROM_URL,
  type IndexUse,
  itself,
  local,
  type ProjectFile,
  TORCH
} from '../declared.ts'
import { CUDA_LIBRARY } from '../fetch/download-size.ts'
import type { ProgramNeeds } from '../program/imports.ts'
import {
  dependenciesOnLinux,
  installedExtras,
  overridesFor,
  providing,
  publicVersion,
  withDependencies
} from './dependencies.ts'
import { type Distribution, type Distributions, isProject } from './distributions.ts'
import type { LocalEnvironment } from './environment.ts'
import { otherPlatformOnly } from './platforms.ts'
import { findReleases, type Releases } from './releases.ts'
import { userIndexes } from './user-indexes.ts'

export interface LocalPackages {
  file: ProjectFile
  /** The packages that are left out because they exist only for macOS or Windows. */
  otherPlatform: string[]
  /** Optional packages that are left out because they are no wheels of an index. */
  unavailable: string[]
  /** The packages that come from a directory, a repository or a URL. */
  fromSources: string[]
}

export interface LocalRequest {
  environment: LocalEnvironment
  /** What it has. */
  all: Distributions
  /** The working directory. */
  dir: string
  needs: ProgramNeeds
  /** The user's variables. */
  env: NodeJS.ProcessEnv
}

/** All that is installed, for `--requirements local`. @throws LayerError requirements */
export async function wholeEnvironment(request: LocalRequest): Promise<LocalPackages> {
  const { all } = request
  const installed = withoutTorchLibraries(all, [...all.values()])
  const index = await IndexedPackages.of(installed, request)
  const otherPlatform = otherPlatformOnly(all, index.releases)
  const taken = installed.filter((each) => !otherPlatform.has(each))
  const file = index.file(taken)
  return {
    file,
    otherPlatform: namesOf([...otherPlatform]),
    unavailable: [],
    fromSources: namesOf(file.packages.filter(({ origin }) => origin !== undefined))
  }
}

/**
 * What the program imports and what that needs, as wheels of an index. This is a default, so it sends no local code.
 * @throws LayerError requirements, if the program needs another kind of package
 */
export async function importedPackages(request: LocalRequest): Promise<LocalPackages> {
  const { all, needs, dir } = request
  const others = (some: Distribution[]): Distribution[] => some.filter((each) => !isProject(each, dir))
  const used = others(providing(all, [...needs.firmImports, ...needs.commands]))
  const imported = others(providing(all, [...needs.outside, ...needs.commands]))
  const roots = imported.flatMap((each) => [
    { name: each.name, extras: [], isNeeded: used.includes(each) },
    ...installedExtras(all, each).map((extra) => ({ name: each.name, extras: [extra], isNeeded: false }))
  ])
  const groups = roots.map((root) => ({ ...root, members: withoutTorchLibraries(all, withDependencies(all, [root])) }))
  const reached = [...new Set(groups.flatMap(({ members }) => members))]
  const index = await IndexedPackages.of(reached, request)
  const otherPlatform = otherPlatformOnly(all, index.releases)
  const taken = new Set<Distribution>()
  const unavailable = new Set<Distribution>()
  for (const { name, members, isNeeded } of groups) {
    const onLinux = members.filter((each) => !otherPlatform.has(each))
    const unusable = onLinux.filter((each) => index.whyNoWheel(each) !== undefined)
    const [cause] = unusable
    if (isNeeded && cause !== undefined)
      throw refusal(`the program needs ${cause.name}, and ${index.whyNoWheel(cause)}`)
    for (const each of unusable) unavailable.add(each)
    if (cause === undefined && onLinux.some((each) => each.name === name)) for (const each of onLinux) taken.add(each)
  }
  return {
    file: index.file([...taken]),
    otherPlatform: namesOf(reached.filter((each) => otherPlatform.has(each))),
    unavailable: namesOf([...unavailable]),
    fromSources: []
  }
}

/** The provider's build of torch chooses its own CUDA libraries. */
function withoutTorchLibraries(all: Distributions, some: readonly Distribution[]): Distribution[] {
  const libraries = withDependencies(all, [{ name: 'torch' }]).filter(({ name }) => CUDA_LIBRARY.test(name))
  return some.filter((each) => !libraries.includes(each) || !some.some(({ name }) => name === 'torch'))
}

/** Providers choose the build of torch. They compare Ray's version with their own, and need no index for that. */
function isProvidersBuild({ name, origin }: Distribution): boolean {
  return TORCH.test(name) || (name === 'ray' && origin === undefined)
}

function fromSource(distribution: Distribution, dir: string): Declared {
  const { name, origin = {} } = distribution
  if (isProject(distribution, dir)) return itself(name)
  if (origin.path !== undefined) return { ...local(name, origin.path), origin }
  if (origin.git !== undefined) return { name, line: '', problem: FROM_GIT, origin }
  if (origin.url !== undefined) return { name, line: '', problem: FROM_URL, origin }
  return { name, line: '', problem: 'it comes from a repository that is not git' }
}

function namesOf(packages: ReadonlyArray<{ name: string }>): string[] {
  return packages.map(({ name }) => name).sort()
}

/** Distributions together with the indexes that have them. */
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
  static async of(some: readonly Distribution[], request: LocalRequest): Promise<IndexedPackages> {
    const { dir, environment, env } = request
    try {
      const indexes = await userIndexes(dir, environment.prefix, env)
      const asked = some.filter((each) => each.origin === undefined && !isProvidersBuild(each))
      return new IndexedPackages(request, indexes, await findReleases(asked, indexes, environment.prefix, env))
    } catch (error) {
      throw refusal(String((error as Error).message.split('\n')[0]))
    }
  }

  whyNoWheel(distribution: Distribution): string | undefined {
    if (isProvidersBuild(distribution)) return undefined
    const release = this.releases.get(distribution.name) ?? 'it was not installed from a package index'
    if (typeof release === 'string') return release
    const { url = '', role } = this.#indexes[release.index] ?? {}
    if (role === 'links' && !/^https?:/.test(url)) return 'it comes from a directory of this machine'
    return release.wheels.length > 0 ? undefined : `its version ${distribution.version} has no wheel for providers`
  }

  file(taken: readonly Distribution[]): ProjectFile {
    const { all, needs } = this.#request
    // Ray yields to `--ray`, and to the provider's if no cluster can run on it.
    const used = providing(all, [...needs.firmImports, ...needs.commands]).filter(({ name }) => name !== 'ray')
    const packages = taken.map(
      (each): Declared => ({
        ...this.#declared(each),
        needs: dependenciesOnLinux(each).map(({ name }) => name),
        ...(used.includes(each) && { isRequested: true })
      })
    )
    const overrides = overridesFor(all, taken)
    return { packages, options: [], overrides, indexUses: this.#indexes, isLocked: true, isComplete: true }
  }

  /** As in a lock, hashes keep other packages of the same name out. */
  #declared(distribution: Distribution): Declared {
    const { name } = distribution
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
    const isProved = kind === 'mirror' && hashes.length > 0
    return { name, line, indexes: isProved ? {} : { pinned: this.#indexes[release.index]?.url ?? '' } }
  }
}

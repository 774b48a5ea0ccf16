/** Walks the dependency graph of a local environment's distributions, evaluating markers for providers' platforms. */
import { satisfies } from '../../packages/version-ranges.ts'
import { exclusionOverride } from '../../packages/optional-requirements.ts'
import { TORCH } from '../declared.ts'
import { evaluateMarker, PLATFORMS } from '../platforms.ts'
import type { Dependency, Distribution, Distributions } from './distributions.ts'
import { isPypiBuild } from '../../packages/cuda.ts'

/** The distributions that provide one of these modules or commands. Several can share a namespace such as `google`. */
export function distributionsProviding(all: Distributions, uses: Iterable<string>): Distribution[] {
  const wanted = [...uses]
  return [...all.values()].filter(({ provides }) => wanted.some((use) => provides.has(use)))
}

export function dependenciesOnLinux({ dependencies }: Distribution, extras: readonly string[] = []): Dependency[] {
  return dependencies.filter(
    ({ marker }) => marker === undefined || PLATFORMS.some((platform) => evaluateMarker(marker, platform, extras))
  )
}

/** The given distributions, and their installed transitive dependencies. */
export function withDependencies(
  all: Distributions,
  roots: ReadonlyArray<{ name: string; extras?: readonly string[] }>
): Distribution[] {
  const found = new Set<Distribution>()
  const followed = new Set<string>()
  const queue = [...roots]
  for (const { name, extras = [] } of queue) {
    const distribution = all.get(name)
    const key = `${name}[${extras.join()}]`
    if (distribution === undefined || followed.has(key)) continue
    followed.add(key)
    found.add(distribution)
    queue.push(...dependenciesOnLinux(distribution, extras))
  }
  return [...found]
}

/**
 * The extras whose packages are all installed. No metadata records which extras were requested, and a program can need
 * one without importing it, as pandas needs PyArrow for Parquet files.
 */
export function installedExtras(all: Distributions, distribution: Distribution): string[] {
  const extraNames = distribution.dependencies.flatMap(
    ({ marker }) => marker?.match(/(?<=\bextra\s*==\s*["'])[^"']+/g) ?? []
  )
  const main = dependenciesOnLinux(distribution)
  return [...new Set(extraNames)].filter((extra) =>
    dependenciesOnLinux(distribution, [extra]).every((each) => main.includes(each) || all.has(each.name))
  )
}

/**
 * The overrides that make a resolver accept the environment as installed. pip can leave conflicts with only a warning,
 * and `--no-deps` omits dependencies.
 * @param included the distributions that the job installs from an index or a source
 */
export function overridesFor(all: Distributions, included: readonly Distribution[]): string[] {
  const lines = included.flatMap((distribution) =>
    dependenciesOnLinux(distribution).flatMap(({ name, range, marker }) => {
      const installed = all.get(name)
      // conda satisfies some dependencies with packages that have no Python metadata.
      if (installed === undefined)
        return marker === undefined && distribution.installer !== 'conda' ? exclusionOverride(name) : []
      if (satisfies(installed.version, range) || !included.includes(installed)) return []
      // For an uploaded package, a version pin would make a provider install the index's package of the same name
      // instead.
      return installed.origin === undefined ? `${name}==${publicVersion(installed)}` : exclusionOverride(name)
    })
  )
  return [...new Set(lines)]
}

/**
 * The version without a build suffix, such as `+cu126` in `2.9.0+cu126`. conda and NVIDIA also label torch builds like
 * `2.5.1.post108` and `2.6.0a0`.
 */
export function publicVersion({ name, version }: Distribution): string {
  return version.replace(TORCH.test(name) ? /\.?[a-z+].*/ : /\+.*/, '')
}

/**
 * The CUDA build of a PyTorch release, such as `cu126`. Undefined if PyPI has the same build of the environment's
 * torch, so that providers without PyTorch's index can take the job.
 */
export function cudaBuild({ name, version }: Distribution, all: Distributions): string | undefined {
  const build = TORCH.test(name) ? /^[\d.]+\+(cu\d{2,3})$/.exec(version)?.[1] : undefined
  const torch = all.get('torch')
  return build !== undefined && torch !== undefined && isPypiBuild(publicVersion(torch), build) ? undefined : build
}

export function isCpuBuild({ name, version }: Distribution): boolean {
  return TORCH.test(name) && /^[\d.]+\+cpu$/.test(version)
}

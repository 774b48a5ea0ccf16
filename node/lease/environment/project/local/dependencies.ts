/** Follows the dependencies between the distributions of a local environment, as they are on providers. */
import { satisfies } from '../../packages/version-ranges.ts'
import { excluding } from '../../packages/optional-requirements.ts'
import { TORCH } from '../declared.ts'
import { holds, PLATFORMS } from '../platforms.ts'
import type { Dependency, Distribution, Distributions } from './distributions.ts'

/** The distributions that have one of these modules or commands. Several can share a namespace such as `google`. */
export function providing(all: Distributions, uses: Iterable<string>): Distribution[] {
  const wanted = [...uses]
  return [...all.values()].filter(({ provides }) => wanted.some((use) => provides.has(use)))
}

export function dependenciesOnLinux({ dependencies }: Distribution, extras: readonly string[] = []): Dependency[] {
  return dependencies.filter(
    ({ marker }) => marker === undefined || PLATFORMS.some((platform) => holds(marker, platform, extras))
  )
}

/** These distributions and the installed ones that they need. */
export function withDependencies(
  all: Distributions,
  roots: ReadonlyArray<{ name: string; extras?: readonly string[] }>
): Distribution[] {
  const found = new Set<Distribution>()
  const followed = new Set<string>()
  const waiting = [...roots]
  for (const { name, extras = [] } of waiting) {
    const distribution = all.get(name)
    const key = `${name}[${extras.join()}]`
    if (distribution === undefined || followed.has(key)) continue
    followed.add(key)
    found.add(distribution)
    waiting.push(...dependenciesOnLinux(distribution, extras))
  }
  return [...found]
}

/**
 * The extras of which all packages are installed. No metadata records which were asked for, and a program needs them
 * without importing them, as pandas needs PyArrow for Parquet files.
 */
export function installedExtras(all: Distributions, distribution: Distribution): string[] {
  const named = distribution.dependencies.flatMap(
    ({ marker }) => marker?.match(/(?<=\bextra\s*==\s*["'])[^"']+/g) ?? []
  )
  const main = dependenciesOnLinux(distribution)
  return [...new Set(named)].filter((extra) =>
    dependenciesOnLinux(distribution, [extra]).every((each) => main.includes(each) || all.has(each.name))
  )
}

/**
 * The overrides with which a resolver accepts the environment as it is. pip leaves conflicts behind with only a warning,
 * and `--no-deps` leaves dependencies out.
 * @param taken those that the job installs from an index or a source
 */
export function overridesFor(all: Distributions, taken: readonly Distribution[]): string[] {
  const lines = taken.flatMap((distribution) =>
    dependenciesOnLinux(distribution).flatMap(({ name, range, marker }) => {
      const installed = all.get(name)
      // conda meets some dependencies with packages that have no Python metadata.
      if (installed === undefined)
        return marker === undefined && distribution.installer !== 'conda' ? excluding(name) : []
      if (satisfies(installed.version, range) || !taken.includes(installed)) return []
      // With a version, a provider would take the index's namesake instead of a package that is sent.
      return installed.origin === undefined ? `${name}==${publicVersion(installed)}` : excluding(name)
    })
  )
  return [...new Set(lines)]
}

/** Without the build, as in `2.9.0+cu126`. conda and NVIDIA also call builds of torch `2.5.1.post108` and `2.6.0a0`. */
export function publicVersion({ name, version }: Distribution): string {
  return version.replace(TORCH.test(name) ? /\.?[a-z+].*/ : /\+.*/, '')
}

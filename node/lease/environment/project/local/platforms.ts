/** Finds the packages in a macOS or Windows environment that are not needed on Linux. */
import { dependenciesOnLinux, withDependencies } from './dependencies.ts'
import type { Distribution, Distributions } from './distributions.ts'
import type { Releases } from './releases.ts'

/** The wheel tags of a system, and the markers that select it. */
const SYSTEMS = [
  { tag: /-macosx/, marker: /==\s*["']darwin/i },
  { tag: /-win(32|_)/, marker: /==\s*["'](win32|windows|nt)["']/i }
]

export function otherPlatformOnly(all: Distributions, releases: Releases): Set<Distribution> {
  const installed = [...all.values()]
  const system = SYSTEMS.find(({ tag }) => installed.some(({ tags }) => tags.some((each) => tag.test(each))))
  if (system === undefined) return new Set()
  const neededOnLinux = new Set(installed.flatMap((each) => dependenciesOnLinux(each)).map(({ name }) => name))
  const systemDependencies = installed
    .flatMap(({ dependencies }) => dependencies)
    .filter(({ marker = '' }) => system.marker.test(marker) && !/\bextra\b/.test(marker))
  const transitiveSystemDependencies = withDependencies(all, systemDependencies)
  const isPlatformSpecific = (each: Distribution): boolean => {
    if (systemDependencies.some(({ name }) => name === each.name) && !neededOnLinux.has(each.name)) return true
    const release = releases.get(each.name)
    if (typeof release !== 'object' || !release.lacksLinuxWheels) return false
    // Many packages publish wheels only for systems without a compiler, and are built from source on Linux.
    return release.sdist === undefined || transitiveSystemDependencies.includes(each)
  }
  const found = new Set(installed.filter(isPlatformSpecific))
  // Also add the pure Python packages that depend on these. Their metadata is the same on every system. Additions are
  // visited too.
  for (const { name } of found)
    for (const each of installed)
      if (each.tags.some((tag) => tag.endsWith('-any')) && dependenciesOnLinux(each).some((need) => need.name === name))
        found.add(each)
  return found
}

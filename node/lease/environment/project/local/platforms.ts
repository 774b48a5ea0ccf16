/** Finds the packages of a Mac's or Windows machine's environment that Linux has no use for. */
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
  const onLinux = new Set(installed.flatMap((each) => dependenciesOnLinux(each)).map(({ name }) => name))
  const forSystem = installed
    .flatMap(({ dependencies }) => dependencies)
    .filter(({ marker = '' }) => system.marker.test(marker) && !/\bextra\b/.test(marker))
  const reachedForSystem = withDependencies(all, forSystem)
  const isOther = (each: Distribution): boolean => {
    if (forSystem.some(({ name }) => name === each.name) && !onLinux.has(each.name)) return true
    const release = releases.get(each.name)
    if (typeof release !== 'object' || !release.lacksLinuxWheels) return false
    // Many packages have wheels only for systems without a compiler, and Linux builds their source.
    return release.sdist === undefined || reachedForSystem.includes(each)
  }
  const found = new Set(installed.filter(isOther))
  // The set grows by the pure Python packages that wrap these. Their metadata holds on every system.
  for (const { name } of found)
    for (const each of installed)
      if (each.tags.some((tag) => tag.endsWith('-any')) && dependenciesOnLinux(each).some((need) => need.name === name))
        found.add(each)
  return found
}

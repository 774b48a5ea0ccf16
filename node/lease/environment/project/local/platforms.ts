/** Finds the packages of a Mac's or Windows machine's environment that Linux has no use for. */
import { dependenciesOnLinux } from './dependencies.ts'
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
  const forSystem = new Set(
    installed.flatMap(({ dependencies }) =>
      dependencies.flatMap(({ name, marker = '' }) =>
        system.marker.test(marker) && !/\bextra\b/.test(marker) ? name : []
      )
    )
  )
  const found = new Set(
    installed.filter(({ name, tags }) => {
      const release = releases.get(name)
      const hasNoBuild =
        typeof release === 'object' && release.isOtherPlatform && tags.some((tag) => system.tag.test(tag))
      return hasNoBuild || (forSystem.has(name) && !onLinux.has(name))
    })
  )
  // The set grows by the pure Python packages that wrap these, as pyobjc does. Their metadata holds on every system.
  for (const { name } of found)
    for (const each of installed)
      if (each.tags.some((tag) => tag.endsWith('-any')) && dependenciesOnLinux(each).some((need) => need.name === name))
        found.add(each)
  return found
}

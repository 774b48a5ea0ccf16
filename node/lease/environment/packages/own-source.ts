/** Checks whether this provider has the source that a project specifies for a package, and pins uv to it. */
import { stringify } from 'smol-toml'
import type { Requirement } from './requirements.ts'
import { PUBLIC_INDEX, uvFlags } from './uv.ts'
import { indexId, type Source } from './optional-requirements.ts'

/** The name of the generated project that tells uv each package's index. It appears in uv's errors. */
export const PINNING_PROJECT = 'swarm-sources'

/** A requirement, and the only index that may serve it. */
export interface PinnedRequirement extends Requirement {
  index?: string | undefined
  /** Whether the project specifies a source or a file for it. */
  isBound?: true
  /** Does not require the package. If something else does, this version is tried first. */
  isPreference?: true
  /** Also overrides what other packages require of this one. */
  isOverride?: true
}

/**
 * Looks up a project's package source on this provider. Returns undefined if the provider lacks it. `index` is set if
 * the package must be pinned to one of several indexes.
 */
export type FindSource = (source: Source) => { index?: string } | undefined

/**
 * @param pip pip's environment variables, including the job's indexes
 * @param mirrors maps each of the job's indexes to the URL that this provider uses for it
 */
export function sourceFinder(
  pip: Readonly<Record<string, string>>,
  mirrors: ReadonlyMap<string, string> = new Map()
): FindSource {
  const listed = (variable: string): string[] => pip[variable]?.split(' ') ?? []
  const hasIndexes = uvFlags(pip) === ''
  const main = hasIndexes ? [pip['PIP_INDEX_URL'] ?? PUBLIC_INDEX] : []
  const indexes = hasIndexes ? [...main, ...listed('PIP_EXTRA_INDEX_URL')] : []
  const allLocations = [...indexes, ...listed('PIP_FIND_LINKS')]
  const mirrored = new Map([...mirrors].map(([requestedUrl, mirrorUrl]) => [indexId(requestedUrl), indexId(mirrorUrl)]))
  const findById = (urls: readonly string[], id: string): string | undefined =>
    urls.find((url) => indexId(url) === (mirrored.get(id) ?? id))
  return ({ pinned, main: mainIds = [], extra = [] }) => {
    if (pinned === undefined) {
      const hasAll = mainIds.every((id) => findById(main, id)) && extra.every((id) => findById(allLocations, id))
      return hasAll && mainIds.length + extra.length > 0 ? {} : undefined
    }
    const index = findById(indexes, pinned)
    if (index === undefined) return undefined
    return allLocations.length > 1 ? { index } : {}
  }
}

/** pip's environment variables, without the indexes that the job added only for pinned packages. */
export function withoutExplicit(
  pip: Readonly<Record<string, string>>,
  explicit: readonly string[] = [],
  mirrors: ReadonlyMap<string, string> = new Map()
): Record<string, string> {
  const { PIP_EXTRA_INDEX_URL: listed, ...rest } = pip
  const explicitUrls = [...mirrors].flatMap(([requestedUrl, mirrorUrl]) =>
    explicit.includes(indexId(requestedUrl)) ? mirrorUrl : []
  )
  const others = listed?.split(' ').filter((url) => !explicitUrls.includes(url)) ?? []
  return others.length === 0 ? rest : { ...rest, PIP_EXTRA_INDEX_URL: others.join(' ') }
}

/** A `pyproject.toml` that pins packages to their indexes, which a requirements file cannot do. Undefined if none is pinned. */
export function pinningProject(requirements: readonly PinnedRequirement[]): string | undefined {
  const pinned = requirements.filter(({ index }) => index !== undefined)
  if (pinned.length === 0) return undefined
  const urls = [...new Set(pinned.map(({ index }) => index))]
  const sourceOf = ({ index, text }: PinnedRequirement): object => {
    const marker = text.split(';')[1]?.trim()
    return { index: `index-${urls.indexOf(index)}`, ...(marker === undefined ? {} : { marker }) }
  }
  const sources = [...Map.groupBy(pinned, ({ name }) => name)].map(([name, lines]) => {
    const hasSingleIndex = new Set(lines.map(({ index }) => index)).size === 1
    return [name, hasSingleIndex ? { index: `index-${urls.indexOf(lines[0]?.index)}` } : lines.map(sourceOf)]
  })
  const index = urls.map((url, at) => ({ name: `index-${at}`, url, explicit: true }))
  return stringify({
    project: { name: PINNING_PROJECT, version: '0', dependencies: pinned.map(({ text }) => text) },
    tool: { uv: { sources: Object.fromEntries(sources), index } }
  })
}

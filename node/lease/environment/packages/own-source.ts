/** Whether this provider has the source that a project names for a package, and how uv is held to it. */
import { stringify } from 'smol-toml'
import type { Requirement } from './requirements.ts'
import { PUBLIC_INDEX, uvFlags } from './uv.ts'
import { indexId, type Source } from './optional-requirements.ts'

/** The project through which uv learns the index of a package. Its errors name it. */
export const PINNING_PROJECT = 'swarm-sources'

/** A requirement, and the only index that may serve it. */
export interface PinnedRequirement extends Requirement {
  index?: string | undefined
  /** Whether the project names a source or a file for it. */
  isBound?: true
  /** It asks for nothing. If its package is needed, its version is tried first. */
  isPreference?: true
  /** It also replaces what other packages ask of this one. */
  isOverride?: true
}

/** Undefined if the provider lacks the source. `index` is set if the package has to be pinned to one of several. */
export type FindSource = (source: Source) => { index?: string } | undefined

/**
 * @param pip pip's variables, with the indexes that the job chooses
 * @param mirrors the addresses that this provider uses for those indexes
 */
export function sourceFinder(
  pip: Readonly<Record<string, string>>,
  mirrors: ReadonlyMap<string, string> = new Map()
): FindSource {
  const listed = (variable: string): string[] => pip[variable]?.split(' ') ?? []
  const hasIndexes = uvFlags(pip) === ''
  const main = hasIndexes ? [pip['PIP_INDEX_URL'] ?? PUBLIC_INDEX] : []
  const indexes = hasIndexes ? [...main, ...listed('PIP_EXTRA_INDEX_URL')] : []
  const all = [...indexes, ...listed('PIP_FIND_LINKS')]
  const mirrored = new Map([...mirrors].map(([asked, used]) => [indexId(asked), indexId(used)]))
  const among = (urls: readonly string[], id: string): string | undefined =>
    urls.find((url) => indexId(url) === (mirrored.get(id) ?? id))
  return ({ pinned, main: first = [], extra = [] }) => {
    if (pinned === undefined) {
      const has = first.every((id) => among(main, id)) && extra.every((id) => among(all, id))
      return has && first.length + extra.length > 0 ? {} : undefined
    }
    const index = among(indexes, pinned)
    if (index === undefined) return undefined
    return all.length > 1 ? { index } : {}
  }
}

/** pip's variables without the indexes that the job has added for pinned packages alone. */
export function withoutExplicit(
  pip: Readonly<Record<string, string>>,
  explicit: readonly string[] = [],
  mirrors: ReadonlyMap<string, string> = new Map()
): Record<string, string> {
  const { PIP_EXTRA_INDEX_URL: listed, ...rest } = pip
  const added = [...mirrors].flatMap(([asked, used]) => (explicit.includes(indexId(asked)) ? used : []))
  const others = listed?.split(' ').filter((url) => !added.includes(url)) ?? []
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
    const isOne = new Set(lines.map(({ index }) => index)).size === 1
    return [name, isOne ? { index: `index-${urls.indexOf(lines[0]?.index)}` } : lines.map(sourceOf)]
  })
  const index = urls.map((url, at) => ({ name: `index-${at}`, url, explicit: true }))
  return stringify({
    project: { name: PINNING_PROJECT, version: '0', dependencies: pinned.map(({ text }) => text) },
    tool: { uv: { sources: Object.fromEntries(sources), index } }
  })
}

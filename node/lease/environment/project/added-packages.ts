/** Adds the packages of `--with` and of a script's inline metadata to those of a project. */
import { LayerError, LayerErrorCode } from '../errors.ts'
import { rangeIn } from '../packages/version-ranges.ts'
import {
  CUDA_LIBRARY,
  type DeclaredPackage,
  extrasAndMarker,
  requirementName,
  MAIN_DEPENDENCIES_ONLY,
  type Origin,
  type ProjectFile
} from './declared.ts'
import { evaluateMarker, PLATFORMS } from './platforms.ts'
import { readPipLines } from './pip-lines.ts'
import type { ScriptMetadata } from './program/script-metadata.ts'
import type { PipLineOptions } from './requirement.ts'
import { hasSources, Sources } from './sources.ts'

export interface Additions {
  /** Requirement lines. One with a version or a source replaces the project's line. */
  added?: readonly string[] | undefined
  /**
   * The script's inline metadata. Its packages are added unless the project already has them, in which case only its
   * extras are added.
   */
  script?: ScriptMetadata | undefined
}

/** @throws LayerError requirements */
export async function withAdditions(
  project: ProjectFile,
  dir: string,
  { added = [], script, isForPip }: Additions & PipLineOptions
): Promise<ProjectFile> {
  const inline = await parseAddedLines(script?.dependencies ?? [], dir)
  const userAdded = await parseAddedLines(added, dir, { isForPip })
  const requested = [...inline.packages, ...userAdded.packages]
  // Drop the marker of a requested package's only source. Otherwise the provider's index would supply the package
  // wherever the marker is false.
  const projectPackages = project.packages
    .map((each) =>
      listsPackage(requested, each) && hasSource(each) && linesFor(project.packages, each).length === 1
        ? withoutMarker(each)
        : each
    )
    .map((each) => withExtrasOf(linesFor(inline.packages, each), each))
  const scriptOnlyPackages = inline.packages.filter((each) => !hasEverywhere(projectPackages, each))
  if (scriptOnlyPackages.length > 0 && script?.problem !== undefined)
    throw new LayerError(LayerErrorCode.requirements, script.problem)
  const replacing = userAdded.packages.filter(isReplacing)
  const replaced = replacedBy(userAdded.packages, [...projectPackages, ...scriptOnlyPackages])
  const retainedPackages = [...projectPackages, ...scriptOnlyPackages].filter(({ name }) => !replaced.includes(name))
  const newPackages = userAdded.packages
    .filter((each) => !hasEverywhere(retainedPackages, each) || each.line.includes('['))
    .map((each) =>
      listsPackage(replacing, each)
        ? asReplacement(linesFor([...projectPackages, ...scriptOnlyPackages], each), each)
        : each
    )
  return {
    ...project,
    isExact: false,
    packages: [...retainedPackages, ...newPackages].map((each) =>
      listsPackage(requested, each) ? { ...each, isRequested: true } : each
    ),
    options: [...project.options, ...(scriptOnlyPackages.length > 0 ? inline.options : []), ...userAdded.options],
    overrides: (project.overrides ?? []).filter((line) => !replacing.some(({ name }) => name === requirementName(line)))
  }
}

/** The names of the packages that `--with` replaces or makes unnecessary. */
export function replacedBy(added: readonly DeclaredPackage[], project: readonly DeclaredPackage[]): string[] {
  const replacing = added.filter((each) => isReplacing(each) && each.isMention !== true)
  // Locks list the libraries of torch's CUDA build, which a CPU build does not need. A package that still needs one
  // pulls it in again.
  const isCpuBuild = replacing.some(({ line }) => /^torch\s*==\S+\+cpu\b/.test(line))
  return [...replacing, ...project.filter(({ name }) => isCpuBuild && CUDA_LIBRARY.test(name))].map(({ name }) => name)
}

/**
 * A line with a version or a source replaces the project's. `line` is empty for a package from git, a URL or a path.
 */
function isReplacing({ line }: DeclaredPackage): boolean {
  return line === '' || rangeIn(line) !== ''
}

/**
 * Parses added lines. The packages keep the sources that the project configures for them, and are installed as written.
 */
async function parseAddedLines(lines: readonly string[], dir: string, options?: PipLineOptions): Promise<ProjectFile> {
  const file = await readPipLines(lines.join('\n'), dir, MAIN_DEPENDENCIES_ONLY, options)
  const sources = lines.length > 0 && hasSources(dir) ? new Sources(dir) : undefined
  const withSources = file.packages.flatMap((each) => (each.indexes === undefined && sources?.place(each, [])) || each)
  return {
    packages: withSources.map((each) => ({ ...each, indexes: each.indexes ?? {} })),
    options: [...file.options, ...(sources?.options ?? [])]
  }
}

/** Builds the line that replaces a package's version. It keeps the extras and the indexes of the replaced lines. */
function asReplacement(replaced: readonly DeclaredPackage[], added: DeclaredPackage): DeclaredPackage {
  const hasOwnSource = hasSource(added) || added.origin !== undefined || added.line.includes('+')
  const withMainIndex = hasOwnSource ? undefined : replaced.find(({ indexes }) => indexes?.main)
  return { ...withExtrasOf(replaced, added), indexes: (withMainIndex ?? added).indexes }
}

function withExtrasOf(others: readonly DeclaredPackage[], declared: DeclaredPackage): DeclaredPackage {
  const otherExtras = others.flatMap((each) => extrasAndMarkerOf(each).extras ?? [])
  if (otherExtras.length === 0) return declared
  const extras = [...new Set([...(extrasAndMarkerOf(declared).extras ?? []), ...otherExtras])]
  const { origin, line } = declared
  if (origin !== undefined) return { ...declared, origin: { ...origin, extras } }
  return { ...declared, line: line.replace(/^([\w.-]+)\s*(\[.*?\])?/, `$1[${extras.join()}]`) }
}

function extrasAndMarkerOf({ origin, line }: DeclaredPackage): Pick<Origin, 'extras' | 'marker'> {
  return origin ?? extrasAndMarker(line)
}

function withoutMarker(declared: DeclaredPackage): DeclaredPackage {
  const { line, origin } = declared
  return {
    ...declared,
    line: line.replace(/\s*;.*?(?=\s+--hash|$)/, ''),
    origin: origin && { ...origin, marker: undefined }
  }
}

function hasSource({ problem, indexes = {} }: DeclaredPackage): boolean {
  return problem !== undefined || Object.keys(indexes).length > 0
}

function linesFor(packages: readonly DeclaredPackage[], { name }: DeclaredPackage): DeclaredPackage[] {
  return packages.filter((each) => each.name === name && each.isMention !== true)
}

function listsPackage(packages: readonly DeclaredPackage[], wanted: DeclaredPackage): boolean {
  return linesFor(packages, wanted).length > 0
}

/**
 * Whether a package is listed for all platforms. False if its markers exclude some providers, where the index could
 * supply it instead.
 */
function hasEverywhere(packages: readonly DeclaredPackage[], wanted: DeclaredPackage): boolean {
  const lines = linesFor(packages, wanted)
  const markers = lines.map((each) => extrasAndMarkerOf(each).marker)
  return (
    lines.some(hasSource) ||
    PLATFORMS.every((platform) => markers.some((each) => !each || evaluateMarker(each, platform)))
  )
}

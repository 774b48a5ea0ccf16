/** Adds the packages of `--with` and of a script's inline metadata to those of a project. */
import { LayerError, LayerErrorCode } from '../errors.ts'
import { normalName } from '../packages/requirements.ts'
import { rangeIn } from '../packages/version-ranges.ts'
import type { Declared, ProjectFile } from './declared.ts'
import { CUDA_LIBRARY } from './download-size.ts'
import { readPipLines } from './pip-lines.ts'
import type { ScriptMetadata } from './script-metadata.ts'
import { hasSources, Sources } from './sources.ts'

export interface Additions {
  /** Requirement lines. One with a version or a source replaces the project's line. */
  added?: readonly string[] | undefined
  /** Its packages are added unless the project has them. */
  script?: ScriptMetadata | undefined
}

/** @throws LayerError requirements */
export async function withAdditions(
  project: ProjectFile,
  dir: string,
  { added = [], script }: Additions
): Promise<ProjectFile> {
  const inline = await read(script?.dependencies ?? [], dir)
  const missing = inline.packages.filter((each) => !has(project.packages, each))
  if (missing.length > 0 && script?.problem !== undefined)
    throw new LayerError(LayerErrorCode.requirements, script.problem)
  const own = await read(added, dir)
  const replacing = own.packages.filter(({ line }) => line === '' || rangeIn(line) !== '')
  // Locks list the libraries of the CUDA build. A package that still needs one brings it back.
  const isCpuBuild = replacing.some(({ line }) => /^torch\s*==\S+\+cpu\b/.test(line))
  const kept = [...project.packages, ...missing].filter(
    (each) => !has(replacing, each) && !(isCpuBuild && CUDA_LIBRARY.test(each.name))
  )
  // A line with a marker may not apply on providers.
  const certain = kept.filter(({ line, indexes = {} }) => !line.includes(';') || Object.keys(indexes).length > 0)
  const further = own.packages.filter((each) => !has(certain, each) || each.line.includes('['))
  const asked = [...inline.packages, ...own.packages]
  return {
    ...project,
    packages: [...kept, ...further].map((each) => (has(asked, each) ? { ...each, isRequested: true } : each)),
    options: [...project.options, ...(missing.length > 0 ? inline.options : []), ...own.options],
    overrides: (project.overrides ?? []).filter((line) => !replacing.some(({ name }) => name === nameIn(line)))
  }
}

/** The packages keep the sources that the project gives them, and are installed as written. */
async function read(lines: readonly string[], dir: string): Promise<ProjectFile> {
  const file = await readPipLines(lines.join('\n'), dir, { extras: [], groups: [], uses: [] })
  const sources = lines.length > 0 && hasSources(dir) ? new Sources(dir) : undefined
  const placed = file.packages.flatMap((each) => (each.indexes === undefined && sources?.place(each, [])) || each)
  return {
    packages: placed.map((each) => ({ ...each, indexes: each.indexes ?? {} })),
    options: [...file.options, ...(sources?.options ?? [])]
  }
}

function has(packages: readonly Declared[], { name }: Declared): boolean {
  return packages.some((each) => each.name === name && each.isMention !== true)
}

function nameIn(line: string): string {
  return normalName(/^[\w.-]*/.exec(line)?.[0] ?? '')
}

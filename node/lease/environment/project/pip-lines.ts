/** Parses a project's requirements file, and determines the source of each package. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { logicalLines } from '../packages/requirements.ts'
import {
  withExtrasAndMarkerOf,
  type DeclaredPackage,
  type IndexUse,
  indexesFor,
  isPypi,
  localPackage,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import type { DependencySelection } from './extras.ts'
import {
  ARCHIVE,
  parseDependencyLine,
  dynamicProject,
  hasSetupDependencies,
  packageNameFromPath,
  type PipLineOptions,
  requirementOf
} from './requirement.ts'
import { hasSources, Sources } from './sources.ts'

/** Matches a line of options. Lines from a constraints file have the prefix `-c`. */
const OPTION_LINE = /^-c -|^-(?!c )/
/** An option that says where packages come from. A line can have several, as in `--no-index --find-links wheels`. */
const SOURCE_OPTION = /(?<!\S)(--index-url|--pypi-url|--extra-index-url|--find-links|-i|-f)[\s=]*["']?([^\s"']+)/g
const PRERELEASES = /^(-.*\s)?--pre(\s|$)/
const EDITABLE = /^(-e\s*|--editable[\s=]+)/
const TORCH_BUILD = /^torch(?:vision|audio)?\s*==\s*[\d.]+\+(\w+)/
/** `.` or `.[plots]` */
const PROJECT_DIR_LINE = /^(?:file:)?\.\/?(?:\[(.*)\])?$/
/** `pip freeze` writes the name of an editable package in a comment above its path. */
const FROZEN_EDITABLE = /^# Editable .*\(([\w.-]+)==.*\)\r?\n(?:#.*\n)*-e +/gm
/** For a conda package, `pip freeze` writes the directory in which conda-forge or Anaconda built it. */
const CONDA_BUILD =
  /^([\w.-]+) @ file:\/\/\S*\/(?:feedstock_root|croot|80754af9|ci_py\d+\w*|runner\/\w+\/conda-bld|[A-Z]:\/(?:bld|ci\w*|b\/abs_\w+))\/\S*$/

export async function readRequirementsTxt(path: string, wanted: DependencySelection): Promise<ProjectFile> {
  const dir = dirname(path)
  const file = await readPipLines(await readRequirementsFile(path), dir, wanted)
  if (!hasSources(dir)) return file
  // `uv export` and `uv pip compile` omit the indexes, so take them from the project's settings.
  const sources = new Sources(dir)
  const packages = file.packages.flatMap((each) => {
    const withIndexes = sources.place(each, []).map((found) => ({ ...each, ...found }))
    const isPinned =
      each.indexes?.main === undefined && withIndexes.every(({ indexes }) => indexes?.pinned !== undefined)
    return each.indexes === undefined || isPinned ? withIndexes : each
  })
  const indexUses = [...(file.indexUses ?? []), ...sources.indexUses]
  return { ...file, packages, options: [...file.options, ...sources.options], searched: sources.searched, indexUses }
}

export async function readSetupPy(path: string, { extras, groups }: DependencySelection): Promise<ProjectFile> {
  if (groups.length > 0) throw new Error('groups need a pyproject.toml')
  const dir = dirname(path)
  if (existsSync(join(dir, 'pyproject.toml')) || (extras.length === 0 && !hasSetupDependencies(dir)))
    return { packages: [], options: [] }
  const { indexUses } = new Sources(dir)
  return {
    packages: [dynamicProject(dir, extras)],
    options: [],
    indexUses,
    chosen: extras.map((name) => `extra ${name}`)
  }
}

/** @param dir the base directory for relative paths */
export async function readPipLines(
  text: string,
  dir: string,
  wanted: DependencySelection,
  { isForPip }: PipLineOptions = {}
): Promise<ProjectFile> {
  const lines = logicalLines(text.replaceAll(FROZEN_EDITABLE, '$1 @ ')).map((each) =>
    each.text.replace(EDITABLE, '').replace(CONDA_BUILD, '$1')
  )
  const { options, linked, indexUses, ...indexes } = parseSourceOptions(lines, dir)
  const file: ProjectFile = { packages: [], options, indexUses }
  // pip ignores uv and Poetry source settings, and would install unrelated packages of the same name from the index.
  const leavesProjectToPip = isForPip === true && !hasSources(dir)
  for (const line of lines) {
    const isConstraint = line.startsWith('-c ')
    if (OPTION_LINE.test(line)) continue
    const match = leavesProjectToPip ? null : PROJECT_DIR_LINE.exec(line)
    if (match !== null && existsSync(join(dir, 'pyproject.toml'))) {
      const { readPyproject } = await import('./pyproject.ts')
      const extras = match[1]?.split(',').map((name) => name.trim()) ?? []
      const project = await readPyproject(join(dir, 'pyproject.toml'), { ...wanted, extras, uses: [] })
      file.packages.push(...project.packages)
      file.options.push(...project.options)
      file.changes = project.changes ?? []
      indexUses.push(...(project.indexUses ?? []))
    } else if (match !== null && hasSetupDependencies(dir))
      file.packages.push(withExtrasAndMarkerOf(dynamicProject(dir, []), line))
    else if (match !== null) file.packages.push({ ...dynamicProject(dir, []), origin: undefined })
    else if (isConstraint && requirementOf(line) !== undefined) file.options.push(line)
    else if (isConstraint)
      file.packages.push(
        ...parseDependencyLine(line.slice(3), dir, { isForPip }).map((each) => ({ ...each, isMention: true as const }))
      )
    else file.packages.push(...parseDependencyLine(line, dir, { isForPip }))
  }
  if (lines.some((line) => PRERELEASES.test(line)) && file.packages.some(({ line }) => /^[^=]+$|[<>~!]=/.test(line)))
    throw new Error('providers do not accept --pre; pin the versions you want, like torch==2.14.0rc1')
  const withIndexes = file.packages.map((each) => ({
    ...each,
    indexes: indexesFor(each.name, indexes) ?? each.indexes
  }))
  // `isMention` marks a package that has a known source, but is not itself a dependency.
  const findLinksPackages = linked.map((each) => ({ ...each, isMention: true as const }))
  // `pip freeze` names PyTorch's builds, but not the index that has them.
  const builds = withIndexes.flatMap(
    ({ line, indexes: match }) => (match?.main === undefined && TORCH_BUILD.exec(line)?.[1]) || []
  )
  if (options.length === 0)
    options.push(...builds.flatMap((build) => pytorchOptions(`https://download.pytorch.org/whl/${build}`)))
  return { ...file, packages: [...withIndexes, ...findLinksPackages] }
}

/**
 * Parses the options that set package sources for the whole file. `linked` lists the packages in `--find-links`
 * directories.
 */
function parseSourceOptions(
  lines: readonly string[],
  dir: string
): { main: string[]; extra: string[]; options: string[]; linked: DeclaredPackage[]; indexUses: IndexUse[] } {
  const indexUses: IndexUse[] = []
  const sourceOptions = lines
    .flatMap((line) => (OPTION_LINE.test(line) ? [...line.matchAll(SOURCE_OPTION)] : []))
    .map(([, option = '', place = '']) => ({ option, place, isMain: /^(-i|--index-url|--pypi-url)$/.test(option) }))
  // As in pip, the last `--index-url` wins.
  const lastMainIndex = sourceOptions.findLast(({ isMain }) => isMain)
  const main: string[] = []
  const extra: string[] = []
  const options: string[] = []
  const linked: DeclaredPackage[] = []
  for (const each of sourceOptions) {
    const { option, place, isMain } = each
    if ((isMain && each !== lastMainIndex) || isPypi(place)) continue
    const folder = resolve(dir, place.replace(/^file:(\/\/)?/, ''))
    const isLinks = option === '-f' || option === '--find-links'
    if (isLinks && statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true)
      linked.push(...readdirSync(folder).flatMap((file) => (ARCHIVE.test(file) ? linkedFile(file, place) : [])))
    else if (pytorchOptions(place).length > 0) options.push(`--${isMain ? '' : 'extra-'}index-url ${place}`)
    else {
      const list = isMain ? main : extra
      list.push(place)
      indexUses.push({ url: place, role: isMain ? 'default' : isLinks ? 'links' : 'first' })
    }
  }
  return { main, extra, options, linked, indexUses }
}

function linkedFile(file: string, folder: string): DeclaredPackage {
  const path = join(folder.replace(/^file:(\/\/)?/, ''), file)
  return { ...localPackage(packageNameFromPath(file), path), origin: { path, isLink: true } }
}

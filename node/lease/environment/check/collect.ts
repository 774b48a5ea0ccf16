/**
 * Collects the packages that a project declares. Each file is read separately, before requirements are merged or
 * relaxed.
 */
import { existsSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import * as z from 'zod'
import { peekText, readTextFile } from '../../../core/disk/text-file.ts'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { type Additions, replacedBy } from '../project/added-packages.ts'
import {
  type DeclaredPackage,
  requirementName,
  MAIN_DEPENDENCIES_ONLY,
  SWARM_CLIENT_PACKAGE,
  type ProjectFile
} from '../project/declared.ts'
import type { LockDependency } from '../project/lock-graph.ts'
import { readPipLines } from '../project/pip-lines.ts'
import { describeReadError } from '../project/project-files.ts'
import { dependenciesWithSets, projectNeeds } from '../project/pyproject.ts'
import { hasSetupDependencies } from '../project/requirement.ts'
import { workspaceAbove } from '../project/sources.ts'
import { hasAnyKey, tryParseToml, valueAt, parseToml } from '../toml.ts'
import { type Declarations, type DeclaredFile, declaredFile, unchecked } from './declarations.ts'

/** Where the packages of a job come from. */
export interface PackageOrigins extends Additions {
  dir: string
  /** The file that the job's packages were found in. */
  read?: { from: string; file: ProjectFile } | undefined
  /** Whether to include the project's auto-detected files. False if the user has specified other files. */
  isDetected: boolean
  /** Paths of requirements files that are sent to providers unchanged. */
  named: readonly string[]
  /** The local environment, if the packages were taken from it instead of a file. */
  local?: { label: string; python: string } | undefined
}

/** The packages and options that one file declares. */
interface PackageListing extends Pick<ProjectFile, 'packages' | 'options'> {
  from: string
}

const PYPROJECT = 'pyproject.toml'
const REQUIREMENTS = 'requirements.txt'

const Lines = z
  .array(z.unknown())
  .default([])
  .transform((all) => all.filter((each) => typeof each === 'string'))
const UvSettings = z.object({
  'constraint-dependencies': Lines,
  'override-dependencies': Lines,
  'exclude-dependencies': Lines
})
const Pyproject = z.object({ tool: z.object({ uv: UvSettings.prefault({}) }).prefault({}) })

export async function collectPackages(origins: PackageOrigins): Promise<Declarations> {
  const { dir, read, isDetected, named, added = [], script } = origins
  // A file that the job's packages come from has been read already, so one that fails here is not in use.
  const notes: string[] = []
  const listings: PackageListing[] = []
  const addListing = async (from: string, text: () => Promise<string> | string): Promise<void> => {
    try {
      listings.push({ from, ...(await packagesIn(await text(), dir)) })
    } catch (error) {
      notes.push(unchecked(from, describeReadError(error)))
    }
  }
  const hasProjectFile = (name: string): boolean => isDetected && existsSync(join(dir, name))
  const canReuseParsedFile =
    read !== undefined && !(isDetected && /^(requirements\.txt|pyproject\.toml|setup\.\w+)$/.test(read.from))
  if (canReuseParsedFile) listings.push(listingWithoutMerged(read.from, read.file))
  for (const path of [...named, ...(hasProjectFile(REQUIREMENTS) ? [join(dir, REQUIREMENTS)] : [])])
    await addListing(basename(path), async () => await readRequirementsFile(path))
  const allPackages = [...(read?.file.packages ?? []), ...listings.flatMap(({ packages }) => packages)]
  const selfReferences = allPackages.filter((each) => isProject(each, dir))
  const extras = [...new Set(selfReferences.flatMap(({ origin }) => origin?.extras ?? []))]
  const chosen = [...(read?.file.chosen ?? []), ...extras.map((name) => `extra ${name}`)]
  let pyprojectInfo: PyprojectLines | undefined
  if (hasProjectFile(PYPROJECT))
    await addListing(PYPROJECT, () => (pyprojectInfo = pyprojectLines(dir, chosen)).lines.join('\n'))
  // uv and Poetry settings can give a package a source (git, URL or path) that its requirement line does not show.
  if (read !== undefined && !canReuseParsedFile) listings.push(directPackagesIn(read.from, read.file, listings))
  if (script !== undefined) await addListing(script.name, () => script.dependencies.join('\n'))
  const userAdded = await packagesIn(added.join('\n'), dir)
  const uninstalled = allPackages.filter((each) => isProject(each, dir) || (each.folder !== undefined && !each.origin))
  const overridden = new Set([
    SWARM_CLIENT_PACKAGE,
    ...replacedBy(userAdded.packages, allPackages),
    ...uninstalled.map(({ name }) => name)
  ])
  // A requirements.txt beside a lock is usually an older export of it.
  const isAdvisory = (from: string): boolean =>
    from === origins.local?.label || (isDetected && from === REQUIREMENTS && read?.file.isLocked === true)
  const files = [
    ...listings.map((each) => ({
      ...toDeclaredFile(each, ({ name }) => !overridden.has(name)),
      ...(isAdvisory(each.from) && { isAdvisory: true })
    })),
    {
      from: PYPROJECT,
      requirements: [],
      alternatives: pyprojectInfo?.alternatives.filter(([line = '']) => !overridden.has(requirementName(line)))
    },
    toDeclaredFile(
      { from: '--with', ...userAdded },
      (each) => each.name !== SWARM_CLIENT_PACKAGE && !isProject(each, dir)
    )
  ]
  const buildRevealsDependencies =
    [...selfReferences, ...userAdded.packages].some(({ origin }) => origin?.path === '.') && hasDynamicDependencies(dir)
  return {
    files: files.filter((file) => Object.values(file).some((lines) => Array.isArray(lines) && lines.length > 0)),
    computed:
      buildRevealsDependencies || (isDetected && hasDynamicDependencies(dir))
        ? { from: buildFile(dir), extras: extrasIn(chosen) }
        : undefined,
    overridden: [...overridden, ...(pyprojectInfo?.overridden ?? [])],
    notes
  }
}

/** Parses requirements text. Python version markers are kept, and are evaluated in the job. */
async function packagesIn(text: string, dir: string): Promise<ProjectFile> {
  return await readPipLines(text, dir, MAIN_DEPENDENCIES_ONLY, { isForPip: true })
}

/** Returns a file's own packages, without those that were merged into a lock from other files. */
function listingWithoutMerged(
  from: string,
  { packages, options, isComplete, alsoFrom = [] }: ProjectFile
): PackageListing {
  if (isComplete === true && alsoFrom.length > 0 && packages.some(({ needs }) => needs !== undefined))
    return { from, packages: packages.filter(({ needs }) => needs !== undefined), options: [] }
  return { from: [from, ...alsoFrom].join(', '), packages, options }
}

/** Returns the packages of a file that come from git, a URL or a path, unless `listings` already has them as such. */
function directPackagesIn(
  from: string,
  { packages }: ProjectFile,
  listings: readonly PackageListing[]
): PackageListing {
  const isListed = (name: string): boolean =>
    listings.some((file) => file.packages.some((each) => each.name === name && each.line === ''))
  return { from, packages: packages.filter(({ name, line }) => line === '' && !isListed(name)), options: [] }
}

/** Converts a listing for providers. A package with an empty `line` comes from git, a URL or a path. */
function toDeclaredFile(
  { from, packages, options }: PackageListing,
  isKept: (each: Pick<DeclaredPackage, 'name'> & Partial<DeclaredPackage>) => boolean
): DeclaredFile {
  const constraints = options.filter(
    (line) => line.startsWith('-c ') && isKept({ name: requirementName(line.slice(3)) })
  )
  const wanted = packages.filter((each) => each.isMention !== true && isKept(each))
  const directPackages = wanted.filter(({ line }) => line === '')
  const lineOf = ({ name, origin }: DeclaredPackage): string =>
    requirementLine({ name, extras: origin?.extras, marker: origin?.marker })
  return {
    ...declaredFile(from, [...wanted.map(({ line }) => line), ...constraints]),
    direct: directPackages.filter(({ isGuess }) => isGuess !== true).map(lineOf),
    unnamed: directPackages.filter(({ isGuess }) => isGuess === true).map(lineOf)
  }
}

interface PyprojectLines {
  lines: string[]
  alternatives: string[][]
  /** The packages whose requirements uv's settings override or exclude. */
  overridden: string[]
}

function pyprojectLines(dir: string, chosen: readonly string[]): PyprojectLines {
  // In a workspace, uv reads these settings from its root.
  const { uv } = Pyproject.parse(parseToml(readTextFile(join(workspaceAbove(dir)[0] ?? dir, PYPROJECT)))).tool
  const overrides = uv['override-dependencies']
  const overridden = [...overrides, ...uv['exclude-dependencies']].map(requirementName)
  const needs = dependenciesWithSets(projectNeeds(join(dir, PYPROJECT)), chosen)
  const lines = needs.flatMap((need) =>
    overridden.includes(need.name)
      ? overrides.filter((line) => requirementName(line) === need.name)
      : requirementLine(need)
  )
  const constraintLines = [
    ...overrides,
    ...uv['constraint-dependencies'].filter((line) => !overridden.includes(requirementName(line)))
  ]
  const alternatives = needs.flatMap(({ name, marker, alternatives: ranges }) =>
    ranges === undefined ? [] : [ranges.map((accepts) => requirementLine({ name, marker, accepts }))]
  )
  return {
    lines: [...lines, ...constraintLines.flatMap((line) => (/[@[]/.test(line) ? [] : `-c ${line}`))],
    alternatives,
    overridden
  }
}

function requirementLine({
  name,
  extras = [],
  accepts = '',
  marker,
  line = ''
}: LockDependency & { line?: string }): string {
  if (line.includes('@')) return line
  return `${name}${extras.length > 0 ? `[${extras.join()}]` : ''}${accepts.trim()}${marker ? ` ; ${marker}` : ''}`
}

function isProject({ folder }: Partial<DeclaredPackage>, dir: string): boolean {
  return folder !== undefined && resolve(dir, folder) === resolve(dir)
}

/** Whether the project's dependencies are dynamic, so that only building it reveals them. */
function hasDynamicDependencies(dir: string): boolean {
  const pyproject = tryParseToml(peekText(join(dir, PYPROJECT)))
  const dynamic = [valueAt(pyproject, 'project.dynamic')].flat()
  if (dynamic.includes('dependencies') || dynamic.includes('optional-dependencies'))
    return !hasAnyKey(pyproject, ['tool.setuptools.dynamic.dependencies.file', 'tool.poetry.dependencies'])
  return hasSetupDependencies(dir) && !hasAnyKey(pyproject, ['project', 'tool.poetry'])
}

function buildFile(dir: string): string {
  const declares = (name: string): boolean => /\b(install_requires|extras_require)\b/.test(peekText(join(dir, name)))
  return ['setup.cfg', 'setup.py'].find(declares) ?? PYPROJECT
}

function extrasIn(chosen: readonly string[]): string[] {
  return [...new Set(chosen.flatMap((label) => /^extra (.*)/.exec(label)?.[1] ?? []))]
}

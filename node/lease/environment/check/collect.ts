/** Collects the packages that a project declares. Each file is read by itself, before anything is merged or loosened. */
import { existsSync, readFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { type Additions, replacedBy } from '../project/added-packages.ts'
import { type Declared, nameIn, NO_SETS, OWN_PACKAGE, type ProjectFile } from '../project/declared.ts'
import type { Need } from '../project/lock-graph.ts'
import { readPipLines } from '../project/pip-lines.ts'
import { whyUnread } from '../project/project-files.ts'
import { needsWith, projectNeeds } from '../project/pyproject.ts'
import { hasSetupDependencies } from '../project/requirement.ts'
import { workspaceAbove } from '../project/sources.ts'
import { type Declarations, type DeclaredFile, declaredFile, unchecked } from './declarations.ts'

/** Where the packages of a job come from. */
export interface PackageOrigins extends Additions {
  dir: string
  /** The file that the job's packages were found in. */
  read?: { from: string; file: ProjectFile } | undefined
  /** Whether the project's own files count. They do not if the user has named others. */
  isDetected: boolean
  /** Paths of requirements files that providers get as they are. */
  named: readonly string[]
}

interface Listed extends Pick<ProjectFile, 'packages' | 'options'> {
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
  const known: string[] = []
  const listed: Listed[] = []
  const list = async (from: string, text: () => Promise<string> | string): Promise<void> => {
    try {
      listed.push({ from, ...(await packagesIn(await text(), dir)) })
    } catch (error) {
      known.push(unchecked(from, whyUnread(error)))
    }
  }
  const has = (name: string): boolean => isDetected && existsSync(join(dir, name))
  const isWhole =
    read !== undefined && !(isDetected && /^(requirements\.txt|pyproject\.toml|setup\.\w+)$/.test(read.from))
  if (isWhole) listed.push(ownPart(read.from, read.file))
  for (const path of [...named, ...(has(REQUIREMENTS) ? [join(dir, REQUIREMENTS)] : [])])
    await list(basename(path), async () => await readRequirementsFile(path))
  const all = [...(read?.file.packages ?? []), ...listed.flatMap(({ packages }) => packages)]
  const own = all.filter((each) => isProject(each, dir))
  const extras = [...new Set(own.flatMap(({ origin }) => origin?.extras ?? []))]
  const chosen = [...(read?.file.chosen ?? []), ...extras.map((name) => `extra ${name}`)]
  let ofProject: PyprojectLines | undefined
  if (has(PYPROJECT)) await list(PYPROJECT, () => (ofProject = pyprojectLines(dir, chosen)).lines.join('\n'))
  // The settings of uv and Poetry can give a package a source that its line does not name.
  if (read !== undefined && !isWhole) listed.push(sourcedIn(read.from, read.file, listed))
  if (script !== undefined) await list(script.name, () => script.dependencies.join('\n'))
  const ofUser = await packagesIn(added.join('\n'), dir)
  const uninstalled = all.filter((each) => isProject(each, dir) || (each.folder !== undefined && !each.origin))
  const overridden = new Set([OWN_PACKAGE, ...replacedBy(ofUser.packages, all), ...uninstalled.map(({ name }) => name)])
  const files = [
    ...listed.map((each) => fileOf(each, ({ name }) => !overridden.has(name))),
    {
      from: PYPROJECT,
      requirements: [],
      alternatives: ofProject?.alternatives.filter(([line = '']) => !overridden.has(nameIn(line)))
    },
    fileOf({ from: '--with', ...ofUser }, (each) => each.name !== OWN_PACKAGE && !isProject(each, dir))
  ]
  const isBuilt = [...own, ...ofUser.packages].some(({ origin }) => origin?.path === '.') && isComputed(dir)
  return {
    files: files.filter(({ from: _, ...lists }) => Object.values(lists).some((lines) => lines?.length)),
    computed:
      isBuilt || (isDetected && isComputed(dir)) ? { from: buildFile(dir), extras: extrasIn(chosen) } : undefined,
    overridden: [...overridden, ...(ofProject?.overridden ?? [])],
    known
  }
}

/** Markers about the version of Python stay, and are evaluated in the job. */
async function packagesIn(text: string, dir: string): Promise<ProjectFile> {
  return await readPipLines(text, dir, NO_SETS, { isForPip: true })
}

/** Leaves out what was merged into a lock from other files. */
function ownPart(from: string, { packages, options, isComplete, alsoFrom = [] }: ProjectFile): Listed {
  if (isComplete === true && alsoFrom.length > 0 && packages.some(({ needs }) => needs !== undefined))
    return { from, packages: packages.filter(({ needs }) => needs !== undefined), options: [] }
  return { from: [from, ...alsoFrom].join(', '), packages, options }
}

function sourcedIn(from: string, { packages }: ProjectFile, listed: readonly Listed[]): Listed {
  const isListed = (name: string): boolean =>
    listed.some((file) => file.packages.some((each) => each.name === name && each.line === ''))
  return { from, packages: packages.filter(({ name, line }) => line === '' && !isListed(name)), options: [] }
}

function fileOf(
  { from, packages, options }: Listed,
  isKept: (each: Pick<Declared, 'name'> & Partial<Declared>) => boolean
): DeclaredFile {
  const constraints = options.filter((line) => line.startsWith('-c ') && isKept({ name: nameIn(line.slice(3)) }))
  const wanted = packages.filter((each) => each.isMention !== true && isKept(each))
  const sourced = wanted.filter(({ line }) => line === '')
  const lineOf = ({ name, origin }: Declared): string =>
    requirementLine({ name, extras: origin?.extras, marker: origin?.marker })
  return {
    ...declaredFile(from, [...wanted.map(({ line }) => line), ...constraints]),
    direct: sourced.filter(({ isGuess }) => isGuess !== true).map(lineOf),
    unnamed: sourced.filter(({ isGuess }) => isGuess === true).map(lineOf)
  }
}

interface PyprojectLines {
  lines: string[]
  alternatives: string[][]
  /** The names for which uv's settings replace what other packages ask for. */
  overridden: string[]
}

function pyprojectLines(dir: string, chosen: readonly string[]): PyprojectLines {
  // In a workspace, uv reads these settings from its root.
  const { uv } = Pyproject.parse(parseToml(readTextFile(join(workspaceAbove(dir)[0] ?? dir, PYPROJECT)))).tool
  const overrides = uv['override-dependencies']
  const overridden = [...overrides, ...uv['exclude-dependencies']].map(nameIn)
  const needs = needsWith(projectNeeds(join(dir, PYPROJECT)), chosen)
  const lines = needs.flatMap((need) =>
    overridden.includes(need.name) ? overrides.filter((line) => nameIn(line) === need.name) : requirementLine(need)
  )
  const limits = [...overrides, ...uv['constraint-dependencies'].filter((line) => !overridden.includes(nameIn(line)))]
  const alternatives = needs.flatMap(({ name, marker, alternatives: ranges }) =>
    ranges === undefined ? [] : [ranges.map((accepts) => requirementLine({ name, marker, accepts }))]
  )
  return {
    lines: [...lines, ...limits.flatMap((line) => (/[@[]/.test(line) ? [] : `-c ${line}`))],
    alternatives,
    overridden
  }
}

function requirementLine({ name, extras = [], accepts = '', marker, line = '' }: Need & { line?: string }): string {
  if (line.includes('@')) return line
  return `${name}${extras.length > 0 ? `[${extras.join()}]` : ''}${accepts.trim()}${marker ? ` ; ${marker}` : ''}`
}

function isProject({ folder }: Partial<Declared>, dir: string): boolean {
  return folder !== undefined && resolve(dir, folder) === resolve(dir)
}

/** Whether only the project's build can tell its dependencies. */
function isComputed(dir: string): boolean {
  const pyproject = textOf(dir, PYPROJECT)
  const isDynamic = /^dynamic\s*=\s*\[[^\]]*dependencies["']/m.test(pyproject)
  if (isDynamic) return !/^(dependencies\s*=\s*\{\s*file|\[tool\.poetry\.dependencies\])/m.test(pyproject)
  return hasSetupDependencies(dir) && !/^\[(project|tool\.poetry)\]/m.test(pyproject)
}

function buildFile(dir: string): string {
  const declares = (name: string): boolean => /\b(install_requires|extras_require)\b/.test(textOf(dir, name))
  return ['setup.cfg', 'setup.py'].find(declares) ?? PYPROJECT
}

function extrasIn(chosen: readonly string[]): string[] {
  return [...new Set(chosen.flatMap((label) => /^extra (.*)/.exec(label)?.[1] ?? []))]
}

function textOf(dir: string, name: string): string {
  return existsSync(join(dir, name)) ? readFileSync(join(dir, name), 'latin1') : ''
}

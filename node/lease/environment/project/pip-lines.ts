/** Reads the lines of a requirements file that was found in a project, each with its source. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { logicalLines, normalName, parseRequirements, type Requirement } from '../packages/requirements.ts'
import {
  type Declared,
  FROM_GIT,
  FROM_URL,
  indexesFor,
  isPypi,
  local,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import type { Wanted } from './extras.ts'
import { holds, MACHINES } from './machines.ts'
import { hasSources, Sources } from './sources.ts'

/** A line of options. In a constraints file it stands behind `-c`. */
const OPTIONS = /^-c -|^-(?!c )/
/** An option that says where packages come from. A line can have several, as in `--no-index --find-links wheels`. */
const PLACE = /(?<!\S)(--index-url|--pypi-url|--extra-index-url|--find-links|-i|-f)[\s=]*["']?([^\s"']+)/g
const PRERELEASES = /^(-.*\s)?--pre(\s|$)/
const EDITABLE = /^(-e\s*|--editable[\s=]+)/
const ARCHIVE = /\.(whl|zip|tar\.\w+|tgz)$/
/** The file of a release begins with its package's name. The archive of a repository does not. */
const RELEASE = /^(?!.*\/(archive|tarball|zipball)\/).*-\d[^/\\]*\.(whl|zip|tar\.\w+|tgz)$/
const TORCH_BUILD = /^torch(?:vision|audio)?\s*==\s*[\d.]+\+(\w+)/
/** `.` or `.[plots]` */
const OWN_FOLDER = /^(?:file:)?\.\/?(?:\[(.*)\])?$/
/** `pip freeze` writes the name of an editable package in a comment above its path. */
const FROZEN_EDITABLE = /^# Editable .*\(([\w.-]+)==.*\)\r?\n(?:#.*\n)*-e +/gm
/** For a package of conda, it writes the folder in which conda-forge or Anaconda has built it. */
const CONDA_BUILD =
  /^([\w.-]+) @ file:\/\/\S*\/(?:feedstock_root|croot|80754af9|ci_py\d+\w*|runner\/\w+\/conda-bld|[A-Z]:\/(?:bld|ci\w*|b\/abs_\w+))\/\S*$/

export async function readRequirementsTxt(path: string, wanted: Wanted): Promise<ProjectFile> {
  const dir = dirname(path)
  const file = await readPipLines(await readRequirementsFile(path), dir, wanted)
  if (!hasSources(dir)) return file
  // `uv export` and `uv pip compile` write no indexes, which stay in the project's settings.
  const sources = new Sources(dir)
  const packages = file.packages.flatMap((each) =>
    each.indexes === undefined ? sources.place(each, []).map((placed) => ({ ...each, ...placed })) : each
  )
  return { ...file, packages, options: [...file.options, ...sources.options], searched: sources.searched }
}

/** @param dir the folder that paths start from */
export async function readPipLines(text: string, dir: string, wanted: Wanted): Promise<ProjectFile> {
  const lines = logicalLines(text.replaceAll(FROZEN_EDITABLE, '$1 @ ')).map((each) =>
    each.text.replace(EDITABLE, '').replace(CONDA_BUILD, '$1')
  )
  const { options, linked, ...indexes } = placesIn(lines, dir)
  const file: ProjectFile = { packages: [], options }
  for (const line of lines) {
    const isConstraint = line.startsWith('-c ')
    if (OPTIONS.test(line)) continue
    const own = OWN_FOLDER.exec(line)
    if (own !== null && existsSync(join(dir, 'pyproject.toml'))) {
      const { readPyproject } = await import('./pyproject.ts')
      const extras = own[1]?.split(',').map((name) => name.trim()) ?? []
      const project = await readPyproject(join(dir, 'pyproject.toml'), { ...wanted, extras, uses: [] })
      file.packages.push(...project.packages)
      file.options.push(...project.options)
    } else if (isConstraint && requirementOf(line) !== undefined) file.options.push(line)
    else if (isConstraint)
      file.packages.push(...declaredBy(line.slice(3), dir).map((each) => ({ ...each, isMention: true as const })))
    else file.packages.push(...declaredBy(line, dir))
  }
  if (lines.some((line) => PRERELEASES.test(line)) && file.packages.some(({ line }) => /^[^=]+$|[<>~!]=/.test(line)))
    throw new Error('providers do not accept --pre; pin the versions you want, like torch==2.14.0rc1')
  const placed = file.packages.map((each) => ({ ...each, indexes: indexesFor(each.name, indexes) ?? each.indexes }))
  const mentioned = linked.map((each) => ({ ...each, isMention: true as const }))
  // `pip freeze` names PyTorch's builds, but not the index that has them.
  const builds = placed.flatMap(
    ({ line, indexes: own }) => (own?.main === undefined && TORCH_BUILD.exec(line)?.[1]) || []
  )
  if (options.length === 0)
    options.push(...builds.flatMap((build) => pytorchOptions(`https://download.pytorch.org/whl/${build}`)))
  return { ...file, packages: [...placed, ...mentioned] }
}

/** The package of one line. Empty if it is for other systems. */
export function declaredBy(line: string, dir: string): Declared[] {
  const requirement = requirementOf(line)
  const marker = (requirement?.text ?? line).split(requirement === undefined ? /\s;|;\s/ : ';')[1]
  if (marker !== undefined && !MACHINES.some((machine) => holds(marker, machine))) return []
  if (requirement === undefined) return [fromPlace(line, dir)]
  const { name, version, hashes } = requirement
  // PyPI has no builds such as 2.9.0+cu126.
  return [{ name, line, indexes: hashes.length > 0 || version.includes('+') ? {} : undefined }]
}

function requirementOf(line: string): Requirement | undefined {
  try {
    return ARCHIVE.test(line) ? undefined : parseRequirements(line)[0]
  } catch {
    return undefined
  }
}

/** What options say about the sources of all lines. `linked` has the packages in folders of `--find-links`. */
function placesIn(
  lines: readonly string[],
  dir: string
): { main: string[]; extra: string[]; options: string[]; linked: Declared[] } {
  const places = lines
    .flatMap((line) => (OPTIONS.test(line) ? [...line.matchAll(PLACE)] : []))
    .map(([, option = '', place = '']) => ({ option, place, isMain: /^(-i|--index-url|--pypi-url)$/.test(option) }))
  // As for pip, the last one counts.
  const last = places.findLast(({ isMain }) => isMain)
  const [main, extra, options, linked]: [string[], string[], string[], Declared[]] = [[], [], [], []]
  for (const each of places) {
    const { option, place, isMain } = each
    if ((isMain && each !== last) || isPypi(place)) continue
    const folder = resolve(dir, place.replace(/^file:(\/\/)?/, ''))
    const isLinks = option === '-f' || option === '--find-links'
    if (isLinks && statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true)
      linked.push(...readdirSync(folder).flatMap((file) => (ARCHIVE.test(file) ? linkedFile(file, place) : [])))
    else if (pytorchOptions(place).length > 0) options.push(`--${isMain ? '' : 'extra-'}index-url ${place}`)
    else (isMain ? main : extra).push(place)
  }
  return { main, extra, options, linked }
}

function linkedFile(file: string, folder: string): Declared {
  return local(nameOfFile(file), join(folder, file))
}

/** A line with a URL or a path. It can hold a password, so no message repeats a URL. */
function fromPlace(line: string, dir: string): Declared {
  const [, named, rest = line] = /^([\w.-]+)\s*(?:\[[^\]]*\])?\s*@\s*(.*)$/.exec(line) ?? []
  const [address = ''] = rest.split(/\s+;|;\s|\s+--/)
  const path = address.replace(/[?#].*$|\[[^\]]*\]$/, '').replace(/^file:(\/\/)?/, '')
  const given = named ?? /[#&]egg=([\w.-]+)/.exec(address)?.[1]
  const guess = given === undefined && !RELEASE.test(path) ? { isGuess: true as const } : {}
  if (/^[a-z][a-z+]+:\/\/|^git[+@]/i.test(path)) {
    const last = /[#&]subdirectory=([^&]+)/.exec(address)?.[1] ?? path.replace(/(?<=\/\/[^/]*\/.*)@.*$/, '')
    const name = normalName(given ?? nameOfFile(last))
    return { name, line: '', problem: path.startsWith('git') ? FROM_GIT : FROM_URL, ...guess }
  }
  if (named !== undefined || /[/\\]|^\./.test(path) || ARCHIVE.test(path) || existsSync(resolve(dir, path))) {
    const name = given ?? nameInFolder(resolve(dir, path))
    return name === undefined
      ? { ...local(nameOfFile(resolve(dir, path)), path), ...guess }
      : local(normalName(name), path)
  }
  return { name: nameOfFile(/^[\w.-]*/.exec(line)?.[0] ?? ''), line: '', problem: 'providers do not accept its line' }
}

/** `flash-attn` for `…/flash_attn-2.8-cp311-linux_x86_64.whl`, and `tool` for `…/tool.git` or `…/tool/archive/main.zip`. */
function nameOfFile(path: string): string {
  const parts = path.replace(/\/(-\/)?(archive|tarball|zipball)\/.*$/, '').split(/[/\\]/)
  const last = parts.findLast((part) => part !== '') ?? ''
  const name = ARCHIVE.test(last) ? last.replace(ARCHIVE, '').replace(/-v?\d.*$/, '') : last.replace(/\.git$/, '')
  return normalName(name)
}

/** The name that a package's own files give it. */
function nameInFolder(folder: string): string | undefined {
  const patterns = [
    ['pyproject.toml', /^\[(?:project|tool\.poetry)\]\s*$(?:(?!^\[)[^])*?^name\s*=\s*["']([\w.-]+)/m],
    ['setup.cfg', /^name\s*=\s*([\w.-]+)/m],
    ['setup.py', /\bsetup\([^]*?\bname\s*=\s*["']([\w.-]+)/]
  ] as const
  const named = patterns.flatMap(([file, pattern]) =>
    existsSync(join(folder, file)) ? (pattern.exec(readTextFile(join(folder, file)))?.[1] ?? []) : []
  )
  return named[0]
}

/** Parses one requirement into a package from an index, a URL, a repository or a directory. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { unescape as unescapeUrl } from 'node:querystring'
import { peekText } from '../../../core/disk/text-file.ts'
import { normalName, parseRequirements, type Requirement } from '../packages/requirements.ts'
import {
  withExtrasAndMarkerOf,
  type DeclaredPackage,
  FROM_GIT,
  FROM_URL,
  hashesIn,
  projectItself,
  localPackage,
  type Origin
} from './declared.ts'
import { evaluateMarker, PLATFORMS } from './platforms.ts'
import { tryParseToml, valueAt } from '../toml.ts'

export const ARCHIVE = /\.(whl|zip|tar\.\w+|tgz)$/
/**
 * Matches a release file, whose name starts with the package name. Excludes repository archives, whose names do not.
 */
const RELEASE_FILE = /^(?!.*\/(archive|tarball|zipball)\/).*-\d[^/\\]*\.(whl|zip|tar\.\w+|tgz)$/
const SUBDIRECTORY = /[#&]subdirectory=([^&]+)/
const PYTHON_MARKER = /\bpython_(?:full_)?version\b/
/** A project whose dependencies are known only after building it, as with `setup.py`. */
export function dynamicProject(dir: string, extras: readonly string[]): DeclaredPackage {
  const name = nameInFolder(dir)
  const origin = { path: '.', extras: [...extras] }
  return {
    ...projectItself(normalName(name ?? packageNameFromPath(resolve(dir)))),
    origin,
    ...(name === undefined ? { isGuess: true } : {})
  }
}

export function hasSetupDependencies(dir: string): boolean {
  return ['setup.py', 'setup.cfg'].some((name) =>
    /\b(install_requires|extras_require)\b/.test(peekText(join(dir, name)))
  )
}

export interface PipLineOptions {
  /**
   * Set if the lines are passed to pip under an unknown Python version. pip then evaluates Python version markers, and
   * builds `.`.
   */
  isForPip?: boolean | undefined
}

/** Parses one line. Returns an empty list if its marker excludes all provider platforms. */
export function parseDependencyLine(line: string, dir: string, { isForPip }: PipLineOptions = {}): DeclaredPackage[] {
  const requirement = requirementOf(line)
  const marker = (requirement?.text ?? line).split(requirement === undefined ? /\s;|;\s/ : ';')[1]
  const canEvaluateMarker = marker !== undefined && !(isForPip === true && PYTHON_MARKER.test(marker))
  if (canEvaluateMarker && !PLATFORMS.some((platform) => evaluateMarker(marker, platform))) return []
  if (requirement === undefined) return [withExtrasAndMarkerOf(parseUrlOrPath(line, dir), line)]
  const { name, version, hashes } = requirement
  // With hashes or a local version such as 2.9.0+cu126, which PyPI does not have, only that exact file or build will
  // do. An empty `indexes` expresses this.
  return [{ name, line, indexes: hashes.length > 0 || version.includes('+') ? {} : undefined }]
}

export function requirementOf(line: string): Requirement | undefined {
  try {
    return ARCHIVE.test(line) ? undefined : parseRequirements(line)[0]
  } catch {
    return undefined
  }
}

/** Parses a line with a URL or path. URLs can contain passwords, so messages must never include them. */
function parseUrlOrPath(line: string, dir: string): DeclaredPackage {
  const [, nameBeforeUrl, rest = line] = /^([\w.-]+)\s*(?:\[[^\]]*\])?\s*@\s*(.*)$/.exec(line) ?? []
  const [address = ''] = rest.split(/\s+;|;\s|\s+--/)
  const path = address.replace(/[?#].*$|\[[^\]]*\]$/, '').replace(/^file:(\/\/)?/, '')
  const explicitName = nameBeforeUrl ?? /[#&]egg=([\w.-]+)/.exec(address)?.[1]
  const guess = explicitName === undefined && !RELEASE_FILE.test(path) ? { isGuess: true as const } : {}
  if (/^[a-z][a-z+]+:\/\/|^git[+@]/i.test(path)) {
    const last = SUBDIRECTORY.exec(address)?.[1] ?? path.replace(/(?<=\/\/[^/]*\/.*)@.*$/, '')
    const name = normalName(explicitName ?? packageNameFromPath(last))
    return {
      name,
      line: '',
      problem: path.startsWith('git') ? FROM_GIT : FROM_URL,
      origin: remoteOrigin(address, line),
      ...guess
    }
  }
  if (nameBeforeUrl !== undefined || /[/\\]|^\./.test(path) || ARCHIVE.test(path) || existsSync(resolve(dir, path))) {
    const name = explicitName ?? nameInFolder(resolve(dir, path))
    const origin = {
      path: address.startsWith('file:') ? unescapeUrl(path) : path,
      subdirectory: SUBDIRECTORY.exec(address)?.[1],
      hashes: hashesIn(line)
    }
    return {
      ...localPackage(normalName(name ?? packageNameFromPath(resolve(dir, path))), path),
      origin,
      ...(name === undefined ? guess : {})
    }
  }
  return {
    name: packageNameFromPath(/^[\w.-]*/.exec(line)?.[0] ?? ''),
    line: '',
    problem: 'providers do not accept its line'
  }
}

/** Undefined for version control systems other than git. */
function remoteOrigin(address: string, line: string): Origin | undefined {
  const subdirectory = SUBDIRECTORY.exec(address)?.[1]
  const url = address.replace(/#.*$|\[[\w,.-]*\]$/, '')
  if (/^https?:/i.test(url)) return { url, subdirectory, hashes: hashesIn(line) }
  const [, git, ref] = /^(?:git\+|(?=git))((?:\w+:\/\/[^/]*|[^:]*:)[^@]*)(?:@(.+))?$/.exec(url) ?? []
  return git === undefined ? undefined : { git, ref, subdirectory }
}

/** `flash-attn` for `…/flash_attn-2.8-cp311-linux_x86_64.whl`, and `tool` for `…/tool.git` or `…/tool/archive/main.zip`. */
export function packageNameFromPath(path: string): string {
  const parts = path.replace(/\/(-\/)?(archive|tarball|zipball)\/.*$/, '').split(/[/\\]/)
  const last = parts.findLast((part) => part !== '') ?? ''
  const name = ARCHIVE.test(last) ? last.replace(ARCHIVE, '').replace(/-v?\d.*$/, '') : last.replace(/\.git$/, '')
  return normalName(name)
}

/** Reads the package name from the metadata files in a directory. */
function nameInFolder(folder: string): string | undefined {
  const pyproject = tryParseToml(peekText(join(folder, 'pyproject.toml')))
  const name = valueAt(pyproject, 'project.name') ?? valueAt(pyproject, 'tool.poetry.name')
  if (typeof name === 'string') return name
  return (
    /^name\s*=\s*([\w.-]+)/m.exec(peekText(join(folder, 'setup.cfg')))?.[1] ??
    /\bsetup\([^]*?\bname\s*=\s*["']([\w.-]+)/.exec(peekText(join(folder, 'setup.py')))?.[1]
  )
}

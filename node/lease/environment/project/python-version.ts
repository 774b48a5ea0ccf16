/** Determines the Python version that a project requires. */
import { existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { withParents } from '../../../core/disk/folder.ts'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { LOCKED_PYTHONS } from '../python-lock.ts'
import { acceptsPython, pythonWithin } from './platforms.ts'

/** The files that can specify a version, in order of precedence, each with a reader for its version range. */
const SOURCES: ReadonlyArray<readonly [name: string, rangeIn: (path: string) => Promise<string | undefined>]> = [
  ['.python-version', pinnedRange],
  ['environment.yml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['environment.yaml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['pyproject.toml', async (path) => (await import('./pyproject.ts')).projectNeeds(path).python],
  ['setup.py', async (path) => pythonInSetupPy(textOf(path))],
  ['setup.cfg', async (path) => pythonInSetupCfg(textOf(path))]
]

/** The Python versions that a project's files allow. Empty if any version works. */
export interface ProjectPython {
  python?: string
  /** Newer versions that the project allows too. */
  others?: string[]
  /** Set if a file requires a version that providers cannot run. */
  unmet?: { from: string; why: string }
}

/** The folder, and those above it up to the root of its git repository. */
export function projectFolders(dir: string): string[] {
  const folders = withParents(dir)
  return folders.slice(0, Math.max(1, folders.findIndex((folder) => existsSync(join(folder, '.git'))) + 1))
}

function textOf(path: string): string {
  try {
    return readTextFile(path)
  } catch {
    return ''
  }
}

/** A cheap check that avoids loading a parser for files that specify no version. */
function mayNameVersion(path: string): boolean {
  return /python|^[\s<>=~]*\d/m.test(textOf(path))
}

async function pinnedRange(path: string): Promise<string | undefined> {
  const [, python, range] = /^\s*(?:cpython[-@]?|python)?(?:([23]\.\d+)|([<>=~]=?\s*3\..*))/m.exec(textOf(path)) ?? []
  return python === undefined ? range?.trim() : `==${python}.*`
}

/** The minor version in `.python-version`, which uv and pyenv write, if providers may have it. */
export async function pinnedPython(dir: string): Promise<string | undefined> {
  return pythonWithin(await pinnedRange(join(dir, '.python-version')))
}

/**
 * Returns the Python versions that a project allows, whether or not the job installs packages. Each file narrows the
 * choice, the nearest first. A file that contradicts earlier ones is skipped.
 */
export async function projectPython(dir: string): Promise<ProjectPython> {
  const found: ProjectPython = {}
  let allowed: readonly string[] = LOCKED_PYTHONS
  /** The nearest folder that names a range. Those above it may belong to another project. */
  let nearestFolder: string | undefined
  for (const folder of projectFolders(dir))
    for (const [name, rangeIn] of SOURCES) {
      const path = join(folder, name)
      if (allowed.length === 1 || !mayNameVersion(path)) continue
      // A file that cannot be read is reported if the job needs its packages.
      const range = await rangeIn(path).catch(() => undefined)
      const matching = allowed.filter((minor) => acceptsPython(range, minor))
      if (matching.length > 0) allowed = matching
      else if (
        allowed.length === LOCKED_PYTHONS.length &&
        (name === '.python-version' || (nearestFolder ?? folder) === folder)
      )
        found.unmet ??= { from: relative(dir, path), why: unsupportedPythonReason(range) }
      if (range !== undefined) nearestFolder ??= folder
    }
  const [python, ...others] = allowed
  return python === undefined || allowed.length === LOCKED_PYTHONS.length ? found : { ...found, python, others }
}

/** The ranges in the nearest folder that names any. Those above it may belong to another project. */
export async function declaredPythons(dir: string): Promise<Array<{ from: string; range: string }>> {
  for (const folder of projectFolders(dir)) {
    const declared = []
    for (const [name, rangeIn] of SOURCES) {
      const path = join(folder, name)
      const range = mayNameVersion(path) ? await rangeIn(path).catch(() => undefined) : undefined
      if (range) declared.push({ from: relative(dir, path), range })
    }
    if (declared.length > 0) return declared
  }
  return []
}

/** What the inline metadata of a script asks for. */
export function scriptPython(from: string, range: string): ProjectPython {
  const [python, ...others] = LOCKED_PYTHONS.filter((minor) => acceptsPython(range, minor))
  if (python === undefined) return { unmet: { from, why: unsupportedPythonReason(range) } }
  return pythonWithin(range) === undefined ? {} : { python, others }
}

function unsupportedPythonReason(range: string | undefined): string {
  const supportedRange = `${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}`
  return `it asks for Python ${range}, and providers run ${supportedRange}; use --image for another version`
}

function pythonInSetupCfg(text: string): string | undefined {
  const options = /^\[options\][^\n]*$((?:\n(?!\[).*\r?)*)/m.exec(text)?.[1] ?? ''
  return /^python[_-]requires\s*[=:]\s*([<>=!~][^#;\r\n]*)/m.exec(options)?.[1]?.trim()
}

/** Understands a string literal, or a constant that holds one. The provider checks a range that the script computes. */
function pythonInSetupPy(text: string): string | undefined {
  const code = text.replaceAll(/(^|\s)#.*$/gm, '')
  const [value] = valuesOf('python_requires', code).filter((each) => each !== 'python_requires')
  const [literal, other] = value !== undefined && /^\w+$/.test(value) ? valuesOf(value, code) : [value]
  return other === undefined ? /^["']\s*([<>=!~][^{%]*)["']$/.exec(literal ?? '')?.[1]?.trim() : undefined
}

/** Returns the string literals and identifiers assigned to a variable, keyword argument or dict key. */
function valuesOf(name: string, code: string): string[] {
  const target = `\\b${name}(?:["']\\s*:|(?:["']\\]|\\s*:\\s*str)?\\s*=)`
  const pattern = new RegExp(`${target}\\s*\\(?\\s*("[^"\\n]*"|'[^'\\n]*'|\\w+)[ \\t]*(?:[,)}]|$)`, 'gm')
  return [...code.matchAll(pattern)].map(([, value = '']) => value)
}

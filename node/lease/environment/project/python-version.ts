/** The version of Python that a project asks for. */
import { existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { withParents } from '../../../core/disk/folder.ts'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { LOCKED_PYTHONS } from '../python-lock.ts'
import { acceptsPython, pythonWithin } from './platforms.ts'

/** The files that name a version, the one that counts first, each with a reader for its range. */
const SOURCES: ReadonlyArray<readonly [name: string, rangeIn: (path: string) => Promise<string | undefined>]> = [
  ['.python-version', pinnedRange],
  ['environment.yml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['environment.yaml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['pyproject.toml', async (path) => (await import('./pyproject.ts')).projectNeeds(path).python],
  ['setup.py', async (path) => pythonInSetupPy(textOf(path))],
  ['setup.cfg', async (path) => pythonInSetupCfg(textOf(path))]
]

/** What the files of a project say. Empty if any version will do. */
export interface ProjectPython {
  python?: string
  /** Newer versions that the project allows too. */
  others?: string[]
  /** The file that asks for a version which providers cannot run. */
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

/** A parser is only loaded for such a file. */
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
 * What a project asks for, whether or not the job installs packages. Each file narrows the choice, the nearest first. One
 * that contradicts those before it is skipped.
 */
export async function projectPython(dir: string): Promise<ProjectPython> {
  const found: ProjectPython = {}
  let allowed: readonly string[] = LOCKED_PYTHONS
  /** The nearest folder that names a range. Those above it may belong to another project. */
  let own: string | undefined
  for (const folder of projectFolders(dir))
    for (const [name, rangeIn] of SOURCES) {
      const path = join(folder, name)
      if (allowed.length === 1 || !mayNameVersion(path)) continue
      // A file that cannot be read is reported if the job needs its packages.
      const range = await rangeIn(path).catch(() => undefined)
      const fitting = allowed.filter((minor) => acceptsPython(range, minor))
      if (fitting.length > 0) allowed = fitting
      else if (allowed.length === LOCKED_PYTHONS.length && (name === '.python-version' || (own ?? folder) === folder))
        found.unmet ??= { from: relative(dir, path), why: whyUnmet(range) }
      if (range !== undefined) own ??= folder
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
  if (python === undefined) return { unmet: { from, why: whyUnmet(range) } }
  return pythonWithin(range) === undefined ? {} : { python, others }
}

function whyUnmet(range: string | undefined): string {
  const have = `${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}`
  return `it asks for Python ${range}, and providers run ${have}; use --image for another version`
}

function pythonInSetupCfg(text: string): string | undefined {
  const options = /^\[options\][^\n]*$((?:\n(?!\[).*\r?)*)/m.exec(text)?.[1] ?? ''
  return /^python[_-]requires\s*[=:]\s*([<>=!~][^#;\r\n]*)/m.exec(options)?.[1]?.trim()
}

/** Knows a string, and a constant that holds one. A range that the script computes is checked by the provider. */
function pythonInSetupPy(text: string): string | undefined {
  const code = text.replaceAll(/(^|\s)#.*$/gm, '')
  const [value] = valuesOf('python_requires', code).filter((each) => each !== 'python_requires')
  const [literal, other] = value !== undefined && /^\w+$/.test(value) ? valuesOf(value, code) : [value]
  return other === undefined ? /^["']\s*([<>=!~][^{%]*)["']$/.exec(literal ?? '')?.[1]?.trim() : undefined
}

/** The strings and names that are given to a variable, a keyword argument or a key. */
function valuesOf(name: string, code: string): string[] {
  const target = `\\b${name}(?:["']\\s*:|(?:["']\\]|\\s*:\\s*str)?\\s*=)`
  const pattern = new RegExp(`${target}\\s*\\(?\\s*("[^"\\n]*"|'[^'\\n]*'|\\w+)[ \\t]*(?:[,)}]|$)`, 'gm')
  return [...code.matchAll(pattern)].map(([, value = '']) => value)
}

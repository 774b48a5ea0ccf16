/** The version of Python that a project asks for. */
import { existsSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { LOCKED_PYTHONS } from '../python-lock.ts'

/** The files that name a version, the one that counts first, each with a reader for its range. */
const SOURCES: ReadonlyArray<readonly [name: string, rangeIn: (path: string) => Promise<string | undefined>]> = [
  ['.python-version', pinnedRange],
  ['environment.yml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['environment.yaml', async (path) => (await import('./conda.ts')).condaPython(path)],
  ['pyproject.toml', async (path) => (await import('./pyproject.ts')).projectNeeds(path).python]
]

/** What the files of a project say. Empty if any version will do. */
export interface ProjectPython {
  python?: string
  /** Newer versions that the project allows too. */
  others?: string[]
  /** The file that asks for a version which providers cannot run. */
  unmet?: { from: string; why: string }
}

/** The nearest file of this name, from the folder up to the root of its git repository. */
function nearest(dir: string, name: string): string {
  const above = (at: string): string[] => (dirname(at) === at ? [at] : [at, ...above(dirname(at))])
  const folders = above(dir)
  const root = folders.findIndex((folder) => existsSync(join(folder, '.git')))
  const paths = folders.slice(0, root + 1).map((folder) => join(folder, name))
  return paths.find((path) => existsSync(path)) ?? join(dir, name)
}

function textOf(path: string): string {
  try {
    return readTextFile(path)
  } catch {
    return ''
  }
}

async function pinnedRange(path: string): Promise<string | undefined> {
  const [, python, range] = /^\s*(?:cpython[-@]?|python)?(?:([23]\.\d+)|([<>=~]=?\s*3\..*))/m.exec(textOf(path)) ?? []
  return python === undefined ? range?.trim() : `==${python}.*`
}

/** The minor version in `.python-version`, which uv and pyenv write, if providers may have it. */
export async function pinnedPython(dir: string): Promise<string | undefined> {
  return pythonWithin(await pinnedRange(nearest(dir, '.python-version')))
}

/** Whether any release of a minor version is in a range. */
export function acceptsPython(specifier: string | undefined, python: string): boolean {
  if (specifier === undefined) return true
  const named = specifier.match(/(?<=\d\.\d+\.)\d+/g) ?? []
  return ['0', '99', ...named].some((patch) => satisfies(`${python}.${patch}`, specifier))
}

/**
 * The version to ask for, given a range such as `>=3.12`: the oldest one, for which most packages have wheels. Undefined if
 * all fit, so that any provider can take the job, or if none does.
 */
export function pythonWithin(specifier: string | undefined): string | undefined {
  const fitting = LOCKED_PYTHONS.filter((minor) => acceptsPython(specifier, minor))
  return fitting.length === LOCKED_PYTHONS.length ? undefined : fitting[0]
}

/** What a project asks for, whether or not the job installs packages. */
export async function projectPython(dir: string): Promise<ProjectPython> {
  const found: ProjectPython = {}
  for (const [name, rangeIn] of SOURCES) {
    const path = nearest(dir, name)
    // A parser is only loaded for a file that may name a version.
    if (!/python|^[\s<>=~]*\d/m.test(textOf(path))) continue
    // A file that cannot be read is reported if the job needs its packages.
    const range = await rangeIn(path).catch(() => undefined)
    const python = pythonWithin(range)
    const fitting = LOCKED_PYTHONS.filter((minor) => acceptsPython(range, minor))
    if (python !== undefined) return { ...found, python, others: fitting.slice(1) }
    if (fitting.length > 0) continue
    const have = `${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}`
    const why = `it asks for Python ${range}, and providers run ${have}; use --image for another version`
    found.unmet ??= { from: relative(dir, path), why }
  }
  return found
}

/** The version of Python that a project asks for. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { satisfies } from '../packages/version-ranges.ts'
import { LOCKED_PYTHONS } from '../python-lock.ts'
import { DEFAULT_PYTHON } from '../versions.ts'

/** The minor version in `.python-version`, which uv and pyenv write, if providers may have it. */
export async function pinnedPython(dir: string): Promise<string | undefined> {
  const text = await readFile(join(dir, '.python-version'), 'utf8').catch(() => '')
  const python = /^\s*(?:cpython[-@]?)?(3\.\d+)/m.exec(text)?.[1]
  return LOCKED_PYTHONS.find((minor) => minor === python)
}

export function acceptsPython(specifier: string | undefined, python: string): boolean {
  return specifier === undefined || ['0', '99'].some((patch) => satisfies(`${python}.${patch}`, specifier))
}

/**
 * The version to ask for, given a range such as `>=3.12`: the oldest one, for which most packages have wheels. Undefined if
 * the default is one of several that fit, so that any provider can take the job.
 */
export function pythonWithin(specifier: string | undefined): string | undefined {
  const fitting = LOCKED_PYTHONS.filter((minor) => acceptsPython(specifier, minor))
  return fitting.length > 1 && fitting.includes(DEFAULT_PYTHON) ? undefined : fitting[0]
}

/** What `.python-version` or else `pyproject.toml` asks for, whether or not the job installs packages. */
export async function projectPython(dir: string): Promise<string | undefined> {
  const pinned = await pinnedPython(dir)
  const path = join(dir, 'pyproject.toml')
  if (pinned !== undefined || !(await readFile(path, 'utf8').catch(() => '')).includes('python')) return pinned
  const { projectNeeds } = await import('./pyproject.ts')
  try {
    return pythonWithin(projectNeeds(path).python)
  } catch {
    // A file that cannot be read is reported if the job needs its packages.
    return undefined
  }
}

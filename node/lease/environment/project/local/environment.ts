/**
 * Finds the virtualenv or conda environment in which the user runs the program locally, without executing anything in
 * it.
 */
import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { peekText } from '../../../../core/disk/text-file.ts'
import { satisfies } from '../../packages/version-ranges.ts'
import { projectFolders } from '../python-version.ts'

export interface LocalEnvironment {
  prefix: string
  /** Its name in messages, such as `.venv`. Providers see it too, so it must not be a path. */
  label: string
  /** The minor version, such as `3.12`. */
  python: string
  /** Its `site-packages` directories, in the order in which Python searches them. */
  sites: string[]
}

/**
 * An active environment takes precedence over the project's `.venv`, except for conda's `base`, which most shells
 * activate.
 */
export function findEnvironment(dir: string, env: NodeJS.ProcessEnv): LocalEnvironment | undefined {
  const projectVenvs = projectFolders(dir).map((folder) => join(folder, '.venv'))
  const conda = env['CONDA_PREFIX']
  const fallbacks = env['CONDA_DEFAULT_ENV'] === 'base' ? [...projectVenvs, conda] : [conda, ...projectVenvs]
  for (const prefix of [env['VIRTUAL_ENV'], ...fallbacks]) {
    if (prefix === undefined || !isAbsolute(prefix)) continue
    const config = peekText(join(prefix, 'pyvenv.cfg'))
    const python = pythonOf(prefix, config)
    if (python === undefined) continue
    const sites = [siteOf(prefix, python), ...systemSites(config, python)].filter((site) => existsSync(site))
    return {
      prefix,
      label: projectVenvs.includes(prefix) ? '.venv' : `the environment ${basename(prefix)}`,
      python,
      sites
    }
  }
  return undefined
}

/** Packages installed for an older Python mostly have no wheels for providers' Pythons, or fail on them. */
export function isTooOld({ python }: LocalEnvironment): boolean {
  return satisfies(python, '<3.10')
}

/** The environment's Python minor version, or undefined if the directory is not an environment. */
function pythonOf(prefix: string, config: string): string | undefined {
  const venvVersion = /^version(?:_info)?\s*=\s*(\d+\.\d+)/m.exec(config)?.[1]
  const condaMetaDir = join(prefix, 'conda-meta')
  if (venvVersion !== undefined || !existsSync(condaMetaDir)) return venvVersion
  return readdirSync(condaMetaDir).flatMap((name) => /^python-(\d+\.\d+)\./.exec(name)?.[1] ?? [])[0]
}

/** Finds `site-packages`. On Windows its path has no version, and a free-threaded Python adds a `t`. */
function siteOf(prefix: string, python: string): string {
  const sites = [`lib/python${python}`, `lib/python${python}t`, 'Lib'].map((lib) => join(prefix, lib, 'site-packages'))
  return sites.find((site) => existsSync(site)) ?? ''
}

/** The extra directories of a venv with `--system-site-packages`. Debian calls them `dist-packages`. */
function systemSites(config: string, python: string): string[] {
  const home = /^home\s*=\s*(.*\S)/m.exec(config)?.[1]
  if (home === undefined || !/^include-system-site-packages\s*=\s*true/im.test(config)) return []
  const base = basename(home) === 'bin' ? dirname(home) : home
  const debianSites = [`local/lib/python${python}`, 'lib/python3'].map((lib) => join(base, lib, 'dist-packages'))
  return [siteOf(base, python), ...debianSites]
}

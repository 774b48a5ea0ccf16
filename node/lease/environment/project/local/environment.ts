/** Finds the virtualenv or conda environment in which the user runs her program. Nothing in it is run. */
import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { peekText } from '../../../../core/disk/text-file.ts'
import { satisfies } from '../../packages/version-ranges.ts'
import { projectFolders } from '../python-version.ts'

export interface LocalEnvironment {
  prefix: string
  /** How messages name it, such as `.venv`. Providers see it too, so it is no path. */
  label: string
  /** The minor version, such as `3.12`. */
  python: string
  /** Its `site-packages` directories, in the order in which Python searches them. */
  sites: string[]
}

/** An active environment comes before the project's `.venv`, except for conda's `base`, which most shells activate. */
export function findEnvironment(dir: string, env: NodeJS.ProcessEnv): LocalEnvironment | undefined {
  const own = projectFolders(dir).map((folder) => join(folder, '.venv'))
  const conda = env['CONDA_PREFIX']
  const others = env['CONDA_DEFAULT_ENV'] === 'base' ? [...own, conda] : [conda, ...own]
  for (const prefix of [env['VIRTUAL_ENV'], ...others]) {
    if (prefix === undefined || !isAbsolute(prefix)) continue
    const config = peekText(join(prefix, 'pyvenv.cfg'))
    const python = pythonOf(prefix, config)
    if (python === undefined) continue
    const sites = [siteOf(prefix, python), ...systemSites(config, python)].filter((site) => existsSync(site))
    return { prefix, label: own.includes(prefix) ? '.venv' : `the environment ${basename(prefix)}`, python, sites }
  }
  return undefined
}

/** Packages from the time of an older Python mostly have no wheels for those of providers, or fail on them. */
export function isTooOld({ python }: LocalEnvironment): boolean {
  return satisfies(python, '<3.10')
}

/** Undefined if the directory is no environment. */
function pythonOf(prefix: string, config: string): string | undefined {
  const ofVenv = /^version(?:_info)?\s*=\s*(\d+\.\d+)/m.exec(config)?.[1]
  const records = join(prefix, 'conda-meta')
  if (ofVenv !== undefined || !existsSync(records)) return ofVenv
  return readdirSync(records).flatMap((name) => /^python-(\d+\.\d+)\./.exec(name)?.[1] ?? [])[0]
}

/** Python for Windows has no version in this path, and a free-threaded one adds a `t`. */
function siteOf(prefix: string, python: string): string {
  const sites = [`lib/python${python}`, `lib/python${python}t`, 'Lib'].map((lib) => join(prefix, lib, 'site-packages'))
  return sites.find((site) => existsSync(site)) ?? ''
}

/** What a venv sees with `--system-site-packages`. Debian calls these directories `dist-packages`. */
function systemSites(config: string, python: string): string[] {
  const home = /^home\s*=\s*(.*\S)/m.exec(config)?.[1]
  if (home === undefined || !/^include-system-site-packages\s*=\s*true/im.test(config)) return []
  const base = basename(home) === 'bin' ? dirname(home) : home
  const ofDebian = [`local/lib/python${python}`, 'lib/python3'].map((lib) => join(base, lib, 'dist-packages'))
  return [siteOf(base, python), ...ofDebian]
}

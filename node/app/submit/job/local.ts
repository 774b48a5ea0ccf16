/**
 * Selects the local virtualenv or conda environment whose package versions a job uses, and reports what is taken from
 * it. `local.takes` says how much: all its packages, only their versions, only those that the program imports, or
 * nothing.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { LocalEnvironment } from '../../../lease/environment/project/local/environment.ts'
import type { FoundProject } from '../../../lease/environment/project/packages.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'
import { OLDEST_RAY } from '../../../lease/environment/versions.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { PIXI_LOCK } from './extras.ts'

/** These files determine the Python and package versions, so the local environment is ignored if one exists. */
export const CONDA_FILES = ['environment.yml', 'environment.yaml', PIXI_LOCK]

/** The environment of `--requirements local`. @throws UsageError if there is none */
export async function requireLocalEnvironment(dir: string, env: NodeJS.ProcessEnv): Promise<LocalEnvironment> {
  const environment = await findLocalEnvironment(dir, env)
  if (environment !== undefined) return environment
  throw new UsageError(
    '--requirements local: no virtualenv or conda environment is active, and the project has no .venv',
    'activate the environment in which your program runs'
  )
}

/**
 * The local environment that a job uses by default. Undefined if the job needs a different Python, for which the local
 * package versions may have no wheels.
 * @param pythons the Python versions that the job allows. Empty if it allows any
 */
export async function defaultEnvironment(
  dir: string,
  env: NodeJS.ProcessEnv,
  pythons: readonly string[]
): Promise<LocalEnvironment | undefined> {
  if (CONDA_FILES.some((name) => existsSync(join(dir, name)))) return undefined
  const environment = await findLocalEnvironment(dir, env)
  const { python = '' } = environment ?? {}
  // Providers lack older Pythons, so with such an environment the job runs a different version in any case.
  const isUsable = pythons.length === 0 || pythons.includes(python) || !LOCKED_PYTHONS.includes(python)
  return isUsable ? environment : undefined
}

export async function findLocalEnvironment(dir: string, env: NodeJS.ProcessEnv): Promise<LocalEnvironment | undefined> {
  return (await import('../../../lease/environment/project/local/environment.ts')).findEnvironment(dir, env)
}

/**
 * Puts the local Python first, if providers have it. Only `--requirements local` overrides the project.
 * @param allowed the project's versions, in order of preference. Empty if it allows any
 */
export function withLocalPython(allowed: string[], { local, packages }: FoundProject, command: string[]): string[] {
  if (local === undefined || local.takes === 'nothing' || local.differs === true) return allowed
  if (!LOCKED_PYTHONS.includes(local.python)) return allowed
  // Installing Python takes time, and a command such as `nvidia-smi` should not wait for it.
  const runsPython = packages !== undefined || command.some((word) => /\.py\b/.test(word))
  const isAllowed = allowed.length === 0 || allowed.includes(local.python)
  if (local.takes !== 'all' && !(runsPython && isAllowed)) return allowed
  return [local.python, ...allowed.filter((minor) => minor !== local.python)]
}

/**
 * Messages about the local environment. `line` is the standalone form. `note` is the form for a "left out" list, and is
 * empty if nothing is left out.
 * @param isBrief omits the lines which only say that the job follows the environment
 */
export function localLines(
  { local, packages, python }: FoundProject,
  isBrief = false
): Array<{ line: string; note: string }> {
  if (local === undefined) return []
  const { takes, why, otherPlatform = [], unavailable = [], fromSources = [], undeclared = [], replaced = [] } = local
  const label = plain(local.label)
  const lines: Array<{ line: string; note: string }> = []
  const addLine = (line: string, note = ''): void => void lines.push({ line, note })
  const leaveOut = (what: string, reason: string): void => addLine(`left out ${what}: ${reason}`, `${what}: ${reason}`)
  const formatNames = (packageNames: string[]): string => plain(listed(packageNames))
  const preferenceMessage = `preferring the versions in ${label} where the project allows them; --ignore-local turns this off`
  if (takes === 'versions' && !isBrief) addLine(preferenceMessage, `newer releases: ${preferenceMessage}`)
  if (takes === 'imports' && packages === undefined && python === local.python && !isBrief)
    addLine(`using Python ${python}, as in ${label}; --ignore-local turns this off`)
  if (undeclared.length > 0)
    addLine(`adding what the program imports and the project lacks: ${formatNames(undeclared)}`)
  if (fromSources.length > 0) addLine(`not from an index: ${formatNames(fromSources)}`)
  if (why !== undefined) leaveOut(`the ${takes === 'versions' ? 'undeclared ' : ''}packages of ${label}`, plain(why))
  if (replaced.length > 0)
    leaveOut(`your own ${formatNames(replaced)}`, 'the project names no source; --requirements local sends yours')
  if (local.oldRay !== undefined)
    addLine(
      `${label} has Ray ${plain(local.oldRay)}, and a job's cluster needs ${OLDEST_RAY} or later; with --requirements local --ray none, the program starts its own`
    )
  if (otherPlatform.length > 0) leaveOut(formatNames(otherPlatform), 'not for Linux')
  if (unavailable.length > 0) leaveOut(formatNames(unavailable), 'only --requirements local installs more than wheels')
  if ((packages ?? why) !== undefined && !LOCKED_PYTHONS.includes(local.python)) {
    const pythons = `${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}`
    leaveOut(`Python ${local.python} of ${label}`, `providers run ${pythons}; use --image for another version`)
  }
  return lines
}

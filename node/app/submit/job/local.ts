/** Chooses the local environment of a job, and reports what the job takes from it. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { LocalEnvironment } from '../../../lease/environment/project/local/environment.ts'
import type { FoundProject } from '../../../lease/environment/project/packages.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { PIXI_LOCK } from './extras.ts'

/** These choose Python and the versions themselves. */
const CONDA_FILES = ['environment.yml', 'environment.yaml', PIXI_LOCK]

/** @param isAsked whether the user passed `--requirements local` @throws UsageError if she did, and there is none */
export async function environmentFor(
  dir: string,
  env: NodeJS.ProcessEnv,
  isAsked: boolean
): Promise<LocalEnvironment | undefined> {
  if (!isAsked && CONDA_FILES.some((name) => existsSync(join(dir, name)))) return undefined
  const environment = (await import('../../../lease/environment/project/local/environment.ts')).findEnvironment(
    dir,
    env
  )
  if (environment !== undefined || !isAsked) return environment
  throw new UsageError(
    '--requirements local: no virtualenv or conda environment is active, and the project has no .venv',
    'activate the environment in which your program runs'
  )
}

/**
 * Puts the local Python first, if providers have it. Only `--requirements local` overrides the project.
 * @param allowed the project's versions, in order of preference. Empty if it allows any
 */
export function withLocalPython(allowed: string[], { local, packages }: FoundProject, command: string[]): string[] {
  if (local === undefined || local.takes === 'nothing' || !LOCKED_PYTHONS.includes(local.python)) return allowed
  // Installing a Python takes time, which `nvidia-smi` should not wait for.
  const runsPython = packages !== undefined || command.some((word) => /\.py\b/.test(word))
  const isAllowed = allowed.length === 0 || allowed.includes(local.python)
  if (local.takes !== 'all' && !(runsPython && isAllowed)) return allowed
  return [local.python, ...allowed.filter((minor) => minor !== local.python)]
}

/** `line` stands alone, and `note` follows the words "left out". */
export function localLines({ local, packages, python }: FoundProject): Array<{ line: string; note: string }> {
  if (local === undefined) return []
  const { takes, why, otherPlatform = [], unavailable = [], fromSources = [] } = local
  const label = plain(local.label)
  const lost = (what: string, reason: string) => ({ line: `left out ${what}: ${reason}`, note: `${what}: ${reason}` })
  if (why !== undefined) return [lost(`the packages of ${label}`, plain(why))]
  const names = (some: string[]): string => plain(listed(some))
  const preferring = `preferring the versions in ${label} where the project allows them; --ignore-local turns this off`
  const pythons = `providers run ${LOCKED_PYTHONS[0]} to ${LOCKED_PYTHONS.at(-1)}`
  const isOnlyPython = takes === 'imports' && packages === undefined && python === local.python
  const lacksPython = packages !== undefined && !LOCKED_PYTHONS.includes(local.python)
  return [
    ...(takes === 'versions' ? [{ line: preferring, note: `newer releases: ${preferring}` }] : []),
    ...(isOnlyPython
      ? [{ line: `using Python ${python}, as in ${label}; --ignore-local turns this off`, note: '' }]
      : []),
    ...(fromSources.length > 0 ? [{ line: `editable, git and URL installs: ${names(fromSources)}`, note: '' }] : []),
    ...(otherPlatform.length > 0 ? [lost(names(otherPlatform), 'not for Linux')] : []),
    ...(unavailable.length > 0
      ? [lost(names(unavailable), 'only --requirements local installs more than wheels')]
      : []),
    ...(lacksPython ? [lost(`Python ${local.python} of ${label}`, pythons)] : [])
  ]
}

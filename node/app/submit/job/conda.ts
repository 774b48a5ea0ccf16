/** Detects whether a job needs a conda environment, and describes it for the user. */
import { existsSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import type { CondaSpec } from '../../../lease/environment/conda/spec.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { count, listed } from '../../format/units.ts'
import { isCondaFile, type PackageChoice, PIXI_LOCK } from './extras.ts'
import type { Submission } from './submission.ts'

export interface FoundConda {
  /** The conda file, relative to the working directory. */
  from: string
  /** Absent if the job does not get the environment. */
  spec?: CondaSpec
  /** The Python minor version that the file requests, if providers can run Ray with it. */
  python?: string | undefined
  /** Set if the job does not get the environment because it takes the packages from another declaration. */
  isReplaced?: boolean
  /** How the job differs from the file. */
  differences: string[]
}

type CondaFields = Pick<Submission, 'requirements' | 'packages' | 'command' | 'image'> & {
  data?: ReadonlyArray<{ path?: string | undefined }> | undefined
  needs?: object | undefined
}

/**
 * @throws UsageError if `--requirements` names a conda file that cannot be installed, or if `conda run` names a
 * different environment
 */
export async function findConda(job: CondaFields, dir = '', isNotebook = false): Promise<FoundConda | undefined> {
  const { sets, added, prefersScript, condaName, runner, local } = (job.packages ?? {}) as PackageChoice
  const isRequired = isCondaFile(job.requirements)
  const readsProject = local !== 'all' && (sets !== undefined || job.packages === undefined)
  const shouldDetect =
    dir !== '' && readsProject && prefersScript !== true && (job.requirements === undefined || isNotebook)
  const path = isRequired ? job.requirements : shouldDetect ? findCondaFile(dir, runner?.tool) : undefined
  if (path === undefined || job.image !== undefined) return undefined
  const from = plain(relative(dir, path))
  const isPixi = basename(path) === PIXI_LOCK
  const hasSets = sets !== undefined && sets.extras.length + sets.groups.length > 0
  let isReplaced = isNotebook || hasSets
  try {
    if (!existsSync(path)) throw new Error('it does not exist; run `pixi lock`')
    if (isNotebook) throw new Error('notebooks use only wheels')
    if (hasSets) throw new Error('--extra and --group select from pyproject.toml')
    const preferredFile =
      isRequired || (isPixi ? runner?.tool === 'pixi' : condaName !== undefined)
        ? undefined
        : higherPriorityFile(dir, path)
    isReplaced = preferredFile !== undefined
    if (isReplaced) throw new Error(`${preferredFile} comes first; to change that, add --requirements ${from}`)
    const without = (job.data ?? []).flatMap((dataset) => dataset.path ?? []).filter(isLocalDataPath)
    const options = { dir, command: job.command, without, added, isRequired }
    if (isPixi) {
      const { readPixiLock } = await import('../../../lease/environment/conda/pixi.ts')
      const { python = '' } = (job.needs ?? {}) as { python?: string }
      return { from, spec: await readPixiLock(path, { ...options, python }), differences: [] }
    }
    const { readCondaProject } = await import('../../../lease/environment/conda/project.ts')
    const found = await readCondaProject(path, options)
    const { name } = found.spec
    if (!isRequired && condaName && name !== undefined && name !== condaName)
      throw new UsageError(
        `the command runs in the conda environment '${plain(condaName)}', but ${from} describes '${plain(name)}'`,
        "name the environment's file with --requirements FILE"
      )
    const replacedChannels = plain(listed(found.spec.replaced))
    const differences = replacedChannels === '' ? [] : [`providers use conda-forge instead of ${replacedChannels}`]
    if (!isRequired && condaName === undefined && existsSync(join(dir, PIXI_LOCK)))
      differences.push(`it comes before ${PIXI_LOCK}; to change that, add --requirements ${PIXI_LOCK}`)
    return { from, ...found, differences }
  } catch (cause) {
    if (cause instanceof UsageError) throw cause
    const why = plain((cause as Error).message.split('\n')[0] ?? '')
    if (!isRequired)
      return {
        from,
        differences: [`not installed from conda-forge, because ${why}`],
        ...(isReplaced && { isReplaced })
      }
    throw new UsageError(
      `${from} cannot be installed: ${why}`,
      'change the file, or build it into an image with --image .',
      { cause }
    )
  }
}

/** @param runner the tool in a command such as `pixi run` or `uv run` */
function findCondaFile(dir: string, runner: string | undefined): string | undefined {
  const names = ['environment.yml', 'environment.yaml', ...(runner === undefined ? [PIXI_LOCK] : [])]
  return (runner === 'pixi' ? pixiLockFor(dir) : undefined) ?? names.map((name) => join(dir, name)).find(existsSync)
}

/** The expected path of pixi's lock file: next to the nearest manifest. */
function pixiLockFor(dir: string): string | undefined {
  const pyproject = join(dir, 'pyproject.toml')
  const hasOwnFile = ['pixi.toml', PIXI_LOCK].some((name) => existsSync(join(dir, name)))
  if (hasOwnFile || (existsSync(pyproject) && readTextFile(pyproject).includes('[tool.pixi')))
    return join(dir, PIXI_LOCK)
  return dirname(dir) === dir ? undefined : pixiLockFor(dirname(dir))
}

/**
 * Returns a package file that takes precedence over the conda file. A `requirements.txt` that the conda file includes
 * does not.
 */
function higherPriorityFile(dir: string, path: string): string | undefined {
  const includesRequirementsTxt = /^\s*-\s*["']?(-r|--requirement)[\s=]*(file:)?(\.\/)?requirements\.txt/m.test(
    readTextFile(path)
  )
  return ['uv.lock', 'poetry.lock', ...(includesRequirementsTxt ? [] : ['requirements.txt'])].find((name) =>
    existsSync(join(dir, name))
  )
}

export function condaLine(from: string, { lock, specs, pip, isRequired }: CondaSpec): string {
  if (lock !== undefined)
    return `using the default environment of ${from}${isRequired ? '' : '; --requirements none skips it'}`
  const section = pip.length === 0 ? '' : ', and its pip section'
  return `using ${count(specs.length, 'conda-forge package')} from ${from}${section}${isRequired ? '' : '; --requirements none skips them'}`
}

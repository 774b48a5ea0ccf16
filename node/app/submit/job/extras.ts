/** Reads the flags of `swarm run` for requirements, datasets and per-phase timeouts. */
import { statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import type { JobTimes } from '../../../../protocol/job-spec.ts'
import { MAX_DATASETS } from '../../../../protocol/messages/shape.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import { isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import { isLocal, isNone, oneOf, plainName } from '../../../jobs/fields/kinds.ts'
import { type FieldFlags, type PartOf } from '../../../jobs/fields/parts.ts'
import { PHASES } from '../../../jobs/fields/table.ts'
import { UsageError } from '../../command/errors.ts'
import { type LabelOf, flagLabel, readPart } from './needs.ts'
import { readAs } from './values.ts'
import { condaRunName, readsScriptMetadata, runnerOf } from './typed-command.ts'
import { checkDataUrl, isUrl } from '../../../files/buckets/address.ts'

/** A part of the submission to the node. Paths are absolute. */
export interface Extras extends PartOf<'job'> {
  requirements?: string
  /** Present but empty if nothing is to be installed. `withProject` fills it in from the `PackageChoice` fields. */
  packages?: { text: '' } & PackageChoice
  data: Array<{ name: string; path?: string; hub?: string }>
  times: JobTimes
}

export interface PackageChoice {
  /** The selected extras and groups. Present only if the project's package files should be read. */
  sets?: PackageSets | undefined
  /** The launcher that the command starts with, such as `uv run`. */
  runner?: ReturnType<typeof runnerOf>
  /** The requirements files after the first. */
  moreFiles?: string[] | undefined
  /** `all` for `--requirements local`, and `none` for `--ignore-local`. */
  local?: 'all' | 'none' | undefined
  /** The requirement lines from `--with`. */
  added?: string[] | undefined
  /** Set if a script's inline metadata replaces the project's files, as for `uv run`. */
  prefersScript?: true | undefined
  /** Set by `conda run`: the environment's name, or ''. */
  condaName?: string | undefined
}

/** The extras and dependency groups that the user asks for. */
export interface PackageSets {
  extras: string[]
  groups: string[]
}

const PHASE = oneOf(Object.keys(PHASES) as Array<keyof typeof PHASES>)

/** @throws UsageError for an invalid value or a missing file */
export function readExtras(flags: FieldFlags, label: LabelOf = flagLabel, command: readonly string[] = []): Extras {
  const prefersScript = readsScriptMetadata(command)
  const condaName = condaRunName(command)
  const isInstallDisabled = flags.requirements !== undefined && isNone(flags.requirements)
  const local = readLocal(flags, label)
  const [requirements, ...moreFiles] =
    isInstallDisabled || local === 'all' ? [] : readRequirements(flags, label('requirements'))
  const added = readWithPackages(flags, label('with'))
  const runner = runnerOf(command)
  const choice = {
    ...(runner && { runner }),
    ...(local && { local }),
    ...(moreFiles.length > 0 && { moreFiles }),
    ...(added.length > 0 && { added }),
    ...(prefersScript && { prefersScript }),
    ...(condaName !== undefined && { condaName })
  }
  const hasChoice = Object.keys(choice).length > 0
  const shouldDetect = hasChoice && !isInstallDisabled
  const sets = readPackageSets(flags, label) ?? (shouldDetect ? { extras: [], groups: [] } : undefined)
  return {
    ...readPart('job', flags, label),
    ...(requirements !== undefined && { requirements }),
    ...((isInstallDisabled || sets !== undefined || hasChoice) && {
      packages: { text: '', ...(sets && { sets }), ...choice }
    }),
    data: readData(flags.data ?? [], label('data')),
    times: { ...readTimeouts(flags.timeout ?? [], label('timeout')), ...readPart('times', flags, label) }
  }
}

export const PIXI_LOCK = 'pixi.lock'

export function isCondaFile(requirements: string | undefined): boolean {
  return /\.ya?ml$/i.test(requirements ?? '') || basename(requirements ?? '') === PIXI_LOCK
}

function readLocal({ requirements = [], ignoreLocal }: FieldFlags, label: LabelOf): PackageChoice['local'] {
  if (!isLocal(requirements)) return ignoreLocal === true ? 'none' : undefined
  if (new Set([requirements].flat()).size > 1)
    throw new UsageError(`${label('requirements')}: local cannot be combined with a file`, 'add packages with --with')
  if (ignoreLocal === true)
    throw new UsageError(
      `${label('ignoreLocal')} cannot be combined with ${label('requirements')} local`,
      'remove one of them'
    )
  return 'all'
}

function readRequirements({ requirements = [] }: FieldFlags, flag: string): string[] {
  const paths = [requirements].flat()
  if (paths.some((path) => isNone(path)))
    throw new UsageError(`${flag}: none cannot be combined with a file`, 'remove one of them')
  const files = [...new Set(paths.map((path) => resolveExistingPath(flag, path, 'file')))]
  const conda = files.find(isCondaFile)
  if (conda !== undefined && files.length > 1)
    throw new UsageError(
      `${flag}: the conda environment ${conda} cannot be combined with another file`,
      'list all packages in that environment'
    )
  return files
}

/** All requirements files of a job whose project has not been read yet. */
export function requirementsFiles({
  requirements,
  packages
}: {
  requirements?: string | undefined
  packages?: object | undefined
}): string[] {
  const { moreFiles = [] }: PackageChoice = packages ?? {}
  return requirements === undefined ? [] : [requirements, ...moreFiles]
}

/** As in uv, a comma separates packages unless it is part of extras or of a version range. */
function readWithPackages({ with: flagValue = [] }: FieldFlags, flag: string): string[] {
  const lines = [flagValue].flat().flatMap((text) => text.split(/,(?![^[]*\]|\s*[<>=!~])/).map((line) => line.trim()))
  if (lines.some((line) => !/^[\w./][^\r\n]*$/.test(line)))
    throw new UsageError(
      `${flag} takes a package, like tqdm or numpy==2.1.0`,
      'put options of pip into a requirements file'
    )
  return lines
}

function readPackageSets(flags: FieldFlags, label: LabelOf): PackageSets | undefined {
  const [extras = [], groups = []] = [flags.extra, flags.group].map((flagValue = []) =>
    [flagValue].flat().flatMap((names) => names.split(',').map((name) => name.trim()))
  )
  if (extras.length + groups.length === 0) return undefined
  if (flags.requirements === undefined || !isNone(flags.requirements)) return { extras, groups }
  const flag = label(extras.length > 0 ? 'extra' : 'group')
  throw new UsageError(`${flag} cannot be combined with ${label('requirements')} none`, 'remove one of them')
}

/** Resolves a local path, or validates a remote address and returns it unchanged. */
function resolveDataSource(flag: string, text: string): string {
  if (isLocalDataPath(text)) return resolveExistingPath(flag, text, 'file or directory')
  try {
    // `job:` addresses are left for the node to validate.
    if (isHubAddress(text)) parseHubAddress(text)
    else if (isUrl(text)) checkDataUrl(text)
  } catch (error) {
    throw new UsageError(`${flag}: ${(error as Error).message}`)
  }
  return text
}

/** Parses `NAME=PATH`, or the `NAME` of a dataset registered with `swarm data add`. */
function readData(pairs: readonly string[], flag: string): Array<{ name: string; path?: string }> {
  const datasets = new Map<string, string | undefined>()
  for (const pair of pairs) {
    if (isUrl(pair)) throw new UsageError(`${flag}: a URL needs a name`, `use ${flag} NAME=URL`)
    const [name, path] = pair.includes('=')
      ? splitPair(
          flag,
          pair,
          `NAME=PATH, like ${flag} corpus=./corpus, or the NAME of a dataset from \`swarm data list\``
        )
      : [pair, undefined]
    readAs(plainName, flag, name)
    if (datasets.has(name)) throw new UsageError(`${flag}: two datasets are named ${name}; use different names`)
    datasets.set(name, path === undefined ? undefined : resolveDataSource(`${flag} ${name}`, path))
  }
  if (datasets.size > MAX_DATASETS)
    throw new UsageError(`${flag}: a job can have at most ${MAX_DATASETS} datasets; combine several in one directory`)
  return [...datasets].map(([name, path]) => ({ name, ...(path === undefined ? {} : { path }) }))
}

function readTimeouts(pairs: readonly string[], flag: string): JobTimes {
  const entries = pairs.map((pair) => {
    const [name, value] = splitPair(flag, pair, `PHASE=TIME, like ${flag} start=5m`)
    const phase = readAs(PHASE, flag, name as keyof typeof PHASES)
    return [`${phase}Ms`, readAs(PHASES[phase].kind, `${flag} ${name}`, value)]
  })
  return Object.fromEntries(entries) as JobTimes
}

function splitPair(flag: string, pair: string, expectedFormat: string): [string, string] {
  const equalsIndex = pair.indexOf('=')
  if (equalsIndex > 0 && equalsIndex < pair.length - 1) return [pair.slice(0, equalsIndex), pair.slice(equalsIndex + 1)]
  throw new UsageError(`${flag}: '${pair}' is not accepted; use ${expectedFormat}`)
}

function resolveExistingPath(flag: string, flagValue: string, kind: 'file' | 'file or directory'): string {
  const path = resolve(flagValue)
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new UsageError(`${flag}: ${path} does not exist`)
  if (kind === 'file' && !found.isFile()) throw new UsageError(`${flag}: ${path} is not a file`)
  return path
}

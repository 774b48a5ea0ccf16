/** Reads the flags of `swarm run` into a submission for the node. */
import { accessSync, constants, realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import type * as z from 'zod'
import type { SubmitSchema } from '../../schema/jobs.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { namedHub } from '../../../files/models/named-hub.ts'
import { isNone } from '../../../jobs/fields/kinds.ts'
import { type FieldFlags } from '../../../jobs/fields/parts.ts'
import { JOB_FIELDS } from '../../../jobs/fields/table.ts'
import { absoluteTarget, parseTarget, TARGETS } from '../../../core/notify/target.ts'
import { UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { sharedProblem } from '../../../lease/shared/spec.ts'
import { parseVolumes, volumesProblem } from '../../../lease/volumes/spec.ts'
import { readEnvironment, readShellEnv } from './environment.ts'
import { type Extras, readExtras } from './extras.ts'
import { commandInImage, jobNameFromImage, rejectImageConflicts } from './image.ts'
import { type LabelOf, flagLabel, MINIMA, readNeeds } from './needs.ts'
import { jobOutput } from './result-folder.ts'
import { liftUvOptions } from './runner-options.ts'
import { entryPoint, isHomeOrAbove, refuseFilesOfHome, workingFolder, workloadName } from './source.ts'
import { toProviderCommand } from './typed-command.ts'
import type { UnsetFlag } from './unset.ts'
import { readAs } from './values.ts'
import { syncProblem } from '../../../jobs/fields/sync.ts'
import { inPlaceProblem } from '../../../jobs/fields/in-place.ts'
import { rangeProblem } from '../../../jobs/fields/range.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'
import { libraryVariablesOf } from '../../../core/library-variables.ts'
import { localPathsOf, loginOf } from '../local-paths.ts'
import { timeZoneOf } from '../time-zone.ts'
import { readRepository, withRelativeScripts } from '../repository.ts'
import { totalProblem } from '../../../jobs/fields/total.ts'

/** The flags as commander returns them. */
export interface RunFlags extends FieldFlags, UnsetFlag {
  /** No flag: paths that earlier jobs have returned. They are included, but a re-run finds them anew. */
  returned?: string[]
  dryRun?: true
  detach?: true
  noDeputy?: true
  yes?: true
  quiet?: true
  verbose?: true
}

/** The body of the request that submits a job. */
export type Submission = z.input<typeof SubmitSchema>

/** Context for job fields that do not come from the command line, such as those of a job file. */
export interface FieldOrigin extends Pick<Submission, 'split' | 'trustsMembers'> {
  /** Labels a field in error messages. */
  label?: LabelOf
  /** The program's environment variables. Those set in the fields override them. */
  variables?: Record<string, string>
  /** Files that hold variables. They are not packed. */
  secretFiles?: string[]
  /** The default working directory, and the parent of `swarm-results`. Default: the current directory */
  directory?: string
  /** Derives the job's name if there is no `--name`. Default: `workloadName` */
  naming?: typeof workloadName
}

/**
 * Parses the flags and the command. Writes nothing to disk.
 * @param needsConfirmation whether the user must confirm the plan
 * @throws UsageError
 */
export function readSubmission(
  rawFlags: RunFlags,
  rawCommand: string[],
  env: NodeJS.ProcessEnv,
  needsConfirmation: boolean,
  {
    label = flagLabel,
    variables = {},
    secretFiles = [],
    directory,
    split,
    trustsMembers,
    naming = workloadName
  }: FieldOrigin = {}
): Submission {
  const { flags, typed: userCommand } = liftUvOptions(rawFlags, rawCommand)
  const { image } = flags
  if (userCommand.length === 0 && image === undefined)
    throw new UsageError(
      'no program specified',
      'put it after two dashes: swarm run --nodes 2 -- python train.py; or pass a job file: swarm run job.yaml'
    )
  rejectImageConflicts(flags, label)
  const needs = readNeeds(flags, label)
  // No error for `--gpus 0`, which also overrides a job file's driver requirements.
  const unusedGpuFlag =
    (flags.gpus ?? flags.totalGpus) === undefined
      ? MINIMA.find((key) => flags[key] !== undefined && flags[key] !== '0')
      : undefined
  if (unusedGpuFlag !== undefined)
    throw new UsageError(
      `${label(unusedGpuFlag)} applies to GPUs, but the job requests none`,
      'add --gpus, such as --gpus 1'
    )
  if (flags.replaceSlow === true && flags.minNodes === undefined)
    throw new UsageError(
      `${label('replaceSlow')} restarts the program, but this job does not allow restarts`,
      'add --min-nodes N, and make the program resume from a checkpoint'
    )
  if (flags.setup === undefined && (flags.setupInputs ?? []).length > 0)
    throw new UsageError(
      `${label('setupInputs')} applies to a setup script, but the job has none`,
      'add --setup SCRIPT'
    )
  // Only an explicit `--working-dir` uploads a home directory, or files for an image's entry point.
  const isAtHome = flags.workingDir === undefined && isHomeOrAbove(directory, env)
  const hasNoWorkingDir =
    flags.workingDir === undefined ? isAtHome || userCommand.length === 0 : isNone(flags.workingDir)
  if (isAtHome) refuseFilesOfHome(userCommand, resolve(directory ?? '.'))
  const namedDir = hasNoWorkingDir ? '' : workingFolder(flags.workingDir ?? directory, label('workingDir'))
  const dir = flags.repository === true && namedDir !== '' ? realpathSync(namedDir) : namedDir
  if (flags.gitHistory === true && flags.repository !== true)
    throw new UsageError('--git-history applies to the repository, but the job does not upload it', 'add --repository')
  const repository = flags.repository === true ? readRepository(dir, env, flags.gitHistory) : undefined
  const root = uploadRoot(dir, { repository })
  const placed =
    image === undefined
      ? toProviderCommand(userCommand, dir, flags.egress === 'internet', root)
      : commandInImage(userCommand, root)
  const command = withRelativeScripts(placed, repository)
  const entry = hasNoWorkingDir ? '' : entryPoint(command, dir, image !== undefined, flags.setup !== undefined, root)
  const name =
    flags.name === undefined
      ? naming(image !== undefined && command.length === 0 ? [jobNameFromImage(image)] : command, entry)
      : readAs(JOB_FIELDS.name.kind, label('name'), flags.name)
  const passed = readEnvironment(flags.env ?? [], flags.envFile ?? [], env)
  const programEnv = { ...variables, ...readShellEnv(flags, dir, { ...variables, ...env, ...passed }), ...passed }
  const volume = readAs(JOB_FIELDS.volume.kind, label('volume'), flags.volume ?? [])
  const localPaths = localPathsOf(dir, { repository }, env)
  const problem =
    inPlaceProblem({ inPlace: flags.inPlace, localPaths, env: programEnv }) ??
    totalProblem({ needs, command, env: programEnv, image, split }, dir, root) ??
    rangeProblem({ needs, command, env: programEnv, image }) ??
    syncProblem({ needs, command, env: programEnv, image }) ??
    volumesProblem(parseVolumes(volume)) ??
    sharedProblem({ needs, volume, shared: readAs(JOB_FIELDS.shared.kind, label('shared'), flags.shared ?? []) })
  if (problem !== undefined) throw new UsageError(...problem)
  const extras = withHub(readExtras(flags, label, image === undefined ? userCommand : []), env)
  return {
    name,
    needs,
    command,
    source: { dir, without: [...secretFiles, ...(flags.envFile ?? []).map((file) => resolve(file))] },
    env: programEnv,
    ...jobOutput(flags.output, name, label('output'), directory),
    dryRun: flags.dryRun === true,
    confirm: needsConfirmation,
    ...(repository && { repository }),
    ...(localPaths && { localPaths }),
    // An image has its own time zone, user and variables, as with `docker run`.
    ...(image === undefined && { timeZone: timeZoneOf(env) }),
    ...(image === undefined &&
      (localPaths !== undefined || dir === '') && { ...loginOf(env), ...libraryVariablesOf(env) }),
    ...(split && { split }),
    ...(trustsMembers === true && { trustsMembers }),
    ...(flags.after === undefined ? {} : { after: [flags.after].flat() }),
    ...(flags.notify === undefined
      ? {}
      : { notify: flags.notify.map((targetSpec) => notifyTarget(label('notify'), targetSpec)) }),
    ...extras,
    ...(flags.returned && { include: [...[flags.include ?? []].flat(), ...flags.returned] })
  }
}

/** Adds the user's configured model hub to `hf:` datasets. @throws UsageError */
function withHub(extras: Extras, env: NodeJS.ProcessEnv): Extras {
  if (!extras.data.some(({ path = '' }) => isHubAddress(path))) return extras
  try {
    const hub = namedHub(env)
    const data = extras.data.map((dataset) =>
      hub !== undefined && isHubAddress(dataset.path ?? '') ? { ...dataset, hub } : dataset
    )
    return { ...extras, data }
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

function notifyTarget(flag: string, targetSpec: string): string {
  const text = absoluteTarget(targetSpec)
  const target = text === undefined ? undefined : parseTarget(text)
  if (text === undefined || target === undefined)
    throw new UsageError(`${flag}: '${targetSpec}' is not accepted; use ${TARGETS}`)
  const program = target.type === 'command' ? (target.words[0] ?? '') : ''
  if (!program.includes('/')) return text
  try {
    // Check now, or the error would surface only after the job has ended.
    accessSync(program, constants.X_OK)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    const fix =
      code === 'EACCES' ? `make it executable: chmod +x ${shellWord(program)}` : 'specify a program that exists'
    throw new UsageError(`${flag}: ${program} cannot be run (${code})`, fix, { cause })
  }
  return text
}

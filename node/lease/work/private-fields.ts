/**
 * The codec for job fields that only a job's members may see. They are sent as reserved variables among the job's
 * environment variables, not in its offer. Queued jobs store them, so the names and encodings must not change.
 */
import * as z from 'zod'
import type { JobVolume } from '../../../protocol/market/volumes.ts'
import { omitUndefined } from '../../core/given.ts'
import { INPUT_KINDS, type InputKind } from '../../files/transfer/job-input.ts'
import { type LocalMounts, localMountsProblem, LOGIN } from '../../machine/privileged/mounts/local-paths.ts'
import { tryParseJson } from '../../core/text/json.ts'
import { EnvironmentAliases } from '../environment/aliases.ts'
import { type Declarations, decodeDeclarations, encodeDeclarations } from '../environment/check/declarations.ts'
import { CondaSpec } from '../environment/conda/spec.ts'
import { WORK_PATHS } from '../sandbox/variable-paths.ts'
import { EVERYTHING, MAX_SHARED_DIRS } from '../shared/spec.ts'
import { MAX_JOB_VOLUMES, VOLUME_NAME } from '../volumes/spec.ts'
import { PROJECT_VARIABLE, SUBDIR_VARIABLE, subdirOf } from '../sandbox/start-dir.ts'

type Variables = Readonly<Record<string, string>>

export interface Setup {
  script: string
  /** Paths or patterns in the working directory. Empty if the script depends on all of it. */
  inputs: string[]
}

/** The backup of a job that cannot restart, which its requester keeps. */
const DefaultBackup = z.object({ everyMs: z.int().min(100).max(3_600_000), maxBytes: z.number().min(1) })
export type DefaultBackup = z.infer<typeof DefaultBackup>

export interface PrivateFields {
  setup: Setup
  /** The datasets whose files belong in a directory of the upload. */
  placed: Array<{ name: string; placeIn: string }>
  volumes: JobVolume[]
  /** What the members share if all of them can, as in `sharedDirs`. `ray_copies.py` reads it too. */
  shared: string[]
  /** The variables of `--shell-env` whose values have paths into the upload. */
  pathVariables: string[]
  /** The directory below `/work` in which the job's processes start, or ''. Its Python modules read it too. */
  subdir: string
  /** The user's paths, which the job gets too. Undefined if absent or invalid. */
  localMounts: LocalMounts | undefined
  /** The user's name, for a job that has her home directory. Undefined if absent or invalid. */
  login: string | undefined
  /** The project's path, if the job was to run in place and cannot. */
  displacedFrom: string | undefined
  /** Set if the job must not start without a path that it names, because nobody has confirmed its plan. */
  needsNamedPaths: boolean
  /** Undefined if absent or invalid. */
  conda: CondaSpec | undefined
  aliases: EnvironmentAliases | undefined
  /** Asks providers to install the working directory as a package. The version comes from git, or is empty. */
  project: { version: string } | undefined
  /** The declared packages, which providers compare with the installed ones. */
  declared: Declarations | undefined
  /** Asks providers to mark stderr in the log. */
  marksStderr: boolean
  /** Undefined if the program reads /dev/null. */
  stdin: InputKind | undefined
  /** See `zoneRuleOf`. */
  zoneRule: string | undefined
  /** See `withLibraryVariables`. */
  libraryVariables: Variables
  /** Undefined if the requester wants none. */
  backup: DefaultBackup | undefined
}

/** The names of the environment variables that carry the fields. */
export const Reserved = {
  placed: 'SWARM_PLACED',
  setup: 'SWARM_SETUP',
  setupInputs: 'SWARM_SETUP_INPUTS',
  volumes: 'SWARM_VOLUMES',
  shared: 'SWARM_SHARED_PATHS',
  pathVariables: 'SWARM_PATH_VARIABLES',
  subdir: SUBDIR_VARIABLE,
  localMounts: 'SWARM_LOCAL_PATHS',
  conda: 'SWARM_CONDA',
  aliases: 'SWARM_ENV_ALIASES',
  project: 'SWARM_INSTALL_PROJECT',
  declared: 'SWARM_DECLARED',
  stdin: 'SWARM_STDIN',
  /** Set beside the kind `stream` if the program gets it as a file. */
  stdinFile: 'SWARM_STDIN_FILE',
  zoneRule: 'SWARM_ZONE_RULE',
  displacedFrom: 'SWARM_DISPLACED_FROM',
  libraryVariables: 'SWARM_LIBRARY_VARIABLES',
  backup: 'SWARM_BACKUP',
  marksStderr: 'SWARM_MARK_STDERR'
} as const

/** Variables that only the node reads. Neither the preparation steps nor the program get them. */
export const NODE_ONLY: readonly string[] = [
  Reserved.placed,
  Reserved.setup,
  Reserved.setupInputs,
  Reserved.volumes,
  Reserved.declared,
  Reserved.stdin,
  Reserved.stdinFile,
  Reserved.zoneRule,
  Reserved.displacedFrom,
  Reserved.libraryVariables,
  Reserved.backup,
  Reserved.localMounts
]

const Volumes = z
  .array(z.object({ name: z.string().regex(VOLUME_NAME), path: z.string().max(2048), defaultFor: z.hex().optional() }))
  .max(MAX_JOB_VOLUMES + 1)

const Placed = z.array(z.object({ name: z.string(), placeIn: z.string().max(1024) }))

const SharedDirs = z
  .array(
    z.string().refine((dir) => dir === EVERYTHING || dir.split('/').every((name) => !['', '.', '..'].includes(name)))
  )
  .max(MAX_SHARED_DIRS)

export function encodeFields(fields: { [K in keyof PrivateFields]?: PrivateFields[K] | undefined }): Variables {
  const {
    setup,
    volumes = [],
    shared = [],
    conda,
    project,
    declared,
    marksStderr,
    login,
    libraryVariables = {}
  } = fields
  const required: Variables = fields.needsNamedPaths === true ? { required: '' } : {}
  return {
    ...(declared && { [Reserved.declared]: encodeDeclarations(declared) }),
    ...(project && { [Reserved.project]: project.version }),
    ...(marksStderr === true && { [Reserved.marksStderr]: '1' }),
    ...(fields.stdin && { [Reserved.stdin]: fields.stdin }),
    ...(fields.stdin === 'file' && { [Reserved.stdin]: 'stream', [Reserved.stdinFile]: '1' }),
    ...(fields.zoneRule && { [Reserved.zoneRule]: fields.zoneRule }),
    ...(fields.subdir && { [Reserved.subdir]: fields.subdir }),
    ...(fields.localMounts && {
      [Reserved.localMounts]: String(
        new URLSearchParams({
          project: fields.localMounts.project,
          ...omitUndefined({ home: fields.localMounts.home, login }),
          ...required
        })
      )
    }),
    ...(fields.displacedFrom && {
      [Reserved.displacedFrom]: String(new URLSearchParams({ project: fields.displacedFrom, ...required }))
    }),
    ...(Object.keys(libraryVariables).length > 0 && {
      [Reserved.libraryVariables]: String(new URLSearchParams(libraryVariables))
    }),
    ...((fields.placed ?? []).length > 0 && { [Reserved.placed]: JSON.stringify(fields.placed) }),
    ...(fields.backup && { [Reserved.backup]: JSON.stringify(fields.backup) }),
    ...(conda && { [Reserved.conda]: JSON.stringify(conda) }),
    ...(fields.aliases && { [Reserved.aliases]: JSON.stringify(fields.aliases) }),
    ...(setup && { [Reserved.setup]: setup.script, [Reserved.setupInputs]: setup.inputs.join('\n') }),
    ...(fields.pathVariables?.length && { [Reserved.pathVariables]: fields.pathVariables.join() }),
    ...(shared.length > 0 && { [Reserved.shared]: JSON.stringify(shared) }),
    ...(volumes.length > 0 && { [Reserved.volumes]: JSON.stringify(volumes) })
  }
}

/** JSON is parsed on access, so invalid `volumes` throw only in the step that reads them. */
export function decodeFields(env: Variables): Readonly<PrivateFields> {
  const { [Reserved.setup]: script = '', [Reserved.setupInputs]: inputs = '', [Reserved.project]: version } = env
  const paths = new URLSearchParams(env[Reserved.localMounts])
  const displaced = new URLSearchParams(env[Reserved.displacedFrom])
  return {
    setup: { script, inputs: inputs.split('\n').filter((path) => path !== '') },
    pathVariables: env[Reserved.pathVariables]?.split(',') ?? [],
    get placed() {
      return Placed.parse(JSON.parse(env[Reserved.placed] ?? '[]'))
    },
    get volumes() {
      return Volumes.parse(JSON.parse(env[Reserved.volumes] ?? '[]'))
    },
    get shared() {
      return SharedDirs.parse(JSON.parse(env[Reserved.shared] ?? '[]'))
    },
    subdir: subdirOf(env),
    get localMounts() {
      return decodeLocalMounts(env[Reserved.localMounts] ?? '')
    },
    login: LOGIN.exec(paths.get('login') ?? '')?.[0],
    displacedFrom: displaced.get('project') || undefined,
    needsNamedPaths: paths.has('required') || displaced.has('required'),
    libraryVariables: Object.fromEntries(new URLSearchParams(env[Reserved.libraryVariables])),
    get conda() {
      return CondaSpec.safeParse(tryParseJson(env[Reserved.conda] ?? '')).data
    },
    get backup() {
      return DefaultBackup.safeParse(tryParseJson(env[Reserved.backup] ?? '')).data
    },
    get aliases() {
      return EnvironmentAliases.safeParse(tryParseJson(env[Reserved.aliases] ?? '')).data
    },
    get declared() {
      const text = env[Reserved.declared]
      return text === undefined ? undefined : decodeDeclarations(text)
    },
    project: version === undefined ? undefined : { version },
    stdin: Reserved.stdinFile in env ? 'file' : INPUT_KINDS.find((kind) => kind === env[Reserved.stdin]),
    zoneRule: env[Reserved.zoneRule],
    marksStderr: Reserved.marksStderr in env
  }
}

function decodeLocalMounts(text: string): LocalMounts | undefined {
  const { project = '', home } = Object.fromEntries(new URLSearchParams(text))
  const mounts = { project, ...omitUndefined({ home }) }
  return localMountsProblem(mounts) === undefined ? mounts : undefined
}

/** Removes the project's path, which names a user and a directory, unless the job runs in place. */
export function withoutOptionalPaths(env: Variables): Variables {
  return decodeFields(env).localMounts?.home === undefined ? withoutVariables(env, [Reserved.localMounts]) : env
}

/** Gives a job that runs in place its directories, and turns the paths that the requester translated back. */
export function withLocalPaths(env: Variables, canMount = true): Variables {
  const { localMounts, login, pathVariables } = decodeFields(env)
  if (localMounts?.home === undefined || !canMount) return withoutVariables(env, [PROJECT_VARIABLE])
  const { project, home } = localMounts
  const translated = [...pathVariables, 'PYTHONPATH']
  const entries = Object.entries(env).map(
    ([name, value]) => [name, translated.includes(name) ? value.replaceAll(WORK_PATHS, () => project) : value] as const
  )
  const user = omitUndefined({ USER: login, LOGNAME: login })
  return { ...user, ...Object.fromEntries(entries), HOME: home, [PROJECT_VARIABLE]: project }
}

/** @param root the prefix of paths in a sandbox without a mount namespace */
export function withRootedPaths(env: Variables, root: string): Variables {
  const { pathVariables } = decodeFields(env)
  const entries = Object.entries(withoutVariables(env, [Reserved.pathVariables])).map(
    ([name, value]) =>
      [name, pathVariables.includes(name) ? value.replaceAll(WORK_PATHS, (path) => root + path) : value] as const
  )
  return Object.fromEntries(entries)
}

/** The requester decides on a backup once it knows the job's providers. */
export function withBackupField(env: Variables, backup: DefaultBackup | undefined): Variables {
  return { ...withoutVariables(env, [Reserved.backup]), ...encodeFields({ backup }) }
}

export function withoutVariables(env: Variables, names: readonly string[]): Variables {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !names.includes(name)))
}

/**
 * Replaces the volumes variable. Volumes are assigned per member after the job is submitted, and a user's variable of
 * the same name must not add any.
 */
export function withVolumes(env: Variables, volumes: readonly JobVolume[]): Variables {
  return { ...withoutVariables(env, [Reserved.volumes]), ...encodeFields({ volumes: [...volumes] }) }
}

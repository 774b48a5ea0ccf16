/**
 * Creates a job's sandbox. Root runs bubblewrap inside the job's network namespace and cgroups, so that it can mount
 * any Python, even one in a private home folder. The job's programs run there as the lease's own user, without any
 * capability. The uploaded working directory is mounted read-only at `/sent`, and `/work` is its writable copy.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ATTACHABLE, IMAGE_CHANGES, IMAGE_ROOT } from '../mounts/attach.ts'
import type { ProcessGroups } from '../cgroup.ts'
import type { Bind, OpenPaths } from '../arguments/host-paths.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { gpuAccess } from '../gpu/gpu.ts'
import { nsenterNetworkArgs, type Names, TEMPORARY_FOLDER, TUNNEL_LINK } from '../names.ts'
import { launch, type Launched } from './launch.ts'
import {
  ISOLATION_ARGUMENTS,
  samePathMountArguments,
  etcArguments,
  folderArguments,
  makeRayFolder,
  systemArguments
} from '../system-files.ts'
import { timeNamespaceWrapper, antiFingerprintArguments } from './unnamed.ts'
import { bwrapSupportsSize, tmpfs } from './tmpfs.ts'
import type { SandboxSpec } from '../verbs.ts'
import { workArguments } from './work-folder.ts'

/** Folders that every sandbox has below its root. */
const RESERVED_FOLDERS = /^\/(bin|changes|dev|env|etc|lib|proc|ray|run|runtime|sbin|sent|sys|tmp|usr|var|work)$/

/** A running sandbox. */
export interface Sandbox extends Launched {
  /** The supplementary groups that the job's user needs to open its GPUs. */
  groups: number[]
  spec: SandboxSpec
}

/** Creates the cgroup and the sandbox, and resolves once the first program has read its environment. */
export async function createSandbox(
  names: Names,
  uid: number,
  spec: SandboxSpec,
  cgroups: ProcessGroups,
  openPaths: OpenPaths,
  nameServer?: string
): Promise<Sandbox> {
  for (const use of ['readOnly', 'writable'] as const) for (const path of spec[use] ?? []) openPaths.check(use, path)
  const logFile = openPaths.log(spec.logFile)
  const gpu = await gpuAccess(spec.gpus, names.folder)
  cgroups.create(names.cgroup, spec.limits, gpu.devices)
  const sysArgs = [...gpu.args, ...cgroupArguments(cgroups, names)]
  const args = bwrapArguments(
    names,
    uid,
    spec,
    sysArgs,
    await bwrapSupportsSize(),
    await openPaths.binder(),
    nameServer
  )
  const { argv, env } = spec
  // Wrappers that enter the job's namespaces, then exec bwrap.
  const before = [tool('nsenter'), ...nsenterNetworkArgs(names), ...timeNamespaceWrapper()]
  const firstProgram = { argv, env, cwd: '/ray', uid, groups: gpu.groups, stdout: logFile, stderr: logFile }
  return {
    ...(await launch(cgroups, names, { before, args, logFile, bound: openPaths.bound }, firstProgram)),
    groups: gpu.groups,
    spec
  }
}

/** bwrap arguments that expose a job's own cgroup to it, read-only. */
function cgroupArguments(cgroups: ProcessGroups, names: Names): string[] {
  const folders = cgroups.visibleFolders(names.cgroup)
  const parents = folderArguments('/sys', '/sys/fs', '/sys/fs/cgroup')
  return [...parents, ...folders.flatMap(({ hostDir, inside }) => ['--ro-bind', hostDir, inside])]
}

/**
 * bwrap arguments that list the job's network interfaces in /sys. UCX, the transport of MPICH, finds them only through
 * these symlinks.
 */
function interfaceArguments(): string[] {
  const devices = '/sys/devices/virtual/net'
  return [
    ...folderArguments('/sys/class', '/sys/class/net', '/sys/devices', '/sys/devices/virtual', devices),
    ...['lo', TUNNEL_LINK].flatMap((link) => [
      ...folderArguments(`${devices}/${link}`),
      ...['--symlink', `${devices}/${link}`, `/sys/class/net/${link}`]
    ])
  ]
}

/** All arguments of bwrap except for the command. Throws `bad-argument` for paths that do not exist. */
function bwrapArguments(
  names: Names,
  uid: number,
  spec: SandboxSpec,
  sysArgs: string[],
  supportsSize: boolean,
  bind: Bind,
  nameServer: string | undefined
): string[] {
  const { binds = [] } = spec
  for (const { inside } of binds) checkMountPoint(inside)
  // /var/tmp is usually a symlink to /tmp, but nothing can be mounted through a symlink.
  const usesVarTmp = [...spec.readOnly, ...(spec.writable ?? [])].some((path) => path.startsWith('/var/tmp/'))
  return [
    ...ISOLATION_ARGUMENTS,
    ...['--hostname', names.hostname],
    ...systemArguments(),
    ...tmpfs('/tmp', spec.limits.tmpMib, supportsSize),
    ...['--perms', '1777', '--dir', TEMPORARY_FOLDER],
    ...folderArguments('/var', '/run'),
    ...(usesVarTmp ? tmpfs('/var/tmp', spec.limits.tmpMib, supportsSize) : ['--symlink', '/tmp', '/var/tmp']),
    ...etcArguments(names, uid, nameServer),
    ...samePathMountArguments(spec.readOnly, (path) => bind('readOnly', path)),
    ...samePathMountArguments(spec.writable ?? [], (path) => bind('writable', path)),
    ...['--proc', '/proc', ...antiFingerprintArguments(names), '--dev', '/dev'],
    ...tmpfs('/dev/shm', spec.limits.shmMib, supportsSize),
    ...sysArgs,
    ...interfaceArguments(),
    ...folderArguments(...ATTACHABLE, IMAGE_ROOT, IMAGE_CHANGES),
    ...interruptedImageArguments(names),
    ...binds.flatMap(({ hostDir, inside }) => bind('bind', hostDir, inside)),
    ...(spec.venv === undefined ? [] : venvArguments(spec.venv, bind)),
    ...bind('workDir', spec.workDir, '/sent'),
    ...workArguments(names),
    ...['--bind', makeRayFolder(names, uid), '/ray', '--chdir', '/']
  ]
}

/** Shows what an interrupted job wrote in its image, without the image's own files. */
function interruptedImageArguments({ folder }: Names): string[] {
  const written = join(folder, 'root')
  return existsSync(written) ? ['--bind', written, IMAGE_ROOT, '--ro-bind', written, IMAGE_CHANGES] : []
}

function venvArguments(venv: string, bind: Bind): string[] {
  return [...bind('venv', venv, '/runtime'), '--symlink', venv, '/env', ...folderArguments('/env-changes')]
}

/** Throws `bad-argument` if a mount at `inside` would hide something that the sandbox has already. */
function checkMountPoint(inside: string): void {
  if (!/^\/[a-z]{1,16}$/.test(inside) || RESERVED_FOLDERS.test(inside) || [...ATTACHABLE, IMAGE_ROOT].includes(inside))
    throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is not a free directory of a sandbox`)
}

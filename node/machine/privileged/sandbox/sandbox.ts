/**
 * Makes a job's sandbox. Root runs bubblewrap inside the job's network namespace and cgroups, so that it can mount any
 * Python, even one in a home folder that only its user can read. The job's programs run there as the lease's own user,
 * without any capability.
 */
import { ATTACHABLE, IMAGE_CHANGES, IMAGE_ROOT } from '../mounts/attach.ts'
import type { ProcessGroups } from '../cgroup.ts'
import type { Bind, OpenPaths } from '../arguments/host-paths.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { gpuAccess } from '../gpu/gpu.ts'
import { inNetwork, type Names, TUNNEL_LINK } from '../names.ts'
import { launch, type Launched } from './launch.ts'
import { APART, atOwnPaths, etcArguments, folderArguments, makeRayFolder, systemArguments } from '../system-files.ts'
import { newClocks, unnamedArguments } from './unnamed.ts'
import { bwrapTakesSize, tmpfs } from './tmpfs.ts'
import type { SandboxSpec } from '../verbs.ts'
import { workArguments } from './work-folder.ts'

/** Folders that every sandbox has below its root. */
const OWN_FOLDERS = /^\/(bin|changes|dev|env|etc|lib|proc|ray|run|runtime|sbin|sent|sys|tmp|usr|var|work)$/

/** A running sandbox. */
export interface Sandbox extends Launched {
  /** The groups of the job's user besides its own, so that it can open its GPUs. */
  groups: number[]
  spec: SandboxSpec
}

/** Makes the cgroup and the sandbox, and resolves once the first program has its environment. */
export async function createSandbox(
  names: Names,
  uid: number,
  spec: SandboxSpec,
  cgroups: ProcessGroups,
  open: OpenPaths,
  nameServer?: string
): Promise<Sandbox> {
  for (const use of ['readOnly', 'writable'] as const) for (const path of spec[use] ?? []) open.check(use, path)
  const logFile = open.log(spec.logFile)
  const gpu = await gpuAccess(spec.gpus, names.folder)
  cgroups.create(names.cgroup, spec.limits, gpu.devices)
  const inSys = [...gpu.args, ...limitArguments(cgroups, names)]
  const args = bwrapArguments(names, uid, spec, inSys, await bwrapTakesSize(), await open.binder(), nameServer)
  const { argv, env } = spec
  const before = [tool('nsenter'), ...inNetwork(names), ...newClocks()]
  const first = { argv, env, cwd: '/ray', uid, groups: gpu.groups, stdout: logFile, stderr: logFile }
  return {
    ...(await launch(cgroups, names, { before, args, logFile, bound: open.bound }, first)),
    groups: gpu.groups,
    spec
  }
}

/** Shows a job its own cgroup, read-only. */
function limitArguments(cgroups: ProcessGroups, names: Names): string[] {
  const folders = cgroups.visibleFolders(names.cgroup)
  const parents = folderArguments('/sys', '/sys/fs', '/sys/fs/cgroup')
  return [...parents, ...folders.flatMap(({ hostDir, inside }) => ['--ro-bind', hostDir, inside])]
}

/** The names of the job's own network interfaces. UCX, the transport of MPICH, finds them only by these links. */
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
  inSys: string[],
  isSized: boolean,
  bind: Bind,
  nameServer: string | undefined
): string[] {
  const { binds = [] } = spec
  for (const { inside } of binds) checkInside(inside)
  // Nothing can be mounted through a link.
  const usesVarTmp = [...spec.readOnly, ...(spec.writable ?? [])].some((path) => path.startsWith('/var/tmp/'))
  return [
    ...APART,
    ...['--hostname', names.hostname],
    ...systemArguments(),
    ...tmpfs('/tmp', spec.limits.tmpMib, isSized),
    ...folderArguments('/var', '/run'),
    ...(usesVarTmp ? tmpfs('/var/tmp', spec.limits.tmpMib, isSized) : ['--symlink', '/tmp', '/var/tmp']),
    ...etcArguments(names, uid, nameServer),
    ...atOwnPaths(spec.readOnly, (path) => bind('readOnly', path)),
    ...atOwnPaths(spec.writable ?? [], (path) => bind('writable', path)),
    ...['--proc', '/proc', ...unnamedArguments(names), '--dev', '/dev'],
    ...tmpfs('/dev/shm', spec.limits.shmMib, isSized),
    ...inSys,
    ...interfaceArguments(),
    ...folderArguments(...ATTACHABLE, IMAGE_ROOT, IMAGE_CHANGES),
    ...binds.flatMap(({ hostDir, inside }) => bind('bind', hostDir, inside)),
    ...(spec.venv === undefined ? [] : venvArguments(spec.venv, bind)),
    ...bind('workDir', spec.workDir, '/sent'),
    ...workArguments(names),
    ...['--bind', makeRayFolder(names, uid), '/ray', '--chdir', '/']
  ]
}

function venvArguments(venv: string, bind: Bind): string[] {
  return [...bind('venv', venv, '/runtime'), '--symlink', venv, '/env', ...folderArguments('/env-changes')]
}

/** Throws `bad-argument` if a mount at `inside` would hide something that the sandbox has already. */
function checkInside(inside: string): void {
  if (!/^\/[a-z]{1,16}$/.test(inside) || OWN_FOLDERS.test(inside) || [...ATTACHABLE, IMAGE_ROOT].includes(inside))
    throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is not a free directory of a sandbox`)
}

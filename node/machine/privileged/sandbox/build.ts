/**
 * Runs a build: a program, such as pip, that produces files for later jobs. Like a job it is unprivileged, has its own
 * user and a memory limit, and sees only its own folder. Unlike a job it runs in the node's network namespace, because
 * it downloads from the host's package index.
 */
import { existsSync, realpathSync } from 'node:fs'
import type { ProcessGroups } from '../cgroup.ts'
import { type Bind, type HostPaths, OpenPaths } from '../arguments/host-paths.ts'
import { tool } from '../host/command.ts'
import { giveToJob } from '../host/user.ts'
import { nsenterRootArgs, type Names } from '../names.ts'
import { launch } from './launch.ts'
import {
  ISOLATION_ARGUMENTS,
  samePathMountArguments,
  bindArguments,
  etcArguments,
  folderArguments,
  systemArguments
} from '../system-files.ts'
import { bwrapSupportsSize, tmpfs } from './tmpfs.ts'
import type { BuildSpec, SandboxProcess } from '../verbs.ts'

/** Where a build finds its own folder. */
export const BUILD_FOLDER = '/build'

/** Files that name resolution needs. On many systems /etc/resolv.conf is a link to a file outside of /etc. */
const RESOLVER_PATHS = ['/run/systemd/resolve', '/etc/resolv.conf']

/** Starts a build, and resolves once it has read its environment variables. Its folder is chowned to its user. */
export async function startBuild(
  names: Names,
  uid: number,
  spec: BuildSpec,
  cgroups: ProcessGroups,
  paths?: HostPaths
): Promise<SandboxProcess> {
  using openPaths = new OpenPaths(paths)
  const readOnly = spec.readOnly.map((path) => path.replace(/(?<=[^/])\/+$/, ''))
  for (const path of readOnly) openPaths.check('readOnly', path)
  const logFile = openPaths.log(spec.logFile)
  giveToJob(openPaths.directory('build', spec.folder), uid)
  cgroups.create(names.cgroup, spec.limits, [])
  const { argv, env } = spec
  const etc = spec.hasJobEtc === true ? etcArguments(names, uid) : hostEtcArguments()
  const args = bwrapArguments({ ...spec, readOnly }, etc, await bwrapSupportsSize(), await openPaths.binder())
  const firstProgram = { argv, env, cwd: BUILD_FOLDER, uid, stdout: 'pipe', stderr: logFile }
  const before = names.userNamespaces === undefined ? [] : [tool('nsenter'), ...nsenterRootArgs(names), '--']
  return (await launch(cgroups, names, { before, args, logFile, bound: openPaths.bound }, firstProgram)).process
}

function bwrapArguments(spec: BuildSpec, etc: string[], supportsSize: boolean, bind: Bind): string[] {
  return [
    ...ISOLATION_ARGUMENTS,
    ...(spec.isOffline === true ? ['--unshare-net'] : []),
    ...systemArguments(),
    ...folderArguments('/run', '/var', '/tmp'),
    ...etc,
    // /etc is mounted already, and bwrap would follow symlinks in these paths.
    ...samePathMountArguments(
      spec.readOnly.filter((path) => !path.startsWith('/etc/')),
      (path) => bind('readOnly', path)
    ),
    ...['--proc', '/proc', '--dev', '/dev'],
    // Python's locks between processes are files in /dev/shm.
    ...tmpfs('/dev/shm', spec.limits.shmMib, supportsSize),
    ...bind('build', spec.folder, BUILD_FOLDER),
    ...['--chdir', '/']
  ]
}

function hostEtcArguments(): string[] {
  return ['--ro-bind', '/etc', '/etc', ...bindArguments('--ro-bind', resolverFiles())]
}

/** The files of `RESOLVER_PATHS` that lie outside of /etc. A build sees /etc anyway. */
function resolverFiles(): string[] {
  const found = RESOLVER_PATHS.filter((path) => existsSync(path)).map((path) => realpathSync(path))
  return found.filter((path) => !path.startsWith('/etc/'))
}

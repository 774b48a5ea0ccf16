/**
 * Runs a program that makes files for later jobs, such as pip. Like a job it is unprivileged, has a user of its own and
 * a memory limit, and sees no folder but its own. Unlike a job it runs in the node's own network, because it downloads
 * from the host's package index.
 */
import { existsSync, realpathSync } from 'node:fs'
import type { ProcessGroups } from '../cgroup.ts'
import { type Bind, type HostPaths, OpenPaths } from '../arguments/host-paths.ts'
import { tool } from '../host/command.ts'
import { giveToJob } from '../host/user.ts'
import { asRoot, type Names } from '../names.ts'
import { launch } from './launch.ts'
import { APART, atOwnPaths, bindArguments, folderArguments, systemArguments } from '../system-files.ts'
import { bwrapTakesSize, tmpfs } from './tmpfs.ts'
import type { BuildSpec, SandboxProcess } from '../verbs.ts'

/** Where a build finds its own folder. */
export const BUILD_FOLDER = '/build'

/** Files that name resolution needs. On many systems /etc/resolv.conf is a link to a file outside of /etc. */
const RESOLVER_PATHS = ['/run/systemd/resolve', '/etc/resolv.conf']

/** Starts a build, and resolves once it has its environment. Its folder comes to belong to its user. */
export async function startBuild(
  names: Names,
  uid: number,
  spec: BuildSpec,
  cgroups: ProcessGroups,
  paths?: HostPaths
): Promise<SandboxProcess> {
  using open = new OpenPaths(paths)
  const readOnly = spec.readOnly.map((path) => path.replace(/(?<=[^/])\/+$/, ''))
  for (const path of readOnly) open.check('readOnly', path)
  const logFile = open.log(spec.logFile)
  giveToJob(open.directory('build', spec.folder), uid)
  cgroups.create(names.cgroup, spec.limits, [])
  const { argv, env } = spec
  const args = bwrapArguments({ ...spec, readOnly }, await bwrapTakesSize(), await open.binder())
  const first = { argv, env, cwd: BUILD_FOLDER, uid, stdout: 'pipe', stderr: logFile }
  const before = names.userNamespaces === undefined ? [] : [tool('nsenter'), ...asRoot(names), '--']
  return (await launch(cgroups, names, { before, args, logFile, bound: open.bound }, first)).process
}

function bwrapArguments(spec: BuildSpec, isSized: boolean, bind: Bind): string[] {
  return [
    ...APART,
    ...(spec.isOffline === true ? ['--unshare-net'] : []),
    ...systemArguments(),
    ...['--ro-bind', '/etc', '/etc'],
    ...folderArguments('/run', '/var', '/tmp'),
    ...bindArguments('--ro-bind', resolverFiles()),
    // What is in /etc is there already, and bwrap would follow links on the way to it.
    ...atOwnPaths(
      spec.readOnly.filter((path) => !path.startsWith('/etc/')),
      (path) => bind('readOnly', path)
    ),
    ...['--proc', '/proc', '--dev', '/dev'],
    // Python's locks between processes are files in /dev/shm.
    ...tmpfs('/dev/shm', spec.limits.shmMib, isSized),
    ...bind('build', spec.folder, BUILD_FOLDER),
    ...['--chdir', '/']
  ]
}

/** The files of `RESOLVER_PATHS` that lie outside of /etc. A build sees /etc anyway. */
function resolverFiles(): string[] {
  const found = RESOLVER_PATHS.filter((path) => existsSync(path)).map((path) => realpathSync(path))
  return found.filter((path) => !path.startsWith('/etc/'))
}

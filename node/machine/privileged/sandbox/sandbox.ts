/**
 * Makes a job's sandbox. Root runs bubblewrap inside the job's network namespace and cgroups, so that it can mount any
 * Python, even one in a home folder that only its user can read. The first thing that runs in the sandbox is `setpriv`,
 * which switches to the lease's own user and gives up every capability.
 */
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { ATTACHABLE, IMAGE_CHANGES, IMAGE_ROOT } from '../mounts/attach.ts'
import type { Cgroups } from '../cgroup.ts'
import { checkExists } from '../check.ts'
import { asJobUser, sandboxProcess, shellText, start } from './child.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { gpuAccess } from '../gpu/gpu.ts'
import type { Names } from '../names.ts'
import { identify, type ProcessId } from '../host/process-table.ts'
import { seccompProgram } from './seccomp.ts'
import { APART, bindArguments, etcArguments, folderArguments, makeRayFolder, systemArguments } from '../system-files.ts'
import { newClocks, unnamedArguments } from './unnamed.ts'
import { bwrapTakesSize, tmpfs } from './tmpfs.ts'
import type { SandboxProcess, SandboxSpec } from '../verbs.ts'
import { workArguments } from './work-folder.ts'

/**
 * Descriptors of bwrap. It reads its arguments from the first, so that none is in its command line, and the filter of
 * system calls from the second. To the third it writes the pid of the sandbox's first process.
 */
const ARGS_FD = 4
const SECCOMP_FD = 5
const INFO_FD = 6

/** Folders that every sandbox has below its root. */
const OWN_FOLDERS = /^\/(bin|changes|dev|etc|lib|proc|ray|run|sbin|sent|tmp|usr|var|work)$/

/** A running sandbox. */
export interface Sandbox {
  /** PID 1 of its PID namespace, as the host sees it. */
  init: ProcessId
  /** The first program, with which the sandbox ends. Undefined if it had ended before it could be looked up. */
  program: ProcessId | undefined
  process: SandboxProcess
  /** The groups of the job's user besides its own, so that it can open its GPUs. */
  groups: number[]
  spec: SandboxSpec
}

/** Makes the cgroup and the sandbox, and resolves once the first program has its environment. */
export async function createSandbox(
  names: Names,
  uid: number,
  spec: SandboxSpec,
  cgroups: Cgroups,
  nameServer?: string
): Promise<Sandbox> {
  const gpu = await gpuAccess(spec.gpus, names.folder)
  const inSys = [...gpu.args, ...limitArguments(cgroups, names)]
  const args = bwrapArguments(names, uid, spec, inSys, await bwrapTakesSize(), nameServer)
  cgroups.create(names.cgroup, spec.limits, gpu.devices)
  const entry = asJobUser(uid, '/ray', spec.argv, gpu.groups)
  const bwrap = [tool('nsenter'), `--net=${names.namespacePath}`, ...newClocks(), ...bwrapCommand(), ...entry]
  const started = await start(cgroups, names.cgroup, {
    argv: bwrap,
    env: shellText(spec.env),
    stdout: spec.logFile,
    stderr: spec.logFile,
    more: [...bwrapInput(args), undefined]
  })
  const pid = await readInit(started.pipes[INFO_FD - ARGS_FD] as Duplex)
  const init = identify(pid) ?? { pid, startTime: 'ended' }
  const program = started.childOf(pid)
  return { init, program, process: sandboxProcess(started, program, init), groups: gpu.groups, spec }
}

/** Shows a job its own cgroup, read-only. */
function limitArguments(cgroups: Cgroups, names: Names): string[] {
  const folders = cgroups.visibleFolders(names.cgroup)
  const parents = folderArguments('/sys', '/sys/fs', '/sys/fs/cgroup')
  return [...parents, ...folders.flatMap(({ hostDir, inside }) => ['--ro-bind', hostDir, inside])]
}

/** The command line of bwrap, which reads its arguments from `ARGS_FD`. */
export function bwrapCommand(): string[] {
  return [tool('bwrap'), '--args', String(ARGS_FD), '--']
}

/** What bwrap reads from `ARGS_FD` and `SECCOMP_FD`. */
export function bwrapInput(args: string[]): [string, Buffer] {
  const filter = seccompProgram()
  const all = filter === undefined ? args : [...args, '--seccomp', String(SECCOMP_FD)]
  return [all.map((arg) => `${arg}\0`).join(''), filter ?? Buffer.alloc(0)]
}

/** All arguments of bwrap except for the command. Throws `bad-argument` for paths that do not exist. */
function bwrapArguments(
  names: Names,
  uid: number,
  spec: SandboxSpec,
  inSys: string[],
  isSized: boolean,
  nameServer: string | undefined
): string[] {
  const { binds = [] } = spec
  for (const path of [...spec.readOnly, ...binds.map(({ hostDir }) => hostDir), spec.workDir]) checkExists(path)
  for (const { inside } of binds) checkInside(inside)
  return [
    ...APART,
    ...['--info-fd', String(INFO_FD), '--hostname', names.hostname],
    ...systemArguments(),
    ...tmpfs('/tmp', spec.limits.tmpMib, isSized),
    ...folderArguments('/var', '/run'),
    ...['--symlink', '/tmp', '/var/tmp'],
    ...etcArguments(names, uid, nameServer),
    ...bindArguments('--ro-bind', spec.readOnly),
    ...['--proc', '/proc', ...unnamedArguments(names), '--dev', '/dev'],
    ...tmpfs('/dev/shm', spec.limits.shmMib, isSized),
    ...inSys,
    ...folderArguments(...ATTACHABLE, IMAGE_ROOT, IMAGE_CHANGES),
    ...binds.flatMap(({ hostDir, inside }) => ['--ro-bind', hostDir, inside]),
    ...workArguments(names, spec.workDir),
    ...['--bind', makeRayFolder(names, uid), '/ray', '--chdir', '/']
  ]
}

/** Throws `bad-argument` if a mount at `inside` would hide something that the sandbox has already. */
function checkInside(inside: string): void {
  if (!/^\/[a-z]{1,16}$/.test(inside) || OWN_FOLDERS.test(inside) || [...ATTACHABLE, IMAGE_ROOT].includes(inside))
    throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is not a free directory of a sandbox`)
}

/** Reads the pid of the sandbox's first process from bwrap, which writes `{"child-pid": N, …}`. */
async function readInit(pipe: Duplex): Promise<number> {
  const match = /"child-pid"\s*:\s*([0-9]+)\s*[,}]/.exec(await text(pipe))
  if (match === null) throw new PrivilegedError('sandbox-failed', 'bubblewrap did not name its first process')
  return Number(match[1])
}

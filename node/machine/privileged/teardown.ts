/**
 * Removes all of a job's resources. It needs only the job's name, so that a sweep (the cleanup of leftovers at startup)
 * works after a crash at any moment. The order matters: processes and cgroups first, and the job's on-disk record last.
 * In between, the files are removed in parallel with the network: the namespace, a WireGuard device that was not moved
 * into it yet, nftables tables on the host, and the wireguard-go daemon with its socket.
 */
import { basename, dirname, join } from 'node:path'
import type { Cgroups } from './cgroup.ts'
import { findTool, runUnchecked } from './host/command.ts'
import { deleteUnmovedDevice } from './network/device.ts'
import { PrivilegedError } from './error.ts'
import { abortSharedMounts } from './mounts/fuse.ts'
import { keepWrittenFolders } from './sandbox/kept-files.ts'
import { type JobName, NAME_PATTERN, type Names } from './names.ts'
import { deleteNamespace, namespacesOf } from './network/netns.ts'
import { allPids, commandLine, identifyProcesses, type ProcessId, signalProcess } from './host/process-table.ts'
import type { Records } from './record.ts'
import { removeFolder } from './host/remove-folder.ts'
import { until } from './host/wait.ts'
import { reapDaemon } from './network/wireguard-go.ts'
import { namesIn } from './host/read.ts'

/** What a teardown needs besides the job's names. */
export interface TeardownOptions {
  /** The job's wireguard-go process, if it has one. */
  daemon: ProcessId | undefined
  /** Names of the warm-pool network that the job took, if any. */
  base: Names | undefined
  /** Whether the device is known to be in the job's namespace, with which it disappears. Default false. */
  isDeviceMoved?: boolean
  /** Whether what the job wrote stays. Default false. */
  keepsFiles?: boolean
  cgroups: Cgroups
  records: Records
  /** Disconnects the job from the internet. Absent if it never was connected. */
  closeEgress?: () => Promise<void>
}

/**
 * Removes all of a job's resources. Idempotent. If it rejects with `destroy-incomplete`, the record stays for the next
 * sweep.
 */
export async function teardown(names: Names, options: TeardownOptions): Promise<void> {
  const { base, cgroups, records, closeEgress } = options
  abortSharedMounts(cgroups.pids(names.cgroup))
  await cgroups.destroy(names.cgroup)
  await closeEgress?.()
  // The network's removal mostly waits for the kernel.
  const files = options.keepsFiles === true ? keepWrittenFolders(names.folder) : removeJobFolder(names)
  const removals = await Promise.allSettled([removeNetwork(names, options), files])
  for (const removal of removals) if (removal.status === 'rejected') throw removal.reason
  await records.remove(names.name)
  if (base !== undefined) await records.remove(base.name)
}

async function removeNetwork(names: Names, { daemon, base, isDeviceMoved = false }: TeardownOptions): Promise<void> {
  const allNames = base === undefined ? [names] : [names, base]
  await Promise.all(allNames.map(deleteNamespace))
  await Promise.all([...(isDeviceMoved ? [] : allNames.map(deleteUnmovedDevice)), deleteHostTable(names)])
  for (const each of allNames) await reapDaemon(each, daemon)
}

/** The folder in which finished jobs' files await deletion. */
export function trashOf(stateDir: string): string {
  return join(stateDir, 'removed')
}

/**
 * Removes a job's files and then its record. Call it only when all its other resources are gone. Rejects with
 * `destroy-incomplete`.
 */
export async function removeFiles(names: Names, records: Records): Promise<void> {
  await removeJobFolder(names)
  await records.remove(names.name)
}

async function removeJobFolder({ folder }: Names): Promise<void> {
  try {
    await removeFolder(folder, trashOf(dirname(dirname(folder))))
  } catch (cause) {
    throw new PrivilegedError('destroy-incomplete', `cannot remove ${folder}`, cause)
  }
}

/** Tools that a node runs with a job's namespace or link in their arguments. */
const JOB_TOOLS = new Set(['ip', 'mount', 'nsenter', 'setpriv', 'sh', 'env', 'bwrap'])

/** How long a killed tool may take to exit, ms. */
const KILL_MS = 2_000

/**
 * Kills the tools that are still running for a job whose node has died. Otherwise one of them could create a resource
 * after the sweep.
 */
export async function killOrphanedTools(names: Names): Promise<void> {
  const orphans = (): ProcessId[] => identifyProcesses(allPids().filter((pid) => isToolFor(names, commandLine(pid))))
  await until(() => {
    const alive = orphans()
    for (const id of alive) signalProcess(id, 'SIGKILL')
    return alive.length === 0
  }, KILL_MS)
}

function isToolFor(names: Names, [file = '', ...args]: string[]): boolean {
  if (!JOB_TOOLS.has(basename(file))) return false
  return args.some((arg) => arg === names.namespace || arg === names.link || arg.includes(names.namespacePath))
}

/** Names of all jobs of an owner that have a record, a namespace, a cgroup or a folder on this host. */
export async function findJobs(
  owner: string,
  stateDir: string,
  cgroups: Cgroups,
  records: Records
): Promise<JobName[]> {
  const all = [
    ...(await records.names()),
    ...(await namespacesOf(owner)),
    ...cgroups.jobs(owner),
    ...namesIn(join(stateDir, 'jobs'))
  ]
  return [...new Set(all)].filter((name) => NAME_PATTERN.test(name)).sort()
}

async function deleteHostTable(names: Names): Promise<void> {
  if (findTool('nft') !== undefined) await runUnchecked(['nft', 'delete', 'table', 'inet', names.table])
}

/** Checks whether this user can run sandboxes in user namespaces by running one, and suggests fixes if not. */
import { join } from 'node:path'
import { libcForPackages } from '../capabilities.ts'
import { findTool, lastLines, missingTools } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { attachProblem, mountProblem } from '../mounts/attach.ts'
import { sharingProblem } from '../mounts/fuse.ts'
import { sharedNetworkProblem } from '../shared-network/shared-network.ts'
import { isContainer } from '../trial-advice.ts'
import { streamsProblem, trySandbox } from '../trial.ts'
import type { Capabilities } from '../verbs.ts'
import { hasRootUid, ROOT_PROBLEM } from './namespaces.ts'
import { shadowedPathProblem } from './covered.ts'
import type { UserJob } from './user-job.ts'

const NO_BUBBLEWRAP = 'bubblewrap: apt-get install bubblewrap, or without root: conda install -c conda-forge bubblewrap'

/** Never rejects. */
export async function probe(stateDir: string, newJob: () => UserJob): Promise<Capabilities> {
  const bubblewrap = findTool('bwrap') !== undefined
  const base = { root: false, wireguard: 'none', nftables: false, bubblewrap, cgroup: 'none' } as const
  const blocker = hasRootUid() ? ROOT_PROBLEM : shadowedPathProblem([stateDir])
  if (blocker !== undefined) return { ...base, missing: [blocker] }
  const toolHints = [
    ...(bubblewrap ? [] : [NO_BUBBLEWRAP]),
    ...missingTools('unshare', 'nsenter', 'setpriv', 'prlimit', 'python3')
  ]
  if (toolHints.length > 0) return { ...base, missing: toolHints }
  const [sandboxFailure, networkFailure] = await Promise.all([
    failureOf(newJob(), (job) => trySandbox(job, job.names.folder)),
    networkProblem(newJob())
  ])
  if (sandboxFailure !== undefined)
    return { ...base, missing: [`${sandboxAdvice(sandboxFailure)} (a trial job failed: ${sandboxFailure})`] }
  const hasOwnNetwork = networkFailure === undefined
  const [libraryFailure, attachMissing, sharingMissing, imagesMissing, libc] = await Promise.all([
    hasOwnNetwork ? undefined : sharedNetworkProblem(stateDir),
    attachProblem().catch(messageOf),
    sharingProblem(),
    hasOwnNetwork ? mountProblem('image', stateDir).catch(messageOf) : `they need ${networkFailure}`,
    libcForPackages(stateDir).catch(() => undefined)
  ])
  return {
    ...base,
    nftables: hasOwnNetwork,
    isolation: {
      sandbox: 'userns',
      network: 'streams',
      hasOwnUser: false,
      hidesFiles: true,
      hasOwnNetwork,
      limitsMemory: false
    },
    gateMissing: 'only root can make a program wait for a file',
    attachMissing,
    sharingMissing,
    imagesMissing,
    libc,
    missing: libraryFailure === undefined ? [] : [libraryFailure]
  }
}

/** What is missing to give each job its own network namespace, or undefined. */
async function networkProblem(trial: UserJob): Promise<string | undefined> {
  const [tool] = missingTools('ip', 'nft')
  if (tool !== undefined) return tool
  const cause = await failureOf(trial, async (job) => {
    await job.useOwnNetwork()
    await job.assignAddresses(['100.64.0.1/16', 'fd00::1/64'])
    const problem = await streamsProblem(job.job)
    if (problem !== undefined) throw new Error(problem)
  })
  if (cause === undefined) return undefined
  const fix = /no space left/i.test(cause) ? 'sysctl -w user.max_net_namespaces=15000' : 'modprobe -a veth nf_tables'
  return `network namespaces: ${fix} (${cause})`
}

async function failureOf(job: UserJob, attempt: (job: UserJob) => Promise<void>): Promise<string | undefined> {
  try {
    await job.open()
    await attempt(job)
    return undefined
  } catch (error) {
    return lastLines(readText(join(job.names.folder, 'log'))) || messageOf(error as Error)
  } finally {
    await job.destroy().catch(() => {})
  }
}

function messageOf({ message }: Error): string {
  return message
}

function readSysctl(name: string): string {
  return readText(`/proc/sys/${name.replaceAll('.', '/')}`).trim()
}

/** What is missing, and the administrator's fix. */
export function sandboxAdvice(cause: string, sysctl = readSysctl, inContainer = isContainer()): string {
  if (/^E[A-Z]+: /.test(cause)) return 'a writable data directory: choose one with --data-dir'
  if (/mount proc/.test(cause))
    return 'a /proc of which no part is masked: start the container with --security-opt systempaths=unconfined'
  if (/unrecognized option/.test(cause)) return 'util-linux 2.36 or newer: upgrade the system'
  if (/bwrap: Unknown option/.test(cause)) return 'bubblewrap 0.5 or newer: upgrade the system'
  if (/no space left|ENOSPC/i.test(cause)) {
    const kind =
      ['user', 'mnt', 'pid', 'ipc', 'uts', 'cgroup'].find((each) => sysctl(`user.max_${each}_namespaces`) === '0') ??
      'user'
    return `${kind} namespaces: sysctl -w user.max_${kind}_namespaces=15000`
  }
  if (!/not permitted|permission denied/i.test(cause))
    return 'support for user namespaces: `journalctl --dmesg --lines 20` may show why'
  const requirement = 'permission to use user namespaces'
  if (inContainer)
    return `${requirement}: start the container with --security-opt seccomp=unconfined --security-opt apparmor=unconfined`
  if (sysctl('kernel.unprivileged_userns_clone') === '0')
    return `${requirement}: sysctl -w kernel.unprivileged_userns_clone=1`
  if (sysctl('kernel.apparmor_restrict_unprivileged_userns') === '1')
    return `${requirement}: sysctl -w kernel.apparmor_restrict_unprivileged_userns=0`
  return `${requirement}: allow unshare and mount in the seccomp profile or security policy of this process`
}

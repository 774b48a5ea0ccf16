/**
 * Notices a launcher whose ranks never connect to another member. It watches from outside the program, since the usual
 * cause is a Python that Swarm's hooks do not reach.
 */
import { type BlockList, isIPv6 } from 'node:net'
import { pause, within } from '../../core/waiting.ts'
import { MESH_JOB_API_PORT } from '../../files/job-api/mesh-agent.ts'
import type { JobActivity } from '../../machine/privileged/host/activity.ts'
import { RayPort } from '../runtime/ray/ports.ts'
import { SHARED_PORT } from '../shared/shared.ts'
import { launcherOf } from './launchers.ts'

/** Samples become rarer: ranks stay connected while they train, and a closed connection stays listed for a minute. */
const MIN_INTERVAL_MS = 200
const MAX_INTERVAL_MS = 5000
const BACKOFF = 1.05
const SAMPLE_TIMEOUT_MS = 10_000

interface LauncherWatchOptions {
  command: readonly string[]
  activity: () => Promise<JobActivity>
  network: { readonly streamPorts: Iterable<number>; otherAddresses(): BlockList }
  /** Aborted when the program has ended. */
  ended: AbortSignal
}

/** Whether a launcher ran on this member, and no connection to another was seen. False if a sample is missing. */
export async function launchesAlone({ command, activity, network, ended }: LauncherWatchOptions): Promise<boolean> {
  let hasLauncher = isLauncher(command)
  for (let intervalMs = MIN_INTERVAL_MS; ; intervalMs = Math.min(BACKOFF * intervalMs, MAX_INTERVAL_MS)) {
    await pause(intervalMs, ended).catch(() => {})
    const isLast = ended.aborted
    if (isLast && !hasLauncher) return false
    const sample = await within(SAMPLE_TIMEOUT_MS, activity()).catch(() => undefined)
    if (sample === undefined || [...network.streamPorts].some(isProgramPort)) return false
    const others = network.otherAddresses()
    const isOther = (address: string): boolean => others.check(address, isIPv6(address) ? 'ipv6' : 'ipv4')
    for (const { localPort, remoteAddress, remotePort } of sample.sockets)
      if (isProgramPort(localPort) && isProgramPort(remotePort) && isOther(remoteAddress)) return false
    if (isLast) return true
    if (!hasLauncher && sample.commands.some(isLauncher)) {
      hasLauncher = true
      intervalMs = MIN_INTERVAL_MS
    }
  }
}

function isProgramPort(port: number): boolean {
  // Ray also starts for shell scripts that do not use it.
  const isRayDaemon = port >= RayPort.gcs && port <= RayPort.leadFiles
  return !isRayDaemon && port !== MESH_JOB_API_PORT && port !== SHARED_PORT
}

function isLauncher(command: readonly string[]): boolean {
  return launcherOf(command) !== undefined
}

/**
 * systemd owns the cgroup tree, and delegates the subtree below a service's cgroup to that service (`Delegate=`). A
 * cgroup that enables controllers for its children may not contain processes, so the node moves into a leaf next to its
 * jobs' cgroups.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PrivilegedError } from './error.ts'
import { readText } from './host/read.ts'

/**
 * An environment variable that the systemd unit sets along with `Delegate=`. It is not a Swarm setting, so it has no
 * SWARM_ prefix.
 */
export const DELEGATED = 'CGROUP_DELEGATED_TO_SWARM'

/** The leaf cgroup. The node creates it itself, because `DelegateSubgroup=` needs systemd 254. */
const LEAF = 'node'

/**
 * Limits that are copied to the leaf. Node.js reads them only from its own cgroup, and the node offers no more than
 * they allow.
 */
const INHERITED_LIMITS = ['memory.max', 'memory.high', 'cpu.max']

/** Moving is retried, since a process can fork while the others are being moved. */
const MOVE_ATTEMPTS = 20

/**
 * Returns the directory of the service's cgroup, or undefined if none is delegated to this process.
 * @param mount the mount point of the cgroup2 hierarchy
 * @param selfCgroups the content of /proc/self/cgroup
 */
export function delegatedFolder(mount: string, selfCgroups: string, env: NodeJS.ProcessEnv): string | undefined {
  // A privileged pod sees the host's hierarchy. Jobs placed at its root would escape the pod's limits.
  const path = env[DELEGATED] === 'container' ? '.*?' : '/.*\\.service'
  // A node that has restarted itself after an update is in the leaf already.
  const serviceCgroup = new RegExp(`^0::(${path})(?:/${LEAF})?$`, 'm').exec(selfCgroups)?.[1]
  return env[DELEGATED] === undefined || serviceCgroup === undefined ? undefined : join(mount, serviceCgroup)
}

/** Moves the service's processes into the leaf, and enables `controllers` for child cgroups. Idempotent. */
export function moveIntoLeaf(folder: string, controllers: readonly string[]): void {
  const leaf = join(folder, LEAF)
  for (let attempt = 1; ; attempt++) {
    try {
      mkdirSync(leaf, { recursive: true })
      for (const pid of readText(join(folder, 'cgroup.procs')).match(/[0-9]+/g) ?? [])
        writeFileSync(join(leaf, 'cgroup.procs'), pid)
      writeFileSync(join(folder, 'cgroup.subtree_control'), controllers.map((name) => `+${name}`).join(' '))
      for (const file of INHERITED_LIMITS) {
        const limit = readText(join(folder, file))
        if (limit !== '') writeFileSync(join(leaf, file), limit)
      }
      return
    } catch (cause) {
      if (attempt < MOVE_ATTEMPTS) continue
      const message = `cannot use the service's cgroup ${folder}: ${(cause as Error).message}`
      throw new PrivilegedError('sandbox-failed', message, cause)
    }
  }
}

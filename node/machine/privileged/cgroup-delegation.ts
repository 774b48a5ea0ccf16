/**
 * systemd owns the cgroup tree, and hands a service the subtree below its own cgroup (`Delegate=`). A cgroup that passes
 * controllers on may hold no process, so the node moves into a leaf, beside the cgroups of its jobs.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PrivilegedError } from './error.ts'
import { readText } from './host/read.ts'

/** A variable that the unit sets beside `Delegate=`. It is no setting, and so it does not begin with SWARM_. */
export const DELEGATED = 'CGROUP_DELEGATED_TO_SWARM'

/** The node makes it itself, because `DelegateSubgroup=` needs systemd 254. */
const LEAF = 'node'

/** Node.js reads these in its own cgroup alone, and the node offers no more than it finds there. */
const INHERITED_LIMITS = ['memory.max', 'memory.high', 'cpu.max']

/** A process can start another one while they are moved. */
const MOVE_ATTEMPTS = 20

/**
 * The folder of the service's cgroup, or undefined if none is delegated to this process.
 * @param mount mount point of the cgroup2 hierarchy
 * @param own the content of /proc/self/cgroup
 */
export function delegatedFolder(mount: string, own: string, env: NodeJS.ProcessEnv): string | undefined {
  // A privileged pod sees the host's hierarchy, at whose root its jobs would escape the pod's limits.
  const path = env[DELEGATED] === 'container' ? '.*?' : '/.*\\.service'
  // A node that has restarted itself after an update is in the leaf already.
  const unit = new RegExp(`^0::(${path})(?:/${LEAF})?$`, 'm').exec(own)?.[1]
  return env[DELEGATED] === undefined || unit === undefined ? undefined : join(mount, unit)
}

/** Moves the service's processes into the leaf, and passes `controllers` on. Idempotent. */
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

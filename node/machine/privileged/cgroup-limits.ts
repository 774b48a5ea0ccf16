/** Computes the values to write to a job's cgroup files, for cgroup v1 and v2. */
import type { Limits } from './verbs.ts'

/** A controller, its cgroup version, one of its files, and the values to write to it. */
export type CgroupSetting = [
  name: 'memory' | 'pids' | 'cpu' | 'devices',
  version: 1 | 2,
  file: string,
  ...values: string[]
]

/**
 * Device numbers that a job may open besides its GPUs: null, zero, full, random, urandom, tty, ptmx and
 * pseudo-terminals.
 */
const BASIC_DEVICES = ['c 1:3', 'c 1:5', 'c 1:7', 'c 1:8', 'c 1:9', 'c 5:0', 'c 5:2', 'c 136:*']

/**
 * Jobs that share a unit may together exceed its memory by this much before the kernel's OOM killer acts. That would
 * kill the largest process, whichever job is at fault, so the node needs time to evict the right job first.
 */
const EVICTION_MARGIN_MIB = 1024

/**
 * The settings of one job's cgroup. `slot` is set if the job shares a unit with other jobs, and holds its own share.
 */
export function jobSettings({ memoryMib, cpus, pids, slot }: Limits, devices: readonly string[]): CgroupSetting[] {
  return [
    ...ceilings(memoryMib, cpus),
    ...(slot === undefined ? [] : weights(slot.cpus / cpus)),
    ['pids', 2, 'pids.max', String(pids)],
    ['pids', 1, 'pids.max', String(pids)],
    ['devices', 1, 'devices.deny', 'a'],
    ['devices', 1, 'devices.allow', ...[...BASIC_DEVICES, ...devices].map((entry) => `${entry} rw`)]
  ]
}

/** The combined limits of all jobs that share a unit. Each of them alone may use the whole unit. */
export function sharedUnitSettings({ memoryMib, cpus }: Limits): CgroupSetting[] {
  return ceilings(memoryMib + EVICTION_MARGIN_MIB, cpus)
}

function ceilings(memoryMib: number, cpus: number): CgroupSetting[] {
  const bytes = String(Math.floor(memoryMib) * 1024 * 1024)
  const quota = String(Math.max(1000, Math.round(cpus * 100_000)))
  return [
    ['memory', 2, 'memory.max', bytes],
    ['memory', 2, 'memory.swap.max', '0'],
    ['memory', 1, 'memory.limit_in_bytes', bytes],
    ['memory', 1, 'memory.memsw.limit_in_bytes', bytes],
    ['cpu', 2, 'cpu.max', `${quota} 100000`],
    ['cpu', 1, 'cpu.cfs_period_us', '100000'],
    ['cpu', 1, 'cpu.cfs_quota_us', quota]
  ]
}

/**
 * Both cgroup versions accept weights from 2 to 10,000. Only the ratios between the jobs that share the unit matter.
 */
function weights(share: number): CgroupSetting[] {
  const weight = String(Math.max(2, Math.round(share * 10_000)))
  return [
    ['cpu', 2, 'cpu.weight', weight],
    ['cpu', 1, 'cpu.shares', weight]
  ]
}

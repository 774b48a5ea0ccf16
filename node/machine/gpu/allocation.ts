/**
 * The CPUs, memory and processes that this process may use. Node.js reads only its own cgroup and rounds CPUs, but Slurm,
 * systemd and Kubernetes also set limits on ancestors.
 */
import { availableParallelism, totalmem } from 'node:os'
import { join, relative } from 'node:path'
import { readText } from '../privileged/host/read.ts'

const MIB = 1024 * 1024

/** A Ray node with two workers has about 400 threads, and it starts a worker for each core. */
const RAY_THREADS = 400
const RAY_THREADS_PER_CORE = 32

export interface Allocation {
  /** Can be a fraction. */
  cores: number
  memoryMib: number
  /** Processes and threads. Infinity without a limit. */
  pids: number
}

type ReadFile = (file: string) => string

/** @param read returns '' for a file that cannot be read */
export function readAllocation(read: ReadFile = readText, machineBytes: number = totalmem()): Allocation {
  const mounts = read('/proc/self/mountinfo')
  const selfCgroups = read('/proc/self/cgroup')
  // "No limit" is `max`, -1 or a missing file.
  const lowestLimit = (controller: string, limits: (file: ReadFile) => Array<string | number | undefined>): number =>
    Math.min(
      ...cgroupFolders(controller, mounts, selfCgroups)
        .flatMap((folder) => limits((name) => read(join(folder, name))).map(Number))
        .filter((limit) => limit > 0)
    )
  const quota = lowestLimit('cpu', (file) => {
    const [quotaUs, periodUs] = file('cpu.max').split(' ')
    return [Number(quotaUs) / Number(periodUs), Number(file('cpu.cfs_quota_us')) / Number(file('cpu.cfs_period_us'))]
  })
  const bytes = lowestLimit('memory', (file) => [
    ...['memory.max', 'memory.high', 'memory.limit_in_bytes'].map(file),
    // cgroup v1 also reports the limit of ancestors that a container cannot see.
    /^hierarchical_memory_limit (\d+)$/m.exec(file('memory.stat'))?.[1]
  ])
  const userPids = Number(/^Max processes +(\d+)/m.exec(read('/proc/self/limits'))?.[1] ?? Infinity)
  const cgroupPids = lowestLimit('pids', (file) => [file('pids.max')])
  return {
    cores: Math.min(affinityCores(read) || availableParallelism(), Math.round(quota * 1000) / 1000),
    memoryMib: Math.floor(Math.min(machineBytes, bytes) / MIB),
    pids: Math.min(userPids, cgroupPids)
  }
}

/** Returns a warning for each limit that is too low for ordinary jobs. */
export function allocationProblems({ cores, pids }: Allocation): string[] {
  const neededPids = RAY_THREADS + RAY_THREADS_PER_CORE * Math.ceil(cores)
  const fewCores = `this node is limited to ${cores} CPUs, so it accepts only jobs with --cpus ${cores} or less`
  const fewPids = `this node is limited to ${pids} processes and threads, and a job with Ray needs about ${neededPids}; raise the limit (ulimit -u, Docker: --pids-limit, systemd: TasksMax), or run jobs with --ray none`
  return [...(cores < 1 ? [fewCores] : []), ...(pids < neededPids ? [fewPids] : [])]
}

/** The directories of this process's cgroup and its visible ancestors, for cgroup v1 and v2. */
function cgroupFolders(controller: string, mounts: string, selfCgroups: string): string[] {
  const memberships = [...selfCgroups.matchAll(/^\d+:([^:]*):(.*)$/gm)]
  return [...mounts.matchAll(/^\S+ \S+ \S+ (\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm)].flatMap(
    ([, root = '', mount = '', type, options = '']) => {
      if (type === 'cgroup' && !options.split(',').includes(controller)) return []
      const name = type === 'cgroup' ? controller : ''
      const path = memberships.find(([, names = '']) => names.split(',').includes(name))?.[2]
      if (path === undefined) return []
      // A container mounts only its own part of the hierarchy.
      const segments = relative(unescaped(root), path).split('/').filter(Boolean)
      if (segments[0] === '..') return []
      return Array.from({ length: segments.length + 1 }, (_, depth) =>
        join(unescaped(mount), ...segments.slice(0, depth))
      )
    }
  )
}

function unescaped(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)))
}

/**
 * The number of CPUs in the affinity mask, or 0 if unknown. The mask reflects cpusets. In a virtual machine it can list
 * more CPUs than are online.
 */
function affinityCores(read: ReadFile): number {
  const allowed = /^Cpus_allowed_list:(.*)$/m.exec(read('/proc/self/status'))?.[1] ?? ''
  return Math.min(cpuCount(allowed), cpuCount(read('/sys/devices/system/cpu/online')))
}

/** `0-2,8` → 4 */
function cpuCount(list: string): number {
  const ranges = [...list.matchAll(/(\d+)(?:-(\d+))?/g)]
  return ranges.reduce((count, [, first, last = first]) => count + Number(last) - Number(first) + 1, 0)
}

/** A job's resource usage, from the counters of its cgroup. */
import { join } from 'node:path'
import type { CgroupLayout } from './host/cgroup-layout.ts'
import { readText } from './host/read.ts'

const MIB = 2 ** 20

export interface JobUsage {
  /** Total CPU time since the job's start. Absent if this host does not count it. */
  cpuMs?: number
  /** Memory in use, excluding inactive page cache. Absent if this host does not count it. */
  memoryMib?: number
  /** Network traffic, excluding loopback. Absent until the sandbox exists. */
  receivedBytes?: number
  sentBytes?: number
}

/** @param pid a process in the job's network namespace */
export function readTraffic(pid: number): Pick<JobUsage, 'receivedBytes' | 'sentBytes'> {
  const links = [...readText(`/proc/${pid}/net/dev`).matchAll(/^\s*([^\s:]+):\s*(\d+)(?:\s+\d+){7}\s+(\d+)/gm)]
  if (links.length === 0) return {}
  const sum = (column: number): number =>
    links.reduce((total, link) => total + (link[1] === 'lo' ? 0 : Number(link[column])), 0)
  return { receivedBytes: sum(2), sentBytes: sum(3) }
}

/** @param path the job's cgroup, as `swarm-<owner>/<name>` */
export function readUsage({ unified, controllers: { cpuacct, memory } }: CgroupLayout, path: string): JobUsage {
  const readNumber = (pattern: RegExp, ...file: string[]): number | undefined => {
    const match = pattern.exec(readText(join(...file)))
    return match === null ? undefined : Number(match[1])
  }
  // The cgroup2 hierarchy counts every group's CPU time, even if the limits are in v1.
  const cpuUs = unified === undefined ? undefined : readNumber(/^usage_usec (\d+)$/m, unified, path, 'cpu.stat')
  const cpuNs = cpuacct === undefined ? undefined : readNumber(/^(\d+)$/m, cpuacct.mount, path, 'cpuacct.usage')
  const cpuMs = cpuUs === undefined ? cpuNs && cpuNs / 1e6 : cpuUs / 1e3
  if (memory === undefined) return cpuMs === undefined ? {} : { cpuMs }
  const isV2 = memory.version === 2
  const bytes = readNumber(/^(\d+)$/m, memory.mount, path, isV2 ? 'memory.current' : 'memory.usage_in_bytes')
  const cachePattern = isV2 ? /^inactive_file (\d+)$/m : /^total_inactive_file (\d+)$/m
  const cachedBytes = readNumber(cachePattern, memory.mount, path, 'memory.stat') ?? 0
  return {
    ...(cpuMs === undefined ? {} : { cpuMs }),
    ...(bytes === undefined ? {} : { memoryMib: Math.max(0, bytes - cachedBytes) / MIB })
  }
}

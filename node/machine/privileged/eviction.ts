/**
 * Jobs that share a unit may exceed their memory reservations. When the unit runs out of memory, the job with the
 * largest excess is evicted.
 */
import { join } from 'node:path'
import type { Cgroups } from './cgroup.ts'
import { identifyProcesses, signalProcess } from './host/process-table.ts'
import { readText } from './host/read.ts'
import type { MemoryReservation } from './verbs.ts'

const CHECK_MS = 100
/** How long a killed process gets to free its memory before the job's next process is killed. */
const KILL_AGAIN_MS = 1000

/** The cgroup operations that `MemoryGuard` needs. */
export interface JobMemory {
  usedMib(path: string): number
  killLargest(path: string): void
}

interface WatchedJob extends MemoryReservation {
  path: string
  killedMs?: number
}

export class MemoryGuard {
  readonly #memory: JobMemory
  readonly #jobs = new Map<string, WatchedJob>()
  #timer: NodeJS.Timeout | undefined

  constructor(memory: JobMemory) {
    this.#memory = memory
  }

  watch(name: string, path: string, reservation: MemoryReservation): void {
    this.#jobs.set(name, { ...reservation, path })
    this.#timer ??= setInterval(() => this.check(performance.now()), CHECK_MS).unref()
  }

  forget(name: string): void {
    this.#jobs.delete(name)
    if (this.#jobs.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  check(nowMs: number): void {
    // The kernel keeps a single job within the unit.
    if (this.#jobs.size < 2) return
    const usages = [...this.#jobs.values()].map((job) => {
      const usedMib = this.#memory.usedMib(job.path)
      return { job, usedMib, excessMib: usedMib - job.reservedMib, isEvicted: job.killedMs !== undefined }
    })
    let totalMib = usages.reduce((sum, { usedMib }) => sum + usedMib, 0)
    // Count already evicted jobs first, so that no other job is killed for memory that is about to be freed.
    usages.sort((a, b) => Number(b.isEvicted) - Number(a.isEvicted) || b.excessMib - a.excessMib)
    for (const { job, usedMib, excessMib, isEvicted } of usages) {
      if (totalMib <= job.unitMib || (!isEvicted && excessMib <= 0)) return
      totalMib -= usedMib
      if (!isEvicted) job.onEvicted(usedMib)
      if (nowMs - (job.killedMs ?? -Infinity) < KILL_AGAIN_MS) continue
      job.killedMs = nowMs
      this.#memory.killLargest(job.path)
    }
  }
}

/**
 * Like the kernel's OOM killer, this kills one process at a time, so that the sandbox survives and the job's output can
 * be saved.
 */
export function jobMemory(cgroups: Cgroups): JobMemory {
  return {
    usedMib(path) {
      const { memory } = cgroups.layout.controllers
      if (memory === undefined) return 0
      // Cached files do not count, because the kernel drops them when memory is short.
      const fields = memory.version === 2 ? /^(?:anon|shmem) (\d+)$/gm : /^total_(?:rss|shmem) (\d+)$/gm
      const stat = readText(join(memory.mount, cgroups.locate(path), 'memory.stat'))
      return [...stat.matchAll(fields)].reduce((sum, [, bytes]) => sum + Number(bytes), 0) / 2 ** 20
    },
    killLargest(path) {
      const [largest] = identifyProcesses(cgroups.pids(path))
        .map((id) => ({ id, pages: Number(readText(`/proc/${id.pid}/statm`).split(' ')[1] ?? 0) }))
        .sort((a, b) => b.pages - a.pages)
      if (largest !== undefined) signalProcess(largest.id, 'SIGKILL')
    }
  }
}

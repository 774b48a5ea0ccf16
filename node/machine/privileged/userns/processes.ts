/**
 * A substitute for a job's cgroup: the job's processes are those in its user namespaces, and their memory usage is
 * polled.
 */
import { readlinkSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { ProcessGroups } from '../cgroup.ts'
import { PrivilegedError } from '../error.ts'
import { Helper } from '../host/helper.ts'
import {
  allPids,
  childrenOf,
  identifyProcess,
  identifyProcesses,
  isAlive,
  type ProcessId,
  signalProcess
} from '../host/process-table.ts'
import { until } from '../host/wait.ts'
import { abortSharedMounts } from '../mounts/fuse.ts'
import type { JobUsage } from '../usage.ts'

const METER_SCRIPT = fileURLToPath(new URL('./meter.py', import.meta.url))

/** A poll walks all of the job's page tables, so the pause after it grows with its duration. */
const PAUSE = { leastMs: 250, factor: 20, mostMs: 2_000 }
const KILL_MS = 10_000

export class JobProcesses implements ProcessGroups {
  readonly #namespaces: ReadonlySet<string>
  #meter: Helper | undefined
  /** The process that was last killed for exceeding the memory limit. */
  #victim: ProcessId | undefined
  #kills = 0
  #lastCpuMs = 0
  #usage = { cpuMs: 0, memoryMib: 0 }

  /** @param namespaces the targets of /proc/PID/ns/user for the job's processes */
  constructor(namespaces: ReadonlySet<string>) {
    this.#namespaces = namespaces
  }

  create(): void {}

  procsFiles(): [] {
    return []
  }

  visibleFolders(): [] {
    return []
  }

  pids(): number[] {
    return allPids().filter((pid) => this.#belongsToJob(pid))
  }

  oomKills(): number {
    return this.#kills
  }

  usage(): JobUsage {
    return this.#usage
  }

  /** Polls a sandbox until it ends. */
  watch(bwrapPid: number, limitMib: number): void {
    const [init] = childrenOf(bwrapPid, this.pids())
    const poll = async (): Promise<void> => {
      if (init === undefined || !isAlive(init)) return
      const startMs = performance.now()
      // If the meter cannot be started, the next poll tries again.
      await this.#measure(init, limitMib).catch(() => {})
      pollIn(Math.min((performance.now() - startMs) * PAUSE.factor, PAUSE.mostMs))
    }
    const pollIn = (ms: number): void => void setTimeout(() => void poll(), Math.max(ms, PAUSE.leastMs)).unref()
    pollIn(0)
  }

  /** Kills all of the job's processes, and waits until they have exited. A PID namespace's init exits last. */
  async end(): Promise<void> {
    const killOnce = (): boolean => {
      const all = identifyProcesses(this.pids())
      for (const id of all) signalProcess(id, 'SIGKILL')
      abortSharedMounts(all.map(({ pid }) => pid))
      return all.length === 0
    }
    if (!(await until(killOnce, KILL_MS, 10)))
      throw new PrivilegedError('destroy-incomplete', "a job's processes cannot be killed: look for state D in ps")
    await this.#meter?.close()
  }

  #belongsToJob(pid: number): boolean {
    try {
      return this.#namespaces.has(readlinkSync(`/proc/${pid}/ns/user`))
    } catch {
      return false
    }
  }

  /**
   * Samples usage and enforces the memory limit. Like the kernel's OOM killer, it kills one process at a time, so that
   * the sandbox survives and the job's output can be saved.
   */
  async #measure(init: ProcessId, limitMib: number): Promise<void> {
    const isVictimExiting = this.#victim !== undefined && isAlive(this.#victim)
    if (this.#meter?.isAlive !== true)
      this.#meter = new Helper(['python3', '-I', '-S', '-B', METER_SCRIPT, String(init.pid)])
    const response = await this.#meter.ask('')
    if (response === undefined) return
    const [cpuMs, bytes, largestPid] = JSON.parse(response) as [number, number, number | null]
    // Add only increases: the sum drops when a process exits whose parent is outside the sandbox.
    this.#usage = { cpuMs: this.#usage.cpuMs + Math.max(0, cpuMs - this.#lastCpuMs), memoryMib: bytes / 2 ** 20 }
    this.#lastCpuMs = cpuMs
    if (this.#usage.memoryMib <= limitMib || isVictimExiting || largestPid === null || !this.#belongsToJob(largestPid))
      return
    this.#victim = identifyProcess(largestPid)
    if (this.#victim !== undefined && signalProcess(this.#victim, 'SIGKILL')) this.#kills++
  }
}

/** Stands in for the cgroup of one job: its processes are those in its user namespaces, and their memory is polled. */
import { readlinkSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { ProcessGroups } from '../cgroup.ts'
import { PrivilegedError } from '../error.ts'
import { Helper } from '../host/helper.ts'
import {
  allPids,
  childrenOf,
  identify,
  identifyAll,
  isAlive,
  type ProcessId,
  signalProcess
} from '../host/process-table.ts'
import { until } from '../host/wait.ts'
import type { JobUsage } from '../usage.ts'

const METER = fileURLToPath(new URL('./meter.py', import.meta.url))

/** A poll walks all of the job's page tables, so the pause after it grows with its duration. */
const PAUSE = { leastMs: 250, factor: 20, mostMs: 2_000 }
const KILL_MS = 10_000

export class JobProcesses implements ProcessGroups {
  readonly #namespaces: ReadonlySet<string>
  #meter: Helper | undefined
  #victim: ProcessId | undefined
  #kills = 0
  #lastCpuMs = 0
  #usage = { cpuMs: 0, memoryMib: 0 }

  /** @param namespaces what /proc/PID/ns/user reads for the job's processes */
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
    return allPids().filter((pid) => this.#has(pid))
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

  /** Kills everything, and waits until nothing is left. The first process of a PID namespace is the last to go. */
  async end(): Promise<void> {
    const killOnce = (): boolean => {
      const all = identifyAll(this.pids())
      for (const id of all) signalProcess(id, 'SIGKILL')
      return all.length === 0
    }
    if (!(await until(killOnce, KILL_MS, 10)))
      throw new PrivilegedError('destroy-incomplete', "a job's processes cannot be killed: look for state D in ps")
    await this.#meter?.close()
  }

  #has(pid: number): boolean {
    try {
      return this.#namespaces.has(readlinkSync(`/proc/${pid}/ns/user`))
    } catch {
      return false
    }
  }

  /** Like the kernel, it kills one process at a time, so that the sandbox survives and the job's output can be saved. */
  async #measure(init: ProcessId, limitMib: number): Promise<void> {
    const isFreeing = this.#victim !== undefined && isAlive(this.#victim)
    if (this.#meter?.isAlive !== true) this.#meter = new Helper(['python3', '-I', '-S', '-B', METER, String(init.pid)])
    const answer = await this.#meter.ask('')
    if (answer === undefined) return
    const [cpuMs, bytes, largest] = JSON.parse(answer) as [number, number, number | null]
    // The sum drops when a program ends whose parent is outside.
    this.#usage = { cpuMs: this.#usage.cpuMs + Math.max(0, cpuMs - this.#lastCpuMs), memoryMib: bytes / 2 ** 20 }
    this.#lastCpuMs = cpuMs
    if (this.#usage.memoryMib <= limitMib || isFreeing || largest === null || !this.#has(largest)) return
    this.#victim = identify(largest)
    if (this.#victim !== undefined && signalProcess(this.#victim, 'SIGKILL')) this.#kills++
  }
}

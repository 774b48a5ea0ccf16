/**
 * Detects from a GPU's samples whether its owner is using it. Swarm jobs do not count as owner use, and utilisation and
 * memory are ignored while a job runs. A desktop that only renders does not count either, although it takes some
 * memory.
 */
import type { GpuProcess, GpuSample } from './samples.ts'

/** The maximum utilisation attributed to desktop rendering. Videos and animations stay below it. */
const MAX_DESKTOP_BUSY_PCT = 10
/** The window over which utilisation is averaged. */
const WINDOW_MS = 60_000
/**
 * Until the window has filled, a higher threshold applies. This detects a game that is already running when the node
 * starts.
 */
const EARLY_BUSY_PCT = 50
const EARLY_WINDOW_MS = 10_000
/**
 * Compute processes below this size are ignored. Desktop components such as remote access have a small compute context.
 */
const MIN_COMPUTE_MIB = 512
/** A graphics process that starts during a job counts as a game if it uses at least this much memory. */
const MIN_GAME_MIB = 1024
/** How long after its owner's last use a GPU is offered again. */
export const QUIET_MS = 5 * 60_000

interface UsageSample {
  monoMs: number
  busyPct: number
  usedMib: number
}

export class OwnerUse {
  #window: UsageSample[] = []
  #desktopPids: ReadonlySet<number> = new Set()
  #lastUse: { monoMs: number; programs: GpuProcess[] } | undefined
  /** GPU memory that the owner's desktop holds permanently. Not updated while a job runs. */
  takenMib = 0

  /** @param ownerProcesses the GPU's processes that do not belong to jobs; undefined if unknown */
  add(sample: GpuSample, ownerProcesses: readonly GpuProcess[] | undefined, isLeased: boolean, monoMs: number): void {
    const computing = (ownerProcesses ?? []).filter(isComputing)
    const games = isLeased ? (ownerProcesses ?? []).filter((each) => this.#isNewGame(each)) : []
    if (isLeased) this.#window = []
    else {
      this.#desktopPids = new Set(ownerProcesses?.map(({ pid }) => pid))
      this.#addToWindow(sample, monoMs)
    }
    const programs = [...computing, ...games]
    if (programs.length > 0) this.#recordUse(programs, monoMs)
    else if (this.#isBusy(monoMs)) this.#recordUse(largest(ownerProcesses), monoMs)
  }

  /**
   * Keeps the previous process list while any of them still runs, so that each new process does not publish a change to
   * the network.
   */
  #recordUse(programs: GpuProcess[], monoMs: number): void {
    const previous = this.programs(monoMs) ?? []
    const isStillRunning = previous.some(({ pid }) => programs.some((each) => each.pid === pid))
    this.#lastUse = { monoMs, programs: isStillRunning ? [...previous] : programs }
  }

  /**
   * Returns the owner's current or recent processes on the GPU. Empty if they are unknown, and undefined if the owner
   * is not using it.
   */
  programs(monoMs: number): readonly GpuProcess[] | undefined {
    if (this.#lastUse === undefined || monoMs - this.#lastUse.monoMs >= QUIET_MS) return undefined
    return this.#lastUse.programs
  }

  #addToWindow({ utilisationPct: busyPct = 0, memoryUsedMib: usedMib = 0 }: GpuSample, monoMs: number): void {
    this.#window = [...this.#window.filter((usage) => monoMs - usage.monoMs <= WINDOW_MS), { monoMs, busyPct, usedMib }]
    this.takenMib = Math.min(...this.#window.map((usage) => usage.usedMib))
  }

  #isBusy(monoMs: number): boolean {
    const [first] = this.#window
    if (first === undefined) return false
    const observedMs = monoMs - first.monoMs
    const averagePct = this.#window.reduce((sum, { busyPct }) => sum + busyPct, 0) / this.#window.length
    // The oldest sample can be up to one sampling interval newer than the start of the window.
    if (observedMs >= WINDOW_MS * 0.8) return averagePct > MAX_DESKTOP_BUSY_PCT
    return observedMs >= EARLY_WINDOW_MS && averagePct > EARLY_BUSY_PCT
  }

  #isNewGame({ pid, kind, memoryMib }: GpuProcess): boolean {
    return kind !== 'compute' && memoryMib >= MIN_GAME_MIB && !this.#desktopPids.has(pid)
  }
}

/** Drivers that do not report memory use give 0. */
function isComputing({ kind, memoryMib }: GpuProcess): boolean {
  return kind === 'compute' && (memoryMib === 0 || memoryMib >= MIN_COMPUTE_MIB)
}

function largest(processes: readonly GpuProcess[] | undefined): GpuProcess[] {
  return (processes ?? []).toSorted((a, b) => b.memoryMib - a.memoryMib).slice(0, 1)
}

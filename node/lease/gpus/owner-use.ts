/**
 * Judges from samples of one GPU whether its owner uses it. A job of the network on the GPU is not the owner's, and neither
 * are the utilisation and memory of that time. A desktop that only draws does not count either; it takes some memory.
 */
import type { GpuProcess, GpuSample } from './samples.ts'

/** So much of the time a GPU may be busy with a desktop. Videos and animations stay below. */
const DRAWING_PCT = 10
/** For so long the utilisation is averaged. */
const WINDOW_MS = 60_000
/** Before that much is known, only a GPU that is this busy counts as used. A game may run when the node starts. */
const SURELY_BUSY_PCT = 50
const SURELY_BUSY_MS = 10_000
/** Parts of a desktop have a context for computing too, as for remote access, and hold less. */
const SMALL_MIB = 512
/** A program that only draws, and began while a job runs, counts as a game from here on. */
const GAME_MIB = 1024
/** After its owner's last use a GPU is offered again after this time. */
export const QUIET_MS = 5 * 60_000

interface Look {
  monoMs: number
  busyPct: number
  usedMib: number
}

export class OwnerUse {
  #looks: Look[] = []
  #desktop: ReadonlySet<number> = new Set()
  #lastUse: { monoMs: number; programs: GpuProcess[] } | undefined
  /** Memory that the owner's desktop holds all the time. It is not looked at while a job runs. */
  takenMib = 0

  /** @param others the programs on the GPU that are not of jobs; undefined if they are not known */
  add(sample: GpuSample, others: readonly GpuProcess[] | undefined, isLeased: boolean, monoMs: number): void {
    const computing = (others ?? []).filter(isComputing)
    const games = isLeased ? (others ?? []).filter((each) => this.#isNewGame(each)) : []
    if (isLeased) this.#looks = []
    else {
      this.#desktop = new Set(others?.map(({ pid }) => pid))
      this.#look(sample, monoMs)
    }
    const programs = [...computing, ...games]
    if (programs.length > 0) this.#note(programs, monoMs)
    else if (this.#isBusy(monoMs)) this.#note(largest(others), monoMs)
  }

  /** Goes on naming a program that still runs, so that not every new one beside it is told to the network as a change. */
  #note(programs: GpuProcess[], monoMs: number): void {
    const before = this.programs(monoMs) ?? []
    const goesOn = before.some(({ pid }) => programs.some((each) => each.pid === pid))
    this.#lastUse = { monoMs, programs: goesOn ? [...before] : programs }
  }

  /** The programs for which the owner uses the GPU, or used it a moment ago. Empty if they are not known. */
  programs(monoMs: number): readonly GpuProcess[] | undefined {
    if (this.#lastUse === undefined || monoMs - this.#lastUse.monoMs >= QUIET_MS) return undefined
    return this.#lastUse.programs
  }

  #look({ utilisationPct: busyPct = 0, memoryUsedMib: usedMib = 0 }: GpuSample, monoMs: number): void {
    this.#looks = [...this.#looks.filter((look) => monoMs - look.monoMs <= WINDOW_MS), { monoMs, busyPct, usedMib }]
    this.takenMib = Math.min(...this.#looks.map((look) => look.usedMib))
  }

  #isBusy(monoMs: number): boolean {
    const [first] = this.#looks
    if (first === undefined) return false
    const knownMs = monoMs - first.monoMs
    const averagePct = this.#looks.reduce((sum, { busyPct }) => sum + busyPct, 0) / this.#looks.length
    // The first of the looks is up to one pause younger than the window is long.
    if (knownMs >= WINDOW_MS * 0.8) return averagePct > DRAWING_PCT
    return knownMs >= SURELY_BUSY_MS && averagePct > SURELY_BUSY_PCT
  }

  #isNewGame({ pid, kind, memoryMib }: GpuProcess): boolean {
    return kind !== 'compute' && memoryMib >= GAME_MIB && !this.#desktop.has(pid)
  }
}

/** Drivers that do not tell the memory say 0. */
function isComputing({ kind, memoryMib }: GpuProcess): boolean {
  return kind === 'compute' && (memoryMib === 0 || memoryMib >= SMALL_MIB)
}

function largest(processes: readonly GpuProcess[] | undefined): GpuProcess[] {
  return (processes ?? []).toSorted((a, b) => b.memoryMib - a.memoryMib).slice(0, 1)
}

/**
 * Gives the machine's owner priority: a GPU that the owner uses for compute or games is not offered until it has been
 * idle for a while. A desktop that only renders reduces the offered memory. A job that is already on the GPU keeps
 * running, and `swarm status` shows how to stop it.
 */
import { readFileSync } from 'node:fs'
import type { UnitId, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { isSandboxed } from '../../machine/privileged/sandbox/spawn-closed.ts'
import { OwnerUse } from './owner-use.ts'
import type { GpuProcess, GpuSample, GpuSamples } from './samples.ts'
import type { Reason, WithheldGpus } from './withheld.ts'

/**
 * A desktop uses some memory on each GPU with a display. Up to this share, the GPU is still offered with its nominal
 * size.
 */
const DESKTOP_SHARE = 0.1
/** A GPU with less free memory than this is not worth offering. */
const MIN_FREE_MIB = 2048

export interface OwnerWatchOptions {
  units: readonly UnitOffer[]
  samples: GpuSamples
  withheld: WithheldGpus
  clock: Clock
  /** The units on which jobs run now. */
  leased: () => ReadonlySet<UnitId>
  whoRuns: (pid: number) => 'job' | 'owner' | 'nobody'
  /** Called when the memory that can be offered has changed. */
  onMemory: () => void
}

export class OwnerWatch {
  #options: OwnerWatchOptions
  #uses = new Map<UnitId, OwnerUse>()
  #unsubscribe: () => void
  #lastMemoryKey: string

  constructor(options: OwnerWatchOptions) {
    this.#options = options
    this.#lastMemoryKey = this.#memoryKey()
    this.#unsubscribe = options.samples.subscribe((samples) => this.#onSamples(samples))
  }

  /** Returns the units, minus the memory that the owner's desktop uses. */
  offered(units: readonly UnitOffer[]): UnitOffer[] {
    return units.map((unit) => subtractDesktopMemory(unit, this.#uses.get(unit.unit)?.takenMib ?? 0))
  }

  /** Whether the owner uses a GPU, or did a moment ago. */
  uses(unit: UnitId): boolean {
    return this.#uses.get(unit)?.programs(this.#options.clock.monoMs()) !== undefined
  }

  close(): void {
    this.#unsubscribe()
  }

  #onSamples(samples: readonly GpuSample[]): void {
    const { units, clock, leased: leasedUnits, whoRuns, withheld, onMemory } = this.#options
    const monoMs = clock.monoMs()
    const leased = leasedUnits()
    const reasons = new Map<UnitId, Reason>()
    for (const { unit, vramMib } of units) {
      const use = this.#uses.get(unit) ?? new OwnerUse()
      this.#uses.set(unit, use)
      const sample = samples.find(({ uuid }) => uuid === unit)
      if (sample !== undefined) {
        const hasJobProcess = sample.processes?.some(({ pid }) => whoRuns(pid) === 'job') === true
        const others = sample.processes?.filter(({ pid }) => whoRuns(pid) === 'owner')
        use.add(sample, others, hasJobProcess || leased.has(unit), monoMs)
      }
      const programs =
        use.programs(monoMs) ?? (vramMib - use.takenMib < MIN_FREE_MIB && use.takenMib > 0 ? [] : undefined)
      if (programs !== undefined) reasons.set(unit, reasonFor(programs, leased.has(unit)))
    }
    withheld.set('owner', reasons)
    const memoryKey = this.#memoryKey()
    if (memoryKey === this.#lastMemoryKey) return
    this.#lastMemoryKey = memoryKey
    onMemory()
  }

  #memoryKey(): string {
    return this.offered(this.#options.units)
      .map(({ vramMib }) => vramMib)
      .join()
  }
}

/** The network learns only `reason`: that the GPU is in use. `ownUse`, which names the programs, is for the owner. */
function reasonFor(programs: readonly GpuProcess[], isLeased: boolean): Reason {
  const names = programs.map(({ name, pid }) => `${shortName(name)}, pid ${pid}`).join('; ')
  const job = isLeased ? ['the job on it keeps running; to stop it: swarm provider pause --now'] : []
  return { reason: 'its owner is using it', ownUse: [...(names === '' ? [] : [names]), ...job].join('; ') }
}

/** Strips the directory and arguments from a command such as `/usr/bin/blender --render` or `Z:\games\Game.exe`. */
function shortName(name: string): string {
  const [program = ''] = name.split(' -')
  return (program.split(/[/\\]/).at(-1) || 'a program').slice(0, 40)
}

/**
 * If the desktop uses more than `DESKTOP_SHARE`, offers the remaining memory rounded down to GiB. A job that requests
 * `24GB` or `24GB..` then no longer matches a 24 GB GPU, but one that requests `16GB..` or only the model still does.
 */
function subtractDesktopMemory(unit: UnitOffer, takenMib: number): UnitOffer {
  if (takenMib <= unit.vramMib * DESKTOP_SHARE) return unit
  const freeGib = Math.max(0, Math.floor((unit.vramMib - takenMib) / 1024))
  return { ...unit, vramMib: freeGib * 1024, memoryGb: Math.min(unit.memoryGb, freeGib) }
}

/**
 * Determines whether a process belongs to a job. Checks its ancestors as well as its cgroup, since rootless jobs have
 * no cgroup.
 * @param node this node's name in the cgroups of its jobs
 */
export function whoRuns(node: string, pid: number): 'job' | 'owner' | 'nobody' {
  if (isSandboxed(pid)) return 'job'
  try {
    return isJobCgroup(readFileSync(`/proc/${pid}/cgroup`, 'utf8'), node) ? 'job' : 'owner'
  } catch {
    // The process has exited, or is not visible from this node's container.
    return 'nobody'
  }
}

/** The tests of `swarm doctor --gpu` count as jobs, so that they do not trigger the wait that follows owner use. */
export function isJobCgroup(cgroups: string, node: string): boolean {
  return cgroups.includes(`/swarm-${node}/`) || cgroups.includes('/swarm-doctor')
}

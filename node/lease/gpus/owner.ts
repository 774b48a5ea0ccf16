/**
 * The owner of a machine comes first: a GPU on which somebody computes or plays is not offered until it was quiet for a
 * while. A desktop that only draws lowers the memory that is offered. A job that runs on the GPU already goes on, and
 * `swarm status` says how to end it.
 */
import { readFileSync } from 'node:fs'
import type { UnitId, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { isSandboxed } from '../../machine/privileged/sandbox/spawn-closed.ts'
import { OwnerUse } from './owner-use.ts'
import type { GpuProcess, GpuSample, GpuSamples } from './samples.ts'
import type { Reason, Withheld } from './withheld.ts'

/** A desktop takes some of each GPU that has a screen. Up to this share, the GPU still counts with its marketed size. */
const DESKTOP_SHARE = 0.1
/** With less memory left, a GPU is of no use to others. */
const LEAST_MIB = 2048

export interface OwnerWatchOptions {
  units: readonly UnitOffer[]
  samples: GpuSamples
  withheld: Withheld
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
  #offered: string

  constructor(options: OwnerWatchOptions) {
    this.#options = options
    this.#offered = this.#memoryText()
    this.#unsubscribe = options.samples.subscribe((samples) => this.#onSamples(samples))
  }

  /** The units with the memory that the owner's desktop leaves. */
  offered(units: readonly UnitOffer[]): UnitOffer[] {
    return units.map((unit) => withoutDesktop(unit, this.#uses.get(unit.unit)?.takenMib ?? 0))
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
        const ofJobs = sample.processes?.some(({ pid }) => whoRuns(pid) === 'job') === true
        const others = sample.processes?.filter(({ pid }) => whoRuns(pid) === 'owner')
        use.add(sample, others, ofJobs || leased.has(unit), monoMs)
      }
      const programs = use.programs(monoMs) ?? (vramMib - use.takenMib < LEAST_MIB && use.takenMib > 0 ? [] : undefined)
      if (programs !== undefined) reasons.set(unit, reasonFor(programs, leased.has(unit)))
    }
    withheld.set('owner', reasons)
    const offered = this.#memoryText()
    if (offered === this.#offered) return
    this.#offered = offered
    onMemory()
  }

  #memoryText(): string {
    return this.offered(this.#options.units)
      .map(({ vramMib }) => vramMib)
      .join()
  }
}

/** Others are told that the GPU is in use, and not for what. */
function reasonFor(programs: readonly GpuProcess[], isLeased: boolean): Reason {
  const names = programs.map(({ name, pid }) => `${shortName(name)}, pid ${pid}`).join('; ')
  const job = isLeased ? ['the job on it keeps running; to stop it: swarm provider pause --now'] : []
  return { reason: 'its owner is using it', ownUse: [...(names === '' ? [] : [names]), ...job].join('; ') }
}

/** `/usr/bin/blender --render` and `Z:\games\Game.exe` without folder and arguments. */
function shortName(name: string): string {
  const [program = ''] = name.split(' -')
  return (program.split(/[/\\]/).at(-1) || 'a program').slice(0, 40)
}

/**
 * Whole GB are offered once the desktop takes more than a little. A job that asks for `24GB` or `24GB..` wants all of such a
 * GPU, and then goes elsewhere; one that asks for `16GB..` or the model alone still comes.
 */
function withoutDesktop(unit: UnitOffer, takenMib: number): UnitOffer {
  if (takenMib <= unit.vramMib * DESKTOP_SHARE) return unit
  const freeGib = Math.max(0, Math.floor((unit.vramMib - takenMib) / 1024))
  return { ...unit, vramMib: freeGib * 1024, memoryGb: Math.min(unit.memoryGb, freeGib) }
}

/**
 * Tells whether a process is of a job: by its ancestors, since jobs without root have no cgroup, or by its cgroup.
 * @param node this node's name in the cgroups of its jobs
 */
export function whoRuns(node: string, pid: number): 'job' | 'owner' | 'nobody' {
  if (isSandboxed(pid)) return 'job'
  try {
    return isOfJob(readFileSync(`/proc/${pid}/cgroup`, 'utf8'), node) ? 'job' : 'owner'
  } catch {
    // It has ended, or cannot be seen from the container in which this node runs.
    return 'nobody'
  }
}

/** The tests of `swarm doctor --gpu` count as jobs: after them a GPU need not rest for its owner. */
export function isOfJob(cgroups: string, node: string): boolean {
  return cgroups.includes(`/swarm-${node}/`) || cgroups.includes('/swarm-doctor')
}

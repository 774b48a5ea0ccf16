/**
 * Simulates the training processes of jobs with `sync: local`, which can continue when a member is lost. Their command
 * is `sync`, followed by the run time in ms.
 */
import { LOST_MS } from '../limits.ts'
import { outcomeOf } from '../messages/make.ts'
import { EndCause, type PeerId } from '../messages/messages.ts'
import { replacementNumber } from '../messages/roster.ts'
import type { SyncEvent } from '../messages/sync.ts'
import { isRunning } from '../provider/lease-phases.ts'
import { rankOf } from '../provider/lease/ranks.ts'
import type { LeaseRow } from '../provider/state.ts'
import type { Kernel } from './kernel.ts'
import type { Network } from './network.ts'
import type { SimNode } from './node.ts'
import type { ProgramFault } from './scenario.ts'
import { SYNC_COMMAND } from './world.ts'

const STEP_MS = 1_000

interface Process {
  node: SimNode
  row: LeaseRow
  rank: number
  /** 0 for an original member, and above 0 for a replacement. */
  replacement: number
  step: number
  /** The processes that this one trains with, and when it last heard from each. */
  heard: Map<Process, number>
  lost: Set<Process>
  exitCode?: number
  fault?: ProgramFault
}

export class SyncPrograms {
  readonly #kernel: Kernel
  readonly #network: Network
  readonly #processes: Process[] = []
  /** The providers that have written the final weights, as `job/attempt peer`. */
  readonly weights = new Set<string>()

  constructor(kernel: Kernel, network: Network) {
    this.#kernel = kernel
    this.#network = network
  }

  start(node: SimNode, lease: string): void {
    const row = node.state.provider.table.leases[lease]
    if (row?.commit?.command[0] !== SYNC_COMMAND) return
    const identity = {
      rank: rankOf(row.commit, node.self),
      replacement: replacementNumber(row.commit.members, node.self)
    }
    const process: Process = { node, row, ...identity, step: 0, heard: new Map(), lost: new Set() }
    this.#processes.push(process)
    this.#kernel.after(STEP_MS, () => this.#step(process))
  }

  /** The provider that last started with this rank. */
  peerAt(rank: number): PeerId | undefined {
    return this.#processes.findLast((each) => each.rank === rank)?.node.self
  }

  inject(peer: PeerId, fault: ProgramFault): void {
    const process = this.#processes.findLast(({ node }) => node.self === peer)
    if (process !== undefined) process.fault = fault
  }

  #step(process: Process): void {
    if (!isAlive(process)) return
    this.#kernel.after(STEP_MS, () => this.#step(process))
    const { lease, epoch, commit, needs } = process.row
    const others = this.#processes.filter(
      (each) => each !== process && each.row.lease === lease && !process.lost.has(each)
    )
    if (process.fault === 'kill') return exit(process, 137)
    if ([process, ...others].some(({ fault, replacement }) => fault === 'raise' && replacement === 0))
      return exit(process, 1)
    if (process.step === 0 && process.replacement === 0 && others.length + 1 < (commit?.members.length ?? 0)) return
    if (++process.step === 1) reportSync(process, { event: 'started' })
    if (process.replacement > 0) return others.some(({ exitCode }) => exitCode === 0) ? exit(process, 0) : undefined
    this.#detectLosses(process, others)
    if (process.heard.size + 1 < needs.minNodes) return exit(process, 1)
    const steps = Number(commit?.command[1]) / STEP_MS
    const metrics = { compute_s: process.fault === 'slow' ? 1 : 0.1, steps }
    process.node.input({ type: 'report', report: { type: 'reported', lease, epoch, step: process.step, metrics } })
    if (process.step >= steps) this.#finish(process)
  }

  #detectLosses(process: Process, others: Process[]): void {
    const { now } = this.#kernel
    for (const other of others) {
      const a = process.node.self
      const b = other.node.self
      const isLinked = !other.lost.has(process) && this.#network.reaches(a, b) && this.#network.reaches(b, a)
      if (other.exitCode === 0 || (isAlive(other) && isLinked) || !process.heard.has(other))
        process.heard.set(other, now)
    }
    const lost = others.filter((other) => other.exitCode || now - (process.heard.get(other) ?? now) > LOST_MS)
    for (const other of lost) {
      process.heard.delete(other)
      process.lost.add(other)
    }
    for (const { rank, replacement } of lost)
      reportSync(process, { event: 'lost', rank, replacement, left: process.heard.size + 1 })
  }

  #finish(process: Process): void {
    const isLowestSurvivingRank = [...process.heard.keys()].every(
      ({ rank, replacement }) => replacement > 0 || rank > process.rank
    )
    if (isLowestSurvivingRank && (process.rank === 0 || process.fault !== 'unsaved')) {
      this.weights.add(`${process.row.lease} ${process.node.self}`)
      if (process.rank > 0) reportSync(process, { event: 'saved' })
    }
    exit(process, 0)
  }
}

function isAlive({ node, row, exitCode, fault }: Process): boolean {
  const phase = node.state.provider.table.leases[row.lease]?.phase
  return node.up && phase !== undefined && isRunning(phase) && exitCode === undefined && fault !== 'hang'
}

function reportSync({ node, row: { lease, epoch } }: Process, reported: SyncEvent): void {
  node.input({ type: 'report', report: { type: 'syncReported', lease, epoch, reported } })
}

function exit(process: Process, exitCode: number): void {
  process.exitCode = exitCode
  const { lease, epoch } = process.row
  const outcome = {
    ...outcomeOf(exitCode === 0 ? EndCause.succeeded : EndCause.failed, '', process.node.self),
    exitCode
  }
  process.node.input({ type: 'report', report: { type: 'programExited', lease, epoch, outcome } })
}

/** Simulates the processes of jobs with `sync: local`. Their command is `sync`, followed by the run time in ms. */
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
  replacement: number
  step: number
  /** The processes that it trains with, and when it last heard them. */
  heard: Map<Process, number>
  lost: Set<Process>
  exitCode?: number
  fault?: ProgramFault
}

export class SyncPrograms {
  readonly #kernel: Kernel
  readonly #network: Network
  readonly #all: Process[] = []
  /** Who has written the final weights, as `job/attempt peer`. */
  readonly weights = new Set<string>()

  constructor(kernel: Kernel, network: Network) {
    this.#kernel = kernel
    this.#network = network
  }

  start(node: SimNode, lease: string): void {
    const row = node.state.provider.table.leases[lease]
    if (row?.commit?.command[0] !== SYNC_COMMAND) return
    const place = { rank: rankOf(row.commit, node.self), replacement: replacementNumber(row.commit.members, node.self) }
    const process: Process = { node, row, ...place, step: 0, heard: new Map(), lost: new Set() }
    this.#all.push(process)
    this.#kernel.after(STEP_MS, () => this.#step(process))
  }

  /** The provider that last started with this rank. */
  peerAt(rank: number): PeerId | undefined {
    return this.#all.findLast((each) => each.rank === rank)?.node.self
  }

  inject(peer: PeerId, fault: ProgramFault): void {
    const process = this.#all.findLast(({ node }) => node.self === peer)
    if (process !== undefined) process.fault = fault
  }

  #step(own: Process): void {
    if (!isAlive(own)) return
    this.#kernel.after(STEP_MS, () => this.#step(own))
    const { lease, epoch, commit, needs } = own.row
    const others = this.#all.filter((each) => each !== own && each.row.lease === lease && !own.lost.has(each))
    if (own.fault === 'kill') return exit(own, 137)
    if ([own, ...others].some(({ fault, replacement }) => fault === 'raise' && replacement === 0)) return exit(own, 1)
    if (own.step === 0 && own.replacement === 0 && others.length + 1 < (commit?.members.length ?? 0)) return
    if (++own.step === 1) tell(own, { event: 'started' })
    if (own.replacement > 0) return others.some(({ exitCode }) => exitCode === 0) ? exit(own, 0) : undefined
    this.#listen(own, others)
    if (own.heard.size + 1 < needs.minNodes) return exit(own, 1)
    const steps = Number(commit?.command[1]) / STEP_MS
    const metrics = { compute_s: own.fault === 'slow' ? 1 : 0.1, steps }
    own.node.input({ type: 'report', report: { type: 'reported', lease, epoch, step: own.step, metrics } })
    if (own.step >= steps) this.#finish(own)
  }

  #listen(own: Process, others: Process[]): void {
    const { now } = this.#kernel
    for (const other of others) {
      const a = own.node.self
      const b = other.node.self
      const isLinked = !other.lost.has(own) && this.#network.reaches(a, b) && this.#network.reaches(b, a)
      if (other.exitCode === 0 || (isAlive(other) && isLinked) || !own.heard.has(other)) own.heard.set(other, now)
    }
    const lost = others.filter((other) => other.exitCode || now - (own.heard.get(other) ?? now) > LOST_MS)
    for (const other of lost) {
      own.heard.delete(other)
      own.lost.add(other)
    }
    for (const { rank, replacement } of lost) tell(own, { event: 'lost', rank, replacement, left: own.heard.size + 1 })
  }

  #finish(own: Process): void {
    const isFirst = [...own.heard.keys()].every(({ rank, replacement }) => replacement > 0 || rank > own.rank)
    if (isFirst && (own.rank === 0 || own.fault !== 'unsaved')) {
      this.weights.add(`${own.row.lease} ${own.node.self}`)
      if (own.rank > 0) tell(own, { event: 'saved' })
    }
    exit(own, 0)
  }
}

function isAlive({ node, row, exitCode, fault }: Process): boolean {
  const phase = node.state.provider.table.leases[row.lease]?.phase
  return node.up && phase !== undefined && isRunning(phase) && exitCode === undefined && fault !== 'hang'
}

function tell({ node, row: { lease, epoch } }: Process, reported: SyncEvent): void {
  node.input({ type: 'report', report: { type: 'syncReported', lease, epoch, reported } })
}

function exit(own: Process, exitCode: number): void {
  own.exitCode = exitCode
  const { lease, epoch } = own.row
  const outcome = { ...outcomeOf(exitCode === 0 ? EndCause.succeeded : EndCause.failed, '', own.node.self), exitCode }
  own.node.input({ type: 'report', report: { type: 'programExited', lease, epoch, outcome } })
}

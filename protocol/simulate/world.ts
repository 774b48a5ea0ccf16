/**
 * A simulated node's environment apart from the network: sandboxes, file transfers and DHT lookups. Labels such as I10
 * name the invariants in protocol/README.md.
 */
import { overlaps } from '../fit/slots.ts'
import type { Effect, LeaseKey } from '../effects.ts'
import type { Report } from '../inputs.ts'
import { EndCause, type JobId, type Outcome, type Output, type PeerId } from '../messages/messages.ts'
import type { Rng } from '../rng.ts'
import type { Kernel } from './kernel.ts'
import type { Network } from './network.ts'
import { WorkTable } from './work-table.ts'

export const SYNC_COMMAND = 'sync'

export interface WorldOptions {
  kernel: Kernel
  network: Network
  rng: Rng
  /** Returns all providers, for lookups. */
  providers: (job: JobId) => PeerId[]
  /** Reports something that must never happen. */
  fail: (message: string) => void
  /**
   * The programs started so far, keyed by `job/attempt`, plus `#rank` if there are ranks. All nodes of a run share this
   * map.
   */
  programs: Map<LeaseKey, PeerId>
  /** Whether random faults are currently being injected. */
  faulty: () => boolean
  saveMs?: number | undefined
  /** Whether the tunnel between these two peers never carries a packet. */
  areApart: (a: PeerId, b: PeerId) => boolean
}

/**
 * Reports the results of a node's effects, with delays and sometimes failures. Running work survives a crash of the
 * node and is removed at the restart.
 */
export class World {
  readonly self: PeerId
  #options: WorldOptions
  #report: (report: Report) => void
  #works: WorkTable
  /** When each program that is saving its work will be killed. */
  #deadlines = new Map<LeaseKey, { atMs: number }>()

  constructor(self: PeerId, options: WorldOptions, report: (report: Report) => void) {
    this.self = self
    this.#options = options
    this.#report = report
    this.#works = new WorkTable(self, (name) => ({ sha256: name, sizeBytes: name.length }))
  }

  /** Leases whose work is not removed yet. */
  get remains(): string[] {
    return this.#works.names
  }

  /** Removes everything that the node's previous process left behind. Called before a restarted node does anything. */
  sweep(): void {
    this.#works.clear()
    this.#deadlines.clear()
  }

  /** Runs the effects that concern neither the network nor the clock. */
  handle(effect: Effect): void {
    switch (effect.type) {
      case 'lookup':
        return this.#lookup(effect)
      case 'prepareWork':
        return this.#prepare(effect)
      case 'openTunnel':
        return this.#tunnel(effect)
      case 'startWork':
        return this.#start(effect)
      case 'startProgram':
        return this.#program(effect)
      case 'joinCluster':
        return this.#joinCluster(effect)
      case 'stopWork':
        return this.#stop(effect)
      case 'keepOutputs':
        return this.#storeOutputs(effect)
      case 'fetchResult':
        return this.#fetch(effect)
      default:
        return undefined
    }
  }

  #lookup({ job, attempt, limit, withNeighbors }: Extract<Effect, { type: 'lookup' }>): void {
    const all = this.#options.providers(job)
    if (withNeighbors)
      this.#reportLater(0, 5, { type: 'neighbors', job, attempt, peers: all.filter(() => this.#chance(500)) })
    const found = this.#options.faulty() ? all.filter(() => this.#chance(800)) : all
    const peers = found.slice(0, limit).map((peer) => ({ peer, name: peer }))
    this.#reportLater(20, 400, {
      type: 'candidates',
      job,
      attempt,
      peers,
      seen: all.length,
      matched: peers.length,
      failed: []
    })
  }

  #prepare({ lease, epoch, units, slot }: Extract<Effect, { type: 'prepareWork' }>): void {
    if (!this.#works.prepare({ lease, epoch, units, slot })) return
    if (this.#options.faulty() && this.#chance(20)) return this.#failLater(lease, epoch, EndCause.preparing)
    const publicKey = this.#options.rng.bytes(4)
    this.#reportLater(50, 800, {
      type: 'prepared',
      lease,
      epoch,
      publicKey,
      endpoints: [{ address: this.self, port: 51_820 }]
    })
  }

  #tunnel({ lease, epoch, peer }: Extract<Effect, { type: 'openTunnel' }>): void {
    const tunnelFields = { lease, epoch, peer: peer.peer }
    this.#reportLater(1, 20, { type: 'tunnelOpen', ...tunnelFields })
    if (!this.#options.areApart(this.self, peer.peer))
      return this.#reportLater(5, 60, { type: 'tunnelUp', ...tunnelFields })
    // Sometimes the node reports the failure; otherwise the tunnel times out.
    if (this.#chance(300)) this.#reportLater(100, 9_000, { type: 'tunnelFailed', ...tunnelFields, reason: 'as drawn' })
  }

  #start({ lease, epoch, role }: Extract<Effect, { type: 'startWork' }>): void {
    if (this.#works.of({ lease, epoch }) === undefined)
      return this.#options.fail(`I10 ${this.self}: startWork of ${lease}@${epoch}, which was never prepared`)
    const work = this.#works.start({ lease, epoch })
    if (work === undefined) return
    for (const other of this.#works.all) {
      const shared =
        other !== work && other.running
          ? other.units.filter((unit) => work.units.some((workUnit) => overlaps(workUnit, unit)))
          : []
      if (shared.length > 0)
        this.#options.fail(`I1 ${this.self}: ${shared.join()} runs ${other.lease} and ${lease} at once`)
    }
    if (this.#options.faulty() && this.#chance(20)) return this.#failLater(lease, epoch, EndCause.runtimeFailed)
    if (role === 'head') this.#reportLater(50, 300, { type: 'headListening', lease, epoch })
    this.#reportLater(300, 1_500, { type: 'workReady', lease, epoch })
    if (this.#options.faulty() && this.#chance(30)) this.#failLater(lease, epoch, EndCause.runtimeFailed, 20_000)
  }

  #joinCluster({ lease, epoch }: Extract<Effect, { type: 'joinCluster' }>): void {
    if (this.#options.faulty() && this.#chance(50)) return this.#failLater(lease, epoch, EndCause.runtimeFailed)
    this.#reportLater(300, 1_500, { type: 'syncReported', lease, epoch, reported: { event: 'started' } })
  }

  /**
   * Simulates a program. `command` holds the run time in ms, the exit code and, if there are ranks, the rank that
   * fails. The other ranks run twice as long.
   */
  #program({ lease, epoch, command, rank }: Extract<Effect, { type: 'startProgram' }>): void {
    if (command[0] === SYNC_COMMAND) return void this.#works.startProgram({ lease, epoch })
    const name = rank === undefined ? lease : `${lease}#${rank}`
    const previousPeer = this.#options.programs.get(name)
    if (previousPeer !== undefined)
      this.#options.fail(`I7 the program of ${name} was started at ${previousPeer} and at ${this.self}`)
    this.#options.programs.set(name, this.self)
    const work = this.#works.startProgram({ lease, epoch })
    if (work === undefined) return
    const [ms = '1000', exit = '0', failing] = command
    const fails = rank === undefined || rank === Number(failing)
    const exitCode = fails ? Number(exit) : 0
    const cause = exitCode === 0 ? EndCause.succeeded : EndCause.failed
    const outcome: Outcome = { cause, exitCode, signal: '', peer: '', detail: '', lastLines: [] }
    const runMs = Number(ms) * (fails ? 1 : 2)
    this.#options.kernel.after(runMs, () => {
      if (this.#works.live({ lease, epoch }) === work) this.#report({ type: 'programExited', lease, epoch, outcome })
    })
  }

  #stop({ lease, epoch, pack, graceMs = 0, withinMs = Infinity }: Extract<Effect, { type: 'stopWork' }>): void {
    const { kernel, saveMs = 0 } = this.#options
    const deadline = this.#deadlines.get(lease) ?? { atMs: 0 }
    deadline.atMs = kernel.now + withinMs
    if (this.#deadlines.has(lease)) return
    const saves = saveMs > 0 && graceMs > 0 && this.#works.live({ lease, epoch }) !== undefined
    const packed = this.#works.stop({ lease, epoch, pack })
    if (!saves) return this.#remove(lease, epoch, packed)
    const doneAtMs = kernel.now + Math.min(saveMs, graceMs)
    const check = (): void => {
      if (this.#deadlines.get(lease) !== deadline) return
      const leftMs = Math.min(doneAtMs, deadline.atMs) - kernel.now
      if (leftMs > 0) return void kernel.after(leftMs, check)
      this.#deadlines.delete(lease)
      this.#report({ type: 'graceOver', lease, epoch })
      this.#remove(lease, epoch, packed)
    }
    this.#deadlines.set(lease, deadline)
    check()
  }

  #remove(lease: LeaseKey, epoch: number, packed: ReturnType<WorkTable['stop']>): void {
    this.#options.kernel.after(10 + this.#options.rng.below(1_500), () => {
      this.#works.forget({ lease, epoch })
      this.#report({ type: 'stopped', lease, epoch, ...packed })
    })
  }

  #storeOutputs({ job, attempt, outputs }: Extract<Effect, { type: 'keepOutputs' }>): void {
    this.#options.kernel.after(20 + this.#options.rng.below(500), () => {
      const storedOutputs = outputs.filter((output) => this.#options.network.reaches(this.self, output.peer))
      const missing = outputs.filter((output) => !storedOutputs.includes(output)).map((output) => output.peer)
      this.#report({ type: 'kept', job, attempt, outputs: storedOutputs, missing })
    })
  }

  #fetch({ job, attempt, outputs, holders }: Extract<Effect, { type: 'fetchResult' }>): void {
    this.#options.kernel.after(20 + this.#options.rng.below(500), () => {
      const isHolderReachable = holders.some((holder) => this.#options.network.reaches(this.self, holder))
      const missing: Output[] = isHolderReachable ? [] : outputs
      this.#report({ type: 'resultFetched', job, attempt, missing })
    })
  }

  #failLater(lease: LeaseKey, epoch: number, cause: EndCause, withinMs = 500): void {
    this.#reportLater(10, withinMs, { type: 'workFailed', lease, epoch, cause, detail: 'as drawn', lastLines: [] })
  }

  /**
   * Sends a report after a random delay. If the work was stopped meanwhile, the stale report is sometimes still
   * delivered.
   */
  #reportLater(minMs: number, maxMs: number, report: Report): void {
    this.#options.kernel.after(minMs + this.#options.rng.below(maxMs - minMs), () => {
      const stale = 'lease' in report && this.#works.live(report) === undefined
      if (!stale || this.#chance(300)) this.#report(report)
    })
  }

  #chance(perMille: number): boolean {
    return this.#options.rng.below(1_000) < perMille
  }
}

/**
 * Simulates a node's execution of its leases, with the latency of each stage: devices, sandboxes, Ray and the program.
 */
import type { Effect, LeaseKey } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import { EndCause, type Output, type PeerId } from '../../../protocol/messages/messages.ts'
import { WorkTable } from '../../../protocol/simulate/work-table.ts'
import type { Tunnel } from '../net/routes.ts'
import type { Programs } from './programs.ts'
import {
  TUNNEL_GIVE_UP_MS,
  HEAD_LISTENING_MS,
  HEAD_READY_MS,
  OUTPUT_BYTES,
  PACK_MS,
  PREPARE_MS,
  RELAYED_TUNNEL_MS,
  STOP_MS,
  TUNNEL_MS,
  WORKER_READY_MS,
  PLAIN_READY_MS
} from './times.ts'
import type { WorkHost, WorkNode } from './work-host.ts'

/** Each duration is drawn between 0.85 and 1.3 times its median. Both constants are in thousandths. */
const JITTER_MIN_PERMILLE = 850
const JITTER_RANGE_PERMILLE = 450

/** The sandboxes of one node, with one entry for each lease. They are cleared when the node restarts. */
export class Sandbox {
  #node: WorkNode
  #host: WorkHost & { programs: Programs }
  #workTable: WorkTable
  /** Whether its node offers units that it does not have, so that preparing them fails. */
  isLiar = false

  constructor(node: WorkNode, host: WorkHost & { programs: Programs }) {
    this.#node = node
    this.#host = host
    this.#workTable = new WorkTable(node.self, (name) => ({ sha256: name, sizeBytes: OUTPUT_BYTES }))
  }

  /** Number of leases whose work runs on the same units as this lease's, itself included. */
  sharing(lease: LeaseKey): number {
    const runningEntries = this.#workTable.all.filter((work) => work.running && !work.stopping)
    const units = runningEntries.find((work) => work.lease === lease)?.units ?? []
    return Math.max(1, runningEntries.filter((work) => work.units.some((unit) => units.includes(unit))).length)
  }

  clear(): void {
    this.#workTable.clear()
  }

  handle(effect: Effect): void {
    switch (effect.type) {
      case 'prepareWork':
        return this.#prepare(effect)
      case 'joinMesh':
        return this.#join(effect)
      case 'openTunnel':
        return this.#openTunnel(effect)
      case 'closeTunnel':
        return this.#host.programs.removeMember(effect.lease, this.#node.self, effect.peer)
      case 'startWork':
        return this.#start(effect)
      case 'startProgram':
        return this.#startProgram(effect)
      case 'joinCluster':
        return this.#joinCluster(effect)
      case 'stopWork':
        return this.#stop(effect)
      case 'keepOutputs':
        return this.#keepOutputs(effect)
      case 'fetchResult':
        return this.#fetch(effect)
      default:
        return undefined
    }
  }

  #prepare({ lease, epoch, units }: Extract<Effect, { type: 'prepareWork' }>): void {
    if (!this.#workTable.prepare({ lease, epoch, units })) return
    if (this.isLiar) {
      const detail = 'no such GPU'
      return this.#reportAfter(PREPARE_MS, {
        type: 'workFailed',
        lease,
        epoch,
        cause: EndCause.preparing,
        detail,
        lastLines: []
      })
    }
    const publicKey = this.#node.rng.bytes(4)
    const endpoints = [{ address: this.#node.self, port: 51_820 }]
    this.#reportAfter(PREPARE_MS, { type: 'prepared', lease, epoch, publicKey, endpoints })
  }

  #join({ lease, epoch, members }: Extract<Effect, { type: 'joinMesh' }>): void {
    const work = this.#workTable.of({ lease, epoch })
    if (work !== undefined) work.members = members.map(({ peer }) => peer)
  }

  #openTunnel({ lease, epoch, peer }: Extract<Effect, { type: 'openTunnel' }>): void {
    this.#reportAfter(TUNNEL_MS, { type: 'tunnelOpen', lease, epoch, peer: peer.peer })
    const other = this.#host.peer(peer.peer)
    if (other === undefined || this.#host.world.isCut(this.#node.index, other.index)) return
    const tunnel = this.#host.world.tunnel(this.#node.index, other.index)
    // Both members open their side of the tunnel, so count it on only one of them.
    if (this.#node.self < peer.peer) this.#countTunnel(tunnel)
    if (tunnel === undefined) {
      this.#reportAfter(TUNNEL_GIVE_UP_MS, { type: 'tunnelFailed', lease, epoch, peer: peer.peer, reason: '' })
      return
    }
    const joinMs = tunnel.isRelayed ? RELAYED_TUNNEL_MS : TUNNEL_MS
    this.#reportAfter(joinMs + 2 * tunnel.delayMs, { type: 'tunnelUp', lease, epoch, peer: peer.peer })
  }

  #countTunnel(tunnel: Tunnel | undefined): void {
    const { metrics, hasRouters } = this.#host.world
    if (!hasRouters) return
    metrics.count('member_pairs')
    if (tunnel === undefined) metrics.count('member_pairs_apart')
    else metrics.count(tunnel.isRelayed ? 'member_pairs_relayed' : 'member_pairs_direct')
  }

  #start({ lease, epoch, role }: Extract<Effect, { type: 'startWork' }>): void {
    if (this.#workTable.start({ lease, epoch }) === undefined) return
    if (role === 'head') this.#reportAfter(HEAD_LISTENING_MS, { type: 'headListening', lease, epoch })
    const rayMs = role === 'head' ? HEAD_READY_MS : WORKER_READY_MS
    const usesRay = this.#host.world.scenario.workload.jobs?.usesRay ?? true
    // A worker that is added to a running program starts Ray only when it joins the cluster.
    const startsRay = usesRay && !this.#host.programs.isRunning(lease)
    this.#reportAfter(startsRay ? rayMs : PLAIN_READY_MS, { type: 'workReady', lease, epoch })
  }

  #joinCluster({ lease, epoch }: Extract<Effect, { type: 'joinCluster' }>): void {
    this.#host.later(this.#node, this.#jitter(WORKER_READY_MS), () => {
      if (this.#workTable.live({ lease, epoch }) === undefined) return
      this.#host.programs.addMember(lease, this.#node.self)
      this.#node.input({
        type: 'report',
        report: { type: 'syncReported', lease, epoch, reported: { event: 'started' } }
      })
    })
  }

  #startProgram({ lease, epoch }: Extract<Effect, { type: 'startProgram' }>): void {
    const work = this.#workTable.startProgram({ lease, epoch })
    if (work === undefined) return
    this.#host.programs.start(this.#node, work, (outcome) => {
      if (this.#workTable.live({ lease, epoch }) === work)
        this.#node.input({ type: 'report', report: { type: 'programExited', lease, epoch, outcome } })
    })
  }

  #stop({ lease, epoch, pack }: Extract<Effect, { type: 'stopWork' }>): void {
    const packed = this.#workTable.stop({ lease, epoch, pack })
    if (this.#workTable.of({ lease, epoch })?.programStarted === true) this.#host.programs.stop(lease, this.#node.self)
    this.#host.later(this.#node, this.#jitter(STOP_MS + (pack ? PACK_MS : 0)), () => {
      this.#workTable.forget({ lease, epoch })
      this.#node.input({ type: 'report', report: { type: 'stopped', lease, epoch, ...packed } })
    })
  }

  /** Fetches each output independently. Outputs that cannot be fetched are reported as missing. */
  #keepOutputs({ job, attempt, outputs }: Extract<Effect, { type: 'keepOutputs' }>): void {
    const transferTimesMs = outputs.map((output) => this.#transferMs(output.peer))
    const ms = Math.max(1, ...transferTimesMs.map((one) => one ?? 0))
    const kept = outputs.filter((_, at) => transferTimesMs[at] !== undefined)
    const missing = outputs.filter((_, at) => transferTimesMs[at] === undefined).map(({ peer }) => peer)
    const report: Report = { type: 'kept', job, attempt, outputs: kept, missing }
    this.#host.later(this.#node, ms, () => this.#node.input({ type: 'report', report }))
  }

  /** Fetches a result from the first reachable peer that holds it. */
  #fetch({ job, attempt, outputs, holders }: Extract<Effect, { type: 'fetchResult' }>): void {
    const transferMs = holders.map((holder) => this.#transferMs(holder)).find((ms) => ms !== undefined)
    const missing: Output[] = transferMs === undefined ? outputs : []
    const report: Report = { type: 'resultFetched', job, attempt, missing }
    this.#host.later(this.#node, transferMs ?? TUNNEL_MS, () => this.#node.input({ type: 'report', report }))
  }

  /** The time in ms to fetch an output from a peer, or undefined if the fetch fails. */
  #transferMs(from: PeerId): number | undefined {
    if (from === this.#node.self) return 1
    const other = this.#host.peer(from)
    const { world, kernel } = this.#host
    if (other === undefined || other.isHung) return undefined
    const arrivesAt = world.deliver(other.index, this.#node.index, OUTPUT_BYTES, 'data', true)
    return arrivesAt < 0 ? undefined : arrivesAt - kernel.now + world.latency.delayMs(this.#node.index, other.index)
  }

  /** Delivers a report to the state machine after about `medianMs`, unless the lease has been stopped by then. */
  #reportAfter(medianMs: number, report: Extract<Report, { lease: LeaseKey }>): void {
    this.#host.later(this.#node, this.#jitter(medianMs), () => {
      if (this.#workTable.live(report) !== undefined) this.#node.input({ type: 'report', report })
    })
  }

  #jitter(medianMs: number): number {
    return Math.max(
      1,
      Math.round((medianMs * (JITTER_MIN_PERMILLE + this.#node.rng.below(JITTER_RANGE_PERMILLE))) / 1_000)
    )
  }
}

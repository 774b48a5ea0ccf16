/**
 * Simulates what a node runs for its leases: devices, sandboxes, Ray and the program, with the time that each takes.
 */
import type { Effect, LeaseKey } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import { EndCause, type Output, type PeerId } from '../../../protocol/messages/messages.ts'
import { WorkTable } from '../../../protocol/simulate/work-table.ts'
import type { Tunnel } from '../net/routes.ts'
import type { Programs } from './programs.ts'
import {
  APART_MS,
  HEAD_LISTENING_MS,
  HEAD_READY_MS,
  OUTPUT_BYTES,
  PACK_MS,
  PREPARE_MS,
  RELAYED_TUNNEL_MS,
  STOP_MS,
  TUNNEL_MS,
  WORKER_READY_MS
} from './times.ts'
import type { WorkHost, WorkNode } from './work-host.ts'

/** Each time is drawn between 0.85 and 1.3 times its median; both are in thousandths. */
const SPREAD_LEAST = 850
const SPREAD = 450

/** The work of one node. It is removed when the node restarts. */
export class Sandbox {
  #node: WorkNode
  #host: WorkHost & { programs: Programs }
  #works: WorkTable
  /** Whether its node offers units that it does not have, so that preparing them fails. */
  isLiar = false

  constructor(node: WorkNode, host: WorkHost & { programs: Programs }) {
    this.#node = node
    this.#host = host
    this.#works = new WorkTable(node.self, (name) => ({ sha256: name, sizeBytes: OUTPUT_BYTES }))
  }

  /** Number of leases whose work runs on the same units as this lease's, itself included. */
  sharing(lease: LeaseKey): number {
    const works = this.#works.all.filter((work) => work.running && !work.stopping)
    const units = works.find((work) => work.lease === lease)?.units ?? []
    return Math.max(1, works.filter((work) => work.units.some((unit) => units.includes(unit))).length)
  }

  clear(): void {
    this.#works.clear()
  }

  handle(effect: Effect): void {
    switch (effect.type) {
      case 'prepareWork':
        return this.#prepare(effect)
      case 'joinMesh':
        return this.#join(effect)
      case 'openTunnel':
        return this.#tunnel(effect)
      case 'closeTunnel':
        return this.#host.programs.removeMember(effect.lease, this.#node.self, effect.peer)
      case 'startWork':
        return this.#start(effect)
      case 'startProgram':
        return this.#program(effect)
      case 'stopWork':
        return this.#stop(effect)
      case 'keepOutputs':
        return this.#keep(effect)
      case 'fetchResult':
        return this.#fetch(effect)
      default:
        return undefined
    }
  }

  #prepare({ lease, epoch, units }: Extract<Effect, { type: 'prepareWork' }>): void {
    if (!this.#works.prepare({ lease, epoch, units })) return
    if (this.isLiar) {
      const detail = 'no such GPU'
      return this.#report(PREPARE_MS, {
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
    this.#report(PREPARE_MS, { type: 'prepared', lease, epoch, publicKey, endpoints })
  }

  #join({ lease, epoch, members }: Extract<Effect, { type: 'joinMesh' }>): void {
    const work = this.#works.of({ lease, epoch })
    if (work !== undefined) work.members = members.map(({ peer }) => peer)
  }

  #tunnel({ lease, epoch, peer }: Extract<Effect, { type: 'openTunnel' }>): void {
    this.#report(TUNNEL_MS, { type: 'tunnelOpen', lease, epoch, peer: peer.peer })
    const other = this.#host.peer(peer.peer)
    if (other === undefined || this.#host.world.isCut(this.#node.index, other.index)) return
    const tunnel = this.#host.world.tunnel(this.#node.index, other.index)
    // Both members open their side, and one of them counts.
    if (this.#node.self < peer.peer) this.#count(tunnel)
    if (tunnel === undefined) {
      this.#report(APART_MS, { type: 'tunnelFailed', lease, epoch, peer: peer.peer, reason: '' })
      return
    }
    const joinMs = tunnel.isRelayed ? RELAYED_TUNNEL_MS : TUNNEL_MS
    this.#report(joinMs + 2 * tunnel.delayMs, { type: 'tunnelUp', lease, epoch, peer: peer.peer })
  }

  #count(tunnel: Tunnel | undefined): void {
    const { metrics, hasRouters } = this.#host.world
    if (!hasRouters) return
    metrics.count('member_pairs')
    if (tunnel === undefined) metrics.count('member_pairs_apart')
    else metrics.count(tunnel.isRelayed ? 'member_pairs_relayed' : 'member_pairs_direct')
  }

  #start({ lease, epoch, role }: Extract<Effect, { type: 'startWork' }>): void {
    if (this.#works.start({ lease, epoch }) === undefined) return
    if (role === 'head') this.#report(HEAD_LISTENING_MS, { type: 'headListening', lease, epoch })
    this.#report(role === 'head' ? HEAD_READY_MS : WORKER_READY_MS, { type: 'workReady', lease, epoch })
  }

  #program({ lease, epoch }: Extract<Effect, { type: 'startProgram' }>): void {
    const work = this.#works.startProgram({ lease, epoch })
    if (work === undefined) return
    this.#host.programs.start(this.#node, work, (outcome) => {
      if (this.#works.live({ lease, epoch }) === work)
        this.#node.input({ type: 'report', report: { type: 'programExited', lease, epoch, outcome } })
    })
  }

  #stop({ lease, epoch, pack }: Extract<Effect, { type: 'stopWork' }>): void {
    const packed = this.#works.stop({ lease, epoch, pack })
    if (this.#works.of({ lease, epoch })?.programStarted === true) this.#host.programs.stop(lease, this.#node.self)
    this.#host.later(this.#node, this.#spread(STOP_MS + (pack ? PACK_MS : 0)), () => {
      this.#works.forget({ lease, epoch })
      this.#node.input({ type: 'report', report: { type: 'stopped', lease, epoch, ...packed } })
    })
  }

  /** Fetches each output on its own. Those that cannot be fetched are reported as missing. */
  #keep({ job, attempt, outputs }: Extract<Effect, { type: 'keepOutputs' }>): void {
    const took = outputs.map((output) => this.#copy(output.peer))
    const ms = Math.max(1, ...took.map((one) => one ?? 0))
    const kept = outputs.filter((_, at) => took[at] !== undefined)
    const missing = outputs.filter((_, at) => took[at] === undefined).map(({ peer }) => peer)
    const report: Report = { type: 'kept', job, attempt, outputs: kept, missing }
    this.#host.later(this.#node, ms, () => this.#node.input({ type: 'report', report }))
  }

  /** Fetches a result from the first holder that answers. */
  #fetch({ job, attempt, outputs, holders }: Extract<Effect, { type: 'fetchResult' }>): void {
    const took = holders.map((holder) => this.#copy(holder)).find((ms) => ms !== undefined)
    const missing: Output[] = took === undefined ? outputs : []
    const report: Report = { type: 'resultFetched', job, attempt, missing }
    this.#host.later(this.#node, took ?? TUNNEL_MS, () => this.#node.input({ type: 'report', report }))
  }

  /** How many ms it takes to fetch an output of a peer; undefined if that fails. */
  #copy(from: PeerId): number | undefined {
    if (from === this.#node.self) return 1
    const other = this.#host.peer(from)
    const { world, kernel } = this.#host
    if (other === undefined || other.isHung) return undefined
    const arrives = world.deliver(other.index, this.#node.index, OUTPUT_BYTES, 'data', true)
    return arrives < 0 ? undefined : arrives - kernel.now + world.latency.delayMs(this.#node.index, other.index)
  }

  /** Reports after about `medianMs`, unless the lease was stopped meanwhile. */
  #report(medianMs: number, report: Extract<Report, { lease: LeaseKey }>): void {
    this.#host.later(this.#node, this.#spread(medianMs), () => {
      if (this.#works.live(report) !== undefined) this.#node.input({ type: 'report', report })
    })
  }

  #spread(medianMs: number): number {
    return Math.max(1, Math.round((medianMs * (SPREAD_LEAST + this.#node.rng.below(SPREAD))) / 1_000))
  }
}

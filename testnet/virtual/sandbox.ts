/**
 * Stands in for a node's real sandbox in virtual time. It runs no jobs, but reports each step after the time that the
 * step would take. The times are those of the simulator's machines.
 */
import { randomBytes } from 'node:crypto'
import type { TransferEffect, TransferHandler, WorkEffect, WorkHandler } from '../../node/network/interpreter/world.ts'
import type { LeaseKey } from '../../protocol/effects.ts'
import type { Report } from '../../protocol/inputs.ts'
import { EndCause, type PeerId } from '../../protocol/messages/messages.ts'
import { WorkTable } from '../../protocol/simulate/work-table.ts'
import {
  HEAD_LISTENING_MS,
  HEAD_READY_MS,
  OUTPUT_BYTES,
  PACK_MS,
  PREPARE_MS,
  STOP_MS,
  TUNNEL_MS,
  WORKER_READY_MS
} from '../sim/machines/times.ts'

/**
 * Time of the first packet through a tunnel: a round trip over the longest distance of `regions8`, and a little more.
 */
const ROUND_TRIP_MS = 450
const UDP_PORT = 51_820

/** Options of `VirtualSandbox`. */
export interface SandboxOptions {
  self: PeerId
  report: (report: Report) => void
  /** How long the program of a lease runs. */
  durationMs: (lease: LeaseKey) => number
}

/** The sandbox of one node. Its state is lost when the node stops. */
export class VirtualSandbox implements WorkHandler, TransferHandler {
  #options: SandboxOptions
  #works: WorkTable

  constructor(options: SandboxOptions) {
    this.#options = options
    this.#works = new WorkTable(options.self, () => ({
      sha256: randomBytes(32).toString('hex'),
      sizeBytes: OUTPUT_BYTES
    }))
  }

  handle(effect: WorkEffect | TransferEffect): void {
    switch (effect.type) {
      case 'prepareWork':
        return this.#prepare(effect)
      case 'openTunnel':
        return this.#tunnel(effect)
      case 'startWork':
        return this.#start(effect)
      case 'startProgram':
        return this.#program(effect)
      case 'stopWork':
        return this.#stop(effect)
      case 'keepOutputs': {
        const { job, attempt, outputs } = effect
        return this.#reportAfter(PACK_MS, { type: 'kept', job, attempt, outputs, missing: [] })
      }
      case 'fetchResult':
        return this.#reportAfter(PACK_MS, {
          type: 'resultFetched',
          job: effect.job,
          attempt: effect.attempt,
          missing: []
        })
      case 'joinMesh':
      case 'changeMembers':
      case 'closeTunnel':
      case 'dropOutputs':
      case 'followLogs':
        return undefined
    }
  }

  #prepare({ lease, epoch, units }: Extract<WorkEffect, { type: 'prepareWork' }>): void {
    if (!this.#works.prepare({ lease, epoch, units })) return
    const endpoints = [{ address: '10.0.0.1', port: UDP_PORT }]
    this.#reportOfLease(PREPARE_MS, { type: 'prepared', lease, epoch, publicKey: randomBytes(32), endpoints })
  }

  #tunnel({ lease, epoch, peer: { peer } }: Extract<WorkEffect, { type: 'openTunnel' }>): void {
    this.#reportOfLease(TUNNEL_MS, { type: 'tunnelOpen', lease, epoch, peer })
    this.#reportOfLease(TUNNEL_MS + ROUND_TRIP_MS, { type: 'tunnelUp', lease, epoch, peer })
  }

  #start({ lease, epoch, role }: Extract<WorkEffect, { type: 'startWork' }>): void {
    if (this.#works.start({ lease, epoch }) === undefined) return
    if (role === 'head') this.#reportOfLease(HEAD_LISTENING_MS, { type: 'headListening', lease, epoch })
    this.#reportOfLease(role === 'head' ? HEAD_READY_MS : WORKER_READY_MS, { type: 'workReady', lease, epoch })
  }

  #program({ lease, epoch }: Extract<WorkEffect, { type: 'startProgram' }>): void {
    if (this.#works.startProgram({ lease, epoch }) === undefined) return
    const outcome = {
      cause: EndCause.succeeded,
      exitCode: 0,
      signal: '',
      peer: this.#options.self,
      detail: '',
      lastLines: []
    }
    this.#reportOfLease(this.#options.durationMs(lease), { type: 'programExited', lease, epoch, outcome })
  }

  #stop({ lease, epoch, pack }: Extract<WorkEffect, { type: 'stopWork' }>): void {
    const packed = this.#works.stop({ lease, epoch, pack })
    setTimeout(
      () => {
        this.#works.forget({ lease, epoch })
        this.#options.report({ type: 'stopped', lease, epoch, ...packed })
      },
      STOP_MS + (pack ? PACK_MS : 0)
    )
  }

  #reportAfter(ms: number, report: Report): void {
    setTimeout(() => this.#options.report(report), ms)
  }

  /** Reports something later, unless the lease has been stopped by then. */
  #reportOfLease(ms: number, report: Extract<Report, { lease: LeaseKey; epoch: number }>): void {
    setTimeout(() => {
      if (this.#works.live(report) !== undefined) this.#options.report(report)
    }, ms)
  }
}

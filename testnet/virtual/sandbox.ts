/**
 * A fake of a node's sandbox for virtual time. It runs no jobs, but reports each stage after the time that it would
 * take. The durations are the same as in the simulator.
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
 * The time for the first packet through a tunnel: slightly more than the longest round trip in the `regions8` latency
 * model.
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
  #workTable: WorkTable

  constructor(options: SandboxOptions) {
    this.#options = options
    this.#workTable = new WorkTable(options.self, () => ({
      sha256: randomBytes(32).toString('hex'),
      sizeBytes: OUTPUT_BYTES
    }))
  }

  handle(effect: WorkEffect | TransferEffect): void {
    switch (effect.type) {
      case 'prepareWork':
        return this.#prepare(effect)
      case 'openTunnel':
        return this.#openTunnel(effect)
      case 'startWork':
        return this.#start(effect)
      case 'startProgram':
        return this.#startProgram(effect)
      case 'joinCluster': {
        const { lease, epoch } = effect
        const reported = { event: 'started' } as const
        return this.#reportIfLeaseLive(WORKER_READY_MS, { type: 'syncReported', lease, epoch, reported })
      }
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
    if (!this.#workTable.prepare({ lease, epoch, units })) return
    const endpoints = [{ address: '10.0.0.1', port: UDP_PORT }]
    this.#reportIfLeaseLive(PREPARE_MS, { type: 'prepared', lease, epoch, publicKey: randomBytes(32), endpoints })
  }

  #openTunnel({ lease, epoch, peer: { peer } }: Extract<WorkEffect, { type: 'openTunnel' }>): void {
    this.#reportIfLeaseLive(TUNNEL_MS, { type: 'tunnelOpen', lease, epoch, peer })
    this.#reportIfLeaseLive(TUNNEL_MS + ROUND_TRIP_MS, { type: 'tunnelUp', lease, epoch, peer })
  }

  #start({ lease, epoch, role }: Extract<WorkEffect, { type: 'startWork' }>): void {
    if (this.#workTable.start({ lease, epoch }) === undefined) return
    if (role === 'head') this.#reportIfLeaseLive(HEAD_LISTENING_MS, { type: 'headListening', lease, epoch })
    this.#reportIfLeaseLive(role === 'head' ? HEAD_READY_MS : WORKER_READY_MS, { type: 'workReady', lease, epoch })
  }

  #startProgram({ lease, epoch }: Extract<WorkEffect, { type: 'startProgram' }>): void {
    if (this.#workTable.startProgram({ lease, epoch }) === undefined) return
    const outcome = {
      cause: EndCause.succeeded,
      exitCode: 0,
      signal: '',
      peer: this.#options.self,
      detail: '',
      lastLines: []
    }
    this.#reportIfLeaseLive(this.#options.durationMs(lease), { type: 'programExited', lease, epoch, outcome })
  }

  #stop({ lease, epoch, pack }: Extract<WorkEffect, { type: 'stopWork' }>): void {
    const packed = this.#workTable.stop({ lease, epoch, pack })
    setTimeout(
      () => {
        this.#workTable.forget({ lease, epoch })
        this.#options.report({ type: 'stopped', lease, epoch, ...packed })
      },
      STOP_MS + (pack ? PACK_MS : 0)
    )
  }

  #reportAfter(ms: number, report: Report): void {
    setTimeout(() => this.#options.report(report), ms)
  }

  /** Sends a report after a delay, unless the lease has been stopped by then. */
  #reportIfLeaseLive(ms: number, report: Extract<Report, { lease: LeaseKey; epoch: number }>): void {
    setTimeout(() => {
      if (this.#workTable.live(report) !== undefined) this.#options.report(report)
    }, ms)
  }
}

/**
 * The interfaces through which the interpreter runs effects: networking, leases and result transfers. Tests use fakes.
 */
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import type { PeerId, Requirements } from '../../../protocol/messages/messages.ts'
import type { Channel, LookupResult } from '../p2p/p2p.ts'

/** Effects for the network, sandbox and program of a lease. */
export type WorkEffect = Extract<
  Effect,
  {
    type:
      | 'prepareWork'
      | 'joinMesh'
      | 'changeMembers'
      | 'joinCluster'
      | 'openTunnel'
      | 'closeTunnel'
      | 'startWork'
      | 'startProgram'
      | 'stopWork'
  }
>

/** Effects for logs, outputs and results. */
export type TransferEffect = Extract<Effect, { type: 'keepOutputs' | 'dropOutputs' | 'followLogs' | 'fetchResult' }>

/** The part of `P2p` that effects use. */
export interface Network {
  readonly self: PeerId
  send(to: PeerId, channel: Channel, envelope: Uint8Array): Promise<void>
  publish(topics: string[], envelope: Uint8Array): Promise<number>
  subscribers?(topic: string): PeerId[]
  advertise(advert: Uint8Array, audience?: readonly PeerId[]): Promise<number>
  lookup(
    needs: Requirements,
    limit: number,
    signal: AbortSignal,
    asked?: readonly PeerId[],
    byPrice?: boolean
  ): Promise<LookupResult>
  /** Records a peer's addresses. */
  learn(peer: PeerId, addrs: string[]): void
  originOf?(peer: PeerId): string
  readonly outdated?: ReadonlyMap<PeerId, string>
}

/** Reports a result to the state machine, at any time after its effect. */
export type ReportTo = (report: Report) => void
/** Adds an event to the log. */
export type EmitTo = (event: SwarmEvent) => void

/** Runs the effects of a lease. `handle` returns at once, reports later, and never throws. */
export interface WorkHandler {
  handle(effect: WorkEffect): void
}
/** Runs result transfers, under the same contract as `WorkHandler`. */
export interface TransferHandler {
  handle(effect: TransferEffect): void
}

/** Makes the compiler check that a switch handles all cases. */
export function assertNever(value: never): never {
  throw new Error(`not handled: ${JSON.stringify(value)}`)
}

/** The parts of a node and of the simulation that simulated sandboxes and programs depend on. */
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import type { SimRng } from './rng.ts'

export interface ProgramNode {
  readonly index: number
  readonly self: PeerId
  readonly isUp: boolean
  /** `sharing` returns the number of leases running on this lease's units, itself included. */
  readonly sandbox: { sharing(lease: LeaseKey): number }
  /** Whether this node, as the lead, has declared a member lost. */
  hasLost(lease: LeaseKey, peer: PeerId): boolean
  /** Reports the steps that a program has done, as it would with `swarm.report`. */
  reportStep(lease: LeaseKey, step: number): void
}

export interface WorkNode extends ProgramNode {
  readonly rng: SimRng
  readonly isHung: boolean
  input(input: Input): void
}

export interface WorkHost<N = WorkNode> {
  readonly kernel: Kernel
  readonly world: World
  later(node: N, afterMs: number, callback: () => void): void
  peer(id: PeerId): N | undefined
}

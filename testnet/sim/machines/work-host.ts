/** The parts of a node and of the simulation that simulated sandboxes and programs depend on. */
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import type { SimRng } from './rng.ts'

export interface WorkNode {
  readonly index: number
  readonly self: PeerId
  readonly rng: SimRng
  readonly state: PeerState
  readonly isUp: boolean
  readonly isHung: boolean
  /** `sharing` returns the number of leases running on this lease's units, itself included. */
  readonly sandbox: { sharing(lease: LeaseKey): number }
  input(input: Input): void
}

export interface WorkHost {
  readonly kernel: Kernel
  readonly world: World
  later(node: WorkNode, afterMs: number, callback: () => void): void
  peer(id: PeerId): WorkNode | undefined
}

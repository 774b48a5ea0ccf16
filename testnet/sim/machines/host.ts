/** What a simulated node needs from the run around it. */
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Message, PeerId, ResourceAdvert } from '../../../protocol/messages/messages.ts'
import type { PeerRecord } from '../../../protocol/peer.ts'
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import type { MachineNode, Packet } from './node.ts'
import type { Programs } from './programs.ts'
import type { TimerTable } from './timers.ts'

/** Writes the event logs of all nodes. */
export interface NodeLog {
  emit(node: MachineNode, event: SwarmEvent): void
  written(node: MachineNode, records: readonly PeerRecord[], input: number): void
  received(node: MachineNode, packet: Packet): void
}

/** The adverts of all nodes. */
export interface Adverts {
  advertise(node: number, advert: ResourceAdvert): void
  /** When a node last started. */
  beganAt(node: number): number
  /** When a node that has been idle since its start announces itself next; undefined if it offers nothing. */
  next(node: number): number | undefined
}

/** The run, as the nodes see it. */
export interface Host {
  readonly kernel: Kernel
  readonly world: World
  readonly timers: TimerTable
  readonly log: NodeLog
  readonly adverts: Adverts
  readonly programs: Programs
  /** Inputs that machines have handled so far. */
  turns: number
  send(from: MachineNode, to: PeerId, body: Message, ttlMs: number): void
  /** Sends the same message to several peers. */
  sendToAll(from: MachineNode, to: readonly PeerId[], body: Message, ttlMs: number): void
  publish(from: MachineNode, topics: readonly string[], body: Message, ttlMs: number): void
  lookup(node: MachineNode, effect: Extract<Effect, { type: 'lookup' }>): void
  /** Calls the node's `written` at this time. */
  wake(node: MachineNode, atMs: number): void
  /** Calls `then` after a delay, unless the node has stopped by then. */
  later(node: MachineNode, afterMs: number, then: () => void): void
  /** A node's machine, created if there is none. */
  machine(node: number): MachineNode
  /** A node's current peer id. */
  peerId(node: number): PeerId
  /** The running node of a peer; undefined if it has stopped or was replaced. */
  peer(id: PeerId): MachineNode | undefined
}

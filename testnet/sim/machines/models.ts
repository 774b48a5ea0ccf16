/** Extension points for the simulated nodes of a run. */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import type { World } from '../part.ts'
import type { Directory } from './directory.ts'
import type { OnGossip, PubSub } from './pubsub.ts'
import type { Later } from './kad-walks.ts'

/** Overrides for the default models, and optional hooks. */
export interface MachineModels {
  /** @default `TreePubSub` */
  pubsub?: (world: World, onGossip: OnGossip) => PubSub
  /** @default `HolderDirectory` */
  directory?: (world: World, later: Later) => Directory
  /** A node's IP network as its peers observe it. @default unknown */
  originOf?: (node: number) => string
  /** The compute that a node exchanged with others before the run. A crash loses it. @default none */
  ledgerOf?: (node: number) => Ledger | undefined
  /**
   * Whether heartbeats that have no effects take a fast path around the state machines. This does not change the
   * results. @default true
   */
  notesHeartbeats?: boolean
  /** Receives the type and size of every direct message between two nodes. */
  onSend?: (type: string, bytes: number) => void
  /** How long a direct message waits for its connection. @default 0 */
  dialMs?: (from: number, to: number) => number
  /** Receives every line of all event logs. */
  onLine?: (line: LogLine, node: number) => void
}

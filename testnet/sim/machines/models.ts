/** What a run can replace or add in its simulated nodes. */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import type { World } from '../part.ts'
import type { Directory } from './directory.ts'
import type { OnGossip, PubSub } from './pubsub.ts'

/** Replacements for the part's own models. */
export interface MachineModels {
  /** @default `TreePubSub` */
  pubsub?: (world: World, onGossip: OnGossip) => PubSub
  /** @default `HolderDirectory` */
  directory?: (world: World) => Directory
  /** The network that a node is in, as others see it. @default nobody knows */
  originOf?: (node: number) => string
  /** What passed between a node and others before the run. A crash loses it. @default nothing */
  ledgerOf?: (node: number) => Ledger | undefined
  /** Whether heartbeats from which nothing follows bypass the machines. The runs are the same. @default true */
  notesHeartbeats?: boolean
  /** Receives every line of all event logs. */
  onLine?: (line: LogLine, node: number) => void
}

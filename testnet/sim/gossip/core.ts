/**
 * Types and state shared by the components of the GossipSub model. A "copy" is one transmission of a message to a peer,
 * and a "slot" is a message's index in the message table.
 */
import type { Kernel } from '../kernel.ts'
import type { Latency } from '../net/latency.ts'
import type { Traffic } from '../net/traffic.ts'
import type { GossipDraws } from './draws.ts'
import type { MessageTable } from './messages.ts'
import type { GossipOptions } from '../scenario/gossip-options.ts'
import type { Overlay } from './overlay.ts'

/**
 * The model's event kinds, as offsets from `firstKind`. `check` tests whether a connection is alive, `settle` frees a
 * message's slot once no node caches it, and `discover` is a DHT refresh that finds a new peer.
 */
export const GossipEvent = {
  copy: 0,
  ihave: 1,
  iwant: 2,
  idontwant: 3,
  graft: 4,
  prune: 5,
  heartbeat: 6,
  connected: 7,
  check: 8,
  subscription: 9,
  validated: 10,
  settle: 11,
  discover: 12
} as const
/** The number of event kinds. */
export const GOSSIP_KINDS = 13

/** The part of the simulated network (`World`) that the model needs. */
export interface GossipNetwork {
  readonly kernel: Kernel
  readonly online: Uint8Array
  readonly latency: Latency
  /** Sends bytes, and returns their arrival time in ms, or a negative number if they are lost. */
  deliver(from: number, to: number, bytes: number, traffic: Traffic, isReply?: boolean): number
  /** Whether a partition separates two nodes. */
  isCut(from: number, to: number): boolean
  /** Whether a node can open a connection to another one that is online. */
  canDial(from: number, to: number): boolean
}

/** Callbacks for events in the model. */
export interface GossipListener {
  /** A node received a message for the first time. */
  onDelivery(node: number, slot: number, hops: number): void
  /** A message has expired from all nodes' caches. Its slot can still be read during this call. */
  onSettled(slot: number): void
  /** A node's mesh gained a peer. */
  onMeshGain(node: number, topic: number): void
  /** A node made a decision. `text` builds the description lazily. */
  onDecision(node: number, text: () => string): void
}

/** Counts since the beginning of the run. */
export interface GossipCounts {
  published: number
  /** Copies that were sent, including lost ones. */
  copies: number
  /** Copies that were lost on the way or because the receiver was offline. */
  lost: number
  deliveries: number
  duplicates: number
  ihaves: number
  /** Messages requested with IWANT. */
  iwants: number
  idontwants: number
  /** Copies that were not sent because of an IDONTWANT. */
  avoided: number
  grafts: number
  prunes: number
  controlBytes: number
}

/** The shared state of one model. */
export interface GossipCore {
  readonly network: GossipNetwork
  readonly options: Readonly<GossipOptions>
  readonly overlay: Overlay
  readonly messages: MessageTable
  /** The per-node random streams. */
  readonly draws: GossipDraws
  readonly counts: GossipCounts
  readonly listener: GossipListener
  /** The first of the kernel event kinds that are reserved for this model. */
  readonly firstKind: number
  /** 1 for each node that receives messages but never forwards them. */
  readonly silent: Uint8Array
  /** When each node last came online or changed its subscriptions. */
  readonly since: Float64Array
  /** Each topic's validation delay before a message is forwarded. Overrides the option of the same name. */
  readonly validationMs: number[]
  /** Schedules the next heartbeat of a node, if none is scheduled. */
  arm(node: number): void
  /** Schedules a check of a connection at the next ping, because a message on it was lost. */
  suspect(node: number, linkIndex: number): void
  /** The time of a node's first heartbeat after `afterMs`. */
  nextBeat(node: number, afterMs: number): number
}

/** Returns counters that are all zero. */
export function zeroCounts(): GossipCounts {
  return {
    published: 0,
    copies: 0,
    lost: 0,
    deliveries: 0,
    duplicates: 0,
    ihaves: 0,
    iwants: 0,
    idontwants: 0,
    avoided: 0,
    grafts: 0,
    prunes: 0,
    controlBytes: 0
  }
}

/** Sends a control message and schedules its arrival. Returns false if it is lost. */
export function sendControl(
  core: GossipCore,
  kind: number,
  from: number,
  to: number,
  bytes: number,
  value: number
): boolean {
  core.counts.controlBytes += bytes
  const arrivalMs = core.network.deliver(from, to, bytes, 'control', true)
  if (arrivalMs < 0) return false
  core.network.kernel.at(arrivalMs, core.firstKind + kind, to, value, from)
  return true
}

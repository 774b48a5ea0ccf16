/** Measures failure detection, by comparing what nodes conclude from silence with what really happened. */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { type PeerId, ReasonCode } from '../../../protocol/messages/messages.ts'
import type { MeasuredWorld } from './job-table.ts'

/** Maps peers to nodes, and reports how long nodes have been offline. */
export interface NodeStatus {
  /** The node of a peer, even if it is offline or was replaced; -1 for an unknown peer. */
  nodeOf(peer: PeerId): number
  /** The simulated time at which a node went offline or began to hang, or -1 if it is online. */
  awaySince(node: number): number
}

/** The event code of a lost member or lead in the trace hash. */
export const LOST_TRACE_CODE = 403

export class Suspicions {
  #world: MeasuredWorld
  #nodes: NodeStatus
  /** For each node, the start time of its last detected outage, so that each outage is sampled once. */
  #detectedOutageStart = new Map<number, number>()
  #partitionedAt = -1
  #isPartitionDetected = false

  constructor(world: MeasuredWorld, nodes: NodeStatus) {
    this.#world = world
    this.#nodes = nodes
  }

  onDown(node: number): void {
    this.#detectedOutageStart.delete(node)
  }

  onPartition(hasBegun: boolean): void {
    // When one of two overlapping partitions ends, the other keeps its start.
    if (!hasBegun) return
    this.#partitionedAt = this.#world.kernel.now
    this.#isPartitionDetected = false
  }

  /** Since when `observer` cannot reach `peer`. Now, if it can. */
  unreachableSince(peer: PeerId, observer: number): number {
    const node = this.#nodes.nodeOf(peer)
    if (node >= 0 && this.#nodes.awaySince(node) >= 0) return this.#nodes.awaySince(node)
    return node >= 0 && this.#world.isCut(observer, node) ? this.#partitionedAt : this.#world.kernel.now
  }

  /** Counts a line in which `observer` declares `peer` lost, if the reason is a heartbeat timeout. */
  add(line: LogLine, peer: PeerId, observer: number): void {
    const { cause, reasonCode } = line as { cause?: string; reasonCode?: string }
    const isMember = reasonCode === ReasonCode.silent
    const isLead = line.event === 'job:driver-lost' && reasonCode === ReasonCode.leadSilent
    if ((cause !== 'provider-lost' && cause !== 'driver-lost') || !(isMember || isLead)) return
    const suspect = this.#nodes.nodeOf(peer)
    if (suspect < 0) return
    const { metrics, kernel } = this.#world
    metrics.count('suspicions')
    this.#world.trace(LOST_TRACE_CODE, observer, suspect)
    const since = this.#nodes.awaySince(suspect)
    if (since >= 0) {
      if (this.#detectedOutageStart.get(suspect) === since) return
      this.#detectedOutageStart.set(suspect, since)
      metrics.sample('detection_time', kernel.now - since)
    } else if (this.#world.isCut(observer, suspect)) {
      if (!this.#isPartitionDetected) metrics.sample('partition_detection_time', kernel.now - this.#partitionedAt)
      this.#isPartitionDetected = true
    } else metrics.count('suspicions_false')
  }
}

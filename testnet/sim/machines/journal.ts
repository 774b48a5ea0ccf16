/**
 * A simulated node's journal: durable records that are periodically compacted into a snapshot, as in the real store.
 */
import type { PeerStateMachine, PeerRecord, PeerState } from '../../../protocol/peer.ts'

/** Number of records after which a new snapshot is made. */
const SNAPSHOT_EVERY = 256

/** The state that survives a crash. */
export class Journal {
  #stateMachine: PeerStateMachine
  #snapshot: PeerState
  #records: PeerRecord[] = []

  constructor(stateMachine: PeerStateMachine) {
    this.#stateMachine = stateMachine
    this.#snapshot = stateMachine.initial()
  }

  /** Stores the durable records of one transition. */
  write(records: readonly PeerRecord[]): void {
    this.#records.push(...records)
    if (this.#records.length < SNAPSHOT_EVERY) return
    this.#snapshot = this.fold()
    this.#records = []
  }

  /** Replays the records onto the snapshot. A restarted node begins with this state. */
  fold(): PeerState {
    return this.#stateMachine.applyAll(this.#snapshot, this.#records)
  }
}

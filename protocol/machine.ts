/**
 * The central idea: protocol code does no IO. A machine is a pure function from (state, input, moment) to records,
 * effects and the next state. `driver.ts` runs it: in a node, where effects are real, and in simulators under a virtual
 * clock.
 */
import type { Effect } from './effects.ts'
import type { Input } from './inputs.ts'
import type { Hash } from './messages/envelope.ts'
import type { Commit, Digest, PeerId, Signed } from './messages/messages.ts'
import type { Rng } from './rng.ts'

/** The time of a turn. `monoMs` only grows while the process lives; `wallMs` may jump. Both are integers. */
export interface Moment {
  monoMs: number
  wallMs: number
  rng: Rng
}

/** Says what happened. State only changes by applying records. Volatile ones are applied and not journalled. */
export interface JournalRecord {
  type: string
  volatile?: true
}

/** What a turn gives. `state` is the one before it with the records applied. */
export interface Decision<S, R> {
  records: R[]
  effects: Effect[]
  state: S
}

/** Synchronous and total, without side effects. Invalid input is dropped with an `emit` effect and never throws. */
export interface Machine<S, R extends JournalRecord, I = Input> {
  initial: () => S
  decide: (state: S, input: I, at: Moment) => Decision<S, R>
  apply: (state: S, record: R) => S
  /** The same as `apply` for each record, but it copies large tables only once. For a replay. */
  applyAll?: (state: S, records: readonly R[]) => S
}

/** The identity and the hash functions that a peer's machine is created with. */
export interface PeerOptions {
  self: PeerId
  hash: Hash
  commitDigest: (commit: Signed<Commit>) => Digest
  /**
   * With 2, busy providers call those that wait, in turn (README, section 5.1), receipts have the time of their units (6.1),
   * and offers say less about their requester.
   * With 1 both are as in release 0.2, so that scenarios which were written for it keep their traces. Default: 1.
   */
  edition?: Edition
}

/** See `PeerOptions`. Nodes always follow the latest one. */
export type Edition = 1 | 2

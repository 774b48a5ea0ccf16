/**
 * Protocol code does no IO. A state machine is a pure function from (state, input, moment) to records, effects and the
 * next state. `driver.ts` runs it, with real effects in a node and with a virtual clock in the simulators.
 */
import type { Effect } from './effects.ts'
import type { Input } from './inputs.ts'
import type { Hash } from './messages/envelope.ts'
import type { Commit, Digest, PeerId, Signed } from './messages/messages.ts'
import type { Rng } from './rng.ts'
import type { VoucherSigner } from './payment/channel.ts'

/** The time of a transition. `monoMs` only grows while the process lives; `wallMs` may jump. Both are integers. */
export interface Moment {
  monoMs: number
  wallMs: number
  rng: Rng
}

/** A state change. State changes only by applying records. Volatile records are applied but not journaled. */
export interface JournalRecord {
  type: string
  volatile?: true
}

/** The result of a transition. `state` already has the records applied. */
export interface Decision<S, R> {
  records: R[]
  effects: Effect[]
  state: S
}

/** Synchronous and total, without side effects. Invalid input is dropped with an `emit` effect and never throws. */
export interface StateMachine<S, R extends JournalRecord, I = Input> {
  initial: () => S
  decide: (state: S, input: I, at: Moment) => Decision<S, R>
  apply: (state: S, record: R) => S
  /** Equivalent to `apply` for each record, but copies large tables only once. Used to replay the journal. */
  applyAll?: (state: S, records: readonly R[]) => S
}

/** The identity and hash functions of a peer's state machine. */
export interface PeerOptions {
  self: PeerId
  hash: Hash
  commitDigest: (commit: Signed<Commit>) => Digest
  /** The length of a day in the queues' rules, for simulations in compressed time. */
  dayMs?: number
  /** Absent: this peer uses no payment channels. */
  vouchers?: VoucherSigner
}

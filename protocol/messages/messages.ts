/**
 * All messages between peers, as plain objects. `codec.ts` converts them to protobuf and back; `proto/swarm.proto` has
 * the same fields. `protocol/README.md` explains them. Fields that end in `Ms` are durations, which each side counts on
 * its own monotonic clock; those that end in `At` are wall-clock times.
 */
import type {
  Award,
  Bid,
  Free,
  GpusInUse,
  JobOffer,
  LeaseGrant,
  Refusal,
  ResourceAdvert,
  Introduction,
  IntroductionShown,
  IntroductionUsed
} from './market.ts'
import type { Commit, Lease, Ready, Started, TunnelAnswer, TunnelOffer, Withdraw, Withdrawn } from './gang.ts'
import type { Signed } from './common.ts'
import type { Exited, Heartbeat, LeaseRenew, Members, Progress, RenewAsk, TermAnswer, TermAsk } from './running.ts'
import type {
  Finish,
  LeaseEnd,
  LeaseEndAck,
  ReceiptSignature,
  Release,
  Result,
  ResultAck,
  SpeedNote,
  StatusAsk,
  UnitTime,
  UsageReceipt
} from './end.ts'
import type { PoolDemand, PoolStatus } from './pool.ts'
import type { Scalars } from './scalars.ts'
import type { SyncStatus } from './sync.ts'

export * from './common.ts'
export * from './market.ts'
export * from './gang.ts'
export * from './running.ts'
export * from './end.ts'

/** Everything that is sent over a stream or a topic in its own signed envelope. */
export type Message =
  | ResourceAdvert
  | JobOffer
  | Bid
  | Refusal
  | Free
  | GpusInUse
  | Introduction
  | IntroductionShown
  | IntroductionUsed
  | Award
  | LeaseGrant
  | Commit
  | Lease
  | TunnelOffer
  | TunnelAnswer
  | Ready
  | Withdraw
  | Withdrawn
  | Started
  | Heartbeat
  | RenewAsk
  | LeaseRenew
  | TermAsk
  | TermAnswer
  | Finish
  | Release
  | UsageReceipt
  | LeaseEnd
  | ReceiptSignature
  | LeaseEndAck
  | Result
  | ResultAck
  | StatusAsk
  | Exited
  | Progress
  | Members
  | SpeedNote
  | UnitTime
  | SyncStatus
  | Scalars
  | PoolStatus
  | PoolDemand

export type MessageType = Message['type']

/** A signed message of a known type. */
export type MessageOf<T extends MessageType> = Signed<Extract<Message, { type: T }>>

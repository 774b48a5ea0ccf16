/**
 * The provider's journal records. Volatile records only change the in-memory `live` state and are lost on a restart.
 *
 * The `gang...` records are written by the lead (`driver` in fields), which tracks all members of an attempt. The
 * `copy...` records are written by the member that stores a backup of the result.
 */
import type { LeaseKey } from '../effects.ts'
import type { JournalRecord } from '../state-machine.ts'
import type {
  Blob,
  Commit,
  Diagnosis,
  Digest,
  EndCause,
  JobId,
  Lease,
  LeaseEnd,
  LeaseGrant,
  Outcome,
  PeerId,
  ProgramReport,
  ReceiptSignature,
  Refusal,
  Requirements,
  Result,
  Signed
} from '../messages/messages.ts'
import type { Introducer } from './queue-state.ts'
import type { Issued, ProviderLive, Usage } from './state.ts'
import type { Introduced } from '../reputation/ledger.ts'
import type { SyncState } from '../messages/sync.ts'
import type { ScalarBatch } from '../messages/scalars.ts'
import type { Voucher } from '../messages/payment.ts'
import type { Channel } from '../payment/channel.ts'

/**
 * Identifies the lease that a record is about. The invariant checker reads both fields from `journal:written` events.
 */
interface LeaseRecordBase extends JournalRecord {
  lease: LeaseKey
  epoch: number
}

/** Records that are journalled. `mono` and `wall` are the monotonic and wall-clock times of their transition. */
export type DurableRecord = LeaseRecordBase &
  (
    | {
        type: 'provider/holdGranted'
        job: JobId
        attempt: number
        requester: PeerId
        name: string
        trace: string
        grant: LeaseGrant
        channel?: Channel
        needs: Requirements
        archive: Blob
        introduced?: Introducer
        round?: number
        mono: number
      }
    /**
     * This peer issued or settled an introduction, which lets a requester use this peer's credit at another provider
     * (README, section 5.2). `booked` is the ledger change; `issued` is absent once settled.
     */
    | { type: 'provider/introduced'; job: JobId; booked: Introduced; issued?: Issued; wall: number }
    | { type: 'provider/holdOver'; refusal: Refusal; mono: number }
    | {
        type: 'provider/leaseGranted'
        commit: Commit
        digest: Digest
        /** Whether this peer is the lead, which also stores the gang. */
        driver: boolean
        mono: number
      }
    | { type: 'provider/leaseWithdrawing'; mono: number }
    | { type: 'provider/leaseStarted'; mono: number; wall: number }
    /** With `perNode`: this member's own process has ended. */
    | { type: 'provider/rankExited'; outcome: Outcome }
    | { type: 'provider/leaseResilient' }
    | { type: 'provider/leaseAmended'; commit: Commit }
    /** This member takes over as lead of a running attempt (`own` is its own signed Lease), or resigns as lead. */
    | { type: 'provider/gangTakenOver'; own: Signed<Lease>; mono: number }
    | { type: 'provider/gangResigned' }
    | { type: 'provider/leaseRenewed'; by: PeerId; number: number; unitMs: number; mono: number }
    | { type: 'provider/termChanged'; number: number; termMs: number }
    | { type: 'provider/leaseLapsed'; mono: number }
    | {
        type: 'provider/leaseEnding'
        cause: EndCause
        detail: string
        reasonCode?: string
        diagnosis?: Diagnosis
        /** The member that this one could not connect to, if that was the cause. */
        apart?: PeerId
        usage?: Usage
        mono: number
      }
    | { type: 'provider/leaseEnded'; end: LeaseEnd; self: PeerId; log?: Blob; mono: number; wall: number }
    | {
        type: 'provider/leaseAcked'
        by: PeerId
        signature?: Signed<ReceiptSignature>
        dispute: string
        /** The ledger value of the usage. Present if the receipt is countersigned. */
        worthMs?: number
        introduced?: Introduced
      }
    | { type: 'provider/leaseForgotten' }
    /** Erases the job's text from the lease row, and deletes its gang state and the backup of its result. */
    | { type: 'provider/leaseErased'; requester: PeerId }
    | { type: 'provider/gangReady'; peer: PeerId; ready: Signed<Lease> }
    /** Also starts the lead's own lease, so billing at the lead begins with this journal write. */
    | { type: 'provider/gangStarted'; leases: Array<Signed<Lease>>; mono: number; wall: number }
    | {
        type: 'provider/gangOutcome'
        outcome: Outcome
        lastReport: ProgramReport | undefined
        scalars?: ScalarBatch
        sync?: SyncState
        wall: number
      }
    /** With `perNode`: a member's process has exited. `mono` is when the lead learned of it. */
    | { type: 'provider/gangExited'; peer: PeerId; outcome: Outcome; mono: number }
    /** The program has failed, and its sandbox is kept for debugging. `mono` is when that began. */
    | { type: 'provider/gangHeld'; outcome: Outcome; mono: number }
    /** With `minNodes` or during the inspection of a failed program: a member is lost and the attempt continues without it. */
    | { type: 'provider/gangMemberLost'; peer: PeerId; cause: EndCause; detail: string; reasonCode?: string }
    | { type: 'provider/gangEnded'; peer: PeerId; cause: EndCause; detail?: string; output?: Blob }
    | { type: 'provider/gangKeeping' }
    | { type: 'provider/gangResult'; result: Result }
    | { type: 'provider/gangAcked'; peer: PeerId }
    | { type: 'provider/gangClosed' }
    | { type: 'provider/gangForgotten' }
    | {
        type: 'provider/copyAsked'
        job: JobId
        attempt: number
        driver: PeerId
        requester: PeerId
        result: Result
        retentionMs: number
        wall: number
      }
    | { type: 'provider/copyKept' }
    | { type: 'provider/copyDropped' }
  )

/** Journaled records about a payment channel, which belong to no single lease. */
type ChannelRecord = JournalRecord & { channel: Channel } & (
    | { type: 'provider/voucherKept'; voucher: Voucher }
    | { type: 'provider/claimSeen'; claimedMicro: number }
  )

type OutdatedRecord = JournalRecord & { type: 'provider/outdatedSeen'; outdatedAt: Readonly<Record<PeerId, number>> }

/** A change of in-memory state, which is applied but not journaled. */
export interface VolatileRecord {
  type: 'provider/liveChanged'
  volatile: true
  change: Partial<ProviderLive>
}

export type ProviderRecord = DurableRecord | ChannelRecord | OutdatedRecord | VolatileRecord

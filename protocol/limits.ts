/**
 * Timeouts and retry limits shared by requesters and providers (README, sections 5 to 10). Message size limits are in
 * `messages/codec.ts`.
 */

/** How much the clocks of two honest hosts may differ. */
export const MAX_SKEW_MS = 30_000

// Offers and bids

/** Shorter than gossip's deduplication window, so that no offer is delivered twice. */
export const OFFER_TTL_MS = 60_000
/** The lifetime of all other envelopes. Each retransmission is signed afresh. */
export const MESSAGE_TTL_MS = 60_000
/** How many lookup results get the offer directly. Raised to four per requested node for large jobs. */
export const MAX_DIRECT_OFFERS = 20
/** The maximum time for collecting bids. */
export const BID_WINDOW_MS = 3_000
/** How long bidding stays open once there is a matching bid for every requested node. */
export const BID_GRACE_MS = 100
/** How long to wait for the bid, and for the grant, of a friend's or member's machine that may be fuller. */
export const PACKING_GRACE_MS = 300
/** The minimum bidding window while there are too few matching bids: gossip is slower than a direct request. */
export const GOSSIP_GRACE_MS = 1_000
/** This many matching bids close the window early. Raised to the node count for large jobs. */
export const ENOUGH_BIDS = 10
/** How long a bid is valid, and so how long a plan can wait for the user's confirmation. */
export const BID_VALID_MS = 30_000
/** After this many plans without a confirmation the job ends. */
export const MAX_PLANS = 10
/** The minimum `retryAfterMs` of a refusal. Also used when a lease is about to end. */
export const ENDING_SOON_MS = 2_000
/** The maximum `retryAfterMs`, used when a lease's end is unknown. Requesters clamp larger values to it. */
export const MAX_BUSY_MS = 60_000
/**
 * The lifetime of an entry in a provider's queue. A queued requester retries within `MAX_BUSY_MS`, plus a few seconds
 * for its lookup.
 */
export const WAITING_MS = MAX_BUSY_MS + 10_000
/** The lifetime of a claim: an absence of five minutes, which may begin just before the next renewal. */
export const CLAIM_MS = 300_000 + MAX_BUSY_MS
/** The maximum length of a provider's queue, in jobs. */
export const MAX_WAITING = 256
/** Caps the queues that a requester keeps track of for one job. */
export const MAX_QUEUES = 64
/** How long units stay reserved for a queued requester after the provider has notified it with a Free message. */
export const RESERVATION_MS = 2_000
/**
 * Caps a remote requester's slots (shares of a CPU unit) at a provider, because each job uses several streams of their
 * connection.
 */
export const MAX_SLOTS_PER_REQUESTER = 32

// Holds and attempts. The requester sends Award, a provider grants a hold (a short reservation of its units), and the
// requester's Commit turns the holds into leases. Capitalized words in this file are message types.

/** How long GPUs are held for an attempt: at least three times the p99 time to Commit. */
export const HOLD_TTL_MS = 15_000
/** How long to wait for grants. The other half of the hold is left for the Commit. */
export const AWARD_MS = HOLD_TTL_MS / 2
/** Once there are enough grants, how long to wait for one from a better-ranked provider. */
export const GRANT_GRACE_MS = 50
/** How long to wait for all leases after the Commit. */
export const COMMIT_MS = 5_000
/** Added to `phaseTimeoutMs` at the requester while the gang (the job's members) forms. */
export const FORMING_GRACE_MS = 10_000
/** How long a waiting job gives unresponsive providers, which may be restarting, before it takes an alternative. */
export const ALTERNATIVE_AFTER_MS = 120_000

/** After this many failed attempts the job ends. */
export const MAX_FAILED_ATTEMPTS = 10
/** The default limit on consecutive restarts without progress after losing a provider. */
export const MAX_RESTARTS = 10
/** How long to keep searching for providers after a running attempt is lost, before the job fails. */
export const RESTART_SEARCH_MS = 1_800_000
/** How long restarts and the jobs of workloads wait for a provider that fits, but is busy or closed. */
export const PROVIDER_WAIT_MS = 86_400_000
/**
 * A tunnel fails if no packet arrives this long after both sides opened it. Relayed peers behind hard NATs need up to 2
 * s, and a busy host responds late.
 */
export const TUNNEL_MS = 10_000
/** The responder waits longer, because it cannot know whether the initiator has opened its side yet. */
export const RESPONDER_TUNNEL_MS = 30_000
/** The lease ends if a Withdraw is not answered within this time. */
export const WITHDRAW_MS = 10_000
/** With `perNode`: a member that has not confirmed Started after this time will not start its process. */
export const RANK_START_MS = 60_000
/** Without a progress update for this long, an environment build counts as finished or its member as unreachable. */
export const PREPARING_FRESH_MS = 15_000
/** How often an overdue start rechecks whether an environment is still being built. */
export const PREPARING_AGAIN_MS = 5_000

/**
 * How far the timestamps of a UnitTime (a provider's signed statement that its units served one lease) may be from the
 * requester's clock.
 */
export const UNIT_TIME_SLACK_MS: number = 2 * MAX_SKEW_MS
/**
 * No UnitTime covers this period after a restart. The journal may have been restored from a backup, so the node may
 * have forgotten intervals that it signed with a fast clock, while its clock is now slow.
 */
export const RESTORED_GAP_MS: number = 2 * UNIT_TIME_SLACK_MS

/** Loss details in a member list are truncated to this length, so that 255 losses fit into a message. */
export const MAX_LOSS_CHARS = 200

// Failure detection

export const HEARTBEAT_EVERY_MS = 1_000
/**
 * A member is declared lost after this long without a heartbeat. So is the lead, if reachable members do not hear from
 * it either. At 5 % packet loss, 10 s gave no false positives.
 */
export const LOST_MS = 10_000
/** Replaces `LOST_MS` before Started, when hosts are busy starting sandboxes and Ray. */
export const LOST_FORMING_MS = 15_000
/**
 * Replaces `LOST_MS` when all peers are silent, which suggests that this node is the one cut off. Also applies to a
 * slow member whose node or host still responds.
 */
export const LOST_ALL_MS = 60_000
/**
 * The timeout for the lead when other bidders are silent too, which means that the requester is cut off. Equals the
 * default time for which leases survive without a renewal.
 */
export const CUT_OFF_MS = 600_000
/** The requester knows that it is not cut off if it has heard from other peers within this time. */
export const HEARD_MS = 5_000
/** A member reports the lead as alive if it heard from it within this time. */
export const LEAD_HEARD_MS = 2_500
/** How often the requester checks for unresponsive peers. */
export const WATCH_EVERY_MS = 2_000
/** A check or heartbeat this late means that the local process stalled, so all heartbeat timeouts restart. */
export const STALLED_MS = 3_000

/** How long the lead waits for the other side's report after a process fails, or after a minority excludes the rest. */
export const VERDICT_MS = 15_000

// Renewals of leases

/** A paid lease ends after this much unpaid work. The rest of `MAX_UNPAID_MS` is left for saving a checkpoint. */
export const PAID_LEASE_TTL_MS = 45_000
/** A member requests a renewal once it is this overdue. */
export const RENEWAL_LATE_MS = 10_000
/** The delay before asking the next peer for a renewal. */
export const ASK_EVERY_MS = 2_000
/** The maximum pause between two rounds of renewal requests. */
export const MAX_ASK_ROUND_MS = 20_000
/** The excess usage per unit that a signer accepts in renewals and receipts, to allow for clock drift. */
export const USAGE_TOLERANCE_MS = 1_000
/** How often a provider with a lapsed lease checks whether the lead has stopped responding. */
export const ORPHAN_CHECK_MS = 30_000

// The end of an attempt, and its result

/** How long a program may save its work after it is told to stop, unless its job sets another grace period. */
export const GRACE_MS = 30_000
/** Caps a job's grace period, so that a job cannot make the lead wait for its members forever. */
export const MAX_GRACE_MS = 1_200_000
/** The longest grace period of a lease whose requester or provider was removed from the network. */
export const REMOVED_GRACE_MS = 30_000
/** The lead is declared lost if the job has not ended this long after a stop or after the end of its term. */
export const STOP_MS = 60_000
/** If stopping a lease's work is not confirmed within this time, it is requested again. */
export const RESTOP_MS = 30_000
/** Members that send no LeaseEnd within this time after the outcome and grace period are left out of the result. */
export const STRAGGLERS_MS = 60_000
/** The total wait for members that report they are still packing a large output. 12 GB take a minute or two. */
export const PACKING_MS = 1_500_000
/** How long after Finish the requester asks for the Result. */
export const FINISH_ASK_MS = 5_000
/** How long to wait for the Result after the latest Finish. */
export const FINISH_MS = 2 * STRAGGLERS_MS
/** The total wait for the Result after the first Finish, even if Finish is repeated. */
export const FINISH_AT_MOST_MS = 1_800_000
/** How long to wait for the other members' outputs after the lead is lost. */
export const SALVAGE_MS = 60_000
/** The retry interval for downloading a result's files, at the lead and at the requester. */
export const REFETCH_MS = 60_000
/** After this many reports of missing files the result is accepted without them. */
export const MAX_FETCHES = 5
/** The slowest download rate assumed for a requester. It determines how long a member keeps its output. */
export const SLOWEST_FETCH_BYTES_PER_MS = 100
/** The backoff cap for messages that outlive an attempt: Finish, LeaseEnd and Result. */
export const BACKOFF_END_CAP_MS = 30_000
/**
 * How long responses about ended holds, leases and jobs are cached. Duplicates of old envelopes have expired by then.
 */
export const ANSWER_TTL_MS = 600_000

// Adverts

/** The lifetime of an advert, and the maximum that DHT servers accept. */
export const ADVERT_TTL_MS = 600_000
/** The republish interval right after startup. */
export const ANNOUNCE_EVERY_MS = 5_000
/** How long after startup `ANNOUNCE_EVERY_MS` applies. */
export const ANNOUNCE_FOR_MS = 30_000

// Terms of leases

/** The term of a job with no declared duration. Providers recognize such jobs by this exact value. */
export const DEFAULT_TERM_MS = 86_400_000
/**
 * The longest that a provider keeps a result. A node requests this much, unless its settings or the job say otherwise.
 */
export const MAX_RETENTION_MS = 604_800_000
/**
 * Leases last 60 s and are renewed every 20 s. After 10 min without a signature a lease is orphaned. The start may take
 * 60 s, and results are kept for a day.
 */
export const DEFAULT_TERMS = Object.freeze({
  leaseTtlMs: 60_000,
  renewEveryMs: 20_000,
  orphanMs: 600_000,
  phaseTimeoutMs: 60_000,
  retentionMs: 86_400_000
})
/** The default `orphanMs` of a service's replica. A standby may need its GPUs, and holds a request for nine minutes. */
export const REPLICA_ORPHAN_MS = 120_000
/** The maximum time from Lease to Started, excluding large downloads. */
export const MAX_PHASE_TIMEOUT_MS = 1_800_000
/** The slowest image or data download that a start waits for: 4 Mbit/s. */
const SLOWEST_START_BYTES_PER_MS = 500
const MAX_START_MS = 8 * 3_600_000
/**
 * The deadline for members that report they are still preparing. That claim cannot be verified and the time is not
 * billed, so the limit is derived from download sizes that all parties agreed on.
 */
export function longestStartMs({ image, data = [] }: { image?: Sized | undefined; data?: readonly Sized[] }): number {
  const bytes = data.reduce((sum, { sizeBytes }) => sum + sizeBytes, image?.sizeBytes ?? 0)
  return Math.min(MAX_START_MS, MAX_PHASE_TIMEOUT_MS + bytes / SLOWEST_START_BYTES_PER_MS)
}
type Sized = { sizeBytes: number }
/** The range that a provider accepts for each setting. Larger values would let a requester block units unbilled. */
export const TERMS_BOUNDS: Readonly<Record<keyof typeof DEFAULT_TERMS, readonly [number, number]>> = Object.freeze({
  leaseTtlMs: [1_000, 600_000],
  renewEveryMs: [100, 300_000],
  orphanMs: [1_000, 3_600_000],
  phaseTimeoutMs: [1_000, MAX_PHASE_TIMEOUT_MS],
  retentionMs: [0, MAX_RETENTION_MS]
})

/** How often a node repeats how many GPUs it holds, in a network that limits them, and for how long that counts. */
export const GPUS_STATED_EVERY_MS = 60_000
export const GPUS_STATED_FOR_MS = 200_000

/**
 * How long things last in the protocol, and how often they are tried. Requesters and providers share them. README
 * sections 5 to 10 explain them; the largest sizes of messages are in `messages/codec.ts`.
 */

/** How much the clocks of two honest hosts may differ. */
export const MAX_SKEW_MS = 30_000

// Offers and bids

/** How long an offer lives. Less than gossip remembers messages, so that no offer is heard twice. */
export const OFFER_TTL_MS = 60_000
/** How long the envelopes of other messages are valid. Every repeat is signed again. */
export const MESSAGE_TTL_MS = 60_000
/** Most candidates of a lookup that are asked directly, or four for each node if that is more. */
export const MAX_ASKED = 20
/** How long bids are collected at most. */
export const BID_WINDOW_MS = 3_000
/** How long bids are still collected after the n-th fitting one. */
export const BID_GRACE_MS = 100
/** With fewer fitting bids than nodes, bids are collected at least this long: gossip is slower than a direct question. */
export const GOSSIP_GRACE_MS = 1_000
/** This many fitting bids end the collection at once, or as many as the job has nodes if that is more. */
export const ENOUGH_BIDS = 10
/** How long a bid may be accepted, and a plan made of bids waits for its confirmation. */
export const BID_VALID_MS = 30_000
/** After this many plans without a confirmation the job ends. */
export const MAX_PLANS = 10
/** The least `retryAfterMs` of a refusal, also used while a lease is about to end. */
export const ENDING_SOON_MS = 2_000
/** The largest `retryAfterMs` of a refusal, for leases whose end is not known. A requester waits no longer, whatever a provider says. */
export const MAX_BUSY_MS = 60_000
/**
 * How long a provider remembers who waits for it. Who waits asks again within `MAX_BUSY_MS`, and then needs some seconds to
 * find providers.
 */
export const WAITING_MS = MAX_BUSY_MS + 10_000
/** How long units are kept for a requester that was called. */
export const CALL_MS = 2_000
/** Most slots that one remote requester has at a provider. Each job needs several of their connection's streams. */
export const MAX_SLOTS_PER_REQUESTER = 32

// Holds, and the attempts of a job

/** How long GPUs are held for an attempt. At least three times what 99 % of gangs need for their Commit. */
export const HOLD_TTL_MS = 15_000
/** How long grants are awaited. The other half of the hold is left for the Commit. */
export const AWARD_MS = HOLD_TTL_MS / 2
/** With n grants, how long the answer of a better ranked provider is awaited. */
export const GRANT_GRACE_MS = 50
/** How long all leases are awaited after the Commit. */
export const COMMIT_MS = 5_000
/** Added to `phaseTimeoutMs` at the requester while the gang forms. */
export const FORMING_GRACE_MS = 10_000
/** After this many failed attempts the job ends. */
export const MAX_FAILED_ATTEMPTS = 10
/** After this many restarts in a row that got no further, a job that lost a provider ends. The user may set it. */
export const MAX_RESTARTS = 10
/** After the loss of an attempt that had started: how long providers are looked for before finding none is a failure. */
export const COME_BACK_MS = 1_800_000
/**
 * A tunnel that both sides have opened, and through which nothing has arrived after this time, cannot be joined. Hard
 * pairs over a relay need up to 2 s, and a busy host answers late.
 */
export const TUNNEL_MS = 10_000
/** The responder waits longer, because it cannot know whether the initiator has opened its side yet. */
export const RESPONDER_TUNNEL_MS = 30_000
/** The lease ends if a Withdraw is not answered within this time. */
export const WITHDRAW_MS = 10_000
/** With `perNode`: a member that has not confirmed Started after this time will not start its process. */
export const RANK_START_MS = 60_000
/** Who has not said for this long that a member makes an environment has ended that, or cannot be heard. */
export const PREPARING_FRESH_MS = 15_000
/** How often the phase timeout looks again whether an environment is still being made. */
export const PREPARING_AGAIN_MS = 5_000

/** How far a unit's time may be from the requester's clock: twice what clocks of peers may differ by. */
export const UNIT_TIME_SLACK_MS: number = 2 * MAX_SKEW_MS
/**
 * For this long after a restart no time of a unit is signed for. The journal may be that of an older copy, and what was
 * signed since then may have been signed by a clock that was ahead, while the one of now is behind.
 */
export const RESTORED_GAP_MS: number = 2 * UNIT_TIME_SLACK_MS

/** Details in a member list are cut to this length, so that 255 losses fit into a message. */
export const MAX_LOSS_CHARS = 200

// Silence: when a member counts as lost

/** Pause between heartbeats of members. */
export const HEARTBEAT_EVERY_MS = 1_000
/**
 * A member counts as lost after this silence, and the lead too if others are heard and do not hear it either. With 10 s
 * nobody was lost by mistake at 5 % packet loss.
 */
export const LOST_MS = 10_000
/** The same before Started. Sandboxes and Ray start then, and a busy host answers late. */
export const LOST_FORMING_MS = 15_000
/**
 * The same if everybody is silent at once, since it is then more likely that the one who listens is cut off. Also for a
 * member that is only slow: it or its host still answers.
 */
export const LOST_ALL_MS = 60_000
/**
 * The lead is lost after this silence if other bidders are silent too, because then the requester itself is cut off. As
 * long as leases last without a signature.
 */
export const CUT_OFF_MS = 600_000
/** How recently others must have been heard for the requester to know that it is not cut off. */
export const HEARD_MS = 5_000
/** A member tells the requester that it hears the lead, if that was not longer ago. */
export const LEAD_HEARD_MS = 2_500
/** How often the requester checks who is silent. */
export const WATCH_EVERY_MS = 2_000
/** If such a check or a heartbeat is this late, the process itself stood still, and everybody gets the full time again. */
export const STALLED_MS = 3_000

/** How long the lead waits for the other side's report after a process fails, or after a minority excludes the rest. */
export const VERDICT_MS = 15_000

// Renewals of leases

/** A renewal that is this late is asked for. */
export const RENEWAL_LATE_MS = 10_000
/** Pause between two peers that are asked for a renewal. */
export const ASK_EVERY_MS = 2_000
/** Longest pause between two rounds of asking. */
export const MAX_ASK_ROUND_MS = 20_000
/** How much more time than its own count a signer accepts for each unit, in renewals and receipts, because clocks differ. */
export const USAGE_TOLERANCE_MS = 1_000
/** How often a lapsed lease is checked for a lead that is silent. */
export const ORPHAN_CHECK_MS = 30_000

// The end of an attempt, and its result

/** How long a program may save its work after it was asked to end, unless its job says otherwise. */
export const GRACE_MS = 30_000
/** The most that counts of what a job asks for. Otherwise the lead could be made to wait for its members for ever. */
export const MAX_GRACE_MS = 1_200_000
/** How long after a stop, or after its term, the lead counts as lost. */
export const STOP_MS = 60_000
/** A stop of a lease's work that is not confirmed within this time is requested again. */
export const RESTOP_MS = 30_000
/** Members that have not sent LeaseEnd this long after the outcome and the time for saving are left out of the result. */
export const STRAGGLERS_MS = 60_000
/** How long the result waits in all for members that say that they pack a large output. 12 GB take a minute or two. */
export const PACKING_MS = 1_500_000
/** How long after Finish the requester asks for the Result. */
export const FINISH_ASK_MS = 5_000
/** How long the Result is awaited after the last Finish: `STRAGGLERS_MS`, and as much again. */
export const FINISH_MS = 2 * STRAGGLERS_MS
/** How long the Result is awaited after the first Finish, however often it is repeated. */
export const FINISH_AT_MOST_MS = 1_800_000
/** How long outputs of the other members are awaited after the loss of the lead. */
export const SALVAGE_MS = 60_000
/** How often the files of a result are requested again if no report comes: by the lead, and by the requester. */
export const REFETCH_MS = 60_000
/** After this many reports of missing files the result is accepted without them. */
export const MAX_FETCHES = 5
/** The least rate at which a requester fetches an output. Its member keeps it for as long as that takes. */
export const SLOWEST_FETCH_BYTES_PER_MS = 100
/** Longest pause between repeats of messages that outlive an attempt: Finish, LeaseEnd, Result. */
export const BACKOFF_END_CAP_MS = 30_000
/** How long answers about ended holds, leases and jobs are kept. Copies of old envelopes have expired by then. */
export const ANSWER_TTL_MS = 600_000

// Adverts

/** How long an advert is valid, and the longest life that others store it for. */
export const ADVERT_TTL_MS = 600_000
/** Pause between the first adverts after the start. */
export const ANNOUNCE_EVERY_MS = 5_000
/** How long adverts follow each other in this short pause. */
export const ANNOUNCE_FOR_MS = 30_000

// Terms of leases

/** The term of a job of which nobody has said how long it takes. Providers know such a job by this very number. */
export const DEFAULT_TERM_MS = 86_400_000
/** The longest that a provider keeps a result. A node asks for that much, unless its settings or the job say otherwise. */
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
/** Longest time from Lease to Started, without the time for large downloads. */
export const MAX_PHASE_TIMEOUT_MS = 1_800_000
/** The slowest download of an image or of data that the start waits for: 4 Mbit/s. */
const SLOWEST_START_BYTES_PER_MS = 500
const MAX_START_MS = 8 * 3_600_000
/**
 * How long the start waits for members that say that they still prepare. They may only claim that, and their units are not
 * billed meanwhile. So the limit follows from sizes that all parties have agreed on.
 */
export function longestStartMs({ image, data = [] }: { image?: Sized | undefined; data?: readonly Sized[] }): number {
  const bytes = data.reduce((sum, { sizeBytes }) => sum + sizeBytes, image?.sizeBytes ?? 0)
  return Math.min(MAX_START_MS, MAX_PHASE_TIMEOUT_MS + bytes / SLOWEST_START_BYTES_PER_MS)
}
type Sized = { sizeBytes: number }
/**
 * The least and the largest value that a provider accepts for each term. With longer ones a requester could block units
 * without being billed.
 */
export const TERMS_BOUNDS: Readonly<Record<keyof typeof DEFAULT_TERMS, readonly [number, number]>> = Object.freeze({
  leaseTtlMs: [1_000, 600_000],
  renewEveryMs: [100, 300_000],
  orphanMs: [1_000, 3_600_000],
  phaseTimeoutMs: [1_000, MAX_PHASE_TIMEOUT_MS],
  retentionMs: [0, MAX_RETENTION_MS]
})

/** The requester's state. `jobs` and `accounts` are the fold of the journal; everything else is volatile. */
import { emptyFunnel, type Funnel, NO_PROVIDER_FIELD } from '../market/funnel.ts'
import type { PastLinks } from '../market/links.ts'
import type { PastFailures } from '../market/past-failures.ts'
import type { SeenRun } from '../market/speeds.ts'
import type { MismatchCount } from '../fit/advert.ts'
import type { Price } from '../fit/price.ts'
import { mismatchText } from '../fit/nvidia.ts'
import { bidMismatch, type ReceivedBid } from '../market/bid.ts'
import type {
  Contention,
  Introduction,
  JobId,
  LeaseGrant,
  TermLimit,
  Outcome,
  PeerId,
  QueuePlace,
  Refusal,
  Requirements,
  Signed
} from '../messages/messages.ts'
import { RefusalCode } from '../messages/messages.ts'
import type { PoolStatus } from '../messages/pool.ts'
import { NO_CONTACTS, withPoolProviders } from './audience.ts'
import type { Job } from './job.ts'
import type { AudienceRule } from '../job-spec.ts'
import type { LatestScalar } from '../messages/scalars.ts'
import { SPLIT_RULE } from './split.ts'
import type { Money } from '../payment/money.ts'
import type { TrustLimits, WalletInfo } from '../payment/policy.ts'
import type { Currency, Voucher } from '../messages/payment.ts'
import type { OutgoingChannel } from '../payment/channel.ts'
import type { Mismatch } from '../fit/mismatch.ts'

/** A job's introductions. An introduction lets this requester use another peer's credit at a busy provider. */
export interface Introducing {
  /** The busy providers for which introductions were requested. */
  at: readonly PeerId[]
  /** The introductions received, at most one per provider. */
  given: ReadonlyArray<Signed<Introduction>>
}

/** Where a waiting job stays queued between two searches. */
export interface Parking {
  peers: readonly PeerId[]
  /** The attempt of the last search, and the providers that have sent Free for it. */
  attempt: number
  callers: readonly PeerId[]
  /** How many open providers had queued the job after that search. */
  queues: number
  /** When that search ended, and when the next one is due. */
  sinceMonoMs: number
  untilMonoMs: number
}

/**
 * The volatile state of a job: what this process knows about its providers. A restart loses it, and nothing important
 * depends on it.
 */
export interface JobLive extends ReturnType<typeof emptyLive> {
  /**
   * The provider that sent Free, which announces that it has reserved units for the queued job. The offer went only to
   * it.
   */
  calledBy?: PeerId
  /**
   * Splitting the model across providers has just failed, so this offer queues for a provider that fits the whole
   * model.
   */
  hasTriedSplit?: true
  /** Present if the lookup goes by price: the advertised prices of the providers that it has found. */
  advertPrices?: Readonly<Record<PeerId, Price | undefined>> | undefined
  /** Since when this offer has waited for GPU benchmarks. */
  benchmarkMonoMs?: number
  /** Whether this offer is split only because the providers that fit the whole model are busy. */
  isWholeBusy?: boolean
  /** Set while all matching providers are busy. Kept across offers. */
  waits?: WaitForBusy | undefined
  /** The busy providers that the job waits for. `moves` counts the changes of its queue position since the offer. */
  awaited?: PeerId[]
  moves?: number
  /** The latest `Turn.sinceAt`, since the ended jobs that it follows from are forgotten. Kept across offers. */
  turnSinceAt?: number
  /** The providers that have reported a queue position for the job. Kept across offers. */
  queuedAt?: PeerId[] | undefined
  /** The providers at which the job has a claim. Kept across offers. */
  claimedAt?: PeerId[] | undefined
  /** For which requirements, when (wall clock) and despite how many bids the job last queued. Kept across offers. */
  foundBusy?: { fitKey: string; at: number; bids: number }
  /** Kept across offers, until a search begins. */
  parked?: Parking | undefined
  /** How many lookups this search has made. Present while it asks only samples of providers, without gossip. */
  lookups?: number | undefined
  hasAskedNeighbors?: true
  /** Whether this offer went only to the providers where the job is parked. */
  isRefresh?: true
  /** The attempt whose lead no longer exists, according to its pool. */
  leadGoneAttempt?: number
  /** The holders of the result that the network has removed. */
  removedHolders?: readonly PeerId[]
  /** The pools' responses to the offer. */
  pools?: Readonly<Record<PeerId, PoolStatus>>
  /** The pools that were last asked to start providers, and when the job first and last asked any. Kept until an Award. */
  demanded?: { pools: PeerId[]; firstMonoMs: number; lastMonoMs: number } | undefined
  /** Requested and received introductions. Kept across offers. */
  introducing?: Introducing
  /** Before Started: the lead's latest progress line for an environment build. */
  preparing?: { line: string; monoMs: number }
  /** Present while the sandbox of a program that failed is kept. */
  inspection?: Inspection
  /**
   * The member whose scalars are followed. `number` is the sequence number of its latest message, and `received` counts
   * the messages that arrived.
   */
  scalars?: { attempt: number; peer: PeerId; number: number; received: number; latest: LatestScalar[] }
  /** Set while the lead is silent: when it was last heard (wall clock). */
  unreachableSinceAt?: number | undefined
  /** Set while the lead needs an update: its version and name, and when that was last seen. */
  outdatedLead?: { have: string; monoMs: number } | undefined
  /** The other members that the lead or this peer cannot reach, and since when (wall clock). */
  unreachableMembers?: Readonly<Record<PeerId, number>>
  /** Since when each member has not confirmed that it hears the lead. */
  unlinkedMonoMs?: Readonly<Record<PeerId, number>>
  /** When there was last evidence that waiting for a silent lead is useless. */
  givenUpMonoMs?: number
  /** How many members Ray's pending demand needs in all, as the lead last reported it. */
  nodesWanted?: number
  /** How much longer the lead could run at that time. */
  leadEndsInMs?: number | undefined
  /** What each member last reported about the jobs that wait for its units. */
  contention?: Readonly<Record<PeerId, Contention>>
  /** The size beyond which a Ray job does not grow while it has rivals. */
  maxMembers?: number | undefined
  /** Whether the user has been told that a provider could not stay long enough to be added. */
  hasPassedOver?: true
  /** The providers that could take over from a silent lead, and when they were last looked for. */
  standbys?: { peers: PeerId[]; soughtMonoMs: number }
  /** Set from a sleep or restart of this peer until the lead is heard again. */
  hasBeenAway?: true | undefined
  /** When an unreachable lead last became reachable again. */
  leadBackMonoMs?: number
  /** Since when other members have been reachable without hearing the lead. */
  leadMissedMonoMs?: number | undefined
  /** Since when a provider that could take a retry has been reachable while the lead has not. */
  alternativeMonoMs?: number | undefined
  /** The straggler that has been reported to the user. */
  slow?: PeerId
  /** When bids were last requested to replace the straggler. */
  askedQuickerMonoMs?: number
  /** The number of changes to the run's storage, as the Ray head last reported it. */
  stored?: number
  /** See `Heartbeat.checkpointAttempt`. */
  checkpointAttempt?: number
  /** The revision of the Commit that each member has acknowledged. */
  revisions?: Readonly<Record<PeerId, number>>
  /** The last TermAsk that each member has answered. */
  termAnswers?: Readonly<Record<PeerId, { epoch: number; number: number }>>
  /** Which member refused the last longer term, and why. */
  termRefusal?: (TermLimit & { peer: PeerId }) | undefined
  /** The search for a replacement: when providers were last asked, their bids, and the one that has an Award. */
  search?:
    | { askedMonoMs: number; bids: ReceivedBid[]; awarded?: { bid: ReceivedBid; monoMs: number }; hasAskedPools?: true }
    | undefined
}

/** `busy` counts the busy providers, and `calls` those that will send Free. `untilAt` is the wall-clock deadline. */
export interface WaitForBusy {
  busy: number
  calls: number
  /** How many of the `busy` providers are in fact closed, and when the first of them opens for this job. */
  closed?: { paused: number; outsideHours: number; opensAt?: number }
  /** The version and name of each `busy` provider that in fact waits for an update of its own or of this node. */
  outdated?: string[]
  untilAt?: number
  pools?: AwaitedPool[]
  queue?: JobQueue
}

/** A job's position in one provider's queue, as that provider reports it. */
export interface JobQueue extends QueuePlace, Pick<Refusal, 'backfillMs'> {
  peer: PeerId
  resource: 'gpu' | 'cpu'
}

/** A pool that starts providers for a job, or that has a `problem` and starts none. */
export interface AwaitedPool {
  peer: PeerId
  starting: number
  expectedMs: number
  pending?: string
  problem?: string
}

/** A failed program whose sandbox is kept for debugging until `untilAt` (local wall clock). */
export interface Inspection {
  outcome: Outcome
  untilAt: number
}

/** The program's latest progress report. It is unverified, and lost on restart. */
export interface JobProgress {
  attempt: number
  peer: PeerId
  /** Grows with each report of this member in this attempt. */
  number: number
  step: number
  /** A diverged loss is NaN. */
  metrics: Record<string, number>
  /** This peer's wall clock when the report arrived. */
  at: number
  /** This member's first and latest reports that arrived without delay, for measuring its step rate. */
  timed?: { first: { step: number; at: number }; latest: { step: number; at: number } }
}

export interface ChannelAccount extends OutgoingChannel {
  currency: Currency
  /** The latest voucher. Retransmitted countersignatures carry it, even after their job is forgotten. */
  voucher?: Voucher
  /** The balance and `isWithdrawing` are as last read from the chain. */
  balanceMicro: number
  isWithdrawing: boolean
}

/** The payment accounts. They are journaled, and outlive the jobs. */
export interface Accounts {
  /** Spending in millionths, keyed by `spentKey`. */
  spent: Readonly<Record<string, number>>
  /** Payment channel accounts, keyed by `channelKey`. */
  channels: Readonly<Record<string, ChannelAccount>>
  /**
   * The month in which an open lease is booked, keyed by `leaseKey`. Set only if that is not the month of its Commit.
   */
  bookedIn?: Readonly<Record<string, string>>
}

export type RequesterState = ReturnType<typeof initialRequester> & {
  /** The monotonic time at which this host last woke from a sleep. */
  wokeMonoMs?: number
  /** Absent until the first paid lease. */
  accounts?: Accounts
  /** `policy`, `wallet` and `trust` are absent until the node has reported them. */
  policy?: { monthlyLimit: Money | undefined; isPrivate: boolean }
  wallet?: WalletInfo | undefined
  trust?: TrustLimits
  /** Whether the network limits each user's GPUs, and how many this node last said that it holds. */
  hasGpuLimit?: boolean
  statedGpus?: number
  /** The transient error that delays each channel's deposit, keyed by `channelKey`. */
  depositDelays?: Readonly<Record<string, string>>
  /** Whether the timer that polls channels is set. */
  hasDepositsTimer?: boolean
  /** The balance that was last requested from the wallet, and any error, keyed by `channelKey`. */
  funding?: Readonly<Record<string, { balanceMicro: number; monoMs: number; failure?: string } | undefined>>
}

/** One member's step times in this attempt. Times count from Started. */
export interface MemberPace {
  /** The compute times of recent steps. `computeMs` is their median, once the window is full. */
  recentMs: readonly number[]
  computeMs: number | undefined
  first: { step: number; elapsedMs: number }
  last: { step: number; elapsedMs: number }
  /** The total number of steps, or 0 if unknown. */
  steps: number
}

/** The initial volatile state of a job. */
export function emptyLive() {
  return {
    /** Monotonic time at which the job entered its state. */
    enteredMonoMs: 0,
    /**
     * These three describe the last gossiped offer: when it was sent, its sampling (one in `oneIn` matching providers
     * answers), and how many fitting bids had arrived before it.
     */
    publishedMonoMs: 0,
    oneIn: 0,
    bidsBefore: 0,
    lookupDone: false,
    seen: 0,
    matched: 0,
    unfit: [] as readonly MismatchCount[],
    /** Peers that were asked directly for a bid in this attempt. */
    asked: [] as PeerId[],
    bids: {} as Record<PeerId, ReceivedBid>,
    /** Refusals of the offer, or of the Award once it was sent. */
    refused: {} as Record<PeerId, Refusal>,
    unreachable: [] as PeerId[],
    grants: {} as Record<PeerId, Signed<LeaseGrant>>,
    /**
     * How many times the requests of this state were retransmitted. `fetches` counts retries of the result download.
     */
    tries: 0,
    fetches: 0,
    /** For each peer, the monotonic time at which it was last heard in this attempt. */
    heard: {} as Record<PeerId, number>,
    /** When another member last reported that it hears the lead. */
    leadSeenMonoMs: 0,
    /** Providers that asked the job to migrate, with their deadlines (local wall clock). */
    leaving: {} as Readonly<Record<PeerId, number>>,
    /** Each member's step times, as the program reported them in this attempt. */
    paces: {} as Readonly<Record<PeerId, MemberPace>>,
    /**
     * Step times as the members' nodes measure them. Kept separate, because a program may define a step differently.
     */
    measuredPaces: {} as Readonly<Record<PeerId, MemberPace>>,
    /** When the failure detector last ran. */
    watchedMonoMs: 0,
    /** When the failure detector last heard no peer at all, which suggests that this node was cut off. */
    cutOffMonoMs: 0,
    /** The largest usage that each member has claimed in a RenewAsk. */
    asks: {} as Record<PeerId, number>,
    /** At the monotonic time `clockMonoMs`, `clockElapsedMs` had passed since Started. */
    clockMonoMs: 0,
    clockElapsedMs: 0
  }
}

/** The state of a requester without jobs. */
export function initialRequester() {
  return {
    jobs: {} as Readonly<Record<JobId, Job>>,
    live: {} as Readonly<Record<JobId, JobLive>>,
    /** Each job's latest progress report, kept until the job is forgotten. */
    progress: {} as Readonly<Record<JobId, JobProgress>>,
    /**
     * `addrs` are this peer's addresses. `offering` is true if this peer is a provider too, and may bid on its own
     * jobs.
     */
    addrs: [] as readonly string[],
    offering: false,
    contacts: NO_CONTACTS,
    /** Provider restrictions that were added to jobs after their submission. */
    addedRules: {} as Readonly<Record<JobId, AudienceRule[]>>,
    /** The approximate number of nodes in the network. 0: not known. */
    networkNodes: 0,
    /** Providers that failed earlier jobs. */
    pastFailures: {} as PastFailures,
    /** How well providers were connected in earlier jobs. */
    pastLinks: {} as PastLinks,
    /** How fast providers were in earlier jobs. */
    pastRuns: [] as readonly SeenRun[]
  }
}

/** The volatile state of a job. */
export function liveOf(state: RequesterState, job: JobId): JobLive {
  return state.live[job] ?? emptyLive()
}

/**
 * Counts the providers that reached each stage of this attempt's search. A bid that does not fit counts as a refusal:
 * its provider is faulty, or got a trimmed offer.
 */
export function funnelOf(
  live: JobLive,
  feasible: number,
  needs: Requirements,
  unpayable?: (row: ReceivedBid) => Mismatch | undefined
): Funnel {
  const refused: Funnel['refused'] = {}
  const firsts: Funnel['mismatches'] = {}
  const answers = Object.values(live.refused).filter((refusal) => refusal.of === 'jobOffer')
  const refusals = answers.filter(({ field }) => field !== NO_PROVIDER_FIELD)
  const mismatches = Object.values(live.bids).flatMap(({ bid }) => bidMismatch(needs, bid) ?? [])
  const fitting = Object.values(live.bids).filter(({ bid }) => bidMismatch(needs, bid) === undefined)
  // Payment problems come first, because the user can fix them.
  const unpaid = fitting.flatMap((row) => unpayable?.(row) ?? [])
  for (const refusal of [...unpaid, ...refusals, ...mismatches]) {
    const { code, field, asked, have } = refusal
    refused[code] = (refused[code] ?? 0) + 1
    if (field !== '') firsts[code] ??= { field, asked, have }
  }
  const outdated = outdatedIn(refusals)
  if (firsts.outdated !== undefined) firsts.outdated = { ...firsts.outdated, have: outdated.join(', ') }
  // Gossip can bring bids before the lookup has counted any provider.
  const answered = new Set([...Object.keys(live.bids), ...Object.keys(live.refused)]).size
  const nonProviders = answers.length - refusals.length
  const seen = Math.max(live.seen, answered - nonProviders)
  // Count nodes that are not providers only if no provider was seen.
  const omitted = seen > 0 ? nonProviders : 0
  const backfillMs = refusals.map((each) => each.backfillMs ?? 0).sort((a, b) => b - a)[needs.nodes - feasible - 1]
  return {
    ...emptyFunnel(),
    ...(backfillMs && needs.totalGpus === undefined && { backfillMs }),
    seen,
    matched: Math.max(live.matched, feasible),
    unfit: live.unfit,
    asked: Math.max(0, live.asked.length - omitted),
    unreachable: live.unreachable.length,
    answered: Object.keys(live.bids).length + answers.length - omitted,
    bids: feasible,
    refused,
    mismatches: firsts,
    examples: Object.fromEntries(Object.entries(firsts).map(([code, fields]) => [code, mismatchText(fields)]))
  }
}

/** How many outdated machines a job names. */
const MAX_OUTDATED_NAMES = 16

/** The versions and names of the machines that these refusals ask to update. */
export function outdatedIn(refusals: readonly Refusal[]): string[] {
  const names = refusals.filter(({ code }) => code === RefusalCode.outdated).map(({ have }) => have)
  return [...new Set(names)].slice(0, MAX_OUTDATED_NAMES)
}

/** All rules that restrict a job's providers. */
export function rulesOf(
  { addedRules, contacts, live }: RequesterState,
  { job, spec, plan, unsplitNeeds }: Job
): AudienceRule[] | undefined {
  const added = unsplitNeeds === undefined ? addedRules[job] : [...(addedRules[job] ?? []), SPLIT_RULE]
  const rules = added === undefined ? spec.only : [...(spec.only ?? []), ...added]
  return rules?.map((rule) => withPoolProviders(contacts, rule, [...plan, ...poolProvidersOf(live[job])]))
}

/** The providers that pools have listed in this attempt. */
export function poolProvidersOf(live: JobLive | undefined): Array<{ peer: PeerId; pool: PeerId }> {
  return Object.entries(live?.pools ?? {}).flatMap(([pool, { idle, busy }]) =>
    [...idle, ...busy].map((peer) => ({ peer, pool }))
  )
}

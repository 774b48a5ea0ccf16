/**
 * A job that waits among many strangers is parked: it refreshes a few queues directly, and searches the whole network
 * with exponential backoff (README, section 5.1).
 */
import { MAX_BUSY_MS, MAX_DIRECT_OFFERS, MAX_QUEUES, WAITING_MS, ENOUGH_BIDS } from '../../limits.ts'
import type { PeerId, Refusal } from '../../messages/messages.ts'
import { debtorsFor } from '../introductions.ts'
import { contactPeers } from '../audience.ts'
import { type Job, queuedAt } from '../job.ts'
import { payingNeeds } from '../payment/allowance.ts'
import type { JobLive, Parking } from '../state.ts'
import type { Transition } from '../transition.ts'
import { fewestNodes } from '../losses.ts'
import { silentPeers } from './answers.ts'
import { maySpanNodes, nodesToSeek } from '../../fit/total.ts'

/** In a smaller network, a search costs little, and finds a new provider sooner. */
const MIN_NETWORK_NODES = 64
/** The first pause grows with the length of the queues, since many jobs then share the network's bandwidth. */
const PAUSE_PER_JOB_MS = 2 * MAX_BUSY_MS
const MAX_FIRST_PAUSE_MS = 8 * MAX_BUSY_MS
const MAX_PAUSE_GROWTH = 4

type BusyProviders = ReadonlyArray<[PeerId, Refusal]>

/** The requirements that decide which providers fit, as a comparable key. */
function fitKey(transition: Transition, job: Job): string {
  const ignored = { nodes: 0, minNodes: 0, durationMs: 0, archiveBytes: 0, archiveSketch: undefined, family: undefined }
  return JSON.stringify({ ...payingNeeds(transition, job), ...ignored })
}

/** Uses the wall clock, since the monotonic one may stop while a laptop sleeps. */
function isRecent(transition: Transition, { at }: { at: number }): boolean {
  return Math.abs(transition.at.wallMs - at) < WAITING_MS
}

/** Whether this job or one like it has just found its providers busy, so that asking a sample first would be in vain. */
export function isKnownBusy(transition: Transition, job: Job): boolean {
  let key: string | undefined
  const isEvidence = ({ foundBusy }: JobLive): boolean =>
    foundBusy !== undefined &&
    foundBusy.bids < ENOUGH_BIDS &&
    isRecent(transition, foundBusy) &&
    foundBusy.fitKey === (key ??= fitKey(transition, job))
  return Object.values(transition.state.live).some(isEvidence)
}

/** The peers that get a parked job's next offer. Undefined if the job must search. */
export function peersToRefresh(transition: Transition, job: Job): PeerId[] | undefined {
  const { parked, foundBusy } = transition.live(job.job)
  if (parked === undefined || transition.at.monoMs >= parked.untilMonoMs) return undefined
  if (foundBusy?.fitKey !== fitKey(transition, job) || !isRecent(transition, foundBusy)) return undefined
  // Own machines and friends get waiting work as soon as they come online.
  return [...parked.peers, ...contactPeers(transition.state.contacts)]
}

/** Most providers know a parked job only by the attempt of its last search. Each of them may call it once. */
export function takeCallOfSearch(transition: Transition, job: Job, from: PeerId, attempt: number): boolean {
  const { parked } = transition.live(job.job)
  if (parked?.attempt !== attempt || parked.callers.includes(from) || parked.callers.length >= MAX_QUEUES) return false
  transition.updateLive(job.job, { parked: { ...parked, callers: [...parked.callers, from] } })
  return true
}

/**
 * A called gang needs more free providers at once than its few queues will have. It searches unless the others still
 * have it queued. With backoff, new gangs would always get there first.
 */
export function unparkCalledGang(transition: Transition, job: Job): void {
  const { parked } = transition.live(job.job)
  if (parked !== undefined && maySpanNodes(job.spec.needs) && transition.at.monoMs - parked.sinceMonoMs >= WAITING_MS)
    transition.updateLive(job.job, { parked: undefined })
}

/** Whether the job can start on the open providers that have answered, and has not lost half of its queues. */
export function hasEnoughQueues(transition: Transition, job: Job, queues: number, bids: number): boolean {
  const { parked } = transition.live(job.job)
  return queues > 0 && queues + bids >= nodesToSeek(job.spec.needs) && queues + bids > (parked?.queues ?? 0) / 2
}

/** Notes that the job has to queue, and parks it at `busy` if a search each minute would be too costly. */
export function noteQueued(transition: Transition, job: Job, busy: BusyProviders): void {
  if (transition.audience(job) !== undefined) return
  const { bids, parked } = transition.live(job.job)
  const nodes = nodesToSeek(job.spec.needs)
  const bidders = Object.keys(bids)
  const peers = [
    // A gang collects its bidders, and a price can become acceptable.
    ...bidders.slice(0, Math.max(MAX_DIRECT_OFFERS, nodes)),
    ...busy.map(([peer]) => peer),
    // One that restarts comes back idle.
    ...silentPeers(transition, job)
  ].slice(0, Math.max(MAX_QUEUES, 5 * nodes))
  transition.updateLive(job.job, {
    foundBusy: { fitKey: fitKey(transition, job), at: transition.at.wallMs, bids: bidders.length },
    parked: parked === undefined ? newParking(transition, job, busy, peers) : { ...parked, peers }
  })
}

function newParking(transition: Transition, job: Job, busy: BusyProviders, peers: PeerId[]): Parking | undefined {
  const { state, at } = transition
  if (state.policy?.isPrivate === true || state.networkNodes < MIN_NETWORK_NODES) return undefined
  // All jobs that search by price find the same providers, and would crowd their queues.
  if (transition.live(job.job).advertPrices !== undefined) return undefined
  // A job that may shrink must know all free providers when one calls it.
  if (fewestNodes(job) < job.spec.needs.nodes) return undefined
  // Only strangers state no place. Fair share and claims need a job in all queues.
  const lengths = busy.flatMap(([, { line = 0, queue }]) => (line === 0 || queue?.place ? [] : (queue?.jobs ?? line)))
  if (lengths.length === 0) return undefined
  const medianLength = Math.max(1, lengths.sort((a, b) => a - b)[lengths.length >> 1] ?? 1)
  const waitedMs = Math.max(0, at.wallMs - (job.lostAt ?? queuedAt(job)))
  const firstMs = Math.min(MAX_FIRST_PAUSE_MS, medianLength * PAUSE_PER_JOB_MS)
  const meanMs = Math.min(MAX_PAUSE_GROWTH * firstMs, firstMs + waitedMs)
  // The jitter spreads the searches of a sweep, so that a new provider soon hears one of them.
  const pauseMs = meanMs / 2 + at.rng.below(Math.ceil(meanMs))
  return {
    // The job has priority at its debtors.
    peers: [...peers, ...debtorsFor(transition, job).slice(0, MAX_DIRECT_OFFERS)],
    attempt: job.attempt,
    callers: [],
    queues: Math.min(busy.length, peers.length),
    sinceMonoMs: at.monoMs,
    untilMonoMs: at.monoMs + pauseMs
  }
}

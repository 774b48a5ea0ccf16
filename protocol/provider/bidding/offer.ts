/** Bidding: compares a job's offer with this node's settings and free units. */
import { BID_VALID_MS, DEFAULT_TERM_MS, ENDING_SOON_MS, HOLD_TTL_MS, MAX_BUSY_MS } from '../../limits.ts'
import { hasNetworkTerm, maxTermOf, type ProviderSettings } from '../../provider-settings.ts'
import { jobIdOf } from '../../job-id.ts'
import { responderFilter } from '../../market/answers.ts'
import { NO_PROVIDER_FIELD } from '../../market/funnel.ts'
import { Feature, featureMismatch, needsSplit } from '../../fit/features.ts'
import { PRIVATE_INDEX } from '../../fit/indexes.ts'
import { heldArchiveBytes } from '../../messages/held-archives.ts'
import { imageMismatch, hubMismatch } from '../../fit/image.ts'
import { isolationMismatch } from '../../fit/isolation.ts'
import { mismatch } from '../../fit/mismatch.ts'
import { sharingProblem, versionsOffered } from './sharing.ts'
import { pythonMismatch, satisfiesMinor, versionsFor } from '../../fit/versions.ts'
import {
  type Bid,
  type JobId,
  type JobOffer,
  type MessageOf,
  type PeerId,
  type Refusal,
  type Requirements,
  type UnitOffer,
  RefusalCode,
  TIME_LIMIT_FIELD
} from '../../messages/messages.ts'
import { type Attempt, bidFor, withBid } from '../bids.ts'
import { driverMismatch, needsAtPool } from '../../fit/nvidia.ts'
import { closedText, closureFor, fitsIn, hoursProblem } from '../hours.ts'
import { MAX_VOLUMES_PER_REQUESTER } from '../../market/volumes.ts'
import { udpReport } from '../../fit/udp.ts'
import { isGpu, selectUnits, unitMismatch } from '../../fit/units.ts'
import { isFull, ncclLimit, takenUnits, usableUnits } from '../allocation.ts'
import { introduce } from '../introductions.ts'
import { notesFor } from '../speed-notes.ts'
import type { LeaseRow, ProviderLive } from '../state.ts'
import { LeasePhase, takesUnits } from '../lease-phases.ts'
import type { Transition } from '../transition.ts'
import { absenceFor, isOrphan, isPreemptibleBy, rows } from '../units.ts'
import { dequeue, entryOf, queueOf } from '../waiting.ts'
import { isOwnerOrFriend } from './waiting-order.ts'
import { reservedMs, unitsFor, queueRefused, queuesGossip } from './reservations.ts'
import { type RefusalReason, refusal } from '../../messages/make.ts'
import {
  environmentProblem,
  startWaitMs,
  egressProblem,
  dataProblem,
  imageBytes,
  imageProblem,
  imageWaitMs
} from '../demands.ts'
import { gpuMib } from '../../fit/split.ts'
import { priceMismatch } from '../../fit/price.ts'
import { UNREADABLE_CHAIN_FIELD } from '../../payment/policy.ts'
import { chargeProblem, knowsRequester, priceFor } from '../price.ts'
import { noteClaim, outlookOf } from './backfill.ts'
import { isTrusted } from './fair-share.ts'
import { limitReason, sizeProblem } from './gpu-limit.ts'
import type { Waiting } from '../queue-state.ts'
import { countsField, needsByCount } from './total.ts'

/** Assumed download rate before any rate was measured (100 Mbit/s). */
export const ASSUMED_BYTES_PER_SECOND = 12_500_000

/** Disk space that a job needs for its unpacked archive and its outputs, as a multiple of the archive's size. */
const DISK_PER_ARCHIVE = 4

/**
 * Responds to an offer. A direct offer gets a Bid or a Refusal. A gossiped offer gets a Bid, or no response if the job
 * does not fit or this provider was not sampled.
 */
export function onJobOffer(transition: Transition, message: MessageOf<'jobOffer'>, via: 'gossip' | 'direct'): void {
  const { from, body } = message
  if (via === 'gossip' && !responderFilter(body)(transition.options.self)) return
  if (via === 'direct') introduce(transition, from, body)
  const request = { requester: from, job: body.job, attempt: body.attempt }
  if (body.turn?.claimInMs !== undefined) {
    if (requestProblem(transition, from, body) === undefined) noteClaim(transition, entryOf(transition, request, body))
    return
  }
  const cachedBid = bidFor(transition.state.live.bids, request)
  if (cachedBid !== undefined && transition.at.monoMs - cachedBid.mono < BID_VALID_MS) {
    if (via === 'direct') transition.send(from, cachedBid.bid)
    return
  }
  const [needs = body.needs] = needsByCount(transition.state.live.settings, body.needs)
  const problem = requestProblem(transition, from, needs === body.needs ? body : { ...body, needs })
  if (problem === undefined) return makeBid(transition, request, body, via)
  if (problem.closure !== undefined) return refuseForNow(transition, message, problem, via)
  // The job may start here once its requester has a monthly limit, or this node can read its chain again.
  const mayStartLater = problem.field === 'currency' || problem.field === UNREADABLE_CHAIN_FIELD
  const price = mayStartLater ? statedPrice(transition, from, body) : {}
  if (via === 'direct') transition.send(from, refusal('jobOffer', body, { ...problem, ...price }))
}

/** A closed provider has no advert, so the people it knows find it by gossip. It serves its queue when it opens. */
function refuseForNow(
  transition: Transition,
  { from, body }: MessageOf<'jobOffer'>,
  reason: RefusalReason,
  via: 'gossip' | 'direct'
): void {
  const isKnown = isOwnerOrFriend(transition, from) || knowsRequester(transition, from)
  if (via === 'gossip' && !(isKnown && body.waits === true)) return
  const request = { requester: from, job: body.job, attempt: body.attempt }
  // While it is still open, a job that is too long for today must not reserve units.
  const isQueued = body.waits === true && reason.code === RefusalCode.draining
  if (!isQueued) dequeue(transition, request)
  const entries = entriesOf(transition, request, body)
  const queued = isQueued && queueRefused(transition, entries[0] as Waiting, 'direct')
  const counts = countsField(transition, entries)
  transition.send(
    from,
    refusal('jobOffer', body, { ...reason, ...queued, ...counts, ...statedPrice(transition, from, body) })
  )
}

/** The offer as a queue entry. A total of GPUs has one for each count that fits, the smallest first. */
function entriesOf(transition: Transition, request: Attempt, body: JobOffer): Waiting[] {
  if (body.needs.totalGpus === undefined) return [entryOf(transition, request, body)]
  return needsByCount(transition.state.live.settings, body.needs).map((needs) =>
    entryOf(transition, request, { ...body, needs })
  )
}

function makeBid(transition: Transition, request: Attempt, body: JobOffer, via: 'gossip' | 'direct'): void {
  const { requester: from } = request
  const settings = transition.state.live.settings as ProviderSettings
  const isPreemptible = (row: LeaseRow): boolean => isPreemptibleBy(transition, row, request)
  // Also bid on the units of orphaned leases, whose requester has stopped renewing: only an Award ends such a lease,
  // and an Award needs a bid first.
  const canEnd = (row: LeaseRow): boolean => isPreemptible(row) || isOrphan(transition, row)
  const hasRoom = !isFull(settings, takenUnits(transition, [], canEnd))
  const isIgnoredIfBusy = via === 'gossip' && !queuesGossip(transition, from, body)
  // In a busy network, most offers end here.
  if (!hasRoom && isIgnoredIfBusy) return
  const entries = entriesOf(transition, request, body)
  const select = (
    entry: Waiting,
    isEvictable?: (row: LeaseRow) => boolean,
    offered = settings
  ): UnitOffer[] | undefined => (hasRoom ? unitsFor(transition, offered, entry, isEvictable) : undefined)
  // A packed job shares the CPU unit. Prefer a free slot of it, which preempts no hold (another job's short
  // reservation).
  const freeUnits = entries.map((entry) => {
    const slot = body.needs.packed === true ? select(entry) : undefined
    return slot ?? select(entry, isPreemptible) ?? select(entry, canEnd)
  })
  const largest = freeUnits.findLastIndex((each) => each !== undefined)
  const units = freeUnits[largest]
  const entry = entries[Math.max(0, largest)] as Waiting
  if (units === undefined) {
    if (isIgnoredIfBusy) return
    const busy = limitReason(transition, entry) ?? busyReason(transition, request)
    const queued = queueRefused(transition, entry, via)
    if (via === 'gossip') return
    const isBlockedBySelfTest = select(entry, isPreemptible, { ...settings, testing: [] }) !== undefined
    const price = statedPrice(transition, from, body)
    return isBlockedBySelfTest
      ? undefined
      : transition.send(
          from,
          refusal('jobOffer', body, {
            ...busy,
            ...queued,
            ...outlookOf(transition, entry),
            ...countsField(transition, entries),
            ...price
          })
        )
  }
  dequeue(transition, request)
  // The job may need more GPUs than are free here, so it is called when that changes.
  const larger = isIgnoredIfBusy ? undefined : entries[largest + 1]
  const { line, queue } = larger === undefined ? {} : queueRefused(transition, larger, 'direct')
  const notes = notesFor(transition.state.live.speeds, from, body.needs.family)
  // Speed notes (requesters' signed speed measurements) reveal who has used this provider, so a stranger gets only
  // those about its own program.
  const sharesAllNotes = isOwnerOrFriend(transition, from) || transition.reputation.accounts[from] !== undefined
  const speeds = sharesAllNotes ? notes : notes.filter((note) => note.body.family === body.needs.family)
  const transferBytesPerSecond = expectedRate(transition, from)
  const missingImageBytes = imageBytes(settings, body.needs)
  const volumes = settings.heldVolumes?.[from]?.slice(0, MAX_VOLUMES_PER_REQUESTER)
  const cachedArchiveBytes = heldArchiveBytes(
    transition.state.live.archives ?? [],
    { ...request, self: transition.options.self },
    body.needs
  )
  const bid = {
    type: 'bid',
    job: body.job,
    attempt: body.attempt,
    units,
    ...priceFor(transition, from, body.needs),
    // The units are free, or the offer would have been refused as busy. Only a Python, an environment or an image may
    // still be missing.
    startWaitMs: startWaitMs(settings, body.needs) + imageWaitMs(settings, body.needs, transferBytesPerSecond),
    transferBytesPerSecond,
    validMs: BID_VALID_MS,
    name: settings.name,
    region: settings.region,
    // If the job names no Python version, list them all, so that the requester can match its other providers.
    versions: versionsOffered(
      transition,
      from,
      body.needs.python === '' ? settings.versions : versionsFor(body.needs, settings.versions)
    ),
    addrs: settings.addrs,
    ...udpReport(settings),
    ...absenceFor(transition, from),
    ...gpusLeftField(transition, settings, request, units),
    ...countsField(transition, entries, freeUnits),
    ...(line !== undefined && { queued: { line, ...(queue && { queue }) } }),
    ...(volumes && { volumes }),
    ...(needsSplit(body.needs) && {
      dataRoomMib: Math.max(0, Math.floor(settings.dataMib ?? settings.diskMib)),
      largerGpuBusy: gpuMib(selectUnits(body.needs, usableUnits(settings, body.needs)) ?? []) > gpuMib(units)
    }),
    ...(cachedArchiveBytes === 0 ? {} : { heldArchiveBytes: cachedArchiveBytes }),
    ...(speeds.length === 0 ? {} : { speeds }),
    ...(missingImageBytes === 0 ? {} : { imageBytes: missingImageBytes })
  } as const
  transition.updateLive({
    bids: withBid(transition.state.live.bids, { requester: from, bid, entry, mono: transition.at.monoMs })
  })
  transition.send(from, bid)
}

/** Tells the owner, friends and members how full this machine would be, so that their small jobs share one. */
function gpusLeftField(
  transition: Transition,
  settings: ProviderSettings,
  request: Attempt,
  units: readonly UnitOffer[]
): Pick<Bid, 'gpusLeft'> {
  if (!units.some(isGpu) || !isTrusted(transition, request)) return {}
  const taken = new Set([...takenUnits(transition, queueOf(transition).reservations), ...units].map(({ unit }) => unit))
  return { gpusLeft: settings.units.filter((each) => isGpu(each) && !taken.has(each.unit)).length }
}

/** The price to include in a response other than a bid, if the requester asked for it. */
export function statedPrice(
  transition: Transition,
  requester: PeerId,
  { asksPrice, needs }: JobOffer
): Pick<Refusal, 'price'> {
  return asksPrice === true ? { price: priceFor(transition, requester, needs) } : {}
}

/**
 * The download rate measured with this requester, or else with the most recent one (this node's own link is usually the
 * bottleneck), or else the assumed rate.
 */
function expectedRate({ state }: Transition, requester: PeerId): number {
  const { rates } = state.live
  return rates[requester] ?? Object.values(rates).at(-1) ?? ASSUMED_BYTES_PER_SECOND
}

/** Why this provider refuses a job no matter how busy it is, or undefined. */
export function requestProblem(
  transition: Transition,
  from: PeerId,
  body: Pick<JobOffer, 'job' | 'trace' | 'needs'>
): RefusalReason | undefined {
  const { settings } = transition.state.live
  const expectedId = jobIdOf(transition.options.hash, from, body.trace)
  if (body.job !== expectedId) {
    transition.emitDropped('job', 'not the id that follows from requester and trace', { peer: from })
    return { code: RefusalCode.badRequest, field: 'job', asked: body.job.slice(0, 64), have: expectedId }
  }
  const refused = refusedJobProblem(transition.state.live, body.job)
  if (refused !== undefined) return refused
  if (settings === undefined || !settings.offering) {
    const field = hasNothingToOffer(settings) ? NO_PROVIDER_FIELD : 'provider'
    const fits = settings?.closedBy !== undefined && fitProblem(transition, settings, from, body.needs) === undefined
    const later = fits && closureFor(settings, body.needs, transition.at.wallMs)
    // When the machine is offered again concerns only those who may use it.
    const have = closedText(settings !== undefined && isWelcome(settings, from) ? settings : undefined)
    return { code: RefusalCode.draining, field, have, retryAfterMs: 0, ...later }
  }
  const problem = fitProblem(transition, settings, from, body.needs)
  if (problem !== undefined) return problem
  const tooLong = hoursProblem(settings, body.needs, transition.at.wallMs)
  return tooLong && { ...tooLong, ...closureFor(settings, body.needs, transition.at.wallMs) }
}

/** Why this provider refuses a job at any time of day. */
function fitProblem(
  transition: Transition,
  settings: ProviderSettings,
  from: PeerId,
  needs: Requirements
): RefusalReason | undefined {
  const unwelcome = requesterProblem(settings, from)
  if (unwelcome !== undefined) return unwelcome
  if (settings.runtimeMissing !== '') {
    return { code: RefusalCode.noRuntime, field: 'runtime', asked: 'Ray and WireGuard', have: settings.runtimeMissing }
  }
  const maxTermMs = maxTermOf(settings, from)
  const isNetworks = hasNetworkTerm(settings, from)
  return (
    needsProblem(settings, needs, isNetworks ? Infinity : maxTermMs) ??
    (isNetworks ? timeLimitProblem(needs, maxTermMs) : undefined) ??
    sizeProblem(transition, from, needs) ??
    sharingProblem(transition, from, needs) ??
    privateIndexProblem(transition, from, needs) ??
    chargeProblem(transition, from, needs)
  )
}

/** The network's limit, however low it is, shortens the default term, unless the job says that it needs longer. */
function timeLimitProblem({ termMs, durationMs }: Requirements, limitMs: number): RefusalReason | undefined {
  const neededMs = termMs === DEFAULT_TERM_MS ? Math.min(durationMs, termMs) : termMs
  return neededMs > limitMs ? mismatch(RefusalCode.term, TIME_LIMIT_FIELD, neededMs, limitMs) : undefined
}

export function refusedJobProblem({ refusedJobs = [] }: ProviderLive, job: JobId): RefusalReason | undefined {
  if (!refusedJobs.includes(job)) return undefined
  return { code: RefusalCode.notAllowed, field: 'job', asked: job, have: 'its owner refused this job' }
}

export function requesterProblem(settings: ProviderSettings, from: PeerId): RefusalReason | undefined {
  if (isWelcome(settings, from)) return undefined
  return { code: RefusalCode.notAllowed, field: 'requester', asked: from, have: 'others only' }
}

/** A node that has never been a provider has not detected its units. */
function hasNothingToOffer(settings: ProviderSettings | undefined): boolean {
  return settings?.units.length === 0 && (settings.withheld ?? []).length === 0
}

/** Whether this provider runs jobs of a requester. */
export function isWelcome({ allow, friends = [], banned = [] }: ProviderSettings, requester: PeerId): boolean {
  if (banned.includes(requester)) return false
  return allow.includes('*') || allow.includes(requester) || friends.includes(requester)
}

/** Compares the requirements with the provider's units and settings. */
export function needsProblem(
  settings: ProviderSettings,
  requested: Requirements,
  maxTermMs = settings.maxTermMs
): RefusalReason | undefined {
  const needs = settings.pool === undefined ? requested : needsAtPool(requested, settings.versions)
  const { region, versions } = settings
  const gpus = needs.gpus
  if (gpus !== undefined && (!Number.isInteger(gpus.count) || gpus.count < 1)) {
    return mismatch(RefusalCode.badRequest, 'gpus.count', gpus.count, '1 or more')
  }
  if (needs.totalGpus !== undefined && needs.totalGpus < (gpus?.count ?? Infinity))
    return mismatch(RefusalCode.badRequest, 'totalGpus', needs.totalGpus, 'at least gpus.count')
  const hardwareMismatch =
    unitMismatch(needs, settings.units) ??
    driverMismatch(gpus, versions, settings.units) ??
    ncclProblem(settings, needs)
  if (hardwareMismatch !== undefined) return hardwareMismatch
  if (gpus?.ptx !== undefined && selectUnits(needs, usableUnits(settings, needs)) === undefined)
    return mismatch(RefusalCode.driver, 'driver', gpus.ptx.driver, versions.driver)
  if (needs.region !== '' && needs.region !== region)
    return mismatch(RefusalCode.region, 'region', needs.region, region)
  // A price in a currency depends on the requester: see `chargeProblem`.
  const price = settings.currency === undefined ? priceMismatch(needs, settings) : undefined
  if (price !== undefined) return price
  if (needs.termMs < 1 || !fitsIn(needs, maxTermMs))
    return mismatch(RefusalCode.term, 'termMs', needs.termMs, maxTermMs)
  if (!satisfiesMinor(needs.ray, versions.ray)) return mismatch(RefusalCode.versions, 'ray', needs.ray, versions.ray)
  return (
    isolationMismatch(needs, versions) ??
    pythonMismatch(needs, versions) ??
    egressProblem(settings, needs) ??
    environmentProblem(settings, needs) ??
    archiveProblem(settings, needs.archiveBytes) ??
    dataProblem(settings, needs) ??
    hubMismatch(needs, versions) ??
    featureMismatch(needs, versions) ??
    attachProblem(settings, needs) ??
    imageMismatch(needs, versions) ??
    imageProblem(settings, needs)
  )
}

/** Refuses instead of offering more GPUs, since requesters reject such a bid. */
function ncclProblem(settings: ProviderSettings, needs: Requirements): RefusalReason | undefined {
  if (settings.together === undefined && settings.withoutNccl === undefined) return undefined
  const limit = ncclLimit(settings, needs, selectUnits(needs, usableUnits(settings, needs)))
  return limit === undefined ? undefined : mismatch(RefusalCode.gpuCount, 'gpus', needs.gpus?.count, limit)
}

function attachProblem({ attach }: ProviderSettings, { features = [] }: Requirements): RefusalReason | undefined {
  if (attach !== false || !features.includes(Feature.dev)) return undefined
  return mismatch(RefusalCode.feature, 'features', Feature.dev, '--no-attach')
}

/** The job could install, and so read, any package that the owner's login opens. */
function privateIndexProblem(transition: Transition, from: PeerId, needs: Requirements): RefusalReason | undefined {
  if (needs.requirements === '' || transition.state.live.settings?.hasPrivateIndex !== true) return undefined
  if (isTrusted(transition, { requester: from })) return undefined
  return mismatch(RefusalCode.environment, 'requirements', 'an environment', PRIVATE_INDEX)
}

/** Returns a refusal if an archive of this size exceeds the limit or does not fit on the disk. */
export function archiveProblem(settings: ProviderSettings, bytes: number): RefusalReason | undefined {
  const { maxArchiveBytes, diskMib } = settings
  if (bytes > maxArchiveBytes) return mismatch(RefusalCode.archive, 'archiveBytes', bytes, maxArchiveBytes)
  if (bytes * DISK_PER_ARCHIVE > diskMib * 1024 * 1024)
    return mismatch(RefusalCode.archive, 'diskMib', bytes, `${diskMib}MiB free`)
  return undefined
}

/** A refusal because the units are in use, with a suggested retry delay. */
export function busyReason(transition: Transition, request: Attempt): RefusalReason {
  const waits = rows(transition).flatMap((row) =>
    takesUnits(row.phase) && !isPreemptibleBy(transition, row, request) ? [remainingMs(transition, row)] : []
  )
  const retryAfterMs = Math.min(MAX_BUSY_MS, ...waits, ...reservedMs(transition))
  return { code: RefusalCode.busy, field: 'units', have: `${waits.length} in use`, retryAfterMs, final: false }
}

/**
 * Estimates the remaining time of a hold or lease. With no declared duration, the estimate is its age. For an overdue
 * lease it is the overrun so far, and for a stopping lease the time spent stopping.
 */
function remainingMs(transition: Transition, row: LeaseRow): number {
  const { monoMs } = transition.at
  const { durationMs } = row.needs
  const heldMs = monoMs - row.heldMono
  if (row.phase === LeasePhase.held) return Math.max(1, HOLD_TTL_MS - heldMs)
  if (row.phase === LeasePhase.stopping) return Math.max(ENDING_SOON_MS, monoMs - row.sinceMono)
  const leftMs = durationMs === 0 ? heldMs : Math.abs(durationMs - (monoMs - (row.startedMono ?? monoMs)))
  return Math.max(ENDING_SOON_MS, leftMs)
}

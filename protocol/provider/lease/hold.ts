/**
 * A requester's Award message turns free units into a hold: a short reservation that its Commit later turns into a
 * lease. The LeaseGrant is sent before anything is prepared.
 */
import { ANSWER_TTL_MS, ENDING_SOON_MS, HOLD_TTL_MS } from '../../limits.ts'
import { maxTermOf, type ProviderSettings } from '../../provider-settings.ts'
import { minorVersion, NO_RAY, versionsFor } from '../../fit/versions.ts'
import {
  type LeaseGrant,
  type MessageOf,
  type Refusal,
  type UnitOffer,
  EndCause,
  RefusalCode,
  type Message,
  type Signed,
  type Award
} from '../../messages/messages.ts'
import { type Attempt, bidEntry } from '../bids.ts'
import type { Introducer } from '../queue-state.ts'
import { endLease } from './ending.ts'
import { allocate, displacedBy, sharedUnit, takenUnits } from '../allocation.ts'
import { archiveProblem, busyReason, requestProblem } from '../bidding/offer.ts'
import { versionsOffered } from '../bidding/sharing.ts'
import { absenceFor, isPreemptibleBy, rows, unitIds, isOrphan } from '../units.ts'
import { attemptKey, type LeaseRow, leaseKey } from '../state.ts'
import { isLive, LeasePhase } from '../lease-phases.ts'
import { timerKey, type Transition } from '../transition.ts'
import { endWait, unitsFor } from '../bidding/reservations.ts'
import { type RefusalReason, refusal } from '../../messages/make.ts'
import { without } from '../apply.ts'
import { awardPriceProblem, channelOf } from '../price.ts'
import { accountOf, earnedBy } from '../channels.ts'
import { MAX_UNPAID_MS } from '../../payment/channel.ts'
import { entryOf } from '../waiting.ts'
import { awardLimitProblem } from '../bidding/gpu-limit.ts'
import { awardCountProblem } from '../bidding/total.ts'

/** Answers an Award with a hold or a Refusal. A repeated Award gets the recorded answer. */
export function onAward(transition: Transition, message: MessageOf<'award'>): void {
  const { from, body } = message
  const request = { requester: from, job: body.job, attempt: body.attempt, ...roundOf(body) }
  const row = transition.row(leaseKey(body.job, body.attempt))
  const { round = 0 } = body
  const isNewRound =
    row?.requester === from && mayJoinLater(row) && !transition.gang(row.lease) && round > (row.round ?? 0)
  const existing = isNewRound ? undefined : row
  if (existing !== undefined && existing.requester === from)
    return transition.send(from, existing.refusal ?? existing.grant)
  const refusalKey = awardKey(request)
  const cached = transition.state.live.refused.find(({ key }) => key === refusalKey)
  if (cached !== undefined) return transition.send(from, cached.refusal)
  expireHolds(transition)
  const reason = existing === undefined ? awardProblem(transition, message) : JOB_ID_CONFLICT
  if (reason !== undefined) return refuse(transition, request, reason)
  grantOrRefuse(transition, message, request)
}

/** A spare, whose hold was not used, can still join the attempt. So can a Ray worker whose lease is settled. */
function mayJoinLater({ phase, commit, acked, requester }: LeaseRow): boolean {
  const hasLeft = phase === LeasePhase.ended && commit?.maxNodes !== undefined && acked.includes(requester)
  return phase === LeasePhase.over || hasLeft
}

function roundOf({ round }: Pick<Award, 'round'>): Pick<Award, 'round'> {
  return round === undefined ? {} : { round }
}

function awardKey({ requester, job, attempt, round }: Attempt & Pick<Award, 'round'>): string {
  return attemptKey(requester, job, attempt) + (round === undefined ? '' : `/${round}`)
}

const JOB_ID_CONFLICT: RefusalReason = {
  code: RefusalCode.badRequest,
  field: 'job',
  have: 'another requester’s job has this id'
}

function awardProblem(transition: Transition, message: MessageOf<'award'>): RefusalReason | undefined {
  const { from, body } = message
  if (transition.state.live.settings?.pool !== undefined)
    return { code: RefusalCode.badRequest, field: 'provider', have: 'a pool' }
  const problem = requestProblem(transition, from, body) ?? awardPriceProblem(transition, message)
  if (problem !== undefined) return problem
  const archive = archiveProblem(transition.state.live.settings as ProviderSettings, body.archive.sizeBytes)
  if (archive !== undefined) return archive
  const others = rows(transition).filter((row) => row.requester === from && row.job === body.job)
  if (others.some((row) => row.attempt > body.attempt)) return { code: RefusalCode.superseded, field: 'attempt' }
  const busyWith = others.find((row) => row.phase === LeasePhase.stopping || isLive(row.phase))
  if (busyWith === undefined)
    return (
      quotaProblem(transition, from, body.job) ??
      awardCountProblem(transition, from, body) ??
      awardLimitProblem(transition, from, body)
    )
  const have = `attempt ${busyWith.attempt} is ${busyWith.phase}`
  return { code: RefusalCode.busy, field: 'attempt', have, retryAfterMs: ENDING_SOON_MS, final: false }
}

/** Caps a requester's uncommitted holds, so that it cannot reserve many units without using them. */
const MAX_HOLDS = 4
/** Caps the ended holds and leases that are remembered per requester. */
const MAX_PAST_ROWS = 512
/** Caps the cached refusals of Awards. */
const MAX_REFUSED = 256
/** Caps the unacknowledged LeaseEnds per requester. */
const MAX_UNANSWERED_ENDS = 64

/** Caps the receipts that a requester leaves unpaid, or it could run for free in jobs that end before a renewal. */
const MAX_UNPAID_RECEIPTS = 3

/** Whether the requester has refused to pay the rest of a lease, or has had enough time for it. */
function isOverdue(transition: Transition, row: LeaseRow): boolean {
  if (row.grant.payment === undefined || (row.end?.receipt?.body.amountMicro ?? 0) <= earnedBy(row)) return false
  return row.acked.includes(row.requester) || transition.at.wallMs - (row.endedAt ?? 0) > MAX_UNPAID_MS
}

/** Enforces per-requester quotas. Each hold costs a journal record, a network and a sandbox. */
function quotaProblem(transition: Transition, requester: string, job: string): RefusalReason | undefined {
  const requesterRows = rows(transition).filter((row) => row.requester === requester)
  const held = requesterRows.filter((row) => row.phase === LeasePhase.held && row.job !== job).length
  const past = requesterRows.filter((row) => row.phase === LeasePhase.over || row.phase === LeasePhase.ended)
  const unanswered = past.filter((row) => row.phase === LeasePhase.ended && !row.acked.includes(requester)).length
  const retryable = { code: RefusalCode.busy, retryAfterMs: HOLD_TTL_MS, final: false }
  const busyFor = (field: string, have: string): RefusalReason => ({ ...retryable, field, have })
  if (held >= MAX_HOLDS) return busyFor('holds', `${held} holds that wait for a Commit`)
  if (unanswered >= MAX_UNANSWERED_ENDS) return busyFor('leaseEnd', `${unanswered} LeaseEnds that wait for an answer`)
  const unpaid = past.filter((row) => isOverdue(transition, row)).length
  if (unpaid >= MAX_UNPAID_RECEIPTS) return busyFor('receipts', `${unpaid} receipts that are not paid`)
  if (past.length >= MAX_PAST_ROWS) return busyFor('holds', `${past.length} holds and leases in the last minutes`)
  return undefined
}

/**
 * Refuses an Award and caches the refusal for retransmissions. Refusals of invalid requests and of requesters that are
 * not allowed are not cached, because these could fill the memory.
 */
function refuse(transition: Transition, request: Attempt, reason: RefusalReason): void {
  const { requester, job, attempt } = request
  const response = refusal('award', { job, attempt }, reason)
  if (reason.code !== RefusalCode.notAllowed && reason.code !== RefusalCode.badRequest) {
    const key = awardKey(request)
    const recentRefusals = transition.state.live.refused.slice(1 - MAX_REFUSED)
    transition.updateLive({ refused: [...recentRefusals, { key, refusal: response, mono: transition.at.monoMs }] })
  }
  transition.send(requester, response)
}

function grantOrRefuse(transition: Transition, message: MessageOf<'award'>, request: Attempt): void {
  const settings = transition.state.live.settings as ProviderSettings
  const { needs } = message.body
  const older = rows(transition).find(
    (row) => row.job === request.job && isPreemptibleBy(transition, row, request) && isOlder(row, request)
  )
  if (older !== undefined) dropHold(transition, older, RefusalCode.superseded, 'hold:released')
  const isPreemptible = (row: LeaseRow): boolean => isPreemptibleBy(transition, row, request)
  const entry = { ...(bidEntry(transition.state.live.bids, request) ?? entryOf(transition, request, { needs })), needs }
  const units = unitsFor(transition, settings, entry) ?? unitsFor(transition, settings, entry, isPreemptible)
  if (units !== undefined) {
    const introduced = endWait(transition, request, units)
    for (const row of displacedBy(transition, settings, units, isPreemptible))
      dropHold(transition, row, RefusalCode.preempted, 'hold:preempted')
    return grantHold(transition, message, units, message.body.payment === undefined ? introduced : undefined)
  }
  reclaimOrphans(transition, message, settings)
  refuse(transition, request, busyReason(transition, request))
}

function isOlder(row: LeaseRow, request: Attempt): boolean {
  return row.requester === request.requester && row.attempt < request.attempt
}

function grantHold(
  transition: Transition,
  message: MessageOf<'award'>,
  units: UnitOffer[],
  introduced: Introducer | undefined
): void {
  const { from, body } = message
  const { job, attempt, trace, name, needs, archive, payment } = body
  const channel = channelOf(transition, message)
  const voucher = channel && accountOf(transition.state.table, channel).voucher
  const settings = transition.state.live.settings as ProviderSettings
  const grantedUnitIds = new Set(units.map(({ unit }) => unit))
  const epoch = nextEpoch(transition)
  const lease = leaseKey(job, attempt)
  const maxTermMs = maxTermOf(settings, from)
  const grant: LeaseGrant = {
    type: 'leaseGrant',
    job,
    attempt,
    requester: from,
    units,
    epoch,
    holdTtlMs: HOLD_TTL_MS,
    priceMicroPerGpuHour: body.priceMicroPerGpuHour,
    versions: versionsOffered(transition, from, versionsFor(needs, settings.versions)),
    addrs: settings.addrs,
    ...(payment && { payment }),
    ...(channel && { payee: { receiver: channel.receiver, authorizer: channel.authorizer } }),
    ...(voucher && { voucher }),
    ...absenceFor(transition, from),
    ...(maxTermMs < needs.termMs && { maxTermMs }),
    ...(introduced === undefined ? {} : { introducedBy: introduced.by })
  }
  const holdFields = { lease, epoch, job, attempt, requester: from, name, trace, grant }
  transition.record({
    type: 'provider/holdGranted',
    ...holdFields,
    ...(channel && { channel }),
    needs,
    archive,
    ...(introduced && { introduced }),
    ...roundOf(body),
    mono: transition.at.monoMs
  })
  if (body.round !== undefined) transition.updateLive({ members: without(transition.state.live.members, lease) })
  transition.send(from, grant)
  const shared = sharedUnit(settings, needs)
  const [slot] = units
  const unitFields = shared === undefined || slot === undefined ? { units } : { units: [shared], slot }
  const work = { lease, epoch, requester: from, ...unitFields, archive, job, attempt, trace, egress: needs.egress }
  const python = needs.python === '' ? {} : { python: minorVersion(needs.python) }
  const groupListField = body.groupList === undefined ? {} : { groupList: body.groupList }
  transition.effects.push({
    type: 'prepareWork',
    ...work,
    ...python,
    ...groupListField,
    ...(needs.ray === NO_RAY ? { withoutRay: true } : {})
  })
  transition.setTimer(timerKey('phase', lease), HOLD_TTL_MS)
  transition.emit('hold:granted', holdFields, { peer: from, units: [...grantedUnitIds], holdTtlMs: HOLD_TTL_MS })
  transition.emit('work:preparing', holdFields, { units: [...grantedUnitIds] })
}

/** Reasons for ending a hold that the requester cannot foresee: preemption, or a failed preparation. */
const CODES_TO_NOTIFY: readonly RefusalCode[] = [RefusalCode.preempted, RefusalCode.noRuntime]

/**
 * Ends a hold. Its units are free at once and its preparation is stopped. The requester is told if it cannot know the
 * reason.
 */
export function dropHold(transition: Transition, row: LeaseRow, code: RefusalCode, event: string, have = ''): void {
  const { lease, epoch } = row
  const final = code === RefusalCode.noRuntime
  const response: Refusal = refusal('award', row, { code, field: 'hold', asked: lease, have, final })
  transition.record({ type: 'provider/holdOver', lease, epoch, refusal: response, mono: transition.at.monoMs })
  transition.clearTimers(lease, 'phase')
  if (CODES_TO_NOTIFY.includes(code)) transition.send(row.requester, response)
  transition.effects.push({ type: 'stopWork', lease, epoch, pack: false })
  transition.setTimer(timerKey('phase', lease), ANSWER_TTL_MS)
  transition.emit(event, row, { units: unitIds(row), code })
}

/** Ends expired holds, even if their timers are late (I8). */
export function expireHolds(transition: Transition): void {
  for (const row of rows(transition)) {
    if (row.phase !== LeasePhase.held || transition.at.monoMs - row.heldMono < HOLD_TTL_MS) continue
    dropHold(transition, row, RefusalCode.holdExpired, 'hold:expired')
  }
}

/**
 * If this Award needs their units, ends lapsed leases whose requester has signed nothing for `orphanMs`. The Award
 * itself is refused, since the old work must end first.
 */
function reclaimOrphans(transition: Transition, { body }: MessageOf<'award'>, settings: ProviderSettings): void {
  const isReclaimable = (row: LeaseRow): boolean => isOrphan(transition, row)
  const chosen = allocate(settings, body.needs, takenUnits(transition, [], isReclaimable)) ?? []
  for (const row of displacedBy(transition, settings, chosen, isReclaimable)) {
    endLease(transition, row, EndCause.lapsed, 'its units were asked for after it had lapsed')
  }
}

/**
 * The epoch (fencing token) of the next hold (README, section 6). Using the wall clock as a floor keeps epochs
 * increasing even after a restore from a backup: a node grants far fewer than one hold per millisecond, so the clock
 * exceeds all past epochs. If the clock was also set back, epochs seen in other peers' messages are the floor.
 */
export function nextEpoch(transition: Transition): number {
  const { table, live } = transition.state
  return Math.max(table.epoch, live.epochSeen ?? 0, transition.at.wallMs - 1) + 1
}

/** Learns of epochs above the journal's from nested messages. Only those that this node signed itself are trusted. */
export function noteOwnEpochs(transition: Transition, { body }: Signed<Message>): void {
  const selfSigned = signedParts(body).filter(({ from }) => from === transition.options.self)
  const epoch = Math.max(0, ...selfSigned.map((part) => part.body.epoch))
  if (epoch <= Math.max(transition.state.table.epoch, transition.state.live.epochSeen ?? 0)) return
  transition.updateLive({ epochSeen: epoch })
}

/** The provider-signed messages nested in this one. Their signatures were verified with the envelope. */
function signedParts(body: Message): Array<Signed<{ epoch: number }>> {
  switch (body.type) {
    case 'commit':
      return body.members.map(({ grant }) => grant)
    case 'started':
      return body.leases
    case 'ready':
      return [body.lease]
    case 'leaseEndAck':
      return body.signature === undefined ? [] : [body.signature.body.receipt]
    default:
      return []
  }
}

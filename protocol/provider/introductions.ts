/**
 * Introductions transfer credit (README, section 5.2). If this peer owes a requester, and a busy provider owes this
 * peer, the requester may use this peer's priority there. Both debts shrink by the same amount, so no credit is
 * created.
 */
import type { LeaseKey } from '../effects.ts'
import type { JobId, JobOffer, MessageOf, PeerId, ReceiptSignature, Signed } from '../messages/messages.ts'
import { allowanceAt, allowanceOf } from '../reputation/ledger.ts'
import { expectedWorthMs, speedOfUnits } from '../reputation/worth.ts'
import type { Issued, LeaseRow } from './state.ts'
import { leaseKey } from './state.ts'
import { timerKey, type Transition } from './transition.ts'
import { isSameJob, queueOf, updateQueue } from './waiting.ts'
import { priceFor } from './price.ts'

/** How long an introduction can be used. */
const VALID_MS = 600_000
/**
 * Extra time to wait for the usage report: the provider may use the introduction at the last moment, and its clock may
 * be slow.
 */
const REPORT_GRACE_MS = 60_000
/** How long after the end of a job its receipt is awaited. */
const RECEIPT_WAIT_MS = 3_600_000
/** The highest assumed speed relative to the reference GPU. Unused credit is refunded. */
const MAX_SPEED = 4
/** The cap on outstanding introductions. */
const MAX_OUTSTANDING = 256
/** The delay before the usage report is sent a second time. */
const RESEND_USE_MS = 30_000

/**
 * Introduces the requester `to` to one of the busy providers that it lists, if this peer's credit allowances with both
 * cover the job. In an introduction, `at` is that provider and `by` is the introducer.
 */
export function introduce(transition: Transition, to: PeerId, offer: JobOffer): void {
  const { job, attempt, needs, introduceAt = [] } = offer
  const { introductions = {} } = transition.state.table
  if (introduceAt.length === 0 || to === transition.options.self) return
  const existing = introductions[job]
  if (existing !== undefined) {
    // A repeated request means that the response was lost.
    if (existing.to === to && introduceAt.includes(existing.at)) sendIntroduction(transition, job, existing)
    return
  }
  if (Object.keys(introductions).length >= MAX_OUTSTANDING) return
  const { wallMs } = transition.at
  const minCreditMs = expectedWorthMs(needs)
  const requesterAllowanceMs = Math.min(MAX_SPEED * minCreditMs, allowanceOf(transition.reputation, to, wallMs))
  // The requester lists providers in order of preference.
  const found = introduceAt
    .filter((at) => at !== to && at !== transition.options.self)
    .map((at) => ({
      at,
      unitMs: Math.floor(Math.min(requesterAllowanceMs, allowanceAt(transition.reputation, at, wallMs)))
    }))
    .find(({ unitMs }) => unitMs >= minCreditMs)
  if (found === undefined) return
  const issued = { to, ...found, attempt, untilAt: wallMs + VALID_MS + REPORT_GRACE_MS, termMs: needs.termMs }
  recordIntroduction(transition, job, issued, issued.unitMs, issued)
  sendIntroduction(transition, job, issued)
}

function sendIntroduction(transition: Transition, job: JobId, { to, at, unitMs, attempt, untilAt }: Issued): void {
  const expiresAt = untilAt - REPORT_GRACE_MS
  // Do not resend an introduction that has expired or been used.
  if (expiresAt <= transition.at.wallMs || expiresAt > transition.at.wallMs + VALID_MS) return
  transition.send(to, { type: 'introduction', job, attempt, to, at, unitMs, expiresAt })
}

/** Journals an introduction's new state, and books `unitMs`, which is negative for a refund. */
function recordIntroduction(
  transition: Transition,
  job: JobId,
  issued: Issued,
  unitMs: number,
  next: Issued | undefined
): void {
  const { to, at, attempt } = issued
  const leaseFields = { lease: leaseKey(job, attempt), epoch: 0, job }
  const booked = { by: transition.options.self, to, at, unitMs }
  transition.record({
    type: 'provider/introduced',
    ...leaseFields,
    booked,
    wall: transition.at.wallMs,
    ...(next && { issued: next })
  })
  const key = timerKey('introduced', leaseFields.lease)
  if (next === undefined) transition.clearTimer(key)
  else transition.setTimer(key, next.untilAt - transition.at.wallMs)
}

/** Refunds an introduction that expired unused. */
export function onIntroductionOver(transition: Transition, lease: LeaseKey): void {
  const [job = ''] = lease.split('/')
  const issued = transition.state.table.introductions?.[job]
  if (issued !== undefined) recordIntroduction(transition, job, issued, -issued.unitMs, undefined)
}

/** Restarts the expiry timers of introductions after a node restart. */
export function restartIntroductions(transition: Transition): void {
  for (const [job, { attempt, untilAt }] of Object.entries(transition.state.table.introductions ?? {}))
    transition.setTimer(timerKey('introduced', leaseKey(job, attempt)), untilAt - transition.at.wallMs)
}

/** Handles a provider's usage report. Only a receipt that the requester countersigned proves the amount. */
export function onIntroductionUsed(transition: Transition, { from, body }: MessageOf<'introductionUsed'>): void {
  const issued = transition.state.table.introductions?.[body.job]
  if (issued === undefined || issued.at !== from || issued.to !== body.to)
    return transition.drop(from, body, 'no such introduction')
  if (body.receipt === undefined) {
    const untilAt = transition.at.wallMs + issued.termMs + RECEIPT_WAIT_MS
    return recordIntroduction(transition, body.job, issued, 0, { ...issued, untilAt })
  }
  const { receipt } = body.receipt.body
  if (body.receipt.from !== issued.to || receipt.from !== from || receipt.body.job !== body.job)
    return transition.drop(from, body, 'not the receipt of this job')
  // The provider reports its own speed, so cap its claim at a multiple of the signed usage.
  const usedMs = Math.min(Math.max(0, body.usedMs), MAX_SPEED * receipt.body.unitMs)
  const unused = Math.max(0, issued.unitMs - usedMs)
  recordIntroduction(transition, body.job, issued, -unused, undefined)
}

/** A queued requester presents an introduction, and takes on the introducer's priority. */
export function onIntroductionShown(transition: Transition, { from, body }: MessageOf<'introductionShown'>): void {
  const { body: shown, from: by } = body.introduction
  const matchesJob = shown.to === from && shown.at === transition.options.self && shown.job === body.job
  if (!matchesJob || by === from || by === transition.options.self || shown.expiresAt <= transition.at.wallMs) return
  const introduced = { by, unitMs: shown.unitMs, untilAt: shown.expiresAt }
  const { waiting } = queueOf(transition)
  const entry = waiting.find((each) => isSameJob(each, { requester: from, job: body.job }))
  if (entry === undefined || priceFor(transition, from, entry.needs).payment !== undefined) return
  updateQueue(transition, { waiting: waiting.map((each) => (each === entry ? { ...each, introduced } : each)) })
}

/**
 * Tells the introducer that the job has started or, with a receipt, ended. The message is idempotent and is sent twice
 * in case one is lost.
 */
export function reportIntroductionUse(transition: Transition, row: LeaseRow): void {
  if (row.introduced === undefined) return
  sendUsageReport(transition, row)
  transition.setTimer(timerKey('use', row.lease), RESEND_USE_MS)
}

export function sendUsageReport(transition: Transition, row: LeaseRow): void {
  const { introduced, job, attempt, requester, signature } = row
  if (introduced === undefined) return
  const usedMs = signature === undefined ? 0 : Math.min(introduced.unitMs, ledgerValueOfUsage(row, signature))
  transition.send(introduced.by, { type: 'introductionUsed', job, attempt, to: requester, usedMs, receipt: signature })
}

/** The ledger value of countersigned usage, in ms of the reference GPU. */
export function ledgerValueOfUsage({ grant, needs }: LeaseRow, signature: Signed<ReceiptSignature>): number {
  if (grant.payment !== undefined) return 0
  return Math.round(signature.body.receipt.body.unitMs * speedOfUnits(grant.units, needs))
}

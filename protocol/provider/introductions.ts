/**
 * Introductions (README, section 5.2): a peer that owes a requester something, and to which a busy provider owes something,
 * lets the requester have its place there. The same amount passes on both pairs, so no debt is made out of nothing.
 */
import type { LeaseKey } from '../effects.ts'
import type { JobId, JobOffer, MessageOf, PeerId, ReceiptSignature, Signed } from '../messages/messages.ts'
import { roomAt, roomOf } from '../reputation/ledger.ts'
import { expectedWorthMs, speedOfUnits } from '../reputation/worth.ts'
import type { LeaseRow } from './state.ts'
import { leaseKey } from './state.ts'
import { timerKey, type Turn } from './turn.ts'
import { isSameJob, lineOf, updateLine } from './waiting.ts'

/** An introduction that this peer has given. It is returned at `untilAt` if nobody has told of its use. */
export interface Issued {
  to: PeerId
  at: PeerId
  unitMs: number
  attempt: number
  untilAt: number
  termMs: number
}

/** How long an introduction can be used. */
const VALID_MS = 600_000
/** How much longer its use is awaited: the provider may call at the last moment, and its clock may be slow. */
const LATE_MS = 60_000
/** How long after the end of a job its receipt is awaited. */
const RECEIPT_MS = 3_600_000
/** GPUs do several hours of the reference GPU in one. What is not used is returned. */
const MOST_SPEED = 4
/** Most introductions that are open at one time. */
const MAX_OPEN = 256
/** When the use is told once more. */
const TELL_AGAIN_MS = 30_000

/** Introduces a requester at one of the busy providers that it names, if there is room for it on both pairs. */
export function introduce(turn: Turn, to: PeerId, offer: JobOffer): void {
  const { job, attempt, needs, introduceAt = [] } = offer
  const { introductions = {} } = turn.state.table
  if (introduceAt.length === 0 || turn.options.edition !== 2 || to === turn.options.self) return
  const before = introductions[job]
  if (before !== undefined) {
    // It asks again, so the answer was lost.
    if (before.to === to && introduceAt.includes(before.at)) sendIntroduction(turn, job, before)
    return
  }
  if (Object.keys(introductions).length >= MAX_OPEN) return
  const { wallMs } = turn.at
  const leastMs = expectedWorthMs(needs)
  const mine = Math.min(MOST_SPEED * leastMs, roomOf(turn.reputation, to, wallMs))
  // The requester names the one first that it would like best.
  const found = introduceAt
    .filter((at) => at !== to && at !== turn.options.self)
    .map((at) => ({ at, unitMs: Math.floor(Math.min(mine, roomAt(turn.reputation, at, wallMs))) }))
    .find(({ unitMs }) => unitMs >= leastMs)
  if (found === undefined) return
  const issued = { to, ...found, attempt, untilAt: wallMs + VALID_MS + LATE_MS, termMs: needs.termMs }
  change(turn, job, issued, issued.unitMs, issued)
  sendIntroduction(turn, job, issued)
}

function sendIntroduction(turn: Turn, job: JobId, { to, at, unitMs, attempt, untilAt }: Issued): void {
  const expiresAt = untilAt - LATE_MS
  // One that is used or over is good for nothing more.
  if (expiresAt <= turn.at.wallMs || expiresAt > turn.at.wallMs + VALID_MS) return
  turn.send(to, { type: 'introduction', job, attempt, to, at, unitMs, expiresAt })
}

/** Journals what became of an introduction, and books `unitMs` more or less. */
function change(turn: Turn, job: JobId, issued: Issued, unitMs: number, next: Issued | undefined): void {
  const { to, at, attempt } = issued
  const about = { lease: leaseKey(job, attempt), epoch: 0, job }
  const booked = { by: turn.options.self, to, at, unitMs }
  turn.record({ type: 'provider/introduced', ...about, booked, wall: turn.at.wallMs, ...(next && { issued: next }) })
  const key = timerKey('introduced', about.lease)
  if (next === undefined) turn.clearTimer(key)
  else turn.setTimer(key, next.untilAt - turn.at.wallMs)
}

/** Returns what was not used in time. */
export function onIntroductionOver(turn: Turn, lease: LeaseKey): void {
  const [job = ''] = lease.split('/')
  const issued = turn.state.table.introductions?.[job]
  if (issued !== undefined) change(turn, job, issued, -issued.unitMs, undefined)
}

/** After a restart: waits for the use of introductions again. */
export function restartIntroductions(turn: Turn): void {
  for (const [job, { attempt, untilAt }] of Object.entries(turn.state.table.introductions ?? {}))
    turn.setTimer(timerKey('introduced', leaseKey(job, attempt)), untilAt - turn.at.wallMs)
}

/** A provider tells of the use. Only the requester's own signature under the receipt says how much it was. */
export function onIntroductionUsed(turn: Turn, { from, body }: MessageOf<'introductionUsed'>): void {
  const issued = turn.state.table.introductions?.[body.job]
  if (issued === undefined || issued.at !== from || issued.to !== body.to)
    return turn.drop(from, body, 'no such introduction')
  if (body.receipt === undefined) {
    const untilAt = turn.at.wallMs + issued.termMs + RECEIPT_MS
    return change(turn, body.job, issued, 0, { ...issued, untilAt })
  }
  const { receipt } = body.receipt.body
  if (body.receipt.from !== issued.to || receipt.from !== from || receipt.body.job !== body.job)
    return turn.drop(from, body, 'not the receipt of this job')
  // The provider says how fast its units are. Nobody has signed for more than that many times the use.
  const usedMs = Math.min(Math.max(0, body.usedMs), MOST_SPEED * receipt.body.unitMs)
  const unused = Math.max(0, issued.unitMs - usedMs)
  change(turn, body.job, issued, -unused, undefined)
}

/** A requester in line shows its introduction. From now on it stands where the one stands that introduced it. */
export function onIntroductionShown(turn: Turn, { from, body }: MessageOf<'introductionShown'>): void {
  const { body: shown, from: by } = body.introduction
  const isFor = shown.to === from && shown.at === turn.options.self && shown.job === body.job
  if (!isFor || by === from || by === turn.options.self || shown.expiresAt <= turn.at.wallMs) return
  const introduced = { by, unitMs: shown.unitMs, untilAt: shown.expiresAt }
  const { waiting } = lineOf(turn)
  const entry = waiting.find((each) => isSameJob(each, { requester: from, job: body.job }))
  if (entry === undefined) return
  updateLine(turn, { waiting: waiting.map((each) => (each === entry ? { ...each, introduced } : each)) })
}

/**
 * Tells the one that introduced a requester that its job has begun or, with a receipt, ended. It does so twice, since a
 * message can be lost. A repeat changes nothing.
 */
export function tellUse(turn: Turn, row: LeaseRow): void {
  if (row.introduced === undefined) return
  sendUse(turn, row)
  turn.setTimer(timerKey('use', row.lease), TELL_AGAIN_MS)
}

export function sendUse(turn: Turn, row: LeaseRow): void {
  const { introduced, job, attempt, requester, signature } = row
  if (introduced === undefined) return
  const usedMs = signature === undefined ? 0 : Math.min(introduced.unitMs, worthOfUse(row, signature))
  turn.send(introduced.by, { type: 'introductionUsed', job, attempt, to: requester, usedMs, receipt: signature })
}

/** What a countersigned use is worth in the ledger. */
export function worthOfUse({ grant, needs }: LeaseRow, signature: Signed<ReceiptSignature>): number {
  return Math.round(signature.body.receipt.body.unitMs * speedOfUnits(grant.units, needs))
}

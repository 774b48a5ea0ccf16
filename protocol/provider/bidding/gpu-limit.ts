/**
 * A managed network's limit on the GPUs that one user holds at a time (README, section 5.9). A provider sees only its
 * own leases, so it relies on what her nodes state.
 */
import { GPUS_STATED_FOR_MS, MAX_BUSY_MS } from '../../limits.ts'
import { sizeOf } from '../../market/turn.ts'
import type { RefusalReason } from '../../messages/make.ts'
import {
  type Award,
  GPU_LIMIT_FIELD,
  type Message,
  type PeerId,
  RefusalCode,
  type Requirements,
  type Signed
} from '../../messages/messages.ts'
import { ownValue } from '../../own-value.ts'
import { limitsGpus } from '../../provider-settings.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { isSameJob, queueOf, type QueueView } from '../waiting.ts'
import { userOf } from './fair-share.ts'

type Request = Pick<Waiting, 'requester' | 'job' | 'needs' | 'turn'>

/** Remembers how many GPUs the sender holds, if its message says so. */
export function noteGpusInUse(transition: Transition, { from, body, issuedAt }: Signed<Message>): void {
  const { settings, gpusInUse = {} } = transition.state.live
  if (settings === undefined || !limitsGpus(settings)) return
  const gpus = statedGpus(body)
  if (gpus === undefined) return
  const current = Object.fromEntries(Object.entries(gpusInUse).filter(([, each]) => isCurrent(transition, each)))
  if (issuedAt < (ownValue(current, from)?.issuedAt ?? 0)) return
  transition.updateLive({ gpusInUse: { ...current, [from]: { gpus, issuedAt, mono: transition.at.monoMs } } })
}

function statedGpus(body: Message): number | undefined {
  if (body.type === 'gpusInUse') return body.gpus
  return body.type === 'jobOffer' && body.needs.gpus !== undefined ? body.turn?.inUse : undefined
}

function isCurrent({ at }: QueueView, { mono }: { mono: number }): boolean {
  return at.monoMs - mono < GPUS_STATED_FOR_MS
}

/** Undefined if no limit applies to this job here. */
function limitOf({ state: { live } }: QueueView, requester: PeerId, needs: Requirements): number | undefined {
  const limits = live.settings?.limits
  if (limits === undefined || needs.gpus === undefined || limits.exempt.includes(requester)) return undefined
  const limit = ownValue(limits.gpusByUser, userOf(live, requester)) ?? limits.gpus
  return limit === 'none' ? undefined : limit
}

/** The GPUs of each node of the job's user: what it has stated, but at least what its other jobs hold here. */
function heldByNode(view: QueueView, request: Request): Map<PeerId, number> {
  const { live } = view.state
  const user = userOf(live, request.requester)
  const held = new Map<PeerId, number>()
  for (const row of rows(view)) {
    if (!takesUnits(row.phase) || row.needs.gpus === undefined || isSameJob(row, request)) continue
    if (userOf(live, row.requester) === user)
      held.set(row.requester, (held.get(row.requester) ?? 0) + row.grant.units.length)
  }
  for (const [peer, stated] of Object.entries(live.gpusInUse ?? {}))
    if (isCurrent(view, stated) && userOf(live, peer) === user)
      held.set(peer, Math.max(held.get(peer) ?? 0, stated.gpus))
  return held
}

function sum(counts: Iterable<number>): number {
  return [...counts].reduce((total, count) => total + count, 0)
}

/** How many more GPUs the job's user may get. */
function gpusLeft(view: QueueView, request: Request): number {
  const limit = limitOf(view, request.requester, request.needs)
  return limit === undefined ? Infinity : limit - sum(heldByNode(view, request).values())
}

/** Whether the job must wait until its user holds fewer GPUs. */
export function isOverLimit(view: QueueView, request: Request): boolean {
  return (request.turn?.adds ?? sizeOf(request.needs)) > gpusLeft(view, request)
}

/** Like `isOverLimit`, as if her jobs that were called had started. Otherwise each free GPU would be kept for one. */
export function isOverLimitWithCalled(view: QueueView, request: Request): boolean {
  const left = gpusLeft(view, request)
  if (left === Infinity) return false
  const { live } = view.state
  const called = queueOf(view).reservations.filter(
    ({ isClaimed, needs, requester }) =>
      !isClaimed && needs.gpus !== undefined && userOf(live, requester) === userOf(live, request.requester)
  )
  return sizeOf(request.needs) + sum(called.map(({ needs }) => sizeOf(needs))) > left
}

/** The limit for which the job waits, if any. */
export function awaitedLimit(view: QueueView, request: Request): number | undefined {
  return isOverLimit(view, request) ? limitOf(view, request.requester, request.needs) : undefined
}

/** Says why a job that is over the limit is refused for now. Such a job waits like one that finds the units busy. */
export function limitReason(view: QueueView, request: Request): RefusalReason | undefined {
  const limit = awaitedLimit(view, request)
  return limit === undefined ? undefined : busyFor(request.needs, limit)
}

/** Refuses a job that would pass the limit even if its user held nothing else. */
export function sizeProblem(view: QueueView, requester: PeerId, needs: Requirements): RefusalReason | undefined {
  const limit = limitOf(view, requester, needs)
  if (limit === undefined || sizeOf(needs) <= limit) return undefined
  return { code: RefusalCode.limit, ...limitFields(needs, limit) }
}

/** Jobs that are placed at the same time have all stated the same in their offers. Their Awards count each other. */
export function awardLimitProblem(view: QueueView, requester: PeerId, award: Award): RefusalReason | undefined {
  const { job, needs, wouldHold } = award
  const limit = limitOf(view, requester, needs)
  if (limit === undefined || wouldHold === undefined) return undefined
  const held = heldByNode(view, { requester, job, needs }).set(requester, wouldHold)
  return sum(held.values()) > limit ? busyFor(needs, limit) : undefined
}

function busyFor(needs: Requirements, limit: number): RefusalReason {
  return { code: RefusalCode.busy, ...limitFields(needs, limit), retryAfterMs: MAX_BUSY_MS, final: false }
}

function limitFields(needs: Requirements, limit: number): Pick<RefusalReason, 'field' | 'asked' | 'have'> {
  return { field: GPU_LIMIT_FIELD, asked: String(sizeOf(needs)), have: String(limit) }
}

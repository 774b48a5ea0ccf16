/**
 * The order of a provider's queue (README, section 5.1): the owner, friends and the members of a private network, then
 * peers with an allowance (priority usage earned in the reputation ledger), then strangers.
 */
import type { PeerId, Requirements } from '../../messages/messages.ts'
import { allowanceOf } from '../../reputation/ledger.ts'
import { expectedRunMs, speedOfUnits } from '../../reputation/worth.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Introducer, WaitQueue, Waiting } from '../queue-state.ts'
import { isShortRun, shareBalanceMs } from '../strangers-share.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { queueOf } from '../waiting.ts'
import { trustTierOf, inServingOrder, isTrusted } from './fair-share.ts'

export interface NextInQueue {
  readonly entry: Waiting
  /** Whether it is a stranger that is served from the share of time reserved for strangers. */
  readonly isShare: boolean
  /**
   * Set if its priority comes from an introduction (another peer lending its allowance) rather than its own allowance.
   */
  readonly introduced?: Introducer | undefined
}

/** Picks the entry to serve next. */
export function nextInQueue(transition: Transition, waiting: readonly Waiting[]): NextInQueue | undefined {
  const toResult = (entry: Waiting, isShare = false): NextInQueue => ({ entry, isShare })
  const [firstTrusted] = inServingOrder(transition, waiting)
  if (firstTrusted !== undefined) return toResult(firstTrusted)
  const byAllowance = Map.groupBy(waiting, (entry) => effectiveAllowance(transition, entry))
  const strangers = byAllowance.get(0) ?? []
  byAllowance.delete(0)
  const [topCreditor] = byAge(byAllowance.get(Math.max(...byAllowance.keys())) ?? [])
  if (topCreditor === undefined)
    return strangers.length === 0 ? undefined : toResult(drawStranger(transition, strangers))
  const shortJobs = strangers.filter(({ needs }) => isShortRun(needs))
  const usesStrangersShare = shortJobs.length > 0 && shareBalanceMs(transition, queueOf(transition).share) > 0
  return usesStrangersShare
    ? toResult(drawStranger(transition, shortJobs), true)
    : { ...toResult(topCreditor), introduced: introducer(transition, topCreditor) }
}

/**
 * The jobs that need more of the CPU unit than a stranger's, and are older or in a higher class. They go first, or they
 * could lose the lottery after the unit has drained for them.
 */
export function largerJobsAhead(transition: Transition, entry: Waiting, others: readonly Waiting[]): Waiting[] {
  const classOf = (each: Waiting): number => Number(effectiveAllowance(transition, each) > 0)
  const compare = (a: Waiting, b: Waiting): number => classOf(b) - classOf(a) || a.sinceMono - b.sinceMono
  const isLarger = ({ packed, cpus, memoryMib }: Requirements): boolean =>
    packed !== true || cpus > entry.needs.cpus || memoryMib > entry.needs.memoryMib
  return others.filter((other) => isLarger(other.needs) && compare(other, entry) < 0).sort(compare)
}

/** Whether a job is served before the lottery. */
export function hasPriority(
  transition: Transition,
  { requester, needs }: Pick<Waiting, 'requester' | 'needs'>
): boolean {
  return isTrusted(transition, { requester }) || allowanceFor(transition, requester, needs) > 0
}

/** The requester's own allowance, or else its introducer's, capped by the amount of the introduction. */
function effectiveAllowance(transition: Transition, entry: Waiting): number {
  const { requester, needs, introduced } = entry
  const ownAllowanceMs = allowanceFor(transition, requester, needs)
  if (ownAllowanceMs > 0 || introduced === undefined || introduced.untilAt <= transition.at.wallMs)
    return ownAllowanceMs
  const needsWithDuration = { ...needs, durationMs: expectedRunMs(needs) }
  if (introduced.unitMs < ledgerValueMs(transition, needsWithDuration)) return 0
  return Math.min(introduced.unitMs, allowanceFor(transition, introduced.by, needsWithDuration))
}

function introducer(transition: Transition, { requester, needs, introduced }: Waiting): Introducer | undefined {
  if (introduced === undefined || allowanceFor(transition, requester, needs) > 0) return undefined
  return { by: introduced.by, unitMs: introduced.unitMs }
}

/**
 * Whether the requester is this node, a friend, or on the allowlist by name. Owners expect these to be served first.
 */
export function isOwnerOrFriend(transition: Transition, requester: PeerId): boolean {
  const tier = trustTierOf(transition.state.live, transition.options.self, requester)
  return tier === 'own' || tier === 'friend'
}

/**
 * A peer's remaining allowance in ms of the reference GPU, or 0 if it does not cover this job. Its running jobs are
 * deducted too, since they have no receipts yet.
 */
function allowanceFor(transition: Transition, requester: PeerId, needs: Requirements): number {
  const { reputation, at } = transition
  const earnedMs = allowanceOf(reputation, requester, at.wallMs)
  if (earnedMs <= 0) return 0
  const running = rows(transition).filter(
    (row) => (row.introduced?.by ?? row.requester) === requester && takesUnits(row.phase)
  )
  const takenMs = running.map((row) => {
    const ms = Math.max(row.needs.durationMs, at.monoMs - row.heldMono)
    return ms * row.grant.units.length * speedOfUnits(row.grant.units, row.needs)
  })
  const allowanceMs = takenMs.reduce((left, ms) => left - ms, earnedMs)
  return allowanceMs > 0 && allowanceMs >= ledgerValueMs(transition, needs) ? allowanceMs : 0
}

/** The value of a run on this provider in the reputation ledger, based on its declared duration. */
function ledgerValueMs({ state }: Transition, needs: Requirements): number {
  return needs.durationMs * (needs.gpus?.count ?? 1) * speedOfUnits(state.live.settings?.units ?? [], needs)
}

/** Oldest first. */
function byAge(waiting: readonly Waiting[]): Waiting[] {
  return waiting.toSorted((a, b) => a.sinceMono - b.sinceMono)
}

/**
 * The lottery among strangers. It draws an IP network and then a peer in it, so that Sybil identities in one network
 * count once.
 */
function drawStranger(transition: Transition, strangers: readonly Waiting[]): Waiting {
  const { draw }: WaitQueue = queueOf(transition)
  const highestHash = <T>(all: readonly T[], name: (one: T) => string): T =>
    all.reduce((best, one) =>
      transition.compareHashes(`${draw} ${name(one)}`, `${draw} ${name(best)}`) > 0 ? one : best
    )
  const [, group] = highestHash([...Map.groupBy(strangers, ({ origin }) => origin)], ([origin]) => `network ${origin}`)
  const [, jobs] = highestHash([...Map.groupBy(group, ({ requester }) => requester)], ([requester]) => requester)
  return byAge(jobs)[0] as Waiting
}

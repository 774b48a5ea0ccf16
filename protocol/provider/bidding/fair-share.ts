/**
 * The order among the owner, friends and the members of a private network (README, section 5.1). Within a tier, the
 * user who holds the fewest GPUs goes next. A day of waiting makes up for one GPU.
 */
import { DAY_MS, isSameKind, restartsAge, sizeOf } from '../../market/turn.ts'
import type { PeerId, Turn } from '../../messages/messages.ts'
import { ownValue } from '../../own-value.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Waiting } from '../queue-state.ts'
import type { ProviderLive, LeaseRow } from '../state.ts'
import { rows } from '../units.ts'
import { queueOf, type QueueView, updateQueue } from '../waiting.ts'
import type { Transition } from '../transition.ts'

/** The trust tiers that have a deterministic queue order, highest priority first. */
const TRUST_TIERS = ['own', 'friend', 'member'] as const

export type TrustTier = (typeof TRUST_TIERS)[number]

/**
 * Undefined for a peer of an open network, which is served by its allowance (priority usage earned in the reputation
 * ledger) or by lottery.
 */
export function trustTierOf(
  { settings, isPrivate }: ProviderLive,
  self: PeerId,
  requester: PeerId
): TrustTier | undefined {
  if (requester === self) return 'own'
  if (settings?.friends?.includes(requester) === true || settings?.allow.includes(requester) === true) return 'friend'
  return isPrivate === true ? 'member' : undefined
}

export function isTrusted({ state, options }: QueueView, { requester }: Pick<Waiting, 'requester'>): boolean {
  return trustTierOf(state.live, options.self, requester) !== undefined
}

/** The user that a requester belongs to. All machines of a member or a friend have one share. */
export function userOf(live: Pick<ProviderLive, 'settings'>, requester: PeerId): string {
  const machine = machineOf(live, requester)
  const member = ownValue(live.settings?.memberNames, machine)
  if (member !== undefined) return member
  const name = ownValue(live.settings?.friendNames, machine)
  return name === undefined ? machine : `friend ${name}`
}

/** A deputy counts as the machine of its user. */
function machineOf({ settings }: Pick<ProviderLive, 'settings'>, requester: PeerId): PeerId {
  return ownValue(settings?.deputyUsers, requester) ?? requester
}

/** The jobs of the owner, friends and members, in the order in which they are served if nothing else changes. */
export function inServingOrder(view: QueueView, entries: readonly Waiting[]): Waiting[] {
  const byTier = Map.groupBy(entries, ({ requester }) => trustTierOf(view.state.live, view.options.self, requester))
  const order = TRUST_TIERS.map((tier) => byRank(view, byTier.get(tier) ?? [])).reduce((all, tier) => all.concat(tier))
  // Tiers and leases differ between providers. Gangs need the same order everywhere, or their claims could deadlock.
  const statedRank = ({ sinceAt, inUse }: Turn): number => sinceAt + inUse * dayMsOf(view)
  const gangs = order
    .filter(isRankedGang)
    .sort((a, b) => statedRank(a.turn) - statedRank(b.turn) || a.turn.queuedAt - b.turn.queuedAt || byId(a, b))
  return order.map((entry) => (isRankedGang(entry) ? (gangs.shift() as Waiting) : entry))
}

/** Breaks ties, or two claims would each wait for the other. */
function byId(a: Waiting, b: Waiting): number {
  return a.job < b.job ? -1 : 1
}

function isRankedGang(entry: Waiting): entry is Waiting & { turn: Turn } {
  return entry.needs.nodes > 1 && entry.turn !== undefined
}

/** A user's earlier jobs count as if they had started, so that several users' backlogs interleave. */
function byRank(view: QueueView, entries: Waiting[]): Waiting[] {
  if (entries.length < 2) return entries
  const held = new Map<string, number>()
  const offersByKind = new Map<boolean, Map<PeerId, Waiting>>()
  const ranked = entries
    .map((entry) => ({ entry, queuedAt: turnOf(view, entry).queuedAt }))
    .sort((a, b) => a.queuedAt - b.queuedAt || byId(a.entry, b.entry))
    .map(({ entry }) => {
      const isCpuJob = entry.needs.gpus === undefined
      const offers = offersByKind.get(isCpuJob) ?? latestOffers(view, entry, entries)
      offersByKind.set(isCpuJob, offers)
      const share = `${isCpuJob} ${userOf(view.state.live, entry.requester)}`
      const units = held.get(share) ?? heldBy(view, entry, offers)
      held.set(share, units + sizeOf(entry.needs))
      return { entry, rank: rankOf(view, entry, units) }
    })
  return ranked.sort((a, b) => a.rank - b.rank).map(({ entry }) => entry)
}

/** A time on the wall clock. The job with the earliest one goes first. */
export function rankOf(view: QueueView, entry: Waiting, held = heldBy(view, entry)): number {
  const restartedAt = wallMsOf(view, entry.restartedMono ?? -Infinity)
  return Math.max(turnOf(view, entry).sinceAt, restartedAt) + held * dayMsOf(view)
}

/** Only a private network takes a requester's word. */
function turnOf(view: QueueView, { turn, sinceMono }: Waiting): Pick<Turn, 'queuedAt' | 'sinceAt'> {
  if (turn !== undefined && view.state.live.isPrivate === true) return turn
  const queuedAt = wallMsOf(view, sinceMono)
  return { queuedAt, sinceAt: queuedAt }
}

export function wallMsOf({ at }: QueueView, mono: number): number {
  return at.wallMs - (at.monoMs - mono)
}

export function dayMsOf({ options }: QueueView): number {
  return options.dayMs ?? DAY_MS
}

/**
 * The latest offer of each requester, among the jobs of this kind. Empty if what they hold elsewhere does not count.
 * @param rivals the jobs that are compared, besides the queued ones
 */
function latestOffers(view: QueueView, { needs }: Waiting, rivals: readonly Waiting[]): Map<PeerId, Waiting> {
  const latest = new Map<PeerId, Waiting>()
  if (view.state.live.isPrivate !== true) return latest
  for (const entry of [...rivals, ...queueOf(view).waiting]) {
    if (!isSameKind(entry.needs, needs)) continue
    // A request without a turn does not say what its user holds elsewhere, who would always seem to hold the fewest.
    if (entry.turn === undefined) return new Map()
    if (entry.askedMono > (latest.get(entry.requester)?.askedMono ?? -Infinity)) latest.set(entry.requester, entry)
  }
  return latest
}

/** The GPUs that a job's user holds, or for a job without GPUs, her leases without GPUs. */
export function heldBy(view: QueueView, entry: Waiting, offers = latestOffers(view, entry, [entry])): number {
  const { live } = view.state
  const { reservations } = queueOf(view)
  const user = userOf(live, entry.requester)
  const here = [
    ...rows(view).filter(({ phase }) => takesUnits(phase)),
    ...reservations.filter((each) => !each.isClaimed)
  ]
    .filter(({ requester, needs }) => isSameKind(needs, entry.needs) && userOf(live, requester) === user)
    .reduce((sum, { needs }) => sum + sizeOf(needs, 1), 0)
  const latest = offers.get(entry.requester)
  if (latest === undefined) return here
  const elsewhere = (latest.askedMono > entry.askedMono ? latest : entry).heldElsewhere ?? 0
  return here + elsewhere + heldByOtherMachines(live, entry.requester, offers)
}

/** What a member's other machines, or a user's deputy, hold at other providers. Each states only its own leases. */
function heldByOtherMachines(live: ProviderLive, requester: PeerId, offers: ReadonlyMap<PeerId, Waiting>): number {
  const machine = machineOf(live, requester)
  const member = ownValue(live.settings?.memberNames, machine)
  if (member === undefined && live.settings?.deputyUsers === undefined) return 0
  const isSameUser = (peer: PeerId): boolean =>
    member === undefined ? machineOf(live, peer) === machine : userOf(live, peer) === member
  return [...offers.values()]
    .filter((offer) => offer.requester !== requester && isSameUser(offer.requester))
    .reduce((sum, { heldElsewhere = 0 }) => sum + heldElsewhere, 0)
}

/** Restarts the age of a user's queued jobs when her lease ends. Her next offers could be a minute away. */
export function passTurn(transition: Transition, ended: LeaseRow): void {
  const { live } = transition.state
  if (live.queue === undefined || ended.startedAt === undefined) return
  if (!isTrusted(transition, ended)) return
  const { monoMs, wallMs } = transition.at
  const ranMs = ended.needs.divisible === true ? undefined : monoMs - ended.heldMono
  const restart = (entry: Waiting): Waiting =>
    userOf(live, entry.requester) === userOf(live, ended.requester) && restartsAge(ended.needs, entry.needs)
      ? { ...entry, restartedMono: monoMs, ranMs, ...(entry.turn && { turn: { ...entry.turn, sinceAt: wallMs } }) }
      : entry
  updateQueue(transition, { waiting: live.queue.waiting.map(restart), claims: live.queue.claims.map(restart) })
}

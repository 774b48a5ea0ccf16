/** Asks pools for the providers that a job lacks, and waits for them (README, section 5.4). */
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import type { Funnel } from '../../market/funnel.ts'
import { type PeerId, RefusalCode } from '../../messages/messages.ts'
import type { PoolStatus } from '../../messages/pool.ts'
import { DEMAND_EVERY_MS, DEMAND_TTL_MS } from '../../pool/state.ts'
import { demandOf, retryAttempt } from '../attempt.ts'
import { relationOf } from '../audience.ts'
import type { Job } from '../job.ts'
import { fewestNodes } from '../losses.ts'
import { priceFields } from '../payment/prices.ts'
import type { Transition } from '../transition.ts'
import { busyRefusals, waitLeftMs } from '../waiting.ts'
import { isRuledOut } from './plan.ts'

/** Without `waitMs`, a job waits no longer than this, whatever a pool announces. */
const MAX_POOL_WAIT_MS = 3_600_000
const POOL_RESTART_MS = 120_000
const RELATIONS = ['mine', 'friend', 'stranger']
/** Refusals that a new provider of the same pool would not repeat. */
const TRANSIENT_CODES: readonly RefusalCode[] = [RefusalCode.term, RefusalCode.draining]

type Pool = PoolStatus & { peer: PeerId }

/** A pool's providers are alike: if one cannot run the job, starting more is pointless. */
export function isUnfitPool(transition: Transition, job: Job, pool: PeerId): boolean {
  const { pools, refused, bids } = transition.live(job.job)
  const { idle = [], busy = [] } = pools?.[pool] ?? {}
  // An offer may be trimmed of `gpus.ptx`, so a provider may bid although its driver is too old.
  const isUnfit = (peer: PeerId): boolean =>
    (refused[peer]?.final === true && !TRANSIENT_CODES.includes(refused[peer].code)) ||
    (bids[peer] !== undefined && bidFault(job.spec.needs, bids[peer].bid) === RefusalCode.driver)
  return [...idle, ...busy].some((peer) => isRuledOut(job, peer)) || (idle.length > 0 && idle.every(isUnfit))
}

/** The pools that could start providers for the job, best first. The order is the same in each attempt. */
export function poolsOf(transition: Transition, job: Job): Pool[] {
  const rank = ({ peer }: Pool): number => RELATIONS.indexOf(relationOf(transition.state.contacts, peer))
  return Object.entries(transition.live(job.job).pools ?? {})
    .map(([peer, status]) => ({ ...status, peer }))
    .filter(({ peer }) => transition.allows(job, peer) && !isUnfitPool(transition, job, peer))
    .toSorted((a, b) => rank(a) - rank(b) || (a.peer < b.peer ? -1 : 1))
}

export function poolFunnel(transition: Transition, job: Job): Pick<Funnel, 'pools'> {
  const pools = poolsOf(transition, job).map((pool) => {
    const overdueReason = isOverdue(transition, job, pool) ? pool.pending || 'its providers did not bid in time' : ''
    const problem = pool.problem || overdueReason
    const bidders = pool.idle.filter((peer) => peer in transition.live(job.job).bids)
    return { peer: pool.peer, room: Math.max(0, pool.room - bidders.length), ...(problem !== '' && { problem }) }
  })
  return pools.length === 0 ? {} : { pools }
}

/**
 * Whether a pool has taken too long to start providers. The margin lets the pool notice its own timeout first, and
 * report the cause.
 */
function isOverdue(transition: Transition, job: Job, { timeoutMs }: Pool): boolean {
  const { firstMonoMs = transition.at.monoMs } = transition.live(job.job).demanded ?? {}
  return transition.at.monoMs - firstMonoMs > Math.min(timeoutMs, MAX_POOL_WAIT_MS) + DEMAND_TTL_MS
}

/**
 * Requests providers from pools and waits for them, if the pools can complete the job's gang.
 * @param isPatient whether the job waits for providers in any case
 * @returns whether the job now waits
 */
export function waitForPools(
  transition: Transition,
  job: Job,
  { bids, funnel, isPatient }: { bids: ReceivedBid[]; funnel: Funnel; isPatient: boolean }
): boolean {
  const { nodes } = job.spec.needs
  const live = transition.live(job.job)
  if (funnel.pools === undefined || job.spec.dryRun || job.spec.needs.totalGpus !== undefined) return false
  // Only one provider was asked, after it announced free units (`calledBy`). Others may be free too.
  if (live.calledBy !== undefined) return false
  const pools = poolsOf(transition, job).filter((pool) => isPatient || !isOverdue(transition, job, pool))
  const usable = bids.filter(({ peer }) => !isRuledOut(job, peer))
  // Enough bids but no gang means that the bidders are incompatible, so pools must supply all members.
  const others =
    usable.length >= nodes ? [] : usable.filter(({ peer }) => pools.every(({ idle }) => !idle.includes(peer)))
  const shares = allocateToPools(nodes - others.length, pools)
  const total = shares.reduce((sum, { providers }) => sum + providers, others.length)
  if (shares.length === 0 || total < fewestNodes(job)) return false
  const awaited = shares.map(({ peer, providers, idle, expectedMs, pending }) => {
    const expiring = idle.filter((each) => live.refused[each]?.code === RefusalCode.term)
    transition.send(peer, { ...demandOf(transition, job, providers), expiring })
    const starting = providers - usable.filter((bid) => idle.includes(bid.peer)).length
    return { peer, starting: Math.max(0, starting), expectedMs, ...(pending !== '' && { pending }) }
  })
  const leftMs = waitLeftMs(transition, job)
  const busy = busyRefusals(transition, job.job).length
  const waits = {
    busy,
    calls: shares.length,
    pools: awaited,
    ...(leftMs > 0 && { untilAt: transition.at.wallMs + leftMs })
  }
  const asked = shares.map(({ peer }) => peer)
  const { monoMs } = transition.at
  transition.updateLive(job.job, {
    waits,
    demanded: { firstMonoMs: monoMs, ...live.demanded, lastMonoMs: monoMs, pools: asked }
  })
  transition.emit(job, 'job:waiting', { ...waits, waitMs: DEMAND_EVERY_MS, ...priceFields(job, funnel.prices) })
  retryAttempt(transition, job.job, {
    failure: undefined,
    counted: false,
    waitMs: DEMAND_EVERY_MS,
    funnel,
    busy: asked
  })
  return true
}

/**
 * Divides the wanted providers among the pools, by their free capacity (`room`). One pool is preferred to several,
 * since its providers are close to each other.
 */
export function allocateToPools(wanted: number, pools: readonly Pool[]): Array<Pool & { providers: number }> {
  const sufficientPool = pools.find(({ room }) => room >= wanted)
  let remaining = wanted
  return (sufficientPool === undefined ? pools : [sufficientPool]).flatMap((pool) => {
    const providers = Math.min(remaining, pool.room)
    remaining -= providers
    return providers === 0 ? [] : { ...pool, providers }
  })
}

/** Whether the pools that the job waits for have stopped answering. They may be restarting. */
export function arePoolsUnresponsive(transition: Transition, job: Job): boolean {
  const { refused, demanded } = transition.live(job.job)
  if (demanded === undefined || transition.at.monoMs - demanded.lastMonoMs > POOL_RESTART_MS) return false
  return demanded.pools.some((peer) => refused[peer] === undefined)
}

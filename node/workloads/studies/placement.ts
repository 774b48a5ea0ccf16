/** Estimates how many trials can run at once, and decides how long to wait while no provider takes one. */
import { setTimeout as delay } from 'node:timers/promises'
import { Feature } from '../../../protocol/fit/features.ts'
import { sharedUnitFor, slotCount } from '../../../protocol/fit/slots.ts'
import type { JobView } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import {
  type JobId,
  NO_REQUIREMENTS,
  type PeerId,
  PLAIN_PROGRAM,
  type Requirements
} from '../../../protocol/messages/messages.ts'
import type { ProgramJob } from '../base/program-job.ts'
import { priceProblemText } from '../base/replicas/replica-progress.ts'
import { PROVIDER_WAIT_MS } from '../../../protocol/limits.ts'

/** The maximum number of providers per search. It exceeds the number of concurrent trials in a study. */
const SEARCH_LIMIT = 64
/** The interval between provider searches, and the shorter interval used while none are found. */
const SEARCH_INTERVAL_MS = 15_000
const FIRST_SEARCH_INTERVAL_MS = 1_000
/** A trial without a provider is submitted again after this time, which doubles up to the maximum. */
const RETRY_MS = 1_000
const MAX_RETRY_MS = 30_000
/** A study gives up if no provider takes any of its trials for this long. */
const GIVE_UP_MS = 10 * 60_000

/** Times are wall-clock milliseconds, which the caller passes in. */
export class Placement {
  /** How many trials each provider could run at the last search, keyed by provider name. */
  leases: ReadonlyMap<string, number> = new Map()
  #misses = 0
  /** Since when no trial has been running or able to find a provider. */
  #idleSinceAt: number | undefined
  #retryAt = 0
  #searching: readonly JobId[] = []
  /** How many jobs had a provider when a job last found all providers busy. */
  #placedWhenBusy = 0

  /**
   * How many trials could run, as of the last search. At least one, because only a submitted trial reveals why no
   * provider is available.
   */
  get slots(): number {
    return Math.max(
      1,
      [...this.leases.values()].reduce((sum, count) => sum + count, 0)
    )
  }

  /** Call this when a trial's program starts, or its job queues at providers that fit. */
  placed(): void {
    this.#misses = 0
    this.#idleSinceAt = undefined
  }

  /**
   * Call this when a trial found no provider. Returns the backoff before the next attempt.
   * @param isAlone whether no other trial is running
   */
  recordMiss(nowAt: number, isAlone: boolean): number {
    this.#idleSinceAt = isAlone ? (this.#idleSinceAt ?? nowAt) : undefined
    const ms = Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** Math.min(this.#misses++, 10))
    this.#retryAt = nowAt + ms
    return ms
  }

  /**
   * How many trials can have a job. Adverts (providers' announcements of their resources) can overstate capacity,
   * because they outlive their providers and providers also serve other requesters. So once a job finds all providers
   * busy, it keeps searching, and the other jobs are capped at the number that had a provider at that time.
   * @param placed how many jobs have a provider
   * @param searching the jobs that found all providers busy and are still searching
   */
  maxJobs(placed: number, searching: readonly JobId[], nowAt: number): number {
    if (nowAt < this.#retryAt) return placed + searching.length
    if (searching.some((job) => !this.#searching.includes(job))) this.#placedWhenBusy = placed
    this.#searching = searching
    if (searching.length === 0) return this.slots
    this.#placedWhenBusy = Math.max(1, this.#placedWhenBusy, placed)
    return this.#placedWhenBusy + searching.length
  }

  /** Whether no provider took a trial for so long that the study should give up. */
  isHopeless(nowAt: number): boolean {
    return nowAt - (this.#idleSinceAt ?? nowAt) > GIVE_UP_MS
  }

  /** Searches for providers at intervals and updates `slots`, until the signal aborts. Calls `onSearch` after each search. */
  async watch(
    node: Pick<SwarmNode, 'providers' | 'datasetRules'>,
    job: ProgramJob,
    archive: string,
    signal: AbortSignal,
    onSearch: (hasChanged: boolean) => void
  ): Promise<void> {
    // Ignore errors here: submitting the first trial reports them.
    const { audience } = await node.datasetRules.check(job, archive).catch(() => ({ audience: [] }))
    while (!signal.aborted) {
      const previousSlots = this.slots
      const leases = await availableLeases(node, job, audience).catch(() => new Map<string, number>())
      if (leases.size > 0) this.leases = leases
      onSearch(this.slots !== previousSlots)
      const waitMs = leases.size > 0 ? SEARCH_INTERVAL_MS : FIRST_SEARCH_INTERVAL_MS
      await delay(waitMs, undefined, { ref: false, signal }).catch(() => {})
    }
  }
}

/** Whether a trial's job has waited for a whole day in which no other trial ended. */
export function hasQueuedInVain({ submittedAt, endedAt = 0 }: JobView, lastTrialEndedAt: number): boolean {
  return endedAt - Math.max(submittedAt, lastTrialEndedAt) >= PROVIDER_WAIT_MS
}

/** Why no provider takes a trial, in a few words. */
export function noProviderReason(detail: string, view: Pick<JobView, 'funnel'> | undefined): string {
  const { seen = 0, matched = 0, bids = 0 } = view?.funnel ?? {}
  const why = priceProblemText(view?.funnel) || `${seen} providers seen, ${matched} fit, ${bids} bid`
  return `${detail}; ${why}`
}

/** The failure message of a study that gives up. */
export function noProviderText(name: string, reason: string, hasQueued = false): string {
  const time = hasQueued ? `${PROVIDER_WAIT_MS / 3_600_000} hours` : `${GIVE_UP_MS / 60_000} min`
  return `no provider accepted a trial for ${time} (${reason}): \`swarm providers\` lists the providers, and \`swarm tune resume ${name}\` resumes the study`
}

/**
 * How many leases each matching provider could give if nobody else used it. Throws if the search fails.
 * @param audience the only providers that may learn of the study, if it is restricted to some. Undefined means any
 */
async function availableLeases(
  node: Pick<SwarmNode, 'providers'>,
  { needs }: ProgramJob,
  audience: readonly PeerId[] | undefined
): Promise<Map<string, number>> {
  // A search reveals its requirements to DHT servers, which must learn nothing about a restricted study.
  const requirements: Requirements =
    audience === undefined ? { ...PLAIN_PROGRAM, ...needs, archiveBytes: 0 } : NO_REQUIREMENTS
  const { providers } = await node.providers(requirements, { limit: SEARCH_LIMIT })
  const leases = new Map<string, number>()
  for (const { peer, advert, pool, poolOf = peer } of providers) {
    // A pool's providers start after the audience was computed, so they also match through their pool.
    if (audience !== undefined && !audience.includes(peer) && !audience.includes(poolOf)) continue
    const { name, units, versions } = advert
    const sharedUnit = sharedUnitFor(needs, units)
    // Packing lets several jobs without GPUs share one machine.
    const isPacked = sharedUnit !== undefined && versions.features?.includes(Feature.packing) === true
    // A machine without GPUs has one unit.
    const leasesPerMachine = isPacked
      ? slotCount(needs, sharedUnit)
      : Math.floor(units.length / (needs.gpus?.count ?? 1))
    const count =
      leasesPerMachine * (pool === undefined ? 1 : pool.max - providers.filter((one) => one.poolOf === peer).length)
    if (count > 0) leases.set(name, (leases.get(name) ?? 0) + count)
  }
  return leases
}

/**
 * What a provider reports about its running and queued jobs. It has no job IDs, job names or peer IDs, and no ranks or
 * trust tiers, which would reveal whose job it is. Times are relative, because clocks differ.
 */
import { hash } from 'node:crypto'
import { fitsGpu, isGpu } from '../../../protocol/fit/units.ts'
import { type JobId, NO_REQUIREMENTS, type PeerId, type Requirements } from '../../../protocol/messages/messages.ts'
import { termOf } from '../../../protocol/provider/units.ts'
import { maxTermOf } from '../../../protocol/provider-settings.ts'
import { claimsOf, limitMono, outlookOf } from '../../../protocol/provider/bidding/backfill.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { queuePositionsOf } from '../../../protocol/provider/bidding/places.ts'
import { takesUnits, isLive } from '../../../protocol/provider/lease-phases.ts'
import type { Waiting } from '../../../protocol/provider/queue-state.ts'
import { isSameJob, type QueueView } from '../../../protocol/provider/waiting.ts'
import { omitUndefined } from '../../core/given.ts'
import { MAX_ROWS, MAX_SPAN_MS, type QueueReport, type ReportedJob } from '../machine-schema.ts'
import type { MemberNames } from '../people/member-names.ts'
import type { LeaseRow } from '../../../protocol/provider/state.ts'
import { isDivisible, yieldsTo } from '../../../protocol/provider/bidding/precedence.ts'

/** The same at every provider, so that their reports can be merged. */
export function rowIdOf(job: JobId): string {
  return hash('sha256', `swarm/queue|${job}`).slice(0, 16)
}

/** Who holds units or waits for them. */
export function requestersOf({ table, live: { queue } }: QueueView['state']): Set<PeerId> {
  const leases = Object.values(table.leases).filter(({ phase }) => takesUnits(phase))
  return new Set([...leases, ...(queue?.waiting ?? []), ...(queue?.claims ?? [])].map(({ requester }) => requester))
}

export function queueReport(view: QueueView, to: PeerId, members: Pick<MemberNames, 'agreedName'>): QueueReport {
  const { live, table } = view.state
  const { monoMs, wallMs } = view.at
  const { settings } = live
  if (settings === undefined) return { jobs: [] }
  const { units, withheld = [], offering, offeredAgainAt, leasesEndAt } = settings
  const gpus = units.filter(isGpu)
  const gpuIds = [...gpus, ...withheld].map(({ unit }) => unit)
  const fitting = (needs: Requirements): number[] =>
    gpus.flatMap((unit, index) => (needs.gpus !== undefined && fitsGpu(needs, needs.gpus, unit) ? index : []))
  const held = ({ grant }: LeaseRow): number[] =>
    grant.units.map(({ unit }) => gpuIds.indexOf(unit)).filter((index) => index >= 0)
  const describe = ({ requester, job, needs }: Pick<Waiting, 'requester' | 'job' | 'needs'>) => ({
    id: rowIdOf(job),
    ...omitUndefined({ user: members.agreedName({ requester, job }, to), totalGpus: needs.totalGpus }),
    maxTimeMs: span(Math.min(needs.termMs, maxTermOf(settings, requester)))
  })

  const leases = Object.values(table.leases).filter(({ phase }) => takesUnits(phase))
  const running = leases.map(
    (row): ReportedJob => ({
      ...describe(row),
      maxTimeMs: span(termOf(row)),
      nodes: Math.min(row.needs.nodes, row.commit?.members.length ?? Infinity),
      count: row.grant.units.filter(isGpu).length,
      gpus: held(row),
      ...(row.needs.isService === true && isLive(row.phase) && { isService: true }),
      ...(isDivisible(row) && { isYielding: true }),
      ageMs: span(monoMs - (row.startedMono ?? row.heldMono)),
      leftMs: span(Math.min(limitMono(view, row) - monoMs, (leasesEndAt ?? Infinity) - wallMs))
    })
  )
  const claims = claimsOf(view).filter(({ needs }) => needs.gpus !== undefined)
  const queued = [...queuePositionsOf(view)]
  const waiting = queued.slice(0, MAX_ROWS).map(
    ([entry, { place, gpuLimit }]): ReportedJob => ({
      ...describe(entry),
      nodes: entry.needs.nodes,
      count: entry.needs.gpus?.count ?? 0,
      // A lottery allows no estimate.
      gpus: place === undefined ? [] : fitting(entry.needs),
      yielded: leases.filter((row) => yieldsTo(view, entry, row)).flatMap(held),
      ageMs: span(monoMs - entry.sinceMono),
      ...(gpuLimit !== undefined && { isLimited: true }),
      ...(claims.some((claim) => isSameJob(claim, entry)) && { isReserved: true }),
      ...(offering && entry.requester === to && backfillOf(view, entry))
    })
  )
  const jobs = [...running, ...waiting].slice(0, MAX_ROWS)
  return {
    jobs,
    ...omitUndefined({
      omitted: running.length + queued.length - jobs.length || undefined,
      opensInMs: offering ? 0 : offeredAgainAt && span(offeredAgainAt - wallMs),
      closesInMs: offering ? leasesEndAt && span(leasesEndAt - wallMs) : undefined
    }),
    ...(offering && isWelcome(settings, to) && backfillOf(view, newJobOf(to, view.at)))
  }
}

function backfillOf(view: QueueView, entry: Waiting): { backfillMs?: number } {
  const { backfillMs } = outlookOf(view, entry)
  return backfillMs ? { backfillMs: span(backfillMs) } : {}
}

/** A long job for any one GPU, as if it were submitted now. */
function newJobOf(requester: PeerId, { monoMs, wallMs }: QueueView['at']): Waiting {
  const gpus = { count: 1, models: [], minMemoryGb: 0, maxMemoryGb: 0 }
  const needs = { ...NO_REQUIREMENTS, nodes: 1, gpus, acceptClaimed: true, termMs: MAX_SPAN_MS }
  const turn = { queuedAt: wallMs, sinceAt: wallMs, inUse: 0 }
  // With `askedMono` 0, the requester's real offers say what it holds elsewhere.
  return { requester, job: '', attempt: 1, needs, origin: '', sinceMono: monoMs, askedMono: 0, turn }
}

/** One duration out of range would invalidate the whole report. */
function span(ms: number): number {
  return Math.min(MAX_SPAN_MS, Math.max(0, Math.floor(ms)))
}

/**
 * Records claims, which say which requester uses which cached content, and reconstructs them for jobs that ran under a
 * version without claims.
 */
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { unerasedLeases } from '../../../../protocol/provider/erase.ts'
import { takesUnits } from '../../../../protocol/provider/lease-phases.ts'
import type { RequestedJob } from '../../../../protocol/provider/redact.ts'
import { type LeaseRow, leaseKey } from '../../../../protocol/provider/state.ts'
import type { LogEvent } from '../../../core/events/events.ts'
import { digestOfText, layersFolder } from '../../../lease/environment/layer-names.ts'
import type { JobClaim } from '../../hosted/claims.ts'
import type { DeletionParts } from './parts.ts'

const LEASE_EVENTS: ReadonlySet<string> = new Set(['hold:granted', 'lease:granted', 'lease:ended', 'hub:file'])
/**
 * The digest of the empty lock file, which all jobs that need no extra packages share. There is nothing to delete for
 * it.
 */
export const EMPTY_LOCK: Digest = digestOfText('')

export function manifestsOf({ commit }: LeaseRow): Digest[] {
  return [...(commit?.data ?? []), ...(commit?.image ? [commit.image] : [])].map(({ manifest }) => manifest.sha256)
}

function locksIn(event: LogEvent): Digest[] {
  return event.event.startsWith('environment:') && typeof event['lock'] === 'string' ? [event['lock']] : []
}

export class ClaimRecorder {
  readonly #parts: DeletionParts
  /**
   * The logged `hold:granted` events, one for each reservation of units for a job. Read once, so that requests for
   * unknown jobs are cheap.
   */
  #loggedHolds: LogEvent[] | undefined

  constructor(parts: DeletionParts) {
    this.#parts = parts
  }

  /** Records claims for the leases in the journal, in case the node crashed before writing them. */
  async catchUp(job?: string): Promise<void> {
    const rows = Object.values(this.#parts.interpreter.state.provider.table.leases)
    await Promise.all(rows.filter((row) => (job ?? row.job) === row.job).map(async (row) => await this.#record(row)))
  }

  async onEvent(event: LogEvent): Promise<void> {
    const locks = locksIn(event)
    if (locks.length === 0 && !LEASE_EVENTS.has(event.event)) return
    const row = this.#parts.interpreter.state.provider.table.leases[leaseKey(event.job ?? '', event.attempt ?? 0)]
    if (row === undefined) return
    if (event.event === 'hub:file') return await this.#claimHubFile(row, event)
    await Promise.all([event.event === 'lease:granted' && this.#dropStale(row), this.#record(row, locks)])
  }

  async #claimHubFile(row: LeaseRow, event: LogEvent): Promise<void> {
    const { claims } = this.#parts
    const digest = String(event['manifest'])
    await Promise.all([event['isCached'] === false && claims.releaseAll(digest), claims.add(row, { data: [digest] })])
  }

  /**
   * Drops the claims on content that has been evicted from the cache. Otherwise they would block the deletion of the
   * new copy that this lease downloads.
   */
  async #dropStale(row: LeaseRow): Promise<void> {
    const { bulk, claims, interpreter } = this.#parts
    const { table, live } = interpreter.state.provider
    const leased = Object.values(table.leases).filter((other) => other !== row && takesUnits(other.phase))
    const present = [...leased.flatMap(manifestsOf), ...(live.settings?.heldImages ?? [])]
    const absent = manifestsOf(row).filter((digest) => !bulk.cache.has(digest) && !present.includes(digest))
    await Promise.all(absent.map(async (digest) => await claims.releaseAll(digest)))
  }

  /** Returns a job's claim, reconstructing it if necessary. Undefined if this requester never had the job here. */
  async find(request: RequestedJob): Promise<JobClaim | undefined> {
    const { claims, events, receipts, interpreter, self } = this.#parts
    const { job, requester } = request
    await this.catchUp(job)
    const storedClaim = await claims.get(request)
    if (storedClaim?.isErased === true) return storedClaim
    const leases = unerasedLeases(interpreter.state.provider.table, request)
    for await (const receipt of receipts.list({ job }))
      if (receipt.requester === requester && receipt.provider === self) leases.push(leaseKey(job, receipt.attempt))
    this.#loggedHolds ??= await events.named('hold:granted')
    for (const hold of this.#loggedHolds)
      if (hold.job === job && hold.peer === requester) leases.push(leaseKey(job, hold.attempt ?? 0))
    if (leases.every((lease) => storedClaim?.leases.includes(lease))) return storedClaim
    const locks = (await events.history(job)).flatMap(locksIn)
    return await claims.add(request, { leases, locks, environmentDirs: this.#environmentDirs() })
  }

  async #record(row: LeaseRow, locks: Digest[] = []): Promise<void> {
    if (row.erased === true) return
    const { claims, clock } = this.#parts
    const { lease, commit, needs, endedAt = clock.wallMs() } = row
    const packages = commit?.requirements && { requirements: [commit.requirements.sha256] }
    // Any job may leave the build of its project there.
    const environmentDirs = this.#environmentDirs()
    const dueAt = endedAt + (commit?.terms.retentionMs ?? 0)
    await Promise.all([
      claims.add(row, {
        leases: [lease],
        data: manifestsOf(row),
        locks,
        ...packages,
        environmentDirs,
        isErased: false
      }),
      needs.forget === true && claims.schedule(row, (scheduledAt = 0) => Math.max(scheduledAt, dueAt))
    ])
  }

  #environmentDirs(): string[] {
    const { config, hosting } = this.#parts
    const { environment } = hosting.host
    const dir = config.environmentsDir ?? (environment && layersFolder(environment))
    return dir === undefined ? [] : [dir]
  }
}

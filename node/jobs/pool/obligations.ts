/**
 * Tracks what a pool's provider still owes its requesters. Its disk may be deleted when it exits, so it keeps running
 * until nothing is outstanding.
 */
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { LeaseKey } from '../../../protocol/effects.ts'
import { GangPhase } from '../../../protocol/provider/gang-phases.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import type { LeaseRow, ProviderTable } from '../../../protocol/provider/state.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { NodeParts } from '../running/parts.ts'
import { askIfNeeded } from './needed.ts'

/** The polling interval for a requester is a tenth of the time since the lease ended, within these bounds. */
const MIN_POLL_MS = 500
const MAX_POLL_MS = 30_000
/** A checkpoint download counts as finished after this long without traffic. */
const DOWNLOAD_IDLE_MS = 10_000

export type ObligationDependencies = Pick<NodeParts, 'interpreter' | 'clock' | 'client' | 'storages' | 'saved'>

/** An ended lease. This record outlives the lease's row, which the protocol drops within minutes. */
interface EndedLease {
  row: LeaseRow
  endedAt: number
  /** Whether this provider holds an output that the lead may lack, or checkpoints for a later attempt. */
  hasFiles: boolean
  /**
   * Whether this provider still owes a signed confirmation that it deleted the job's data, because the job has
   * `--forget`.
   */
  owesStatement: boolean
  nextPollAt: number
}

export class Obligations {
  readonly #parts: ObligationDependencies
  readonly #signal: AbortSignal
  readonly #ended = new Map<LeaseKey, EndedLease>()
  #sent = { bytes: 0, at: 0 }

  constructor(parts: ObligationDependencies, signal: AbortSignal) {
    this.#parts = parts
    this.#signal = signal
  }

  get #table(): ProviderTable {
    return this.#parts.interpreter.state.provider.table
  }

  onEvent({ event, job, peer }: LogEvent): void {
    if (event !== 'deletion:done') return
    for (const ended of this.#ended.values())
      if (ended.row.job === job && ended.row.requester === peer) ended.owesStatement = false
  }

  /** Whether any obligation remains. Call it about once a second, since it also polls the requesters. */
  check(): boolean {
    const nowAt = this.#parts.clock.wallMs()
    this.#update(nowAt)
    const { leases, gangs, copies } = this.#table
    const lacksSignature = ({ end, acked, requester, commit, endedAt = 0 }: LeaseRow): boolean =>
      end?.receipt !== undefined && !acked.includes(requester) && nowAt < endedAt + (commit?.terms.orphanMs ?? 0)
    return (
      Object.values(leases).some((row) => takesUnits(row.phase) || lacksSignature(row)) ||
      Object.values(gangs).some(({ started, phase }) => started !== undefined && phase !== GangPhase.closed) ||
      // A lead that is evicted leaves a copy of its result with another member, so this provider must stay while it
      // holds one.
      Object.keys(copies).length > 0 ||
      [...this.#ended.values()].some(({ hasFiles, owesStatement }) => hasFiles || owesStatement) ||
      nowAt - this.#sent.at < DOWNLOAD_IDLE_MS
    )
  }

  #update(nowAt: number): void {
    const { leases, gangs } = this.#table
    const bytes = this.#parts.storages.sentBytes + this.#parts.saved.sentBytes
    if (bytes !== this.#sent.bytes) this.#sent = { bytes, at: nowAt }
    for (const row of Object.values(leases)) {
      const { lease, epoch, needs, end, startedAt, endedAt = nowAt } = row
      if (takesUnits(row.phase) || this.#ended.get(lease)?.row.epoch === epoch) continue
      const hasOutput = end?.output !== undefined && gangs[lease] === undefined
      const hasFiles = hasOutput || (needs.minNodes > 0 && startedAt !== undefined)
      const owesStatement = needs.forget === true && row.erased !== true
      this.#ended.set(lease, { row, endedAt, hasFiles, owesStatement, nextPollAt: nowAt })
    }
    for (const [lease, ended] of this.#ended) {
      if (nowAt > ended.endedAt + (ended.row.commit?.terms.retentionMs ?? MAX_RETENTION_MS))
        ended.hasFiles = ended.owesStatement = false
      if (ended.hasFiles && nowAt >= ended.nextPollAt) void this.#pollRequester(ended)
      if (!ended.hasFiles && !ended.owesStatement && leases[lease] === undefined) this.#ended.delete(lease)
    }
  }

  async #pollRequester(ended: EndedLease): Promise<void> {
    const { client, clock } = this.#parts
    ended.nextPollAt = Infinity
    ended.hasFiles = await askIfNeeded(client, ended.row, this.#signal).catch(() => true)
    const nowAt = clock.wallMs()
    ended.nextPollAt = nowAt + Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, (nowAt - ended.endedAt) / 10))
  }
}

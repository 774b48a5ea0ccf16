/** What a pool's provider still owes its requesters. Its disk may be deleted with it, so it stays until nothing is left. */
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { LeaseKey } from '../../../protocol/effects.ts'
import { GangPhase } from '../../../protocol/provider/gang-phases.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import type { LeaseRow, ProviderTable } from '../../../protocol/provider/state.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { NodeParts } from '../running/parts.ts'
import { askIfNeeded } from './needed.ts'

/** The pause between questions to a requester is a tenth of the time since the lease ended, within these bounds. */
const LEAST_PAUSE_MS = 500
const MAX_PAUSE_MS = 30_000
/** A download of checkpoints is over after so much silence. */
const QUIET_MS = 10_000

export type ObligationParts = Pick<NodeParts, 'interpreter' | 'clock' | 'client' | 'storages' | 'saved'>

/** It outlives the lease's row, which the protocol forgets within minutes. */
interface Ended {
  row: LeaseRow
  endedAt: number
  /** An output that the lead may not have, or checkpoints for a later attempt. */
  hasFiles: boolean
  /** The job has `--forget`. */
  owesStatement: boolean
  askAt: number
}

export class Obligations {
  readonly #parts: ObligationParts
  readonly #signal: AbortSignal
  readonly #ended = new Map<LeaseKey, Ended>()
  #sent = { bytes: 0, at: 0 }

  constructor(parts: ObligationParts, signal: AbortSignal) {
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

  /** Whether anything is left. Call it every second or so: it also asks the requesters. */
  check(): boolean {
    const nowAt = this.#parts.clock.wallMs()
    this.#update(nowAt)
    const { leases, gangs, copies } = this.#table
    const lacksSignature = ({ end, acked, requester, commit, endedAt = 0 }: LeaseRow): boolean =>
      end?.receipt !== undefined && !acked.includes(requester) && nowAt < endedAt + (commit?.terms.orphanMs ?? 0)
    return (
      Object.values(leases).some((row) => takesUnits(row.phase) || lacksSignature(row)) ||
      Object.values(gangs).some(({ started, phase }) => started !== undefined && phase !== GangPhase.closed) ||
      // An evicted lead relies on the copy of its result.
      Object.keys(copies).length > 0 ||
      [...this.#ended.values()].some(({ hasFiles, owesStatement }) => hasFiles || owesStatement) ||
      nowAt - this.#sent.at < QUIET_MS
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
      this.#ended.set(lease, { row, endedAt, hasFiles, owesStatement, askAt: nowAt })
    }
    for (const [lease, ended] of this.#ended) {
      if (nowAt > ended.endedAt + (ended.row.commit?.terms.retentionMs ?? MAX_RETENTION_MS))
        ended.hasFiles = ended.owesStatement = false
      if (ended.hasFiles && nowAt >= ended.askAt) void this.#ask(ended)
      if (!ended.hasFiles && !ended.owesStatement && leases[lease] === undefined) this.#ended.delete(lease)
    }
  }

  async #ask(ended: Ended): Promise<void> {
    const { client, clock } = this.#parts
    ended.askAt = Infinity
    ended.hasFiles = await askIfNeeded(client, ended.row, this.#signal).catch((error: unknown) => {
      // Requesters of 0.3.0 do not know the question.
      const isOlder = error instanceof TransferError && error.code === TransferErrorCode.refused
      return !isOlder || this.#table.leases[ended.row.lease] !== undefined
    })
    const nowAt = clock.wallMs()
    ended.askAt = nowAt + Math.min(MAX_PAUSE_MS, Math.max(LEAST_PAUSE_MS, (nowAt - ended.endedAt) / 10))
  }
}

/**
 * The provider's side of a result. The lead and one other member fetch the outputs of all members, and keep them until
 * the requester has them.
 */
import type { Effect } from '../../../protocol/effects.ts'
import type { Blob, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { EmitTo, ReportTo } from '../../network/interpreter/world.ts'
import { attemptOwner, type BlobStore } from './blobs.ts'
import type { TransferClient } from './client.ts'

type KeepOutputs = Extract<Effect, { type: 'keepOutputs' }>

/** A member's output that does not arrive within this time is left out (protocol/README.md, section 10). */
const FETCH_TIMEOUT_MS = 60_000

/**
 * The largest output that is fetched from another member. The requester fetches a larger one directly from that member,
 * since passing it through this node would double the time and disk usage.
 */
const MAX_KEPT_BYTES = 544 * 1024 * 1024

export interface ResultHolderOptions {
  client: TransferClient
  blobs: BlobStore
  clock: Clock
  report: ReportTo
  emit: EmitTo
}

/**
 * Executes two effects (commands) of the provider's state machine: `keepOutputs` and `dropOutputs`. Repeating one
 * during a fetch changes nothing.
 */
export class ResultHolder {
  #options: ResultHolderOptions
  #running = new Map<string, AbortController>()

  constructor(options: ResultHolderOptions) {
    this.#options = options
  }

  keep(effect: KeepOutputs): void {
    const owner = attemptOwner(effect.job, effect.attempt)
    if (this.#running.has(owner)) return
    const stop = new AbortController()
    this.#running.set(owner, stop)
    void this.#keep(effect, AbortSignal.any([stop.signal, AbortSignal.timeout(FETCH_TIMEOUT_MS)])).finally(() =>
      this.#running.delete(owner)
    )
  }

  async #keep({ job, attempt, outputs, log, from }: KeepOutputs, signal: AbortSignal): Promise<void> {
    const isKept = await Promise.all(
      outputs.map(async (output) => await this.#fetch(job, attempt, output.blob, [output.peer, ...from], signal))
    )
    if (log !== undefined && log.sizeBytes > 0) await this.#fetch(job, attempt, log, from, signal)
    this.#options.report({
      type: 'kept',
      job,
      attempt,
      outputs: outputs.filter((_, index) => isKept[index]),
      missing: outputs.filter((_, index) => !isKept[index]).map(({ peer }) => peer)
    })
  }

  async #fetch(job: JobId, attempt: number, blob: Blob, holders: PeerId[], signal: AbortSignal): Promise<boolean> {
    const { client, blobs, clock, emit } = this.#options
    const owner = attemptOwner(job, attempt)
    if (blob.sizeBytes > MAX_KEPT_BYTES) return blobs.sizeOf(blob.sha256, owner) !== undefined
    try {
      await blobs.obtain(blob, owner, clock.wallMs(), async (partialFile) => {
        await client.fetchBlob({ kind: 'blob', job, attempt, blob }, [...new Set(holders)], partialFile, signal)
      })
      return true
    } catch (error) {
      emit({ event: 'transfer:failed', job, attempt, sha256: blob.sha256, reason: (error as Error).message })
      return false
    }
  }

  /** Never rejects. Files that cannot be deleted now are swept later. */
  async drop(job: JobId, attempt: number): Promise<void> {
    const owner = attemptOwner(job, attempt)
    this.#running.get(owner)?.abort()
    await this.#options.blobs.disown(owner).catch((error: unknown) => {
      this.#options.emit({ event: 'transfer:failed', job, attempt, reason: (error as Error).message })
    })
  }

  isFetching(job: JobId, attempt: number): boolean {
    return this.#running.has(attemptOwner(job, attempt))
  }

  stop(): void {
    for (const running of this.#running.values()) running.abort()
  }
}

/** Which providers have failed this node's jobs. The protocol tries them last, but does not keep ended jobs itself. */
import {
  FAILURE_TTL_MS,
  failuresIn,
  isProviderFault,
  type PastFailures
} from '../../../protocol/market/past-failures.ts'
import type { Outcome, PeerId } from '../../../protocol/messages/messages.ts'
import { lastFailure } from '../../../protocol/requester/losses.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import type { History } from './history.ts'

interface EndedJob {
  outcome?: Outcome | undefined
  endedAt?: number | undefined
}

/** The history is read only once. After that, `note` must be called for each job that ends. */
export class FailedProviders {
  readonly #history: Pick<History, 'newestFirst'>
  /** The last end that each provider was at fault for. */
  readonly #faults = new Map<PeerId, { outcome: Outcome; at: number }>()
  #loaded: Promise<void> | undefined

  constructor(history: Pick<History, 'newestFirst'>) {
    this.#history = history
  }

  note({ outcome, endedAt: at = 0 }: EndedJob): void {
    if (outcome === undefined || !isProviderFault(outcome)) return
    if (at >= (this.#faults.get(outcome.peer)?.at ?? 0)) this.#faults.set(outcome.peer, { outcome, at })
  }

  async all(requester: Pick<RequesterState, 'jobs'>, nowAt: number): Promise<PastFailures> {
    const sinceAt = nowAt - FAILURE_TTL_MS
    // A failed load must not block jobs.
    this.#loaded ??= this.#load(sinceAt).catch(() => {})
    await this.#loaded
    for (const [peer, { at }] of this.#faults) if (at < sinceAt) this.#faults.delete(peer)
    // The state also has the losses that jobs have survived, and ends whose event is still to come.
    const recent = Object.values(requester.jobs)
      .filter(({ loss, outcome }) => loss !== undefined || (outcome !== undefined && isProviderFault(outcome)))
      .flatMap((job) => [
        { outcome: lastFailure(job), at: job.lostAt },
        { outcome: job.outcome, at: job.endedAt }
      ])
    return failuresIn([...this.#faults.values(), ...recent])
  }

  async #load(sinceAt: number): Promise<void> {
    for await (const slice of this.#history.newestFirst()) {
      for (const { view } of slice) this.note(view)
      if (slice.some(({ view }) => view.submittedAt < sinceAt)) return
    }
  }
}

/**
 * Keeps scripts from hanging: requests that wait for a job fail once it has been unreachable for ten minutes while this
 * machine was awake. The node enforces this, so that it applies to every client. The job itself is never stopped.
 */
import { RESTART_SEARCH_MS } from '../../../../protocol/limits.ts'
import { MINUTE_MS, SECOND_MS } from '../../../core/text/duration.ts'
import { unreachableText } from '../../../core/text/unreachable.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { ApiError, JOB_UNREACHABLE } from '../../schema/errors.ts'

const LIMIT_MS = 10 * MINUTE_MS
const TICK_MS = 5 * SECOND_MS
/** A longer gap between two ticks means that this machine was suspended. */
const SUSPEND_GAP_MS = MINUTE_MS

type OnOverdue = (error: ApiError) => void

interface Watch {
  waiters: Set<OnOverdue>
  timer: NodeJS.Timeout
  tickedAt: number
  /** When the current outage began. Undefined while the job is reachable. */
  sinceAt: number | undefined
  /** How long the outage has lasted since this machine last woke. */
  awakeMs: number
}

export class WaitLimit {
  readonly #node: Pick<SwarmNode, 'job' | 'closed'>
  readonly #watches = new Map<string, Watch>()
  #hasCloseHook = false

  constructor(node: Pick<SwarmNode, 'job' | 'closed'>) {
    this.#node = node
  }

  /** Calls `onOverdue` on a timer tick, never immediately, so that a retrying client does not spin. */
  watch(job: string, onOverdue: OnOverdue): Disposable {
    const watch = this.#watches.get(job) ?? this.#begin(job)
    watch.waiters.add(onOverdue)
    return { [Symbol.dispose]: () => void watch.waiters.delete(onOverdue) }
  }

  /** Returns the timeout error, or undefined unless the job has been unreachable for too long. */
  errorOf(job: string): ApiError | undefined {
    const { sinceAt, awakeMs = 0 } = this.#watches.get(job) ?? {}
    if (sinceAt === undefined || awakeMs < LIMIT_MS || sinceAt !== this.#unreachableSinceAt(job)) return undefined
    // A restartable job also gets the time in which another provider may turn up.
    if (this.#node.job(job).mayRestart === true && awakeMs < LIMIT_MS + RESTART_SEARCH_MS) return undefined
    return new ApiError(
      409,
      JOB_UNREACHABLE,
      `job ${job} has been ${unreachableText(sinceAt)}; it was not canceled, and may continue on its provider`,
      `wait again later with \`swarm job wait ${job}\`, or end it with \`swarm cancel ${job}\``
    )
  }

  #begin(job: string): Watch {
    const close = (): void => {
      for (const each of this.#watches.keys()) this.#forget(each)
    }
    if (!this.#hasCloseHook) this.#node.closed.then(close, close)
    this.#hasCloseHook = true
    const timer = setInterval(() => this.#tick(job, watch), TICK_MS).unref()
    const watch: Watch = { waiters: new Set(), timer, tickedAt: Date.now(), sinceAt: undefined, awakeMs: 0 }
    this.#watches.set(job, watch)
    return watch
  }

  #tick(job: string, watch: Watch): void {
    const sinceAt = this.#unreachableSinceAt(job)
    // During an outage, keep counting even without waiters, since some clients poll with many short requests.
    if (sinceAt === undefined && watch.waiters.size === 0) return this.#forget(job)
    const hasSlept = Date.now() - watch.tickedAt > SUSPEND_GAP_MS
    watch.awakeMs = sinceAt === watch.sinceAt && !hasSlept ? watch.awakeMs + TICK_MS : 0
    watch.sinceAt = sinceAt
    watch.tickedAt = Date.now()
    const error = this.errorOf(job)
    if (error !== undefined) for (const onOverdue of watch.waiters) onOverdue(error)
  }

  #unreachableSinceAt(job: string): number | undefined {
    try {
      return this.#node.job(job).unreachableSinceAt
    } catch {
      // The job has ended and moved to the history.
      return undefined
    }
  }

  #forget(job: string): void {
    clearInterval(this.#watches.get(job)?.timer)
    this.#watches.delete(job)
  }
}

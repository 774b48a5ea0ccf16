/** Notifies the user when a job ends, when this machine is no longer offered as a provider, and when an alert fires. */
import { setTimeout as delay } from 'node:timers/promises'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { EventLog, LogEvent } from '../events/events.ts'
import type { Notification } from './send.ts'
import { parseTarget, targetName } from './target.ts'
import { causeName } from '../text/end-cause.ts'
import { within } from '../waiting.ts'
import { refuseHiddenTargets } from './confined.ts'

/** The delays before the second, third and fourth attempts. */
const RETRY_DELAYS_MS = [2000, 15_000, 60_000]
const TIMEOUT_MS = 10_000
/** How long a stopping node waits for pending notifications. */
const CLOSE_MS = 3000
/** Notifications beyond this limit are dropped. A study could end hundreds of jobs while a webhook is unresponsive. */
const MAX_PENDING = 64

interface JobFacts {
  name: string
  /** The job's result directory. */
  output: string
  /** Whether all of the program's output files were downloaded. */
  isComplete: boolean
}

export interface NotifierOptions {
  /** The notification targets from the settings. */
  targets: readonly string[]
  /** Returns a job's own notification targets, if it has any, and deletes them. */
  targetsOf: (job: string) => Promise<readonly string[] | undefined>
  describe: (job: string) => JobFacts
  /** The name of this node. */
  node: string
  events: Pick<EventLog, 'subscribe' | 'emit'>
  /** The delays between retries. */
  pausesMs?: readonly number[]
  timeoutMs?: number
  closeMs?: number
}

/** Subscribes to a node's events and sends notifications until it is closed. */
export class Notifier {
  #options: NotifierOptions
  #unsubscribe: () => void
  #pending = new Set<Promise<void>>()
  /** Cuts the retry delays short. */
  #closing = new AbortController()

  constructor(options: NotifierOptions) {
    refuseHiddenTargets(options.targets)
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  /** Waits briefly for pending notifications. */
  async close(): Promise<void> {
    this.#unsubscribe()
    this.#closing.abort()
    const { closeMs = CLOSE_MS } = this.#options
    await within(closeMs, Promise.all(this.#pending))
  }

  #onEvent(event: LogEvent): void {
    const { job } = event
    const { targets, targetsOf, node } = this.#options
    if (event.event === 'job:ended' && job !== undefined && event['dryRun'] !== true) {
      const notification = jobNotification(event, job, this.#options.describe(job))
      this.#track(targetsOf(job).then(async (jobTargets) => await this.#notify(jobTargets ?? targets, notification)))
    } else if (event.event === 'provider:withdrawn' && event['isPlanned'] !== true && targets.length > 0) {
      const reason = String(event['reason'])
      const text = `${node} is no longer offered: ${reason}`
      this.#track(this.#notify(targets, { event: 'not-offered', text, details: { node, reason } }))
    } else if (event.event === 'alert:raised' && event['severity'] === 'warning' && targets.length > 0) {
      const { rule, text, fix } = event as LogEvent & Record<'rule' | 'text' | 'fix', string>
      this.#track(this.#notify(targets, { event: 'alert', text: `${node}: ${text}`, details: { node, rule, fix } }))
    }
  }

  #track(work: Promise<void>): void {
    const done = work
      .catch((error: unknown) => this.#reportFailure('', (error as Error).message))
      .finally(() => this.#pending.delete(done))
    this.#pending.add(done)
  }

  async #notify(targets: readonly string[], notification: Notification): Promise<void> {
    if (this.#pending.size > MAX_PENDING) return this.#reportFailure('', 'too many notifications at once')
    await Promise.all(targets.map(async (target) => await this.#deliver(target, notification)))
  }

  async #deliver(text: string, notification: Notification): Promise<void> {
    const { pausesMs = RETRY_DELAYS_MS, timeoutMs = TIMEOUT_MS } = this.#options
    const target = parseTarget(text)
    if (target === undefined || target.type === 'none') return
    // Imported lazily, because most nodes never send a notification.
    const { send, NotifyError } = await import('./send.ts')
    for (let tries = 0; ; tries++) {
      try {
        return await send(target, notification, timeoutMs)
      } catch (error) {
        const pauseMs = pausesMs[tries]
        const mayRetry = error instanceof NotifyError && error.again && !this.#closing.signal.aborted
        if (!mayRetry || pauseMs === undefined) return this.#reportFailure(targetName(text), (error as Error).message)
        await delay(pauseMs, undefined, { ref: false, signal: this.#closing.signal }).catch(() => {})
      }
    }
  }

  #reportFailure(target: string, reason: string): void {
    const event: SwarmEvent = { event: 'notify:failed', target, reason }
    this.#options.events.emit(event)
  }
}

function jobNotification(event: LogEvent, job: string, { name, output, isComplete }: JobFacts): Notification {
  const { cause, exitCode, signal, detail } = event as LogEvent & Record<string, unknown>
  const details = { job, name, cause: String(cause), exitCode: Number(exitCode ?? 0), output }
  const isResultIncomplete = cause === 'succeeded' && !isComplete
  const incompleteNote = isResultIncomplete
    ? `, but part of its result is missing: swarm job result ${job} shows what is missing`
    : ''
  const text = `${name} (${job}) ${outcomeText(String(cause), exitCode, signal, detail, event['reasonCode'])}${incompleteNote}`
  return { event: 'job-ended', text, details }
}

function outcomeText(cause: string, exitCode: unknown, signal: unknown, detail: unknown, reasonCode: unknown): string {
  if (cause === 'succeeded') return 'has succeeded'
  if (cause === 'stopped') return 'was stopped'
  const exitText = typeof signal === 'string' && signal !== '' ? signal : `exit code ${String(exitCode)}`
  // If the program itself failed, the detail only repeats its exit status.
  const addsDetail = typeof detail === 'string' && !['', exitText, `ended by ${exitText}`].includes(detail)
  const why = addsDetail ? `: ${detail}` : ''
  return cause === 'failed' ? `failed with ${exitText}${why}` : `did not succeed: ${causeName(cause, reasonCode)}${why}`
}

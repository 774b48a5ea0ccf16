/** Evaluates the alert rules periodically, and tracks the active alerts. */
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import type { AlertView } from '../node.ts'
import { type AlertFacts, type Rule, type RuleName, RULES } from './rules.ts'

const INTERVAL_MS = 30_000

export interface AlertOptions {
  emit: (event: SwarmEvent) => void
  gauge: Metrics['alerts']
  everyMs?: number
}

export class Alerts {
  readonly #options: AlertOptions
  /** When each rule's condition began to hold, including rules that have not fired yet. */
  readonly #since = new Map<RuleName, number>()
  #views: readonly AlertView[] = []
  #timer: NodeJS.Timeout | undefined

  constructor(options: AlertOptions) {
    this.#options = options
  }

  /** The active alerts. */
  get views(): readonly AlertView[] {
    return this.#views
  }

  /**
   * Starts the periodic evaluation.
   * @param facts returns a snapshot of the node's state; it rejects during shutdown, which is ignored
   */
  start(facts: () => Promise<AlertFacts>): void {
    const { everyMs = INTERVAL_MS } = this.#options
    this.#timer = setInterval(
      () =>
        void facts().then(
          (snapshot) => this.look(snapshot),
          () => {}
        ),
      everyMs
    ).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Evaluates all rules against a snapshot, and emits an event for each alert that was raised or has ended. */
  look(facts: AlertFacts): void {
    const previousRules = new Set(this.#views.map(({ rule }) => rule))
    this.#views = (Object.entries(RULES) as Array<[RuleName, Rule]>).flatMap(
      ([rule, { find, forMs = 0, severity = 'warning' }]) => {
        const finding = find(facts)
        if (finding === undefined) this.#since.delete(rule)
        const sinceAt = this.#since.get(rule) ?? facts.nowAt
        if (finding !== undefined) this.#since.set(rule, sinceAt)
        return finding === undefined || facts.nowAt - sinceAt < forMs ? [] : [{ rule, severity, ...finding, sinceAt }]
      }
    )
    this.#publish(previousRules)
  }

  #publish(previousRules: Set<string>): void {
    const { emit, gauge } = this.#options
    gauge.reset()
    for (const { rule, severity, text, fix } of this.#views) {
      gauge.set({ rule }, 1)
      if (!previousRules.delete(rule)) emit({ event: 'alert:raised', rule, severity, text, fix })
    }
    for (const rule of previousRules) emit({ event: 'alert:ended', rule })
  }
}

/** Looks at the rules now and then, and remembers what they have found. */
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import type { AlertView } from '../node.ts'
import { type Facts, type Rule, type RuleName, RULES } from './rules.ts'

const EVERY_MS = 30_000

export interface AlertOptions {
  emit: (event: SwarmEvent) => void
  gauge: Metrics['alerts']
  everyMs?: number
}

export class Alerts {
  readonly #options: AlertOptions
  /** When a rule began to hold, also while it is too early to tell. */
  readonly #since = new Map<RuleName, number>()
  #views: readonly AlertView[] = []
  #timer: NodeJS.Timeout | undefined

  constructor(options: AlertOptions) {
    this.#options = options
  }

  get views(): readonly AlertView[] {
    return this.#views
  }

  /** @param facts rejects while the node stops */
  start(facts: () => Promise<Facts>): void {
    const { everyMs = EVERY_MS } = this.#options
    this.#timer = setInterval(
      () =>
        void facts().then(
          (known) => this.look(known),
          () => {}
        ),
      everyMs
    ).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  look(facts: Facts): void {
    const before = new Set(this.#views.map(({ rule }) => rule))
    this.#views = (Object.entries(RULES) as Array<[RuleName, Rule]>).flatMap(
      ([rule, { find, forMs = 0, severity = 'warning' }]) => {
        const found = find(facts)
        if (found === undefined) this.#since.delete(rule)
        const sinceAt = this.#since.get(rule) ?? facts.nowAt
        if (found !== undefined) this.#since.set(rule, sinceAt)
        return found === undefined || facts.nowAt - sinceAt < forMs ? [] : [{ rule, severity, ...found, sinceAt }]
      }
    )
    this.#tell(before)
  }

  #tell(before: Set<string>): void {
    const { emit, gauge } = this.#options
    gauge.reset()
    for (const { rule, severity, text, fix } of this.#views) {
      gauge.set({ rule }, 1)
      if (!before.delete(rule)) emit({ event: 'alert:raised', rule, severity, text, fix })
    }
    for (const rule of before) emit({ event: 'alert:ended', rule })
  }
}

/** Adds a running job's cost to the line of its current activity. */
import type { Cost } from '../../../../jobs/costs/job-cost.ts'
import { costText, type Costing, rateText } from '../../../format/cost.ts'
import type { Steps } from '../../../format/steps.ts'
import { HOUR_MS } from '../../../format/units.ts'

const REDRAW_MS = 1000

export class CostMeter implements Disposable {
  readonly steps: Steps
  readonly #inner: Steps
  readonly #timer = setInterval(() => this.#tick(), REDRAW_MS).unref()
  #activity = ''
  #cost: readonly Cost[] = []
  #seenAt = 0

  constructor(steps: Steps) {
    this.#inner = steps
    const now = (activity: string): void => {
      this.#activity = activity
      this.#draw()
    }
    const close = (): void => {
      this.#cost = []
      steps.close()
    }
    this.steps = { ...steps, now, close }
  }

  show(view: Costing): void {
    const wasRunning = this.#cost.length > 0
    this.#cost = rateText(view) === '' ? [] : (view.cost ?? [])
    this.#seenAt = performance.now()
    if (wasRunning) this.#draw()
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    if (this.#cost.length > 0) this.#draw()
  }

  /** A quiet job has no events at which its state is read, so the cost is carried forward. */
  #draw(): void {
    const hours = (performance.now() - this.#seenAt) / HOUR_MS
    const cost = this.#cost.map((each) => ({
      ...each,
      spentMicro: each.spentMicro + Math.round(each.microPerHour * hours)
    }))
    this.#inner.now([costText({ cost }), this.#activity].filter((part) => part !== '').join('; '))
  }
}

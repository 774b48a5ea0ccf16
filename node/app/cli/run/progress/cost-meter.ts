/** Adds a running job's cost to the progress line. */
import type { Cost } from '../../../../jobs/costs/job-cost.ts'
import { costText, type HasCost, rateText } from '../../../format/cost.ts'
import type { Steps } from '../../../format/steps.ts'
import { HOUR_MS } from '../../../format/units.ts'

const REDRAW_MS = 1000

export class CostMeter implements Disposable {
  /** The progress display to use instead of the wrapped one. Its `now` method sets the current activity. */
  readonly steps: Steps
  readonly #inner: Steps
  readonly #timer = setInterval(() => this.#tick(), REDRAW_MS).unref()
  #activity = ''
  #cost: readonly Cost[] = []
  #costUpdatedAt = 0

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

  show(view: HasCost): void {
    const wasRunning = this.#cost.length > 0
    this.#cost = rateText(view) === '' ? [] : (view.cost ?? [])
    this.#costUpdatedAt = performance.now()
    if (wasRunning) this.#draw()
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    if (this.#cost.length > 0) this.#draw()
  }

  /**
   * Extrapolates the cost from the hourly rate, because the job's state is refreshed only on events, and a quiet job
   * has none.
   */
  #draw(): void {
    const hours = (performance.now() - this.#costUpdatedAt) / HOUR_MS
    const cost = this.#cost.map((each) => ({
      ...each,
      spentMicro: each.spentMicro + Math.round(each.microPerHour * hours)
    }))
    this.#inner.now([costText({ cost }), this.#activity].filter((part) => part !== '').join('; '))
  }
}

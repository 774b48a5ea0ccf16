/** Notices jobs that have not reported anything for too long. */
export class ReportTimeouts {
  readonly #limitMs: number
  readonly #onTimeout: (job: string, silentMs: number) => void
  readonly #timers = new Map<string, NodeJS.Timeout>()

  constructor(limitMs: number, onTimeout: (job: string, silentMs: number) => void) {
    this.#limitMs = limitMs
    this.#onTimeout = onTimeout
  }

  /** Starts a job's timer, or starts it again after a report. */
  restart(job: string): void {
    clearTimeout(this.#timers.get(job))
    const timer = setTimeout(() => {
      this.#timers.delete(job)
      this.#onTimeout(job, this.#limitMs)
    }, this.#limitMs)
    this.#timers.set(job, timer.unref())
  }

  /** Removes the timer of a job that has ended. */
  clear(job: string): void {
    clearTimeout(this.#timers.get(job))
    this.#timers.delete(job)
  }

  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer)
    this.#timers.clear()
  }
}

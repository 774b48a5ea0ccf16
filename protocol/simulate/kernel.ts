/** Virtual time: a heap of events, ordered by time and then by the order in which they were scheduled. */

/** An event that can be cancelled. */
export interface Scheduled {
  at: number
  order: number
  run: (() => void) | undefined
}

/** The clock of a simulated run. `now` is in virtual milliseconds. The same calls always give the same order. */
export class Kernel {
  now = 0
  events = 0
  #heap: Scheduled[] = []
  #order = 0

  /** Schedules `run` after this many ms. With 0 it runs after everything that is due now. */
  after(ms: number, run: () => void): Scheduled {
    const event: Scheduled = { at: this.now + Math.max(0, ms), order: this.#order++, run }
    this.#push(event)
    return event
  }

  /** Cancels an event. It has no effect on one that has run. */
  cancel(event: Scheduled): void {
    event.run = undefined
  }

  /** Runs events until the time `end`, or until `done` returns true. `done` is called after each event. */
  runUntil(end: number, done: () => boolean = () => false): void {
    for (let next = this.#heap[0]; next !== undefined && next.at <= end; next = this.#heap[0]) {
      this.#pop()
      if (next.run === undefined) continue
      this.now = Math.max(this.now, next.at)
      const { run } = next
      next.run = undefined
      this.events += 1
      run()
      if (done()) return
    }
    this.now = Math.max(this.now, end)
  }

  #push(event: Scheduled): void {
    const heap = this.#heap
    let index = heap.push(event) - 1
    while (index > 0) {
      const parent = (index - 1) >> 1
      const above = heap[parent] as Scheduled
      if (!isBefore(event, above)) break
      heap[index] = above
      index = parent
    }
    heap[index] = event
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop() as Scheduled
    if (heap.length === 0) return
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Scheduled, heap[child] as Scheduled)) child += 1
      if (!isBefore(heap[child] as Scheduled, last)) break
      heap[index] = heap[child] as Scheduled
      index = child
    }
    heap[index] = last
  }
}

function isBefore(a: Scheduled, b: Scheduled): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order)
}

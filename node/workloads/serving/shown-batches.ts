/** Batches under way, as people see them. */
import type { BatchView } from './setup.ts'

export class ShownBatches {
  readonly #views = new Set<() => BatchView>()
  readonly #onJoin: () => void

  constructor(onJoin: () => void = () => {}) {
    this.#onJoin = onJoin
  }

  get all(): BatchView[] {
    return [...this.#views].map((view) => view())
  }

  /** Shows a batch until the returned function is called. */
  join(view: () => BatchView): () => void {
    this.#views.add(view)
    this.#onJoin()
    return () => void this.#views.delete(view)
  }
}

/** A registry of the batches in progress, for status output. */
import type { BatchView } from './setup.ts'

export class BatchRegistry {
  readonly #views = new Set<() => BatchView>()
  readonly #onJoin: () => void

  constructor(onJoin: () => void = () => {}) {
    this.#onJoin = onJoin
  }

  get all(): BatchView[] {
    return [...this.#views].map((view) => view())
  }

  /** Registers a batch until the returned function is called. */
  join(view: () => BatchView): () => void {
    this.#views.add(view)
    this.#onJoin()
    return () => void this.#views.delete(view)
  }
}

/**
 * A workload's persistent state. Each change is saved before it becomes visible, so a restart never reverts to an older
 * state.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Queue } from '../../core/queues.ts'
import type { WorkloadFolder, PackedProgram } from './workload-folder.ts'

const RETRY_MS = 1_000

/** Returns the next state, or undefined if nothing changes. */
export type StateUpdate<State> = (state: State) => State | undefined | Promise<State | undefined>

export class SavedState<State> {
  readonly #folder: Pick<WorkloadFolder<State>, 'save'>
  readonly #onChange: () => void
  readonly #queue = new Queue()
  readonly #closed = new AbortController()
  #value: State
  #saveError = ''

  /** @param onChange called when `changeWithRetry` changes the state or `trouble` */
  constructor(folder: Pick<WorkloadFolder<State>, 'save'>, value: State, onChange: () => void = () => {}) {
    this.#folder = folder
    this.#value = value
    this.#onChange = onChange
  }

  get value(): State {
    return this.#value
  }

  /** A user-facing message on why the state cannot be saved at the moment. Empty if it can. */
  get trouble(): string {
    return this.#saveError
  }

  /**
   * Applies a change that the user requested. If it cannot be saved, this rejects and the state is unchanged.
   * @param program the program that belongs to the next state. Default: the current one
   * @returns whether the state changed
   */
  async change(update: StateUpdate<State>, program?: PackedProgram): Promise<boolean> {
    return await this.#queue.run(async () => {
      const next = await update(this.#value)
      if (next === undefined) return false
      await this.#folder.save(next, program)
      this.#value = next
      return true
    })
  }

  /**
   * Like `change`, but for an event that has already happened: retries until it is saved, or until `close`. Never
   * rejects.
   */
  async changeWithRetry(update: StateUpdate<State>, program?: PackedProgram): Promise<boolean> {
    while (!this.#closed.signal.aborted) {
      const previousError = this.#saveError
      try {
        const hasChanged = await this.change(update, program)
        this.#saveError = ''
        if (hasChanged || previousError !== '') this.#onChange()
        return hasChanged
      } catch (error) {
        this.#saveError = (error as Error).message
        if (this.#saveError !== previousError) this.#onChange()
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
      }
    }
    return false
  }

  /** Resolves once no save is in progress. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#queue.idle()
  }
}

/** The state of an entry. It is on the disk before anybody sees it, so a restart never shows an earlier one. */
import { setTimeout as delay } from 'node:timers/promises'
import { Queue } from '../../core/queues.ts'
import type { WorkloadFolder, PackedProgram } from './workload-folder.ts'

const RETRY_MS = 1_000

/** Returns the next state, or undefined if nothing changes. */
export type Decision<State> = (state: State) => State | undefined | Promise<State | undefined>

export class SavedState<State> {
  readonly #folder: Pick<WorkloadFolder<State>, 'save'>
  readonly #onChange: () => void
  readonly #changes = new Queue()
  readonly #closed = new AbortController()
  #value: State
  #trouble = ''

  /** @param onChange called when `settle` has changed the state, or `trouble` */
  constructor(folder: Pick<WorkloadFolder<State>, 'save'>, value: State, onChange: () => void = () => {}) {
    this.#folder = folder
    this.#value = value
    this.#onChange = onChange
  }

  get value(): State {
    return this.#value
  }

  /** Why the state cannot be saved at the moment, for people. Empty if it can. */
  get trouble(): string {
    return this.#trouble
  }

  /**
   * Changes the state as its user has asked for. If it cannot be saved, this rejects, and nothing has changed.
   * @param program the program that belongs to the next state. Default: the one before
   * @returns whether something has changed
   */
  async change(decide: Decision<State>, program?: PackedProgram): Promise<boolean> {
    return await this.#changes.run(async () => {
      const next = await decide(this.#value)
      if (next === undefined) return false
      await this.#folder.save(next, program)
      this.#value = next
      return true
    })
  }

  /** Like `change`, for what has happened anyway: tries again until it is saved, or until `close`. Never rejects. */
  async settle(decide: Decision<State>, program?: PackedProgram): Promise<boolean> {
    while (!this.#closed.signal.aborted) {
      const before = this.#trouble
      try {
        const hasChanged = await this.change(decide, program)
        this.#trouble = ''
        if (hasChanged || before !== '') this.#onChange()
        return hasChanged
      } catch (error) {
        this.#trouble = (error as Error).message
        if (this.#trouble !== before) this.#onChange()
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
      }
    }
    return false
  }

  /** Resolves when nothing is being saved any more. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#changes.idle()
  }
}

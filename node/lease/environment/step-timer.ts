/** Times the steps of an environment build, and reports their failures. */

/** Writes an event with its fields to the event log. */
export type EmitStep = (event: string, fields: Record<string, unknown>) => void

/** Reports failed steps, and records how long abandoned steps ran. */
export class StepTimer {
  readonly #options: { wallMs: () => number; onChange: () => void }
  /**
   * The longest run time of a step that was aborted because no job was waiting for it. This is a lower bound on that
   * step's duration. 0 if no step was aborted since the last `reset`.
   */
  givenUpMs = 0

  /** @param options.onChange called after each failure */
  constructor(options: { wallMs: () => number; onChange: () => void }) {
    this.#options = options
  }

  /** Forgets abandoned steps. Called after a successful build. */
  reset(): void {
    this.givenUpMs = 0
  }

  /**
   * Runs `work`. If it fails, emits `environment:failed` with its duration. Successful steps emit their own events.
   * @param abandonSignal aborts when no job is waiting for the step any more
   */
  async run<T>(step: string, emit: EmitStep, abandonSignal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const { wallMs, onChange } = this.#options
    const startedAt = wallMs()
    try {
      return await work()
    } catch (error) {
      const ms = Math.max(0, wallMs() - startedAt)
      const { message, code = 'ended' } = error as { message: string; code?: string }
      emit('environment:failed', { step, ms, code, reason: message.slice(0, 500) })
      if (abandonSignal.aborted) this.givenUpMs = Math.max(this.givenUpMs, ms)
      onChange()
      throw error
    }
  }
}

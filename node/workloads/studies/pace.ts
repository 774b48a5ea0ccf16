/** Estimates how fast a study's trials run on each provider, from the times of their reports. */
import { type TrialSlot, countTrialsToStart } from '../../../protocol/tune/places.ts'
import type { Study, StudyRecord } from '../../../protocol/tune/study.ts'
import { hasJob, isOver, TrialPhase } from '../../../protocol/tune/trial-phases.ts'

/** The approximate time until a stopping trial frees its provider. */
const STOPPING_MS = 1_000

/** A trial's progress at its last report, or at its start. */
interface TrialProgress {
  provider: string
  at: number
  /** Undefined until the first report of a trial that resumes from a checkpoint. */
  step: number | undefined
}

export class TrialPace {
  /** The steps completed and the time they took, keyed by provider name. */
  readonly #totalsByProvider = new Map<string, { steps: number; ms: number }>()
  readonly #progress = new Map<number, TrialProgress>()

  note(at: number, record: StudyRecord): void {
    if (record.type === 'trial/placed') {
      const { trial, providers } = record
      const step = this.#progress.has(trial) ? undefined : 0
      this.#progress.set(trial, { provider: providers.at(-1) ?? '', at, step })
    } else if (record.type === 'trial/reported') this.#noteReport(at, record)
    else if (record.type === 'trial/retried') this.#progress.delete(record.trial)
    else if (record.type === 'trial/lost') {
      const last = this.#progress.get(record.trial)
      if (last !== undefined) this.#progress.set(record.trial, { ...last, step: undefined })
    }
  }

  #noteReport(at: number, { trial, step }: Extract<StudyRecord, { type: 'trial/reported' }>): void {
    const last = this.#progress.get(trial)
    if (last === undefined) return
    this.#progress.set(trial, { ...last, at, step })
    if (last.step === undefined || step <= last.step) return
    const { steps, ms } = this.#totalsByProvider.get(last.provider) ?? { steps: 0, ms: 0 }
    this.#totalsByProvider.set(last.provider, { steps: steps + step - last.step, ms: ms + at - last.at })
  }

  /**
   * How many trials should have a job now, so that each runs where it finishes soonest. The last trials may wait for a
   * fast provider even though a slow one is free.
   * @param leases how many trials each provider can run, keyed by provider name
   * @param pendingCount how many trials have no job yet
   */
  wanted(study: Study, leases: ReadonlyMap<string, number>, pendingCount: number): number {
    const active = study.trials.filter(({ phase }) => hasJob(phase))
    const slots = this.#slots(study, leases)
    if (slots === undefined) return Number.POSITIVE_INFINITY
    // These trials have a job but no provider yet, and will take free slots.
    const unplaced = active.filter(({ number }) => !this.#progress.has(number)).length
    return active.length - unplaced + countTrialsToStart(slots, pendingCount + unplaced)
  }

  /**
   * The trial slots of all providers. Undefined if no provider is known, or if there is no data yet on how long a trial
   * takes.
   */
  #slots({ plan, trials }: Study, leases: ReadonlyMap<string, number>): TrialSlot[] | undefined {
    const finalSteps = trials.flatMap(({ phase, reports }) => (isOver(phase) ? (reports.at(-1)?.step ?? []) : []))
    const measuredStepMs = [...this.#totalsByProvider.values()].map(({ steps, ms }) => ms / steps)
    if (leases.size === 0 || finalSteps.length === 0 || measuredStepMs.length === 0) return undefined
    const steps = finalSteps.reduce((sum, step) => sum + step, 0) / finalSteps.length
    // Assume that a running trial may continue to the last step.
    const lastStep = Math.max(plan?.asha?.max ?? 0, ...finalSteps)
    // A provider without measurements is worth trying, so assume that it is as fast as the fastest.
    const quickestMs = Math.min(...measuredStepMs)
    return [...leases].flatMap(([provider, count]) => {
      const totals = this.#totalsByProvider.get(provider)
      const stepMs = Math.max(1, totals === undefined ? quickestMs : totals.ms / totals.steps)
      const running = trials.filter(
        ({ phase, number }) => hasJob(phase) && this.#progress.get(number)?.provider === provider
      )
      const busyForMs = running.map(({ phase, at = 0 }) =>
        phase === TrialPhase.stopping ? STOPPING_MS : Math.max(1, lastStep - at) * stepMs
      )
      const free = Array.from({ length: Math.max(0, count - busyForMs.length) }, () => 0)
      return [...busyForMs, ...free].map((freeInMs) => ({ freeInMs, trialMs: Math.max(1, steps * stepMs) }))
    })
  }
}

/** How fast the trials of a study run at each provider, from the times of their reports. */
import { type Place, startsNow } from '../../../protocol/tune/places.ts'
import type { Study, StudyRecord } from '../../../protocol/tune/study.ts'
import { hasJob, isOver, TrialPhase } from '../../../protocol/tune/trial-phases.ts'

/** A trial that is being stopped leaves its provider in about this time. */
const STOPPING_MS = 1_000

/** The last report of a trial, or its start. */
interface Reached {
  provider: string
  at: number
  /** Undefined until the first report of a trial that continues from a checkpoint. */
  step: number | undefined
}

export class TrialPace {
  /** For each provider by its name: the steps that trials did there, and how long these took. */
  readonly #done = new Map<string, { steps: number; ms: number }>()
  readonly #reached = new Map<number, Reached>()

  note(at: number, record: StudyRecord): void {
    if (record.type === 'trial/placed') {
      const { trial, providers } = record
      const step = this.#reached.has(trial) ? undefined : 0
      this.#reached.set(trial, { provider: providers.at(-1) ?? '', at, step })
    } else if (record.type === 'trial/reported') this.#noteReport(at, record)
    else if (record.type === 'trial/retried') this.#reached.delete(record.trial)
    else if (record.type === 'trial/lost') {
      const last = this.#reached.get(record.trial)
      if (last !== undefined) this.#reached.set(record.trial, { ...last, step: undefined })
    }
  }

  #noteReport(at: number, { trial, step }: Extract<StudyRecord, { type: 'trial/reported' }>): void {
    const last = this.#reached.get(trial)
    if (last === undefined) return
    this.#reached.set(trial, { ...last, at, step })
    if (last.step === undefined || step <= last.step) return
    const { steps, ms } = this.#done.get(last.provider) ?? { steps: 0, ms: 0 }
    this.#done.set(last.provider, { steps: steps + step - last.step, ms: ms + at - last.at })
  }

  /**
   * How many trials should have a job, so that each runs where it is done soonest. The last trials may have to wait for a
   * quick provider although a slow one is free.
   * @param leases how many trials each provider can run, by its name
   * @param left how many trials have no job yet
   */
  wanted(study: Study, leases: ReadonlyMap<string, number>, left: number): number {
    const active = study.trials.filter(({ phase }) => hasJob(phase))
    const places = this.#places(study, leases)
    if (places === undefined) return Number.POSITIVE_INFINITY
    // These will take free places.
    const unplaced = active.filter(({ number }) => !this.#reached.has(number)).length
    return active.length - unplaced + startsNow(places, left + unplaced)
  }

  /** Undefined if no provider is known, or if no trial has shown yet how long one takes. */
  #places({ plan, trials }: Study, leases: ReadonlyMap<string, number>): Place[] | undefined {
    const ended = trials.flatMap(({ phase, reports }) => (isOver(phase) ? (reports.at(-1)?.step ?? []) : []))
    const known = [...this.#done.values()].map(({ steps, ms }) => ms / steps)
    if (leases.size === 0 || ended.length === 0 || known.length === 0) return undefined
    const steps = ended.reduce((sum, step) => sum + step, 0) / ended.length
    // A running trial may be one of those that go on to the end.
    const lastStep = Math.max(plan?.asha?.max ?? 0, ...ended)
    // A provider without a trial is worth a try, so it is taken to be as quick as the quickest.
    const quickestMs = Math.min(...known)
    return [...leases].flatMap(([provider, count]) => {
      const done = this.#done.get(provider)
      const stepMs = Math.max(1, done === undefined ? quickestMs : done.ms / done.steps)
      const running = trials.filter(
        ({ phase, number }) => hasJob(phase) && this.#reached.get(number)?.provider === provider
      )
      const busy = running.map(({ phase, at = 0 }) =>
        phase === TrialPhase.stopping ? STOPPING_MS : Math.max(1, lastStep - at) * stepMs
      )
      const free = Array.from({ length: Math.max(0, count - busy.length) }, () => 0)
      return [...busy, ...free].map((freeInMs) => ({ freeInMs, trialMs: Math.max(1, steps * stepMs) }))
    })
  }
}

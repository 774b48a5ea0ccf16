/**
 * Starts a study's searcher, which proposes hyperparameters, and queues the calls to it, because it can handle only one
 * at a time.
 */
import { builtInSearchPoint } from '../../../protocol/tune/searcher.ts'
import type { Params } from '../../../protocol/tune/space.ts'
import type { Study, StudyPlan, Trial } from '../../../protocol/tune/study.ts'
import { isOver } from '../../../protocol/tune/trial-phases.ts'
import { Queue } from '../../core/queues.ts'
import type { Searcher } from './optuna.ts'

export interface SearcherQueueOptions {
  plan: StudyPlan
  /** Returns the current state, whose results the searcher gets at its start. */
  study: () => Study
  /** The Python for the searcher. Default: the first suitable one */
  python?: string | undefined
  /** Used instead of the searcher that the plan names. Must reject soon after the signal aborts. */
  searcher?: ((study: Study, signal: AbortSignal) => Promise<Searcher>) | undefined
  /** Called with startup progress, and with an empty string when startup ends. */
  onProgress: (line: string) => void
  /** Called if the searcher did not accept a result. */
  onFailure: (error: unknown) => void
}

/** Starts the searcher when it is first needed, which may take minutes. The searcher gets each result once. */
export class SearcherQueue {
  readonly #options: SearcherQueueOptions
  #searcher: Searcher | undefined
  /** The trials that had ended when the searcher started. It received their results at startup. */
  #replayedTrials = new Set<number>()
  readonly #calls = new Queue()
  readonly #startAbort = new AbortController()

  constructor(options: SearcherQueueOptions) {
    this.#options = options
  }

  /** Resolves when the searcher is started. */
  async open(): Promise<void> {
    await this.#calls.run(async () => await this.#startOnce())
  }

  /** Requests the hyperparameters for trial `number`. Undefined if the search space is exhausted. */
  async ask(number: number): Promise<Params | undefined> {
    return await this.#calls.run(async () => await (await this.#startOnce()).ask(number))
  }

  /** Reports a trial's result. If the searcher is still starting, it gets the result afterwards. */
  tell(trial: Trial): void {
    const sendResult = async (): Promise<void> => {
      if (!this.#replayedTrials.has(trial.number)) await this.#searcher?.tell(trial)
    }
    this.#calls.run(sendResult).catch(this.#options.onFailure)
  }

  /** Call this when no more proposals are needed. Cancels a searcher that is still starting. */
  finish(): void {
    this.#startAbort.abort(new Error('the study needs no searcher any more'))
  }

  /** Resolves when all calls so far are done. */
  async settled(): Promise<void> {
    await this.#calls.idle()
  }

  async close(): Promise<void> {
    this.finish()
    await this.settled()
    await this.#searcher?.close()
  }

  async #startOnce(): Promise<Searcher> {
    if (this.#searcher !== undefined) return this.#searcher
    const study = this.#options.study()
    this.#replayedTrials = new Set(study.trials.filter(({ phase }) => isOver(phase)).map(({ number }) => number))
    this.#searcher = await this.#start(study, this.#startAbort.signal)
    return this.#searcher
  }

  /** Random and grid search are ready at once. For the others, this starts Optuna. @throws EnvironmentError, SwarmError */
  async #start(study: Study, signal: AbortSignal): Promise<Searcher> {
    const { plan, python, searcher, onProgress } = this.#options
    if (searcher !== undefined) return await searcher(study, signal)
    const { space } = plan
    const { name, seed } = plan.searcher
    if (name === 'random' || name === 'grid')
      return {
        ask: async (number) => builtInSearchPoint(name, space, seed, number),
        tell: async () => {},
        close: async () => {}
      }
    const { startOptuna } = await import('./optuna.ts')
    try {
      return await startOptuna({ plan, trials: study.trials, python, onProgress, signal })
    } finally {
      onProgress('')
    }
  }
}

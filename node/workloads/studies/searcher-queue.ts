/** Starts a study's searcher, and queues the calls to it, because it can handle only one at a time. */
import { plainPoint } from '../../../protocol/tune/searcher.ts'
import type { Params } from '../../../protocol/tune/space.ts'
import type { Study, StudyPlan, Trial } from '../../../protocol/tune/study.ts'
import { isOver } from '../../../protocol/tune/trial-phases.ts'
import { Queue } from '../../core/queues.ts'
import type { Searcher } from './optuna.ts'

export interface SearcherQueueOptions {
  plan: StudyPlan
  /** Returns the current state, whose results the searcher gets at its start. */
  study: () => Study
  /** Python for the searcher. Default: the first suitable one */
  python?: string | undefined
  /** Used instead of the searcher that the plan names. Must reject soon after the signal aborts. */
  searcher?: ((study: Study, signal: AbortSignal) => Promise<Searcher>) | undefined
  /** Called with what the start is doing, and with an empty text at its end. */
  onProgress: (line: string) => void
  /** Called if the searcher did not accept a result. */
  onFailure: (error: unknown) => void
}

/** Starts the searcher when it is first needed, which may take minutes. The searcher gets each result once. */
export class SearcherQueue {
  readonly #options: SearcherQueueOptions
  #searcher: Searcher | undefined
  /** Trials that had ended when the searcher was started. It got their results then. */
  #known = new Set<number>()
  readonly #calls = new Queue()
  readonly #unneeded = new AbortController()

  constructor(options: SearcherQueueOptions) {
    this.#options = options
  }

  /** Resolves when the searcher is started. */
  async open(): Promise<void> {
    await this.#calls.run(async () => await this.#startOnce())
  }

  /** See `Searcher.ask`. */
  async ask(number: number): Promise<Params | undefined> {
    return await this.#calls.run(async () => await (await this.#startOnce()).ask(number))
  }

  /** Passes on the result of a trial. If the searcher is still starting, it gets the result after that. */
  tell(trial: Trial): void {
    const telling = async (): Promise<void> => {
      if (!this.#known.has(trial.number)) await this.#searcher?.tell(trial)
    }
    this.#calls.run(telling).catch(this.#options.onFailure)
  }

  /** To be called when no more points are needed. Cancels the start of a searcher. */
  finish(): void {
    this.#unneeded.abort(new Error('the study needs no searcher any more'))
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
    this.#known = new Set(study.trials.filter(({ phase }) => isOver(phase)).map(({ number }) => number))
    this.#searcher = await this.#start(study, this.#unneeded.signal)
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
        ask: async (number) => plainPoint(name, space, seed, number),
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

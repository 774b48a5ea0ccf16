/** Ctrl+C in the terminal of `swarm run` asks whether the job is to stop, or to go on without the terminal. */
import type { Steps } from '../../../format/steps.ts'
import { plain } from '../../../format/text.ts'
import { type ApiClient, responseJson } from '../../../http/client.ts'
import type { Interrupt } from '../../../terminal/interrupt.ts'
import { outliveClosedStdout, type Sink, warn } from '../../../terminal/output.ts'
import { listenForKeys } from '../../../terminal/question.ts'

/** People press the key twice when a program does not react at once. */
const MIN_PAUSE_MS = 1000
const TIMEOUT_MS = 10_000
const CTRL_C = '\x03'
const QUESTION = 'Ctrl+C again stops the job; d, or waiting 10 s, leaves it running'

export interface StopQuestionOptions {
  interrupt: Interrupt
  client: ApiClient
  job: string
  err: Sink
  steps: Pick<Steps, 'clear'>
  /** If it is false, Ctrl+C detaches at once. */
  mayAsk: () => boolean
  /** Called before the terminal is read. */
  onAsk: () => void
}

export class StopQuestion implements Disposable {
  readonly #options: StopQuestionOptions
  #open: { askedAt: number; waiting: DisposableStack } | undefined

  constructor(options: StopQuestionOptions) {
    this.#options = options
    options.interrupt.intercept = () => this.#onCtrlC()
  }

  /** From now on, Ctrl+C detaches at once. */
  [Symbol.dispose](): void {
    this.#options.interrupt.intercept = undefined
    this.#open?.waiting.dispose()
  }

  #onCtrlC(): boolean {
    if (this.#open === undefined && !this.#options.mayAsk()) return false
    if (this.#open === undefined) this.#ask()
    else if (performance.now() - this.#open.askedAt >= MIN_PAUSE_MS) void this.#stop()
    return true
  }

  #ask(): void {
    const { err, steps, onAsk } = this.#options
    onAsk()
    outliveClosedStdout()
    steps.clear()
    err.line()
    err.line(err.colors.bold(QUESTION))
    const waiting = new DisposableStack()
    waiting.use(setTimeout(() => this.#detach(), TIMEOUT_MS))
    waiting.use(
      listenForKeys((key) => {
        if (key === CTRL_C) this.#onCtrlC()
        else if (key.toLowerCase() === 'd') this.#detach()
      })
    )
    this.#open = { askedAt: performance.now(), waiting }
  }

  #detach(): void {
    this[Symbol.dispose]()
    this.#options.interrupt.raise()
  }

  async #stop(): Promise<void> {
    const { client, job, err, steps } = this.#options
    this[Symbol.dispose]()
    steps.clear()
    err.line(`stopping ${job}: its program can save a checkpoint first …`)
    await responseJson(client.jobs[':job'].stop.$post({ param: { job } })).catch((error: Error) =>
      warn(err, `the job was not stopped: ${plain(error.message)}`)
    )
  }
}

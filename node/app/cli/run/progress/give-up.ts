/** Warns while a job is followed, or after it was submitted, if it gives up before its estimated start. */
import { setTimeout as delay } from 'node:timers/promises'
import type { JobView } from '../../../../jobs/job.ts'
import { fetchGiveUpWarnings } from '../../../connection/give-up.ts'
import { giveUpLines } from '../../../format/give-up.ts'
import { type ApiClient, responseJson } from '../../../http/client.ts'
import type { Sink } from '../../../terminal/output.ts'
import type { DeferralOptions } from './deferral.ts'

/** Events come in bursts, which need only one check. */
const CHECK_DELAY_MS = 1000
/** How long `--detach` waits for the providers' answers. */
const DETACH_TIMEOUT_MS = 4000
const POLL_MS = 100

export class GiveUpWatch {
  readonly #options: DeferralOptions
  #view: JobView | undefined
  #timer: NodeJS.Timeout | undefined
  #hasWarned = false

  constructor(options: DeferralOptions) {
    this.#options = options
  }

  /** Call this after each event. A queued job has one at least once a minute, and the estimate may have moved. */
  show(view: JobView): void {
    this.#view = view
    if (view.waiting !== undefined) this.#timer ??= setTimeout(() => void this.#check(view), CHECK_DELAY_MS).unref()
  }

  /** Prints nothing until the next `show`, since a prompt may follow. */
  pause(): void {
    this.#view = undefined
  }

  [Symbol.dispose](): void {
    this.pause()
    clearTimeout(this.#timer)
  }

  async #check(view: JobView): Promise<void> {
    const { client, steps, output, terminal = output } = this.#options
    const lines = giveUpLines(await fetchGiveUpWarnings(client, [view]))
    this.#timer = undefined
    if (this.#view?.waiting === undefined) return
    if (lines.length > 0 && !this.#hasWarned) {
      steps.clear()
      for (const line of lines) terminal.err.line(terminal.err.colors.yellow(line))
    }
    this.#hasWarned = lines.length > 0
  }
}

/** Prints nothing if the providers answer late: `swarm ps` warns too, and a submission must stay quick. */
export async function warnDetached(client: ApiClient, err: Sink, job: string): Promise<void> {
  const signal = AbortSignal.timeout(DETACH_TIMEOUT_MS)
  const read = async (): Promise<JobView> =>
    await responseJson(client.jobs[':job'].$get({ param: { job } }, { init: { signal } }))
  try {
    let view = await read()
    while (view.phase === 'offered' && view.waiting === undefined) view = await delay(POLL_MS, 0, { signal }).then(read)
    for (const line of giveUpLines(await fetchGiveUpWarnings(client, [view], signal))) err.line(err.colors.yellow(line))
  } catch {
    // The job is submitted, so the command has succeeded.
  }
}

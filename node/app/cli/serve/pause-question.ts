/** Asks whether a service may pause, once no provider has room for a changed program beside the old one. */
import { answer, type ApiClient } from '../../http/client.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import { askYesNo } from '../run/progress/confirm.ts'

export class PauseQuestion {
  readonly #client: Pick<ApiClient, 'services'>
  readonly #err: Sink
  readonly #ask: typeof askYesNo
  #wasAsked = false
  #open: AbortController | undefined

  /** @param ask asks the user; replaced in tests */
  constructor(client: Pick<ApiClient, 'services'>, err: Sink, ask = askYesNo) {
    this.#client = client
    this.#err = err
    this.#ask = ask
  }

  /** Whether the user is being asked, so that nothing else may be shown in that line. */
  get isOpen(): boolean {
    return this.#open !== undefined
  }

  /** Asks once, and takes the question back if a provider has room after all. */
  see({ name, lacksRoom }: ServiceView): void {
    if (lacksRoom !== true) return this.close()
    if (this.#wasAsked) return
    this.#wasAsked = true
    const over = new AbortController()
    this.#open = over
    // If the node does not answer, the command itself says so.
    void this.#offer(plain(name), over.signal)
      .catch(() => {})
      .finally(() => (this.#open = undefined))
  }

  close(): void {
    this.#open?.abort()
  }

  async #offer(name: string, over: AbortSignal): Promise<void> {
    const line = (text: string): void => this.#err.line(text)
    line(`No provider has capacity to run the new version of ${name} alongside the old one.`)
    line(
      'The old version can stop first: it finishes its current requests, and new requests are queued until the new version is ready.'
    )
    const isAllowed = await this.#ask(this.#err, `Update ${name} with this downtime?`, false, over)
    if (over.aborted) return line('a provider now has capacity')
    if (!isAllowed) return line('the old version keeps running, and the new version waits for a free provider')
    await answer(this.#client.services[':service'].replace.$post({ param: { service: name } }))
  }
}

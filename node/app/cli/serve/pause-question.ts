/**
 * Asks whether a service may be updated with downtime, when no provider has capacity to run the new version alongside
 * the old one.
 */
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import { askYesNo } from '../run/progress/confirm.ts'

export class DowntimePrompt {
  readonly #client: Pick<ApiClient, 'services'>
  readonly #err: Sink
  readonly #ask: typeof askYesNo
  #wasAsked = false
  #activePrompt: AbortController | undefined

  /** @param ask prompts the user; replaced in tests */
  constructor(client: Pick<ApiClient, 'services'>, err: Sink, ask = askYesNo) {
    this.#client = client
    this.#err = err
    this.#ask = ask
  }

  /** Whether the prompt is showing, in which case nothing else may draw on that line. */
  get isOpen(): boolean {
    return this.#activePrompt !== undefined
  }

  /**
   * Call with each update of the service. Prompts once if capacity is lacking (`lacksRoom`), and cancels the prompt if
   * capacity becomes available.
   */
  see({ name, lacksRoom }: ServiceView): void {
    if (lacksRoom !== true) return this.close()
    if (this.#wasAsked) return
    this.#wasAsked = true
    const controller = new AbortController()
    this.#activePrompt = controller
    // Ignore errors: the main command reports an unresponsive node.
    void this.#promptForDowntime(plain(name), controller.signal)
      .catch(() => {})
      .finally(() => (this.#activePrompt = undefined))
  }

  close(): void {
    this.#activePrompt?.abort()
  }

  async #promptForDowntime(name: string, signal: AbortSignal): Promise<void> {
    const line = (text: string): void => this.#err.line(text)
    line(`No provider has capacity to run the new version of ${name} alongside the old one.`)
    line(
      'The old version can stop first: it finishes its current requests, and new requests are queued until the new version is ready.'
    )
    const isAllowed = await this.#ask(this.#err, `Update ${name} with this downtime?`, false, signal)
    if (signal.aborted) return line('a provider now has capacity')
    if (!isAllowed) return line('the old version keeps running, and the new version waits for a free provider')
    await responseJson(this.#client.services[':service'].replace.$post({ param: { service: name } }))
  }
}

/** Keeps a debug console connected to each provider of a job that has a stopped process. */
import { setTimeout as delay } from 'node:timers/promises'
import { byRank } from '../../../../protocol/messages/roster.ts'
import { attach } from '../../http/attach-client.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { plain } from '../../format/text.ts'
import { type ConsoleOptions, DebugConsole } from './console.ts'
import { DebugConnection } from './link.ts'

/**
 * The minimum interval between connections to a provider, however often `search` is called. Lines in the job's log can
 * trigger it.
 */
const RETRY_MS = 1000

export interface DebugSessionOptions extends ConsoleOptions {
  client: ApiClient
  /** The path of the node's API socket. */
  socket: string
  job: string
  /** Default: all providers. */
  rank?: string | undefined
  /** Called when a provider refuses the connection or is unreachable. */
  onError: (error: Error) => void
}

export class DebugSession {
  readonly console: DebugConsole
  readonly #options: DebugSessionOptions
  readonly #links = new Set<DebugConnection>()
  /** The ranks that have a running connection loop, and whether each should reconnect when its connection ends. */
  readonly #shouldReconnect = new Map<string, boolean>()
  #isListing = false
  #isClosed = false

  constructor(options: DebugSessionOptions) {
    this.#options = options
    this.console = new DebugConsole(options)
  }

  /** Checks all providers for stopped processes, so that nothing has to be parsed from the job's log. */
  search(): void {
    if (this.#isListing) return
    this.#isListing = true
    void this.#ranks()
      .then((ranks) => {
        for (const rank of ranks) void this.#runConnectionLoop(rank)
      }, this.#fail)
      .finally(() => (this.#isListing = false))
  }

  close(): void {
    this.#isClosed = true
    this.console.close()
    for (const link of this.#links) link.close()
  }

  readonly #fail = (error: unknown): void => {
    if (!this.#isClosed) this.#options.onError(error as Error)
  }

  async #ranks(): Promise<string[]> {
    const { client, job, rank } = this.#options
    const { phase, members } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
    if (phase !== 'running') return []
    if (rank !== undefined) return [rank]
    return byRank(members).flatMap(({ lost }, index) => (lost === undefined ? [String(index)] : []))
  }

  async #runConnectionLoop(rank: string): Promise<void> {
    const isLoopRunning = this.#shouldReconnect.has(rank)
    this.#shouldReconnect.set(rank, true)
    if (isLoopRunning) return
    while (this.#shouldReconnect.get(rank) === true && !this.#isClosed) {
      this.#shouldReconnect.set(rank, false)
      await this.#connect(rank).catch(this.#fail)
      await delay(RETRY_MS, undefined, { ref: false })
    }
    this.#shouldReconnect.delete(rank)
  }

  async #connect(rank: string): Promise<void> {
    const { socket: apiSocket, job } = this.#options
    if (!(await this.#ranks()).includes(rank)) return
    const { socket, provider } = await attach(apiSocket, job, { program: 'shell', rank })
    if (this.#isClosed) return void socket.destroy()
    const link = new DebugConnection(socket)
    const name = plain(provider)
    this.#links.add(link)
    let isReplaced = false
    for await (const [stop, message] of link.messages()) {
      if (this.#isClosed) return
      isReplaced ||= message.type === 'replaced'
      this.console.receive(link, name, stop, message)
    }
    this.#links.delete(link)
    if (this.#isClosed) return
    const hadPrompt = this.console.remove((stop) => stop.link === link)
    if (isReplaced) {
      this.#shouldReconnect.set(rank, false)
      this.console.printNotice(`another terminal has taken over the debugger on ${name}`)
    } else if (hadPrompt) this.console.printNotice(`the connection to the debugger on ${name} has ended`)
  }
}

/** Keeps a console connected to those providers of a job on which a process has stopped. */
import { setTimeout as delay } from 'node:timers/promises'
import { byRank } from '../../../../protocol/messages/roster.ts'
import { attach } from '../../http/attach-client.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { plain } from '../../format/text.ts'
import { type ConsoleOptions, DebugConsole } from './console.ts'
import { Link } from './link.ts'

/** However often the log asks for it, a provider is contacted at most this often. */
const RETRY_MS = 1000

export interface DebugSessionOptions extends ConsoleOptions {
  client: ApiClient
  /** The path of the node's API socket. */
  socket: string
  job: string
  /** Default: all providers. */
  rank?: string | undefined
  /** A provider has refused, or cannot be reached. */
  onError: (error: Error) => void
}

export class DebugSession {
  readonly console: DebugConsole
  readonly #options: DebugSessionOptions
  readonly #links = new Set<Link>()
  /** The ranks that are being served, and whether to connect again afterwards. */
  readonly #again = new Map<string, boolean>()
  #isListing = false
  #isClosed = false

  constructor(options: DebugSessionOptions) {
    this.#options = options
    this.console = new DebugConsole(options)
  }

  /** Looks for stopped processes on all providers, so that nothing has to be taken from the job's text. */
  search(): void {
    if (this.#isListing) return
    this.#isListing = true
    void this.#ranks()
      .then((ranks) => {
        for (const rank of ranks) void this.#serve(rank)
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
    const { phase, members } = await answer(client.jobs[':job'].$get({ param: { job } }))
    if (phase !== 'running') return []
    if (rank !== undefined) return [rank]
    return byRank(members).flatMap(({ lost }, at) => (lost === undefined ? [String(at)] : []))
  }

  async #serve(rank: string): Promise<void> {
    const isServed = this.#again.has(rank)
    this.#again.set(rank, true)
    if (isServed) return
    while (this.#again.get(rank) === true && !this.#isClosed) {
      this.#again.set(rank, false)
      await this.#connect(rank).catch(this.#fail)
      await delay(RETRY_MS, undefined, { ref: false })
    }
    this.#again.delete(rank)
  }

  async #connect(rank: string): Promise<void> {
    const { socket: api, job } = this.#options
    if (!(await this.#ranks()).includes(rank)) return
    const { socket, provider } = await attach(api, job, { program: 'shell', rank })
    if (this.#isClosed) return void socket.destroy()
    const link = new Link(socket)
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
      this.#again.set(rank, false)
      this.console.note(`another terminal has taken over the debugger on ${name}`)
    } else if (hadPrompt) this.console.note(`the connection to the debugger on ${name} has ended`)
  }
}

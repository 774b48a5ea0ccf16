/** The self-reported node names of a private network's members. They are not verified. */
import type { Duplex } from 'node:stream'
import type { Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { Section } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { encodeJsonLine, readOneLine } from './one-line.ts'
import { MAX_NAME_CHARS } from './people.ts'

const SERVICE_KEY = 'member-name'
/** The key prefix. The names share a database section with the records of hosted jobs. */
const PREFIX = 'name/'
const MAX_MEMBERS = 10_000
const REQUEST_TIMEOUT_MS = 10_000

export interface MemberNamesOptions {
  section: Section
  self: PeerId
  /** In an open network, names are neither requested nor served. Those learned earlier stay on their receipts. */
  isPrivate: boolean
  ownName: () => string
  client: Pick<TransferClient, 'service'>
}

export class MemberNames {
  readonly #options: MemberNamesOptions
  readonly #names = new Map<PeerId, string>()
  readonly #inFlight = new Set<PeerId>()
  readonly #writing = new Queue()
  readonly #closing = new AbortController()

  constructor(options: MemberNamesOptions) {
    this.#options = options
  }

  async open(): Promise<void> {
    for await (const [key, name] of this.#options.section.iterator({ gt: PREFIX, lt: `${PREFIX}~` }))
      this.#names.set(key.slice(PREFIX.length), Buffer.from(name).toString())
  }

  get all(): ReadonlyMap<PeerId, string> {
    return this.#names
  }

  /** Records a provider's name from its bid. */
  observe({ from, body }: Signed<Message>): void {
    if (body.type === 'bid') this.#recordName(from, body.name)
  }

  /** A requester's messages contain no name, so request it when the requester is queued or gets a lease. */
  onEvent({ event, peer }: LogEvent): void {
    if (event !== 'lease:granted' && event !== 'waiting:member') return
    if (peer === undefined || peer === this.#options.self) return
    if (!this.#options.isPrivate || this.#inFlight.has(peer)) return
    this.#inFlight.add(peer)
    // Releases up to 0.5.0 refuse, and stay known by their peer IDs.
    void this.#requestName(peer)
      .catch(() => {})
      .finally(() => this.#inFlight.delete(peer))
  }

  /** Returns the handler for a request for this node's name. Returns undefined for other keys. */
  admit(key: string): ((connection: Duplex) => void) | undefined {
    const { isPrivate, ownName } = this.#options
    if (key !== SERVICE_KEY || !isPrivate) return undefined
    return (connection) => {
      connection.on('error', () => {})
      connection.resume().end(encodeJsonLine({ name: ownName() }))
    }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#writing.idle()
  }

  async #requestName(peer: PeerId): Promise<void> {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const connection = await this.#options.client.service(peer, SERVICE_KEY, signal)
    connection.on('error', () => {})
    const response = await readOneLine(connection, signal).finally(() => connection.resume().end())
    const { name } = response as { name?: unknown }
    if (typeof name === 'string') this.#recordName(peer, name)
  }

  #recordName(peer: PeerId, claimed: string): void {
    const { isPrivate, self, section } = this.#options
    if (!isPrivate || peer === self || this.#closing.signal.aborted) return
    const name = safeName(claimed)
    const previous = this.#names.get(peer)
    if (name === '' || name === previous || (previous === undefined && this.#names.size >= MAX_MEMBERS)) return
    this.#names.set(peer, name)
    // Ignore write errors such as a full disk: a name is not important.
    void this.#writing.run(async () => await section.put(PREFIX + peer, Buffer.from(name))).catch(() => {})
  }
}

/** Keeps only the characters allowed in a friend's name, which are safe in terminals, spreadsheets and file systems. */
export function safeName(claimed: string): string {
  const normalized = claimed.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  const name = normalized.replace(/[^\p{L}\p{M}\p{N}._-]+/gu, '-').replace(/^[^\p{L}\p{N}]+/u, '')
  return Array.from(name).slice(0, MAX_NAME_CHARS).join('').replace(/-+$/, '')
}

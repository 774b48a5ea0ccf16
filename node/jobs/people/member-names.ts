/** What the members of a private network call their nodes. Nobody checks these names. */
import type { Duplex } from 'node:stream'
import type { Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { Section } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { oneLine, readOneLine } from './one-line.ts'
import { MAX_NAME_CHARS } from './people.ts'

const SERVICE_KEY = 'member-name'
/** The section's other keys are those of hosted jobs. */
const PREFIX = 'name/'
const MAX_MEMBERS = 10_000
const ANSWER_MS = 10_000

export interface MemberNamesOptions {
  section: Section
  self: PeerId
  /** On an open network, names are neither asked for nor given. Those learned earlier stay on their receipts. */
  isPrivate: boolean
  ownName: () => string
  client: Pick<TransferClient, 'service'>
}

export class MemberNames {
  readonly #options: MemberNamesOptions
  readonly #names = new Map<PeerId, string>()
  readonly #asking = new Set<PeerId>()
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

  /** A provider's bid has its name. */
  see({ from, body }: Signed<Message>): void {
    if (body.type === 'bid') this.#note(from, body.name)
  }

  /** A requester's messages have none, so it is asked when it is queued or gets a lease. */
  onEvent({ event, peer }: LogEvent): void {
    if (event !== 'lease:granted' && event !== 'waiting:member') return
    if (peer === undefined || peer === this.#options.self) return
    if (!this.#options.isPrivate || this.#asking.has(peer)) return
    this.#asking.add(peer)
    // Releases up to 0.5.0 refuse, and stay known by their peer IDs.
    void this.#ask(peer)
      .catch(() => {})
      .finally(() => this.#asking.delete(peer))
  }

  /** Takes the connection of a member that asks for this node's name. Undefined if the key is for something else. */
  admit(key: string): ((connection: Duplex) => void) | undefined {
    const { isPrivate, ownName } = this.#options
    if (key !== SERVICE_KEY || !isPrivate) return undefined
    return (connection) => {
      connection.on('error', () => {})
      connection.resume().end(oneLine({ name: ownName() }))
    }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#writing.idle()
  }

  async #ask(peer: PeerId): Promise<void> {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(ANSWER_MS)])
    const connection = await this.#options.client.service(peer, SERVICE_KEY, signal)
    connection.on('error', () => {})
    const answer = await readOneLine(connection, signal).finally(() => connection.resume().end())
    const { name } = answer as { name?: unknown }
    if (typeof name === 'string') this.#note(peer, name)
  }

  #note(peer: PeerId, claimed: string): void {
    const { isPrivate, self, section } = this.#options
    if (!isPrivate || peer === self || this.#closing.signal.aborted) return
    const name = safeName(claimed)
    const before = this.#names.get(peer)
    if (name === '' || name === before || (before === undefined && this.#names.size >= MAX_MEMBERS)) return
    this.#names.set(peer, name)
    // A name is worth no trouble if the disk is full.
    void this.#writing.run(async () => await section.put(PREFIX + peer, Buffer.from(name))).catch(() => {})
  }
}

/** Keeps the characters of a friend's name, which mean nothing to a terminal, a spreadsheet or a file system. */
export function safeName(claimed: string): string {
  const words = claimed.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  const name = words.replace(/[^\p{L}\p{M}\p{N}._-]+/gu, '-').replace(/^[^\p{L}\p{N}]+/u, '')
  return Array.from(name).slice(0, MAX_NAME_CHARS).join('').replace(/-+$/, '')
}

/**
 * The self-reported names of a private network's members: those of their nodes, and those that they agreed to show in
 * the queue. They are not verified.
 */
import * as z from 'zod'
import type { JobId, Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { type RequesterState, rulesOf } from '../../../protocol/requester/state.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { Section } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { askPeer } from '../peer-requests/request.ts'
import { MAX_NAME_CHARS } from './people.ts'

export const MEMBER_NAME_KEY = 'member-name'
/** The key prefix. The names share a database section with the records of hosted jobs. */
const PREFIX = 'name/'
const MAX_MEMBERS = 10_000
const REFRESH_WAIT_MS = 1000
/** More would not fit into the line that peers read. Further jobs stay anonymous. */
const MAX_NAMED_JOBS = 300

/** A provider cannot tell that a job is restricted, so the requester lists the jobs that may carry its name. */
const ConsentSchema = z.object({ name: z.string().transform(safeName), jobs: z.array(z.string()) })
type Consent = z.infer<typeof ConsentSchema>
const NamesSchema = z.object({ name: z.string(), consent: ConsentSchema.optional().catch(undefined) })

export interface MemberNamesOptions {
  section: Section
  self: PeerId
  /** In an open network, names are neither requested nor served. Those learned earlier stay on their receipts. */
  isPrivate: boolean
  ownName: () => string
  /** The name that this node's user agreed to show in the queue, if any. */
  shownName: () => string | undefined
  unrestrictedJobs: () => JobId[]
  client: Pick<TransferClient, 'service'>
}

export class MemberNames {
  readonly #options: MemberNamesOptions
  readonly #names = new Map<PeerId, string>()
  readonly #consents = new Map<PeerId, Consent | undefined>()
  readonly #inFlight = new Map<PeerId, Promise<void>>()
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

  /** The names that members show in the queue. */
  get shown(): Array<[PeerId, string]> {
    return Array.from(this.#consents, ([peer, consent]) => [peer, consent?.name ?? ''])
  }

  /**
   * The name to show beside a job in the queue. Undefined without consent. That of a restricted job shows only to this
   * machine's owner, who sees its requester anyway.
   */
  agreedName({ requester, job }: { requester: PeerId; job: JobId }, viewer?: PeerId): string | undefined {
    const consent = requester === this.#options.self ? this.#ownConsent() : this.#consents.get(requester)
    const isShown = viewer === this.#options.self || consent?.jobs.includes(job) === true
    return isShown ? consent?.name || undefined : undefined
  }

  /** Asks these members again. For one that is offline or slow, its last answer stays. */
  async refresh(peers: Iterable<PeerId>): Promise<void> {
    await settleWithin(REFRESH_WAIT_MS, Promise.all(Array.from(peers, async (peer) => await this.#requestOnce(peer))))
  }

  /** Records a provider's name from its bid. */
  observe({ from, body }: Signed<Message>): void {
    if (body.type === 'bid') this.#recordName(from, body.name)
  }

  /** A requester's messages contain no name, so request it when the requester is queued or gets a lease. */
  onEvent({ event, peer }: LogEvent): void {
    if (event !== 'lease:granted' && event !== 'waiting:member') return
    if (peer !== undefined) void this.#requestOnce(peer)
  }

  /** The response to a member who asks for this node's names. */
  ownNames(): z.infer<typeof NamesSchema> {
    return { name: this.#options.ownName(), consent: this.#ownConsent() }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#writing.idle()
  }

  #ownConsent(): Consent | undefined {
    const { isPrivate, shownName, unrestrictedJobs } = this.#options
    try {
      const name = isPrivate ? shownName() : undefined
      return name ? { name, jobs: unrestrictedJobs().slice(0, MAX_NAMED_JOBS) } : undefined
    } catch {
      // An answer that cannot be read is a no.
      return undefined
    }
  }

  async #requestOnce(peer: PeerId): Promise<void> {
    if (!this.#options.isPrivate || peer === this.#options.self) return
    const pending =
      this.#inFlight.get(peer) ??
      this.#requestName(peer)
        .catch(() => {})
        .finally(() => this.#inFlight.delete(peer))
    this.#inFlight.set(peer, pending)
    await pending
  }

  async #requestName(peer: PeerId): Promise<void> {
    const request = { peer, key: MEMBER_NAME_KEY, schema: NamesSchema, signal: this.#closing.signal }
    const { name, consent } = await askPeer(this.#options.client, request)
    if (this.#consents.has(peer) || this.#consents.size < MAX_MEMBERS) this.#consents.set(peer, consent)
    this.#recordName(peer, name)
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

/** The jobs in progress that neither `--only` nor a dataset's rule restricts. */
export function unrestrictedJobs(state: RequesterState): JobId[] {
  return Object.values(state.jobs)
    .filter((job) => job.state !== JobState.ended && (rulesOf(state, job) ?? []).length === 0)
    .map(({ job }) => job)
}

/** Keeps only the characters allowed in a friend's name, which are safe in terminals, spreadsheets and file systems. */
export function safeName(claimed: string): string {
  const normalized = claimed.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '')
  const name = normalized.replace(/[^\p{L}\p{M}\p{N}._-]+/gu, '-').replace(/^[^\p{L}\p{N}]+/u, '')
  return Array.from(name).slice(0, MAX_NAME_CHARS).join('').replace(/-+$/, '')
}

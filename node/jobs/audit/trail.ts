/**
 * The audit trail: a record of every provider that this node awarded a job to. Nothing is ever removed from it.
 *
 * Keys: `job/JOB` → entry; `data/NAME/JOB`, `name/NAME` and `open/JOB` are indexes; `since` → when the trail began;
 * `gap/FROM/UNTIL` for each restore from a backup. The keys under `volume/` belong to `volumes/own-volumes.ts`.
 */
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { PeerRecord, PeerState } from '../../../protocol/peer.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import type { Clock } from '../../core/clock.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { JobFiles } from '../../files/transfer/job-files.ts'
import type { JournalPort } from '../../network/interpreter/interpreter.ts'
import { type TrailEntry, withJob } from './entry.ts'

const INDEX_VALUE = Buffer.from('1')

/** The period between a backup and its restore, for which the trail has no records. */
export interface TrailGap {
  fromAt: number
  untilAt: number
}

export async function noteGap(section: Section, { fromAt, untilAt }: TrailGap): Promise<void> {
  await section.put(`gap/${fromAt}/${untilAt}`, INDEX_VALUE, SYNCED)
}

export class Trail {
  /** The jobs with a requested deletion that is not confirmed yet. */
  readonly pending = new Map<JobId, TrailEntry>()
  sinceAt = 0
  readonly #section: Section
  readonly #files: Pick<JobFiles, 'get'>
  readonly #clock: Clock
  readonly #queues = new KeyedQueue()
  readonly #writes = new Set<Promise<void>>()

  constructor(section: Section, files: Pick<JobFiles, 'get'>, clock: Clock) {
    this.#section = section
    this.#files = files
    this.#clock = clock
  }

  /** Catches up with the journal, which a crash can leave ahead of the trail. */
  async open(state: PeerState): Promise<void> {
    const since = await this.#section.get('since')
    this.sinceAt = since === undefined ? this.#clock.wallMs() : Number(Buffer.from(since).toString())
    if (since === undefined) await this.#section.put('since', Buffer.from(String(this.sinceAt)))
    for (const entry of await this.#entries('open/')) this.pending.set(entry.job, entry)
    await this.catchUp(state)
  }

  async catchUp({ requester }: PeerState): Promise<void> {
    await Promise.all(Object.values(requester.jobs).map(async (job) => await this.#observe(job, job.submittedAt)))
  }

  /**
   * Wraps the journal so that an append completes only once the trail is updated too. The node sends an Award message
   * only after its append completes, so every awarded provider is recorded first.
   */
  guard(journal: JournalPort, stateOf: () => PeerState): JournalPort {
    let previous: Promise<void> = Promise.resolve()
    return {
      get seq() {
        return journal.seq
      },
      append: (records) => {
        // The code that drives the protocol's state machine relies on appends completing in order.
        const writes = [previous, journal.append(records)]
        for (const record of records as readonly PeerRecord[]) {
          const { type } = record
          if (
            type !== 'requester/awarded' &&
            type !== 'requester/recruited' &&
            type !== 'requester/committed' &&
            type !== 'requester/amended' &&
            type !== 'requester/ended'
          )
            continue
          const job = stateOf().requester.jobs[record.job]
          if (job !== undefined) writes.push(this.#observe(job, this.#clock.wallMs()))
        }
        previous = Promise.all(writes).then(() => {})
        return previous
      }
    }
  }

  /** Waits for the writes in progress. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#writes)
  }

  async get(job: JobId): Promise<TrailEntry | undefined> {
    const bytes = await this.#section.get(`job/${job}`)
    return bytes && storedJson<TrailEntry>(bytes)
  }

  async gaps(): Promise<TrailGap[]> {
    const pairs = (await this.#keys('gap/')).map((key) => key.split('/').map(Number))
    return pairs.map(([fromAt = 0, untilAt = 0]) => ({ fromAt, untilAt }))
  }

  async names(): Promise<string[]> {
    return await this.#keys('name/')
  }

  async ofDataset(name: string): Promise<TrailEntry[]> {
    return await this.#entries(`data/${name}/`)
  }

  /** Resolves once the change is on disk. Entries without holders are not stored. */
  async update(job: JobId, change: (entry: TrailEntry | undefined) => TrailEntry | undefined): Promise<void> {
    const write = this.#queues.run(job, async () => {
      const stored = await this.get(job)
      const entry = change(stored)
      if (entry !== undefined && entry.holders.length > 0 && JSON.stringify(entry) !== JSON.stringify(stored))
        await this.#put(entry)
    })
    this.#writes.add(write)
    await write.finally(() => this.#writes.delete(write))
  }

  async releaseResult(job: JobId): Promise<void> {
    await this.update(job, (entry) => entry && { ...entry, isResultReleased: true })
  }

  async #observe(job: Job, at: number): Promise<void> {
    const record = this.#files.get(job.job)
    await this.update(job.job, (stored) => withJob(stored, job, record, at))
  }

  async #put(entry: TrailEntry): Promise<void> {
    await this.#section.batch(entryChanges(entry), SYNCED)
    if (isPending(entry)) this.pending.set(entry.job, entry)
    else this.pending.delete(entry.job)
  }

  async #keys(prefix: string): Promise<string[]> {
    const keys = await this.#section.keys({ gt: prefix, lt: `${prefix}\u{10ffff}` }).all()
    return keys.map((key) => key.slice(prefix.length))
  }

  async #entries(prefix: string): Promise<TrailEntry[]> {
    const entries: TrailEntry[] = []
    for (const job of await this.#keys(prefix)) {
      const entry = await this.get(job)
      if (entry !== undefined) entries.push(entry)
    }
    return entries
  }
}

/** The writes that store an entry with its indexes. */
export function entryChanges(entry: TrailEntry) {
  const { job, datasets } = entry
  const put = (key: string, value = INDEX_VALUE) => ({ type: 'put' as const, key, value })
  return [
    put(`job/${job}`, Buffer.from(JSON.stringify(entry))),
    ...datasets.flatMap(({ name }) => [put(`name/${name}`), put(`data/${name}/${job}`)]),
    isPending(entry) ? put(`open/${job}`) : { type: 'del' as const, key: `open/${job}` }
  ]
}

function isPending({ isDeletionRequested, holders }: TrailEntry): boolean {
  return isDeletionRequested && holders.some(({ confirmedAt }) => confirmedAt === undefined)
}

/**
 * Records which requester uploaded which content to this provider (a claim). Deletion needs this, because caches are
 * keyed by content and leases are soon forgotten. It stores only IDs and digests.
 *
 * Keys: `job/JOB/REQUESTER` → a `JobClaim`; `content/DIGEST/REQUESTER` → the requester's claim on cached content;
 * `due/JOB/REQUESTER` → when the provider deletes the job automatically.
 */
import type { Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'

const LIST_FIELDS = ['leases', 'data', 'kept', 'requirements', 'locks', 'environmentDirs', 'overlaps'] as const

/**
 * The content and leases of one job on this provider. `data` lists the manifest digests of datasets and images, and
 * `kept` those of stored results. `overlaps` lists pairs of manifests that share a file or layer, as strings `OWN
 * OTHER`, with this job's manifest first.
 */
export interface JobClaim extends Record<(typeof LIST_FIELDS)[number], string[]> {
  /** The job's text has been erased from the store and the logs. */
  isErased?: boolean
}

export class Claims {
  readonly #section: Section
  readonly #queue = new Queue()

  constructor(section: Section) {
    this.#section = section
  }

  async get({ job, requester }: RequestedJob): Promise<JobClaim | undefined> {
    return await this.#queue.run(async () => await this.#read<JobClaim>(`job/${job}/${requester}`))
  }

  /**
   * Adds to a job's record, and claims the content for its requester. The write survives a crash of the process, and the
   * journal's next write syncs it.
   */
  async add({ job, requester }: RequestedJob, additions: Partial<JobClaim>): Promise<JobClaim> {
    return await this.#queue.run(async () => {
      const key = `job/${job}/${requester}`
      const existing = await this.#read<JobClaim>(key)
      const claim = { ...existing, ...additions } as JobClaim
      for (const list of LIST_FIELDS)
        claim[list] = [...new Set([...(existing?.[list] ?? []), ...(additions[list] ?? [])])]
      const content = [additions.data, additions.kept, additions.locks].flatMap((digests) => digests ?? [])
      await this.#section.batch([
        { type: 'put', key, value: encodeJson(claim) },
        ...content.map((digest) => ({
          type: 'put' as const,
          key: `content/${digest}/${requester}`,
          value: encodeJson(1)
        }))
      ])
      return claim
    })
  }

  /** Claims a stored result, and postpones the job's automatic deletion until it expires. */
  async addKept(owner: RequestedJob, manifest: Digest, untilAt: number): Promise<void> {
    await this.add(owner, { kept: [manifest] })
    await this.schedule(owner, (dueAt) => dueAt && Math.max(dueAt, untilAt))
  }

  /** The manifests of these requesters' stored results. */
  async keptFor(requesters: readonly PeerId[]): Promise<Digest[]> {
    return (await this.#entriesUnder('job/')).flatMap(([key, claim]) =>
      requesters.includes(key.split('/')[1] ?? '') ? (JSON.parse(claim) as JobClaim).kept : []
    )
  }

  async requestersOf(job: JobId): Promise<PeerId[]> {
    return (await this.#entriesUnder(`job/${job}/`)).map(([requester]) => requester)
  }

  async claimantsOf(digest: Digest): Promise<PeerId[]> {
    return (await this.#entriesUnder(`content/${digest}/`)).map(([requester]) => requester)
  }

  async release(digest: Digest, requester: PeerId): Promise<void> {
    await this.#queue.run(async () => await this.#section.del(`content/${digest}/${requester}`, SYNCED))
  }

  async releaseAll(digest: Digest): Promise<void> {
    await this.#queue.run(
      async () => await this.#section.clear({ gt: `content/${digest}/`, lt: `content/${digest}/~` })
    )
  }

  /** Changes the time of a job's automatic deletion. Undefined means never. */
  async schedule({ job, requester }: RequestedJob, change: (dueAt?: number) => number | undefined): Promise<void> {
    await this.#queue.run(async () => {
      const key = `due/${job}/${requester}`
      const dueAt = change(await this.#read<number>(key))
      await (dueAt === undefined ? this.#section.del(key) : this.#section.put(key, encodeJson(dueAt)))
    })
  }

  async due(nowAt: number): Promise<RequestedJob[]> {
    return (await this.#entriesUnder('due/')).flatMap(([key, dueAt]) => {
      const [job = '', requester = ''] = key.split('/')
      return Number(dueAt) <= nowAt ? [{ job, requester }] : []
    })
  }

  async close(): Promise<void> {
    await this.#queue.idle()
  }

  async #read<T>(key: string): Promise<T | undefined> {
    const bytes = await this.#section.get(key)
    return bytes && storedJson<T>(bytes)
  }

  async #entriesUnder(prefix: string): Promise<Array<[rest: string, value: string]>> {
    const entries = await this.#queue.run(
      async () => await this.#section.iterator({ gt: prefix, lt: `${prefix}~` }).all()
    )
    return entries.map(([key, bytes]) => [key.slice(prefix.length), Buffer.from(bytes).toString()])
  }
}

function encodeJson(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}

/**
 * Records which requester brought which content here. Caches are keyed by content and leases are soon forgotten, so a later
 * deletion could not tell otherwise. It holds only ids and digests.
 *
 *     job/JOB/REQUESTER          a `JobClaim`
 *     content/DIGEST/REQUESTER   the requester's claim on cached content
 *     due/JOB/REQUESTER          when the provider deletes the job without being asked
 */
import type { Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'

const LISTS = ['leases', 'data', 'kept', 'requirements', 'locks', 'environmentDirs', 'overlaps'] as const

/**
 * `data` has the manifests of datasets and images, `kept` those of kept results. `overlaps` has pairs `OWN OTHER` of
 * manifests that share a file or layer.
 */
export interface JobClaim extends Record<(typeof LISTS)[number], string[]> {
  /** The store and the logs have no text of the job any more. */
  isErased?: boolean
}

export class Claims {
  readonly #section: Section
  readonly #changes = new Queue()

  constructor(section: Section) {
    this.#section = section
  }

  async get({ job, requester }: RequestedJob): Promise<JobClaim | undefined> {
    return await this.#changes.run(async () => await this.#read<JobClaim>(`job/${job}/${requester}`))
  }

  /**
   * Adds to a job's record, and claims the content for its requester. The write survives a crash of the process, and the
   * journal's next write syncs it.
   */
  async add({ job, requester }: RequestedJob, more: Partial<JobClaim>): Promise<JobClaim> {
    return await this.#changes.run(async () => {
      const key = `job/${job}/${requester}`
      const before = await this.#read<JobClaim>(key)
      const claim = { ...before, ...more } as JobClaim
      for (const list of LISTS) claim[list] = [...new Set([...(before?.[list] ?? []), ...(more[list] ?? [])])]
      const content = [more.data, more.kept, more.locks].flatMap((digests) => digests ?? [])
      await this.#section.batch([
        { type: 'put', key, value: encoded(claim) },
        ...content.map((digest) => ({ type: 'put' as const, key: `content/${digest}/${requester}`, value: encoded(1) }))
      ])
      return claim
    })
  }

  /** A kept result postpones the job's automatic deletion. */
  async addKept(owner: RequestedJob, manifest: Digest, untilAt: number): Promise<void> {
    await this.add(owner, { kept: [manifest] })
    await this.schedule(owner, (dueAt) => dueAt && Math.max(dueAt, untilAt))
  }

  async requestersOf(job: JobId): Promise<PeerId[]> {
    return (await this.#below(`job/${job}/`)).map(([requester]) => requester)
  }

  async claimantsOf(digest: Digest): Promise<PeerId[]> {
    return (await this.#below(`content/${digest}/`)).map(([requester]) => requester)
  }

  async release(digest: Digest, requester: PeerId): Promise<void> {
    await this.#changes.run(async () => await this.#section.del(`content/${digest}/${requester}`, SYNCED))
  }

  async releaseAll(digest: Digest): Promise<void> {
    await this.#changes.run(
      async () => await this.#section.clear({ gt: `content/${digest}/`, lt: `content/${digest}/~` })
    )
  }

  /** Changes when a job is deleted without a request. Undefined means never. */
  async schedule({ job, requester }: RequestedJob, change: (dueAt?: number) => number | undefined): Promise<void> {
    await this.#changes.run(async () => {
      const key = `due/${job}/${requester}`
      const dueAt = change(await this.#read<number>(key))
      await (dueAt === undefined ? this.#section.del(key) : this.#section.put(key, encoded(dueAt)))
    })
  }

  async due(nowAt: number): Promise<RequestedJob[]> {
    return (await this.#below('due/')).flatMap(([key, dueAt]) => {
      const [job = '', requester = ''] = key.split('/')
      return Number(dueAt) <= nowAt ? [{ job, requester }] : []
    })
  }

  async close(): Promise<void> {
    await this.#changes.idle()
  }

  async #read<T>(key: string): Promise<T | undefined> {
    const bytes = await this.#section.get(key)
    return bytes && (JSON.parse(Buffer.from(bytes).toString()) as T)
  }

  async #below(prefix: string): Promise<Array<[rest: string, value: string]>> {
    const entries = await this.#changes.run(
      async () => await this.#section.iterator({ gt: prefix, lt: `${prefix}~` }).all()
    )
    return entries.map(([key, bytes]) => [key.slice(prefix.length), Buffer.from(bytes).toString()])
  }
}

function encoded(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}

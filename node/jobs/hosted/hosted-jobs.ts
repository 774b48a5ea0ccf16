/**
 * What others have run on this machine, for years: who, when, on which GPUs and how much it took. Never the command, the
 * files, the variables or the log, which are theirs.
 */
import type * as z from 'zod'
import type { PeerState } from '../../../protocol/peer.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { type Section, timeKey } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'
import type { UsedResources } from '../../lease/work/parts/usage.ts'
import { Queue } from '../../core/queues.ts'
import type { HostedJobSchema } from './schema.ts'

/** One lease of somebody else's job, or of this node's own. */
export type HostedJob = z.infer<typeof HostedJobSchema>

export interface HostedJobsOptions {
  section: Section
  /** Called if a record cannot be written, for example on a full disk. */
  onFailure: (error: Error) => void
}

const JOBS_PER_SLICE = 500

export class HostedJobs {
  readonly #options: HostedJobsOptions
  /** What leases have taken that are about to end. */
  readonly #taken = new Map<string, UsedResources>()
  readonly #writing = new Queue()

  constructor(options: HostedJobsOptions) {
    this.#options = options
  }

  /** Follows the events of the node. A lease tells what it took before it ends. */
  onEvent(event: LogEvent, { provider }: PeerState): void {
    const { job, attempt = 0, epoch } = event
    if (job === undefined) return
    const lease = `${job}/${attempt}`
    if (event.event === 'lease:used') this.#taken.set(`${lease}/${epoch}`, takenIn(event))
    if (event.event !== 'lease:ended') return
    const taken = this.#taken.get(`${lease}/${epoch}`) ?? {}
    this.#taken.delete(`${lease}/${epoch}`)
    const row = provider.table.leases[lease]
    const receipt = row?.end?.receipt?.body
    // A lease whose program never started took nothing worth a line.
    if (row === undefined || receipt === undefined) return
    const { startedAt, endedAt, unitMs, amountMicro, payment } = receipt
    // Readers add up `amountMicro` as credits.
    const amount =
      payment === undefined
        ? { amountMicro }
        : { amountMicro: 0, money: { micro: amountMicro, currency: payment.currency } }
    const ranMs = Math.round(unitMs / row.grant.units.length)
    const gpus = row.grant.units.filter(({ vramMib }) => vramMib > 0).map(({ model }) => model)
    const about = { job, attempt, name: row.name, requester: row.requester, cause: receipt.cause }
    this.#write({ ...about, startedAt, endedAt, ranMs, gpus, ...amount, ...taken })
  }

  #write(hosted: HostedJob): void {
    const { section, onFailure } = this.#options
    const key = `${timeKey(hosted.endedAt)}/${hosted.job}/${hosted.attempt}`
    const write = async (): Promise<void> => await section.put(key, Buffer.from(JSON.stringify(hosted)))
    void this.#writing.run(async () => await write().catch(onFailure))
  }

  /** Removes the names of jobs. Their usage stays, as their receipts do. */
  async eraseNames(jobs: readonly RequestedJob[]): Promise<void> {
    const { section } = this.#options
    await this.#writing.idle()
    for await (const slice of entrySlices(section, JOBS_PER_SLICE, {}))
      for (const [key, bytes] of slice.filter(([each]) => jobs.some(({ job }) => each.includes(`/${job}/`)))) {
        const hosted = JSON.parse(Buffer.from(bytes).toString()) as HostedJob
        if (jobs.some(({ job, requester }) => hosted.job === job && hosted.requester === requester))
          await section.put(key, Buffer.from(JSON.stringify({ ...hosted, name: '' })))
      }
  }

  /** Those that ended in this time, the oldest first. */
  async list(fromAt: number, toAt: number): Promise<HostedJob[]> {
    await this.#writing.idle()
    const range = { gte: timeKey(fromAt), lt: timeKey(toAt) }
    const found: HostedJob[] = []
    for await (const slice of entrySlices(this.#options.section, JOBS_PER_SLICE, range))
      found.push(...slice.map(([, bytes]) => JSON.parse(Buffer.from(bytes).toString()) as HostedJob))
    return found
  }

  /** Resolves when all is written. */
  async close(): Promise<void> {
    await this.#writing.idle()
  }
}

function takenIn(event: LogEvent): UsedResources {
  const fields = ['cpuMs', 'memoryMib', 'diskMib', 'receivedBytes', 'sentBytes'] as const
  return Object.fromEntries(fields.filter((field) => event[field] !== undefined).map((field) => [field, event[field]]))
}

/**
 * The long-term record of jobs that ran on this machine: requester, time, GPUs and resource usage. It never contains
 * the command, files, environment variables or log, which belong to the requester.
 */
import type * as z from 'zod'
import type { PeerState } from '../../../protocol/peer.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { type Section, timeKey, storedJson } from '../../core/store/database.ts'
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
  /** The resource usage of leases that are about to end. */
  readonly #pendingUsage = new Map<string, UsedResources>()
  readonly #writeQueue = new Queue()

  constructor(options: HostedJobsOptions) {
    this.#options = options
  }

  /** Handles the node's events. A lease emits `lease:used` before `lease:ended`. */
  onEvent(event: LogEvent, { provider }: PeerState): void {
    const { job, attempt = 0, epoch } = event
    if (job === undefined) return
    const lease = `${job}/${attempt}`
    if (event.event === 'lease:used') this.#pendingUsage.set(`${lease}/${epoch}`, usageOf(event))
    if (event.event !== 'lease:ended') return
    const usage = this.#pendingUsage.get(`${lease}/${epoch}`) ?? {}
    this.#pendingUsage.delete(`${lease}/${epoch}`)
    const row = provider.table.leases[lease]
    const receipt = row?.end?.receipt?.body
    // Do not record a lease whose program never started.
    if (row === undefined || receipt === undefined) return
    const { startedAt, endedAt, unitMs, amountMicro, payment } = receipt
    // Readers sum `amountMicro` as credits, so money goes in a separate field.
    const amount =
      payment === undefined
        ? { amountMicro }
        : { amountMicro: 0, money: { micro: amountMicro, currency: payment.currency } }
    const ranMs = Math.round(unitMs / row.grant.units.length)
    const gpus = row.grant.units.filter(({ vramMib }) => vramMib > 0).map(({ model }) => model)
    const identity = { job, attempt, name: row.name, requester: row.requester, cause: receipt.cause }
    this.#write({ ...identity, startedAt, endedAt, ranMs, gpus, ...amount, ...usage })
  }

  #write(hosted: HostedJob): void {
    const { section, onFailure } = this.#options
    const key = `${timeKey(hosted.endedAt)}/${hosted.job}/${hosted.attempt}`
    const write = async (): Promise<void> => await section.put(key, Buffer.from(JSON.stringify(hosted)))
    void this.#writeQueue.run(async () => await write().catch(onFailure))
  }

  /** Erases the names of these jobs. Their usage records stay, like their receipts. */
  async eraseNames(jobs: readonly RequestedJob[]): Promise<void> {
    const { section } = this.#options
    await this.#writeQueue.idle()
    for await (const slice of entrySlices(section, JOBS_PER_SLICE, {}))
      for (const [key, bytes] of slice.filter(([each]) => jobs.some(({ job }) => each.includes(`/${job}/`)))) {
        const hosted = storedJson<HostedJob>(bytes)
        if (jobs.some(({ job, requester }) => hosted.job === job && hosted.requester === requester))
          await section.put(key, Buffer.from(JSON.stringify({ ...hosted, name: '' })))
      }
  }

  /** The jobs that ended in this period, oldest first. */
  async list(fromAt: number, toAt: number): Promise<HostedJob[]> {
    await this.#writeQueue.idle()
    const range = { gte: timeKey(fromAt), lt: timeKey(toAt) }
    const found: HostedJob[] = []
    for await (const slice of entrySlices(this.#options.section, JOBS_PER_SLICE, range))
      found.push(...slice.map(([, bytes]) => storedJson<HostedJob>(bytes)))
    return found
  }

  /** Resolves when all pending writes are done. */
  async close(): Promise<void> {
    await this.#writeQueue.idle()
  }
}

function usageOf(event: LogEvent): UsedResources {
  const fields = ['cpuMs', 'memoryMib', 'diskMib', 'receivedBytes', 'sentBytes'] as const
  return Object.fromEntries(fields.filter((field) => event[field] !== undefined).map((field) => [field, event[field]]))
}

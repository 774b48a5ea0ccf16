/**
 * The long-term record of jobs that ran on this machine: requester, time, GPUs and resource usage. It never contains
 * the command, files, environment variables or log, which belong to the requester.
 */
import type * as z from 'zod'
import { isGpu } from '../../../protocol/fit/units.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { RequestedJob } from '../../../protocol/provider/redact.ts'
import type { LeaseRow } from '../../../protocol/provider/state.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { type Section, timeKey, storedJson } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'
import type { UsedResources } from '../../lease/work/parts/usage.ts'
import { Queue } from '../../core/queues.ts'
import type { Attribution, HostedJobSchema } from './schema.ts'

/** One lease of somebody else's job, or of this node's own. */
export type HostedJob = z.infer<typeof HostedJobSchema>

export type Attribute = (requester: PeerId) => Attribution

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
  onEvent(event: LogEvent, { provider }: PeerState, attribute: Attribute): void {
    const { job, attempt = 0, epoch } = event
    if (job === undefined) return
    const lease = `${job}/${attempt}`
    if (event.event === 'lease:used') this.#pendingUsage.set(`${lease}/${epoch}`, usageOf(event))
    if (event.event !== 'lease:ended') return
    const usage = this.#pendingUsage.get(`${lease}/${epoch}`) ?? {}
    this.#pendingUsage.delete(`${lease}/${epoch}`)
    const row = provider.table.leases[lease]
    if (row !== undefined) this.#record(row, { ...attribute(row.requester), ...usage })
  }

  /** Records the leases whose end an earlier process journalled, but did not live to record. */
  recover({ provider }: PeerState, attribute: Attribute): void {
    for (const row of Object.values(provider.table.leases)) this.#record(row, attribute(row.requester))
  }

  /** Skips a lease that has not ended, whose program never started, or that is recorded already. */
  #record(row: LeaseRow, more: Attribution & UsedResources): void {
    const { section, onFailure } = this.#options
    const receipt = row.end?.receipt?.body
    if (receipt === undefined) return
    const { job, attempt, name, requester, grant } = row
    const { startedAt, endedAt, unitMs, amountMicro, payment, cause } = receipt
    // Readers sum `amountMicro` as credits, so money goes in a separate field.
    const amount =
      payment === undefined
        ? { amountMicro }
        : { amountMicro: 0, money: { micro: amountMicro, currency: payment.currency } }
    const ranMs = Math.round(unitMs / grant.units.length)
    const gpus = grant.units.filter(isGpu).map(({ model }) => model)
    const identity = { job, attempt, name, requester, cause }
    const hosted: HostedJob = { ...identity, startedAt, endedAt, ranMs, gpus, ...amount, ...more }
    const key = `${timeKey(endedAt)}/${job}/${attempt}`
    const write = async (): Promise<void> => {
      if ((await section.get(key)) === undefined) await section.put(key, Buffer.from(JSON.stringify(hosted)))
    }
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
    return (await Array.fromAsync(this.slices(fromAt, toAt))).flat()
  }

  /** Like `list`, without holding a long history in memory. */
  async *slices(fromAt: number, toAt: number): AsyncGenerator<HostedJob[]> {
    await this.#writeQueue.idle()
    const range = { gte: timeKey(fromAt), lt: timeKey(toAt), highWaterMarkBytes: 256 * 1024 }
    for await (const slice of entrySlices(this.#options.section, JOBS_PER_SLICE, range))
      yield slice.map(([, bytes]) => storedJson<HostedJob>(bytes))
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

/**
 * The total cost of each workload over all its jobs. While a job is in the protocol's state, its cost is computed from
 * there. When the job is dropped from the state, its cost is added to a stored sum, which outlives the job history.
 *
 * Keys in the job history's part of the database: `cost/WORKLOAD` → its `Account`, `parent/JOB` → the workload of a job
 * in the state.
 */
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { type Section, storedJson } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import { type Cost, jobCost, sumCosts } from './job-cost.ts'
import { parentNoteKey, parentOfAccounts } from '../parent.ts'
import { budgetDurationMs } from './lasting.ts'
import { omitUndefined } from '../../core/given.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { remainingLimitMicro } from '../../../protocol/requester/payment/allowance.ts'

const PREFIX = 'cost/'

export interface Account {
  /** The jobs that are not in `settled` yet. */
  jobs: JobId[]
  /** The summed cost of the jobs that have left the protocol's state. */
  settled: Cost[]
}

/** A workload is named like `map/render`, and a part of it like `steps/nightly/train`. */
export interface WorkloadCosts {
  /** Counts a job towards these workloads, and lists it under them. It may be called again for the same job. */
  add: (job: JobId, workloads: readonly string[]) => void
  of: (workload: string) => Cost[]
  activeJobs: (workload: string) => JobId[]
  /** Forgets the cost of a workload and its parts, so that the next one with its name starts at zero. */
  remove: (workload: string) => void
}

export class CostLedger {
  readonly #section: Section
  readonly #onFailure: (error: Error) => void
  readonly #accounts = new Map<string, Account>()
  readonly #unsaved = new Set<string>()
  readonly #saveQueue = new Queue()

  constructor(section: Section, onFailure: (error: Error) => void) {
    this.#section = section
    this.#onFailure = onFailure
  }

  async open(): Promise<void> {
    for await (const [key, bytes] of this.#section.iterator({ gt: PREFIX, lt: `${PREFIX}~` }))
      this.#accounts.set(key.slice(PREFIX.length), storedJson<Account>(bytes))
  }

  async close(): Promise<void> {
    await this.#save().catch(this.#onFailure)
  }

  forWorkloads(stateOf: () => RequesterState, now: () => number): WorkloadCosts {
    return {
      add: (job, workloads) => {
        // An ended job may be in the stored sums already.
        const liveJob = stateOf().jobs[job]
        if (liveJob !== undefined) this.#recordParent(job, workloads)
        if (liveJob !== undefined && liveJob.endedAt === undefined) this.#add(job, workloads)
      },
      of: (workload) => {
        const { jobs = [], settled = [] } = this.#accounts.get(workload) ?? {}
        const unsettledJobs = jobs.flatMap((job) => stateOf().jobs[job] ?? [])
        const costs = sumCosts([...settled, ...unsettledJobs.flatMap((job) => jobCost(job, now()))])
        return costs.map((cost) => ({
          ...cost,
          ...omitUndefined({ limitLastsMs: limitLastsMs(stateOf(), cost, now()) })
        }))
      },
      activeJobs: (workload) =>
        (this.#accounts.get(workload)?.jobs ?? []).filter(
          (job) => job in stateOf().jobs && stateOf().jobs[job]?.endedAt === undefined
        ),
      remove: (workload) => this.#remove(workload)
    }
  }

  /** Adds jobs to the stored sums before they are dropped from the state. Idempotent. */
  async settle(jobs: readonly Job[], wallMs: number): Promise<void> {
    const costs = new Map(jobs.map((job) => [job.job, jobCost(job, wallMs)]))
    for (const [workload, account] of this.#accounts) {
      const unsettledJobs = account.jobs.filter((job) => !costs.has(job))
      if (unsettledJobs.length === account.jobs.length) continue
      const settled = sumCosts([...account.settled, ...account.jobs.flatMap((job) => costs.get(job) ?? [])])
      this.#set(workload, unsettledJobs.length + settled.length === 0 ? undefined : { jobs: unsettledJobs, settled })
    }
    await this.#save()
    await this.#section.batch(jobs.map(({ job }) => ({ type: 'del', key: parentNoteKey(job) })))
  }

  /** Records the job's parent workload. Unlike the account, this record outlives a removed workload. */
  #recordParent(job: JobId, workloads: readonly string[]): void {
    const parent = parentOfAccounts(workloads)
    if (parent === undefined) return
    const note = async (): Promise<void> =>
      await this.#section.put(parentNoteKey(job), Buffer.from(JSON.stringify(parent)))
    this.#saveQueue.run(note).catch(this.#onFailure)
  }

  #add(job: JobId, workloads: readonly string[]): void {
    for (const workload of workloads) {
      const { jobs = [], settled = [] } = this.#accounts.get(workload) ?? {}
      if (!jobs.includes(job)) this.#set(workload, { jobs: [...jobs, job], settled })
    }
    this.#save().catch(this.#onFailure)
  }

  #remove(workload: string): void {
    for (const name of this.#accounts.keys())
      if (name === workload || name.startsWith(`${workload}/`)) this.#set(name, undefined)
    this.#save().catch(this.#onFailure)
  }

  #set(workload: string, account: Account | undefined): void {
    if (account === undefined) this.#accounts.delete(workload)
    else this.#accounts.set(workload, account)
    this.#unsaved.add(workload)
  }

  /** If a write fails, for example on a full disk, it is retried with the next change. */
  async #save(): Promise<void> {
    await this.#saveQueue.run(async () => {
      const workloads = [...this.#unsaved]
      if (workloads.length === 0) return
      this.#unsaved.clear()
      const changes = workloads.map((workload) => {
        const key = accountKey(workload)
        const account = this.#accounts.get(workload)
        return account === undefined
          ? { type: 'del' as const, key }
          : { type: 'put' as const, key, value: Buffer.from(JSON.stringify(account)) }
      })
      try {
        await this.#section.batch(changes)
      } catch (error) {
        for (const workload of workloads) this.#unsaved.add(workload)
        throw error
      }
    })
  }
}

export function accountKey(workload: string): string {
  return PREFIX + workload
}

/** How long the rest of the monthly limit lasts. All jobs of the node share it, so this uses their combined rate. */
function limitLastsMs(state: RequesterState, { currency, microPerHour }: Cost, wallMs: number): number | undefined {
  const limit = state.policy?.monthlyLimit
  if (limit === undefined || limit.currency !== currency || microPerHour === 0) return undefined
  const all = sumCosts(Object.values(state.jobs).flatMap((job) => jobCost(job, wallMs)))
  const rate = all.find((cost) => cost.currency === currency)?.microPerHour ?? microPerHour
  return budgetDurationMs(remainingLimitMicro({ state, at: { wallMs } }, limit.currency), rate)
}

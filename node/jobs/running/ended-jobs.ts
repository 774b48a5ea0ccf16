/** Moves this node's ended jobs from the protocol's state into the history, and enforces the history's limits. */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { DAY_MS } from '../../core/text/duration.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { PeerRecord, PeerState } from '../../../protocol/peer.ts'
import { forgettableJobs, forgottenRecord } from '../../../protocol/requester/forget.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { seenRun } from '../../../protocol/requester/running/seen-run.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import { ENTRIES_PER_SLICE, type History } from '../history/history.ts'
import type { Store } from '../../core/store/store.ts'
import type { JobFiles } from '../../files/transfer/job-files.ts'
import type { Receipts } from '../receipts/receipts.ts'
import type { ManagedNetwork } from '../members/managed-network.ts'
import { jobView } from './views.ts'
import type { CostLedger } from '../costs/ledger.ts'

const MIB = 2 ** 20
/** Removing fewer jobs than this does not justify a new snapshot. */
const SNAPSHOT_THRESHOLD = 1000

export interface EndedJobsOptions {
  history: History
  files: JobFiles
  receipts: Pick<Receipts, 'collect'>
  costLedger: Pick<CostLedger, 'settle'>
  clock: Clock
  managed?: Pick<ManagedNetwork, 'roll'> | undefined
  config: Pick<Config, 'historyDays' | 'historyLogsMib'>
}

/** All steps are idempotent. A crash can leave a job in both the state and the history; the state then wins. */
export class EndedJobs {
  #options: EndedJobsOptions

  constructor(options: EndedJobsOptions) {
    this.#options = options
  }

  /**
   * Stores all ended jobs, and drops those that the state no longer needs. Runs before the protocol starts, because
   * they can be thousands. Deleting their files is slow, and is left to `release` so that it does not delay startup.
   */
  async settle(
    recovered: PeerState,
    store: Pick<Store, 'journal' | 'snapshot'>,
    applyAll: (state: PeerState, records: readonly PeerRecord[]) => PeerState
  ): Promise<PeerState> {
    const { clock, receipts, costLedger } = this.#options
    const forgettable = forgettableJobs(recovered.requester, clock.wallMs())
    try {
      await this.store(recovered, Object.values(recovered.requester.jobs).filter(hasEnded))
      if (forgettable.length > 0) await receipts.collect(recovered)
      await costLedger.settle(forgettable, clock.wallMs())
    } catch {
      // A full disk must not keep the node from starting. The jobs stay in the state until the next sweep.
      return recovered
    }
    if (forgettable.length === 0) return recovered
    const records = forgettable.map(forgottenRecord)
    await store.journal.append(records)
    const state = applyAll(recovered, records)
    if (forgettable.length >= SNAPSHOT_THRESHOLD) await store.snapshot(state)
    return state
  }

  /** Inserts or updates jobs in the history. */
  async store(state: PeerState, jobs: readonly Job[]): Promise<void> {
    const { history, files, clock, managed } = this.#options
    for (const slice of slicesOf(jobs)) {
      const entries = slice.map(async (job) => {
        const record = files.get(job.job)
        const seen = seenRun(job, state.requester.progress[job.job])
        // Progress reports do not survive a restart, so fall back to the history.
        const run = seen?.stepsPerSecond === undefined ? ((await history.get(job.job))?.run ?? seen) : seen
        const view = jobView(state, job, record, clock.wallMs(), managed?.roll?.limits)
        return { view, record, diskBytes: await files.diskBytes(job.job), run }
      })
      await history.put(await Promise.all(entries))
      await yieldToEventLoop()
    }
  }

  /**
   * Moves the ended jobs that the protocol no longer needs from its state into the history.
   * @param forget sends `forgetJob` to the protocol, and waits for the journal write
   */
  async moveOut(stateOf: () => PeerState, forget: (jobs: readonly JobId[]) => Promise<void>): Promise<void> {
    const { receipts, costLedger, clock } = this.#options
    const forgettable = forgettableJobs(stateOf().requester, clock.wallMs())
    if (forgettable.length === 0) return
    await this.store(stateOf(), forgettable)
    for (const { job } of forgettable) await receipts.collect(stateOf(), job)
    await costLedger.settle(forgettable, clock.wallMs())
    const ids = forgettable.map(({ job }) => job)
    await forget(ids)
    await this.#release(ids.filter((job) => stateOf().requester.jobs[job] === undefined))
  }

  /**
   * Deletes the files of a job that is not in the state. Its log is kept if the job is in the history; otherwise the
   * job was never submitted.
   */
  async release(job: JobId): Promise<void> {
    const { history, files } = this.#options
    await ((await history.has(job)) ? this.#release([job]) : files.remove(job))
  }

  /** Enforces the size limit on logs, oldest first, and the retention period of jobs. */
  async trim(): Promise<void> {
    const { history, files, clock, config } = this.#options
    // A job that is still in the state needs its record, which `remove` deletes too.
    const remove = async (job: JobId): Promise<boolean> => {
      if (files.get(job) !== undefined) return false
      await files.remove(job)
      return true
    }
    await history.trimLogs(config.historyLogsMib * MIB, remove)
    const oldestAt = clock.wallMs() - config.historyDays * DAY_MS
    // If even the newest job seems that old, the clock is probably wrong, and trimming would delete everything.
    if (await history.hasSince(oldestAt)) await history.forgetBefore(oldestAt, remove)
  }

  async #release(jobs: readonly JobId[]): Promise<void> {
    for (const slice of slicesOf(jobs)) {
      await this.#options.files.release(slice)
      await yieldToEventLoop()
    }
  }
}

function hasEnded({ state }: Job): boolean {
  return state === JobState.ended
}

function slicesOf<T>(items: readonly T[]): T[][] {
  const count = Math.ceil(items.length / ENTRIES_PER_SLICE)
  return Array.from({ length: count }, (_, at) => items.slice(at * ENTRIES_PER_SLICE, (at + 1) * ENTRIES_PER_SLICE))
}

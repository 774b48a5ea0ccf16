/**
 * The requester's copy of a job's checkpoint storage. A single-provider job has no second member to replicate to, so
 * the requester makes the copy: after each progress report, and periodically for programs that never report. If the
 * provider is lost, a later attempt restores from this copy.
 */
import { KeyedQueue } from '../../core/queues.ts'
import { EndCause, type JobId, type PeerId } from '../../../protocol/messages/messages.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import { compareVersions, type StorageEntry, type StorageVersion } from './entry.ts'
import type { DiskStore } from './disk-store.ts'
import { restoreStorage } from './restore.ts'
import { PROGRAM_STORAGE, type StorageSpec } from './room.ts'
import type { StorageService } from './service.ts'

/**
 * Exponential backoff: if a job has stored nothing, or the copy was incomplete, the next reports are skipped, starting
 * with 1 and doubling up to this number. Periodic copies are skipped only after an incomplete copy, which costs a
 * transfer.
 */
const MAX_SKIPPED = 64
/** The interval of periodic copies. */
const COPY_EVERY_MS = 60_000
/** If this node never learns that the job has ended, its copy is deleted this long after the last change. */
const RETENTION_MS = 7 * 86_400_000
/** How often an unchanged copy is opened to refresh its last-use time. Otherwise it could be evicted as unused. */
const OPEN_EVERY_MS = 600_000
/** Maximum requests to a departing provider: one to copy, one to confirm, and one in case either fails. */
const MAX_FINAL_COPY_ROUNDS = 3
const NO_VERSION: StorageVersion = { attempt: 0, seq: 0 }

export interface RequesterCopiesOptions {
  self: PeerId
  storages: Pick<StorageService, 'stores' | 'maxBytes' | 'source'>
  /**
   * Which of a job's two storages to copy: the program's own (the default), or the automatic backup of its other files.
   */
  room?: StorageSpec
  events: Pick<EventLog, 'subscribe' | 'emit'>
  /** Returns the provider of a single-provider job that may resume on another. Undefined for all other jobs. */
  onlyProvider: (job: JobId) => PeerId | undefined
  /**
   * Set for a job whose backup nobody has asked for. Its copies begin after that delay, and end with the program.
   * `hasRoom` gets the bytes that a copy would add, and its size.
   */
  defaultBackup?: (
    job: JobId
  ) => { afterMs: number; hasRoom: (newBytes: number, bytes: number) => Promise<boolean> } | undefined
  /** Runs when a job has ended, after its last copy, and resolves with whether that copy may be deleted. */
  onEnded?: (job: JobId) => Promise<boolean>
  /** The interval of periodic copies. @default 60000 */
  copyEveryMs?: number
  /** A long poll, which replaces the periodic requests while the storage does not change. */
  awaitChange?: StorageService['awaitChange']
  /** Overrides `OPEN_EVERY_MS`, for tests. @default 600000 */
  openEveryMs?: number
}

class CopyState {
  /** The report that triggers the next copy. */
  pendingReport: LogEvent | undefined
  reportsToSkip = 0
  reportsSkipped = 0
  /** Whether the provider had stored nothing at the last check. */
  isEmpty = false
  /** The latest version that was copied completely. */
  completeVersion?: StorageVersion
  /** The provider's version, if the last request found nothing to copy and nothing is left to confirm. */
  idleVersion: StorageVersion | undefined
  /** When the local copy was last confirmed to be complete. */
  openedMs = 0
}

/** Listens to the event log until `stop`. */
export class RequesterCopies {
  readonly #options: RequesterCopiesOptions
  readonly #jobs = new Map<JobId, CopyState>()
  /** Aborting one ends a job's periodic copies. */
  readonly #pollings = new Map<JobId, AbortController>()
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  /** Serializes each job's copies, and their final removal. */
  readonly #queue = new KeyedQueue()

  constructor(options: RequesterCopiesOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  async stop(): Promise<void> {
    this.#unsubscribe()
    this.#stopping.abort()
    for (const polling of this.#pollings.values()) polling.abort()
    await this.#queue.idle()
  }

  /** Resolves once all started copies and `onEnded` have finished. */
  async settled(job: JobId): Promise<void> {
    await this.#queue.run(job, async () => {})
  }

  /** Like `settled`, for a job that has ended. If its copy had to be kept, `onEnded` runs again. */
  async finish(job: JobId): Promise<void> {
    const retry = async (): Promise<void> => {
      if (await this.#hasCopy(job)) await this.#useLastCopy(job, true)
    }
    await this.#queue.run(job, retry).catch(() => {})
  }

  async #hasCopy(job: JobId): Promise<boolean> {
    return (await this.#options.storages.stores.note(job))?.kind !== undefined
  }

  /** @param wasCopied false if this node has made no copy since it started */
  async #useLastCopy(job: JobId, wasCopied: boolean): Promise<void> {
    const { onEnded, storages } = this.#options
    if ((await onEnded?.(job)) !== false && (wasCopied || (await this.#hasCopy(job)))) await storages.stores.forget(job)
  }

  #onEvent(event: LogEvent): void {
    const { job } = event
    if (job === undefined) return
    if (event.event === 'job:ended') this.#onEnded(job)
    if (this.#options.defaultBackup?.(job) !== undefined) return this.#onDefaultEvent(job, event)
    const isWithdrawn = event.event === 'job:lease-ended' && event['cause'] === EndCause.withdrawn
    // A job that autoscales also has workers, but its storage is copied only from the lead.
    const peer = this.#options.onlyProvider(job)
    if (isWithdrawn && (peer ?? event.peer) === event.peer && this.#pollings.has(job)) this.#onWithdrawn(job, event)
    if (peer === undefined) return
    if (isRunning(event)) this.#onRunning(job, event)
    if (event.event === 'job:progress') this.#onProgress(job, { ...event, peer })
  }

  #onDefaultEvent(job: JobId, event: LogEvent): void {
    if (isRunning(event)) this.#onRunning(job, event, this.#options.defaultBackup?.(job)?.afterMs)
    // The result is about to need the link.
    if (event.event === 'job:finishing') this.#pollings.get(job)?.abort()
  }

  #onRunning(job: JobId, event: LogEvent, afterMs?: number): void {
    const { copyEveryMs = COPY_EVERY_MS, onlyProvider, awaitChange } = this.#options
    const peer = onlyProvider(job)
    const polling = new AbortController()
    let isWaiting = false
    const copyPeriodically = async (): Promise<void> => {
      if (isWaiting) return
      const state = this.#jobs.get(job)
      if (awaitChange !== undefined && peer !== undefined && state?.idleVersion !== undefined) {
        isWaiting = true
        const request = { job, attempt: event.attempt ?? 1, seen: state.idleVersion }
        const hasChanged = await awaitChange(peer, request, polling.signal).catch(() => true)
        isWaiting = false
        if (polling.signal.aborted || (!hasChanged && (state.isEmpty || this.#isFresh(state)))) return
      }
      if (state?.isEmpty === true) state.reportsSkipped = state.reportsToSkip
      this.#onProgress(job, { ...event, ...(peer && { peer }) })
    }
    let timer: NodeJS.Timeout
    const begin = (): void => void (timer = setInterval(() => void copyPeriodically(), copyEveryMs).unref())
    // A job that was running when this node started may be much older.
    if (afterMs === undefined || event.event === 'job:resumed') begin()
    else timer = setTimeout(begin, afterMs).unref()
    polling.signal.addEventListener('abort', () => clearInterval(timer))
    this.#pollings.get(job)?.abort()
    this.#pollings.set(job, polling)
  }

  /**
   * Makes a final copy when the provider withdraws from the lease. It may be about to shut down and lose its disk, and
   * waits for a request that confirms that the copy is complete.
   */
  #onWithdrawn(job: JobId, { attempt = 1, peer = '' }: LogEvent): void {
    if (peer === this.#options.self) return
    const state = this.#jobs.get(job) ?? new CopyState()
    this.#jobs.set(job, state)
    const copyAndConfirm = async (): Promise<void> => {
      for (let round = 0; round < MAX_FINAL_COPY_ROUNDS; round++) {
        const previousVersion = state.completeVersion
        if ((await this.#copyFrom(peer, job, attempt, state)) === 'all' && state.completeVersion === previousVersion)
          return
      }
    }
    this.#queue.run(job, copyAndConfirm).catch(() => {})
  }

  #isFresh({ openedMs }: CopyState): boolean {
    return performance.now() - openedMs < (this.#options.openEveryMs ?? OPEN_EVERY_MS)
  }

  #onEnded(job: JobId): void {
    this.#pollings.get(job)?.abort()
    this.#pollings.delete(job)
    const wasCopied = this.#jobs.delete(job)
    this.#queue.run(job, async () => await this.#useLastCopy(job, wasCopied)).catch(() => {})
  }

  #onProgress(job: JobId, event: LogEvent): void {
    const state = this.#jobs.get(job) ?? new CopyState()
    if (state.reportsSkipped < state.reportsToSkip) {
      state.reportsSkipped++
      return
    }
    const isIdle = state.pendingReport === undefined
    state.pendingReport = event
    this.#jobs.set(job, state)
    if (isIdle) this.#queue.run(job, async () => await this.#copy(job, state)).catch(() => {})
  }

  async #copy(job: JobId, state: CopyState): Promise<void> {
    const { attempt = 1, peer = '' } = state.pendingReport ?? {}
    state.pendingReport = undefined
    if (peer === this.#options.self || this.#stopping.signal.aborted) return
    const copied = await this.#copyFrom(peer, job, attempt, state)
    const isEmpty = copied === 'nothing'
    // Reset the backoff when the storage stops being empty, so that the first incomplete copy is retried soon.
    const previousSkips = isEmpty === state.isEmpty ? state.reportsToSkip : 0
    state.reportsSkipped = 0
    state.isEmpty = isEmpty
    state.reportsToSkip = copied === 'all' ? 0 : Math.min(MAX_SKIPPED, previousSkips * 2 + 1)
  }

  /**
   * Resolves with how much of the provider's storage was copied. `nothing` means that it is empty, or the provider did
   * not respond.
   */
  async #copyFrom(peer: PeerId, job: JobId, attempt: number, state: CopyState): Promise<'all' | 'some' | 'nothing'> {
    const { self, storages, events, room = PROGRAM_STORAGE } = this.#options
    const backup = this.#options.defaultBackup?.(job)
    const source = storages.source(self, job, attempt, backup !== undefined)
    const signal = backup === undefined ? this.#stopping.signal : this.#pollings.get(job)?.signal
    if (signal === undefined || signal.aborted) return 'nothing'
    state.idleVersion = undefined
    const index = await source
      .index(peer, AbortSignal.any([signal, AbortSignal.timeout(10_000)]), state.completeVersion)
      .catch(() => undefined)
    if (index === undefined) {
      if (backup === undefined) return 'nothing'
      // The provider may never make one, so wait for a change instead of asking every second.
      state.idleVersion = NO_VERSION
      // A silent provider is awaited for days, during which the copy must not expire.
      if (!this.#isFresh(state)) await storages.stores.withStore(job, async () => (state.openedMs = performance.now()))
      return 'nothing'
    }
    const isUnchanged =
      state.completeVersion !== undefined && compareVersions(index.version, state.completeVersion) === 0
    if (isUnchanged || index.entries.length === 0) state.idleVersion = index.version
    if (isUnchanged && this.#isFresh(state)) return 'all'
    if (!isUnchanged && index.entries.length === 0) return 'nothing'
    const store = await storages.stores.acquire(job, { requester: self, retentionMs: RETENTION_MS, kind: 'copy' })
    const isUpToDate = (): boolean =>
      compareVersions(store.version, index.version) === 0 && store.missing().length === 0
    const markComplete = (): 'all' => {
      state.completeVersion = index.version
      state.openedMs = performance.now()
      return 'all'
    }
    try {
      if (isUpToDate()) return markComplete()
      if ((await backup?.hasRoom(bytesOf(index.entries, store), bytesOf(index.entries))) === false) return 'some'
      await restoreStorage({
        job,
        attempt: index.version.attempt,
        isCopy: true,
        restoreTimeoutMs: 0,
        store,
        source: { index: async () => index, object: source.object },
        holders: [peer],
        // The previous copy stays until this one is complete.
        maxBytes: storages.maxBytes + store.bytes,
        signal,
        emit: (event, fields) => {
          if (event === 'storage:restored')
            events.emit({ event: 'storage:copied', job, attempt, room: room.kind, ...fields })
        }
      })
      return isUpToDate() ? markComplete() : 'some'
    } finally {
      await storages.stores.release(job)
    }
  }
}

/** This node may have restarted while the program ran. */
function isRunning(event: LogEvent): boolean {
  return event.event === 'job:started' || (event.event === 'job:resumed' && event['state'] === 'running')
}

/** The size of the objects, except those that are `here`. */
function bytesOf(entries: readonly StorageEntry[], here?: DiskStore): number {
  const sizes = new Map(entries.map(({ sha256, sizeBytes }) => [sha256, here?.has(sha256) === true ? 0 : sizeBytes]))
  return [...sizes.values()].reduce((sum, size) => sum + size, 0)
}

/**
 * The requester's copy of a run's storage. A job on one provider has no second member for a copy, so its requester
 * makes one: each time that the program reports its progress, and at an interval for a program that never reports. If
 * the provider is lost, a later attempt finds the copy here.
 */
import { KeyedQueue } from '../../core/queues.ts'
import { EndCause, type JobId, type PeerId } from '../../../protocol/messages/messages.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import { compareVersions, type StorageVersion } from './entry.ts'
import { restoreStorage } from './restore.ts'
import { PROGRAM_ROOM, type StorageRoom } from './room.ts'
import type { StorageService } from './service.ts'

/**
 * If a job has stored nothing, or the copy was incomplete, the next reports are skipped: 1, then twice as many each
 * time, up to this number. Those at an interval are only skipped after an incomplete one, which costs a transfer.
 */
const MAX_SKIPPED = 64
/** How often a program that does not report is copied. */
const COPY_EVERY_MS = 60_000
/** If this node never hears that the job has ended, its copy is deleted this long after the last change. */
const RETENTION_MS = 7 * 86_400_000
/** How often a copy that has not changed is opened. Otherwise it would count as unused, and others could take its room. */
const OPEN_EVERY_MS = 600_000
/** Requests to a provider that leaves: one to copy, one to confirm, and one in case either fails. */
const LAST_ROUNDS = 3

export interface RequesterCopiesOptions {
  self: PeerId
  storages: Pick<StorageService, 'stores' | 'maxBytes' | 'source'>
  /** Which of a run's two storages is copied. Default: the program's own. */
  room?: StorageRoom
  events: Pick<EventLog, 'subscribe' | 'emit'>
  /** The provider of a job that has only one and may continue on another. Undefined for all other jobs. */
  onlyProvider: (job: JobId) => PeerId | undefined
  /** Runs when a job has ended, after its last copy and before that is deleted. */
  onEnded?: (job: JobId) => Promise<void>
  /** How often a program that does not report is copied. @default 60000 */
  copyEveryMs?: number
  /** For tests. @default 600000 */
  openEveryMs?: number
}

class CopyState {
  /** A report that arrived during the copy; it leads to another one. */
  next: LogEvent | undefined
  toSkip = 0
  skipped = 0
  /** Whether the provider had stored nothing when it was last asked. */
  isEmpty = false
  /** The version of which everything is here. */
  whole?: StorageVersion
  /** When the copy was last found to be here. */
  openedMs = 0
}

/** Listens to the event log until `stop`. */
export class RequesterCopies {
  readonly #options: RequesterCopiesOptions
  readonly #jobs = new Map<JobId, CopyState>()
  readonly #timers = new Map<JobId, NodeJS.Timeout>()
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  /** The copies of a job, and at last their removal. */
  readonly #work = new KeyedQueue()

  constructor(options: RequesterCopiesOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  async stop(): Promise<void> {
    this.#unsubscribe()
    this.#stopping.abort()
    for (const timer of this.#timers.values()) clearInterval(timer)
    await this.#work.idle()
  }

  /** Resolves once the copies that have begun, and `onEnded`, are done. */
  async settled(job: JobId): Promise<void> {
    await this.#work.run(job, async () => {})
  }

  #onEvent(event: LogEvent): void {
    const { job } = event
    if (job === undefined) return
    if (event.event === 'job:ended') this.#onEnded(job)
    const isWithdrawn = event.event === 'job:lease-ended' && event['cause'] === EndCause.withdrawn
    if (isWithdrawn && this.#timers.has(job)) this.#onWithdrawn(job, event)
    if (this.#options.onlyProvider(job) === undefined) return
    // This node may have restarted while the program ran.
    const isRunning = event.event === 'job:started' || (event.event === 'job:resumed' && event['state'] === 'running')
    if (isRunning) this.#onRunning(job, event)
    if (event.event === 'job:progress') this.#onProgress(job, event)
  }

  #onRunning(job: JobId, event: LogEvent): void {
    const { copyEveryMs = COPY_EVERY_MS, onlyProvider } = this.#options
    const peer = onlyProvider(job)
    const copy = (): void => {
      const known = this.#jobs.get(job)
      if (known?.isEmpty === true) known.skipped = known.toSkip
      this.#onProgress(job, { ...event, ...(peer && { peer }) })
    }
    clearInterval(this.#timers.get(job))
    this.#timers.set(job, setInterval(copy, copyEveryMs).unref())
  }

  /** The provider may be about to exit with its disk. It waits for a request which shows that everything is here. */
  #onWithdrawn(job: JobId, { attempt = 1, peer = '' }: LogEvent): void {
    if (peer === this.#options.self) return
    const state = this.#jobs.get(job) ?? new CopyState()
    this.#jobs.set(job, state)
    const copyAndConfirm = async (): Promise<void> => {
      for (let round = 0; round < LAST_ROUNDS; round++) {
        const before = state.whole
        if ((await this.#copyFrom(peer, job, attempt, state)) === 'all' && state.whole === before) return
      }
    }
    this.#work.run(job, copyAndConfirm).catch(() => {})
  }

  #onEnded(job: JobId): void {
    clearInterval(this.#timers.get(job))
    this.#timers.delete(job)
    this.#work.run(job, async () => await this.#options.onEnded?.(job)).catch(() => {})
    if (!this.#jobs.delete(job)) return
    this.#work.run(job, async () => await this.#options.storages.stores.forget(job)).catch(() => {})
  }

  #onProgress(job: JobId, event: LogEvent): void {
    const known = this.#jobs.get(job) ?? new CopyState()
    if (known.skipped < known.toSkip) {
      known.skipped++
      return
    }
    const isIdle = known.next === undefined
    known.next = event
    this.#jobs.set(job, known)
    if (isIdle) this.#work.run(job, async () => await this.#copy(job, known)).catch(() => {})
  }

  async #copy(job: JobId, state: CopyState): Promise<void> {
    const { attempt = 1, peer = '' } = state.next ?? {}
    state.next = undefined
    if (peer === this.#options.self || this.#stopping.signal.aborted) return
    const copied = await this.#copyFrom(peer, job, attempt, state)
    const isEmpty = copied === 'nothing'
    // The first incomplete copy is soon repeated, however long there was nothing before.
    const before = isEmpty === state.isEmpty ? state.toSkip : 0
    state.skipped = 0
    state.isEmpty = isEmpty
    state.toSkip = copied === 'all' ? 0 : Math.min(MAX_SKIPPED, before * 2 + 1)
  }

  /** Resolves with how much of what the provider has stored is here. `nothing`: it has stored nothing, or is silent. */
  async #copyFrom(peer: PeerId, job: JobId, attempt: number, state: CopyState): Promise<'all' | 'some' | 'nothing'> {
    const { self, storages, events, room = PROGRAM_ROOM } = this.#options
    const source = storages.source(self, job, attempt)
    const index = await source
      .index(peer, AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(10_000)]), state.whole)
      .catch(() => undefined)
    if (index === undefined) return 'nothing'
    const isKnown = state.whole !== undefined && compareVersions(index.version, state.whole) === 0
    if (isKnown && performance.now() - state.openedMs < (this.#options.openEveryMs ?? OPEN_EVERY_MS)) return 'all'
    if (!isKnown && index.entries.length === 0) return 'nothing'
    const store = await storages.stores.acquire(job, { requester: self, retentionMs: RETENTION_MS })
    const isHere = (): boolean => compareVersions(store.version, index.version) === 0 && store.missing().length === 0
    const noteWhole = (): 'all' => {
      state.whole = index.version
      state.openedMs = performance.now()
      return 'all'
    }
    try {
      if (isHere()) return noteWhole()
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
        signal: this.#stopping.signal,
        emit: (event, fields) => {
          if (event === 'storage:restored')
            events.emit({ event: 'storage:copied', job, attempt, room: room.kind, ...fields })
        }
      })
      return isHere() ? noteWhole() : 'some'
    } finally {
      await storages.stores.release(job)
    }
  }
}

/**
 * Runs one batch of OpenAI's Batch API: validates its input file, sends each request, and writes the output and error
 * files. A batch's `owner` is the digest of the API key that created it, or '' for local clients. A guest is a client
 * with such a key.
 */
import { rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { Semaphore } from '../../core/semaphore.ts'
import { Queue } from '../../core/queues.ts'
import { type ClientFiles, nowS } from '../client-files/client-files.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import type { Workload } from '../base/workloads.ts'
import { SavedState } from '../base/saved-state.ts'
import type { Refusal } from '../base/api-errors.ts'
import type { ServiceMetrics } from '../serving/metrics.ts'
import type { Guest } from '../serving/guest.ts'
import type { Served } from '../serving/gateway/target.ts'
import type { BatchRegistry } from '../serving/shown-batches.ts'
import { BatchDispatcher } from './access.ts'
import { type Batch, type BatchError, type BatchRecord, BatchStatus, hasEnded } from './batch.ts'
import { type BatchRequest, readBatchRequests, checkInput } from './input.ts'
import { type Admission, LineRun } from './line-run.ts'
import type { ResultFile } from './result-file.ts'
import { Results } from './results.ts'
import type { DatasetRules } from '../../jobs/dataset-rules.ts'

/** The memory budget for all requests in flight. */
const MAX_IN_FLIGHT_BYTES = 128 * 1024 * 1024
/** A request counts as at least this large, to allow for its response. */
const MIN_REQUEST_BYTES = 64 * 1024
/** A request waits for memory until the batch ends. Node.js timers allow at most 24 days. */
const NO_LIMIT_MS = 86_400_000 * 20
/** The delay before a retry when the disk is full. */
const RETRY_MS = 1000

/** The dependencies that all batches share. */
export interface BatchParts {
  files: ClientFiles
  /** Rejects if one of the paths belongs to a dataset that the job's providers may not receive. */
  admit: DatasetRules['admit']
  /** Finds the service that serves a model, among those that the batch's owner may use. */
  find: (model: string, guest: Guest | undefined) => Served | Refusal
  /** The registry that lists batches whose service was stopped. */
  orphans: Pick<BatchRegistry, 'join'>
  metrics: () => Promise<ServiceMetrics>
  /** Looks up an API key by its digest. Resolves with undefined if the key was removed. */
  guest: (owner: string) => Promise<Guest | undefined>
}

/** Why a batch ends before all requests have a result. `left` means that the node is shutting down. */
type StopReason = 'expired' | 'cancelled' | 'left'
const NOT_EXECUTED = {
  expired: {
    code: 'batch_expired',
    message: 'This request could not be executed before the completion window expired.'
  },
  cancelled: { code: 'batch_cancelled', message: 'This request was not executed, because the batch was cancelled.' }
}

export class BatchRun implements Workload {
  readonly #parts: BatchParts
  readonly #state: SavedState<BatchRecord>
  readonly #results: Results
  readonly #stopped = new AbortController()
  #dispatcher: BatchDispatcher | undefined
  #stopReason: StopReason | undefined
  #running: Promise<void> = Promise.resolve()

  constructor(parts: BatchParts, folder: WorkloadFolder<BatchRecord>, record: BatchRecord) {
    this.#parts = parts
    this.#state = new SavedState(folder, record)
    this.#results = new Results(folder.dir)
  }

  get createdMs(): number {
    return this.#state.value.createdMs
  }

  get owner(): string {
    return this.#state.value.owner
  }

  get batch(): Batch {
    const { batch } = this.#state.value
    if (hasEnded(batch)) return batch
    const { completed, failed, usage, output, errors } = this.#results
    const waits = this.#state.trouble || output.trouble || errors.trouble || this.#dispatcher?.waits
    const request_counts = { ...batch.request_counts, completed, failed }
    return { ...batch, request_counts, usage, ...(waits === undefined ? {} : { waits }) }
  }

  start(): void {
    if (hasEnded(this.batch)) return
    this.#running = this.#run().catch(async (error: Error) => {
      if (this.#stopReason === 'left') return
      await this.#fail([{ code: 'internal_error', message: error.message, param: null, line: null }])
    })
  }

  /** Resolves once the cancellation is saved. Requests in flight end soon after. */
  async cancel(): Promise<void> {
    await this.#state.change(({ batch, ...record }) =>
      hasEnded(batch) || batch.status === BatchStatus.cancelling
        ? undefined
        : { ...record, batch: { ...batch, status: BatchStatus.cancelling, cancelling_at: nowS() } }
    )
    this.#stop('cancelled')
  }

  async leave(): Promise<void> {
    this.#stop('left')
    await Promise.all([this.#results.close(), this.#state.close()])
    await this.#running
  }

  #stop(reason: StopReason): void {
    // Shutdown takes precedence: the node finishes the batch after its restart.
    if (reason === 'left') this.#stopReason = reason
    else this.#stopReason ??= reason
    this.#stopped.abort()
  }

  async #run(): Promise<void> {
    const { owner, batch } = this.#state.value
    const guest = owner === '' ? undefined : await this.#parts.guest(owner)
    const isRevoked = owner !== '' && guest === undefined
    if (batch.status === BatchStatus.cancelling || isRevoked) this.#stop('cancelled')
    const onRevoked = (): void => this.#stop('cancelled')
    guest?.revoked.addEventListener('abort', onRevoked)
    const endsAt = Math.min(batch.expires_at * 1000, guest?.record.expiresAt ?? Number.POSITIVE_INFINITY)
    const expiryTimer = setTimeout(() => this.#stop('expired'), Math.max(0, endsAt - Date.now()))
    try {
      if (batch.status === BatchStatus.validating && !(await this.#validate(guest))) return
      await this.#results.open()
      if (this.#stopReason === undefined) await this.#sendRequests(guest)
      if (this.#stopReason !== 'left') await this.#finish()
    } finally {
      clearTimeout(expiryTimer)
      guest?.revoked.removeEventListener('abort', onRevoked)
    }
  }

  /** @returns false if the input file is invalid */
  async #validate(guest: Guest | undefined): Promise<boolean> {
    const { files, find } = this.#parts
    const { input_file_id: file, endpoint } = this.batch
    const modelError = (model: string): string | undefined => {
      const found = find(model, guest)
      return 'status' in found ? found.message : undefined
    }
    const input = await checkInput(files.path(file), endpoint, modelError)
    if ('errors' in input) {
      await this.#fail(input.errors)
      return false
    }
    const { total, model } = input
    await this.#save(({ request_counts: counts, status, ...batch }) => ({
      ...batch,
      model,
      request_counts: { ...counts, total },
      in_progress_at: nowS(),
      // It may have been cancelled meanwhile.
      status: status === BatchStatus.validating ? BatchStatus.inProgress : status
    }))
    return true
  }

  async #sendRequests(guest: Guest | undefined): Promise<void> {
    const { files, find, metrics, orphans } = this.#parts
    const { id, endpoint, model: requestedModel, input_file_id: file } = this.batch
    const { signal } = this.#stopped
    const model = requestedModel ?? ''
    const dispatcher = new BatchDispatcher({
      path: endpoint,
      model,
      guest,
      signal,
      orphans,
      metrics: await metrics(),
      // Skip the check for a guest, who must not learn which files this node's datasets contain.
      checkRules: async (job) => {
        if (guest === undefined) await this.#parts.admit(job, [files.path(file)])
      },
      find: () => {
        const found = find(model, guest)
        return 'status' in found ? undefined : found
      },
      view: () => {
        const { total, completed, failed } = this.batch.request_counts
        return { batch: id, key: guest?.record.name, total, done: completed + failed }
      }
    })
    this.#dispatcher = dispatcher
    const memory = new Semaphore(MAX_IN_FLIGHT_BYTES)
    // Requests that are suspected of crashing replicas go through this queue, one at a time.
    const suspectQueue = new Queue()
    const inFlight = new Set<Promise<void>>()
    const run = async (request: BatchRequest, admission: Admission): Promise<void> => {
      const result = await new LineRun(dispatcher, suspectQueue).run(request, admission)
      if (result !== undefined) await this.#results.add(result)
    }
    try {
      for await (const request of readBatchRequests(files.path(file))) {
        if (this.#results.has(request.customId)) continue
        const bytes = Math.max(MIN_REQUEST_BYTES, request.body.length)
        const admission = (await memory.acquire(bytes, NO_LIMIT_MS, signal)) ? await dispatcher.admit() : undefined
        if (admission === undefined) break
        const task: Promise<void> = run(request, admission).finally(() => {
          memory.release(bytes)
          inFlight.delete(task)
        })
        inFlight.add(task)
      }
      await Promise.all(inFlight)
    } finally {
      dispatcher.close()
    }
  }

  async #finish(): Promise<void> {
    const { input_file_id: file, request_counts: counts, status } = this.batch
    const isComplete = counts.completed + counts.failed === counts.total && status !== BatchStatus.cancelling
    const stopReason = this.#stopReason === 'expired' || this.#stopReason === 'cancelled' ? this.#stopReason : undefined
    if (isComplete) await this.#save((batch) => ({ ...batch, status: BatchStatus.finalizing, finalizing_at: nowS() }))
    else if (stopReason !== undefined) await this.#failRemaining(this.#parts.files.path(file), NOT_EXECUTED[stopReason])
    const { outputId, errorId } = this.#state.value
    const output_file_id = await this.#publish(outputId, this.#results.output, 'output')
    const error_file_id = await this.#publish(errorId, this.#results.errors, 'error')
    // The node resumes here after its restart.
    if (this.#stopReason === 'left') return
    const finalStatus = isComplete ? BatchStatus.completed : (stopReason ?? BatchStatus.cancelled)
    const { request_counts, usage } = this.batch
    const results = { request_counts, usage, output_file_id, error_file_id }
    await this.#save((batch) => ({ ...batch, ...results, status: finalStatus, [`${finalStatus}_at`]: nowS() }))
    if (!hasEnded(this.#state.value.batch)) return
    for (const { path } of [this.#results.output, this.#results.errors]) await rm(path, { force: true })
  }

  async #failRemaining(path: string, error: { code: string; message: string }): Promise<void> {
    let lastWrite: Promise<void> | undefined
    for await (const { customId } of readBatchRequests(path))
      if (!this.#results.has(customId)) lastWrite = this.#results.add({ customId, error })
    // Results are written in order, so it is enough to wait for the last.
    await lastWrite
  }

  /** Adds a result file to the Files API and returns its ID, or null if it is empty. */
  async #publish(id: string, { path, size }: ResultFile, kind: 'output' | 'error'): Promise<string | null> {
    if (size === 0) return null
    const { owner, keptS, batch } = this.#state.value
    const file = { filename: `${batch.id}_${kind}.jsonl`, purpose: 'batch_output', owner, keptS }
    while (this.#stopReason !== 'left')
      try {
        await this.#parts.files.adopt(id, file, path, size)
        return id
      } catch {
        // The disk is full. Retry until there is space.
        await delay(RETRY_MS)
      }
    return null
  }

  async #fail(data: BatchError[]): Promise<void> {
    const errors = { object: 'list' as const, data }
    await this.#save((batch) => ({ ...batch, errors, status: BatchStatus.failed, failed_at: nowS() }))
  }

  async #save(change: (batch: Batch) => Batch): Promise<void> {
    await this.#state.changeWithRetry(({ batch, ...record }) => ({ ...record, batch: change(batch) }))
  }
}

/**
 * The Batch API: files of requests that this node's services process when they have spare capacity. The `owner` of a
 * batch is the digest of the API key that created it, or '' for local clients. A guest is a client with such a key.
 */
import { join } from 'node:path'
import { BATCH_FILE_TTL_S, type ClientFiles, newId, nowS } from '../client-files/client-files.ts'
import { nextCreatedMs } from '../client-files/creation-order.ts'
import { RefusedError } from '../base/api-errors.ts'
import { type WorkloadNode, Workloads } from '../base/workloads.ts'
import type { RouteCaller } from '../serving/gateway/gateway.ts'
import { findTarget, servicesFor } from '../serving/gateway/target.ts'
import type { Services } from '../serving/services.ts'
import { type Batch, type BatchRecord, BatchStatus, hasEnded, NO_USAGE } from './batch.ts'
import { type BatchParts, BatchRun } from './batch-run.ts'
import type { CreateRequest } from './create-request.ts'
import type { RulesNode } from '../base/privacy.ts'

/** The limit on unfinished batches per API key. Each keeps its input file open. */
const MAX_ACTIVE_BATCHES = 100

export interface BatchesOptions {
  node: RulesNode & WorkloadNode
  services: Pick<Services, 'address' | 'served' | 'orphans' | 'damage'>
  files: ClientFiles
  dataDir: string
}

/** All batches, including finished ones. */
export class Batches extends Workloads<BatchRun, BatchRecord> {
  readonly #parts: BatchParts

  constructor({ node, services, files, dataDir }: BatchesOptions) {
    super('batch', join(dataDir, 'batches'), node, services.damage)
    this.#parts = {
      files,
      admit: async (job, paths) => await node.datasetRules.admit(job, paths),
      orphans: services.orphans,
      find: (model, guest) => {
        const found = findTarget('/v1/', { model }, servicesFor(guest, services.served()))
        return 'status' in found ? found : found.served
      },
      metrics: async () => await services.address.metrics(),
      guest: async (owner) => await services.address.keys.withDigest(owner)
    }
    files.addInUseCheck(async (file) => {
      await this.open()
      const activeRun = this.all.find(({ batch }) => batch.input_file_id === file && !hasEnded(batch))
      return activeRun && `the batch ${activeRun.batch.id} is using ${file}`
    })
  }

  protected override async reopen(record: BatchRecord): Promise<void> {
    const run = new BatchRun(this.#parts, this.folder(record.batch.id), record)
    this.add(record.batch.id, run)
    run.start()
  }

  /** @throws RefusedError */
  async create(request: CreateRequest, { owner }: RouteCaller): Promise<Batch> {
    await this.open()
    const { input_file_id, endpoint, completion_window, windowS, metadata, keptS } = request
    const { purpose } = await this.#parts.files.get(input_file_id, 'input_file_id', owner)
    if (purpose !== 'batch') {
      const message = `the file ${input_file_id} was uploaded with the purpose ${purpose}; a batch needs one with the purpose batch`
      throw new RefusedError(400, 'invalid_file', message, 'input_file_id')
    }
    const activeCount = this.all.filter((run) => run.owner === owner && !hasEnded(run.batch)).length
    if (activeCount >= MAX_ACTIVE_BATCHES) {
      const message = `${activeCount} batches are already in progress: wait for one to finish, or cancel one`
      throw new RefusedError(429, 'batch_limit_exceeded', message)
    }
    const id = newId('batch_')
    const created_at = nowS()
    const batch: Batch = {
      id,
      object: 'batch',
      endpoint,
      model: null,
      errors: null,
      input_file_id,
      completion_window,
      status: BatchStatus.validating,
      output_file_id: null,
      error_file_id: null,
      created_at,
      in_progress_at: null,
      expires_at: created_at + windowS,
      finalizing_at: null,
      completed_at: null,
      failed_at: null,
      expired_at: null,
      cancelling_at: null,
      cancelled_at: null,
      request_counts: { total: 0, completed: 0, failed: 0 },
      usage: NO_USAGE,
      metadata
    }
    const record: BatchRecord = {
      batch,
      owner,
      outputId: newId('file-'),
      errorId: newId('file-'),
      keptS,
      createdMs: nextCreatedMs()
    }
    await this.folder(id).save(record)
    await this.reopen(record)
    return batch
  }

  /** The caller's batches, newest first. */
  async list({ owner }: RouteCaller): Promise<Batch[]> {
    await this.open()
    const ownerRuns = this.all.filter((run) => run.owner === owner)
    ownerRuns.sort((a, b) => b.createdMs - a.createdMs)
    return ownerRuns.map(({ batch }) => batch)
  }

  /** @throws RefusedError */
  async view(id: string, caller: RouteCaller): Promise<Batch> {
    return (await this.#find(id, caller)).batch
  }

  /** @throws RefusedError if it has ended */
  async cancel(id: string, caller: RouteCaller): Promise<Batch> {
    const run = await this.#find(id, caller)
    const { status } = run.batch
    if (hasEnded(run.batch))
      throw new RefusedError(409, 'batch_ended', `the batch ${id} cannot be cancelled: it is ${status}`, 'id')
    await run.cancel()
    return run.batch
  }

  /**
   * Removes finished batches whose files have expired, or whose API key was removed.
   * @param hasKey whether an owner's API key is still valid
   */
  async tidy(hasKey: (owner: string) => Promise<boolean>): Promise<void> {
    await this.open()
    for (const { batch, owner } of this.all) {
      const isExpired = nowS() > batch.expires_at + BATCH_FILE_TTL_S
      if (!hasEnded(batch) || (!isExpired && (await hasKey(owner)))) continue
      this.drop(batch.id)
      await this.folder(batch.id).remove()
    }
  }

  async #find(id: string, { owner }: RouteCaller): Promise<BatchRun> {
    await this.open()
    this.damage.checkForClient(id)
    const run = this.get(id)
    if (run?.owner !== owner) throw new RefusedError(404, 'batch_not_found', `there is no batch ${id}`, 'id')
    return run
  }
}

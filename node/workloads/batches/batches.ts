/** The batches of this node: files of questions that its services answer while they have nothing else to do. */
import { join } from 'node:path'
import { BATCH_FILE_S, type ClientFiles, newId, nowS } from '../client-files/client-files.ts'
import { createdMsOf, nextCreatedMs } from '../client-files/creation-order.ts'
import { RefusedError } from '../base/api-errors.ts'
import { Workloads } from '../base/workloads.ts'
import type { Asker } from '../serving/gateway/gateway.ts'
import { findTarget, servicesFor } from '../serving/gateway/target.ts'
import type { Services } from '../serving/services.ts'
import { type Batch, type BatchRecord, BatchStatus, hasEnded, NO_USAGE } from './batch.ts'
import { type BatchParts, BatchRun } from './batch-run.ts'
import type { CreateRequest } from './create-request.ts'
import type { RulesNode } from '../base/privacy.ts'

/** Of one key at one time. Each has its file open. */
const MAX_UNDER_WAY = 100

export interface BatchesOptions {
  node: RulesNode
  services: Pick<Services, 'address' | 'served' | 'orphans'>
  files: ClientFiles
  dataDir: string
}

/** All batches, also those that have ended. */
export class Batches extends Workloads<BatchRun, BatchRecord> {
  readonly #parts: BatchParts

  constructor({ node, services, files, dataDir }: BatchesOptions) {
    super('batch', join(dataDir, 'batches'))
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
    files.keepFor(async (file) => {
      await this.open()
      const user = this.all.find(({ batch }) => batch.input_file_id === file && !hasEnded(batch))
      return user && `the batch ${user.batch.id} is using ${file}`
    })
  }

  protected override async reopen(record: BatchRecord): Promise<void> {
    const run = new BatchRun(this.#parts, this.folder(record.batch.id), record)
    this.add(record.batch.id, run)
    run.start()
  }

  /** @throws RefusedError */
  async create(request: CreateRequest, { owner }: Asker): Promise<Batch> {
    await this.open()
    const { input_file_id, endpoint, completion_window, windowS, metadata, keptS } = request
    const { purpose } = await this.#parts.files.get(input_file_id, 'input_file_id', owner)
    if (purpose !== 'batch') {
      const message = `the file ${input_file_id} was uploaded with the purpose ${purpose}; a batch needs one with the purpose batch`
      throw new RefusedError(400, 'invalid_file', message, 'input_file_id')
    }
    const others = this.all.filter((run) => run.owner === owner && !hasEnded(run.batch)).length
    if (others >= MAX_UNDER_WAY) {
      const message = `${others} batches are already in progress: wait for one to finish, or cancel one`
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

  /** The newest first. */
  async list({ owner }: Asker): Promise<Batch[]> {
    await this.open()
    const own = this.all.filter((run) => run.owner === owner)
    own.sort((a, b) => createdMsOf(b.createdMs, b.batch) - createdMsOf(a.createdMs, a.batch))
    return own.map(({ batch }) => batch)
  }

  /** @throws RefusedError */
  async view(id: string, asker: Asker): Promise<Batch> {
    return (await this.#find(id, asker)).batch
  }

  /** @throws RefusedError if it has ended */
  async cancel(id: string, asker: Asker): Promise<Batch> {
    const run = await this.#find(id, asker)
    const { status } = run.batch
    if (hasEnded(run.batch))
      throw new RefusedError(409, 'batch_ended', `the batch ${id} cannot be cancelled: it is ${status}`, 'id')
    await run.cancel()
    return run.batch
  }

  /** Forgets batches that have ended when their files are gone. @param hasKey whether the key of an owner is still valid */
  async tidy(hasKey: (owner: string) => Promise<boolean>): Promise<void> {
    await this.open()
    for (const { batch, owner } of this.all) {
      const isOver = nowS() > batch.expires_at + BATCH_FILE_S
      if (!hasEnded(batch) || (!isOver && (await hasKey(owner)))) continue
      this.drop(batch.id)
      await this.folder(batch.id).remove()
    }
  }

  async #find(id: string, { owner }: Asker): Promise<BatchRun> {
    await this.open()
    const run = this.get(id)
    if (run?.owner !== owner) throw new RefusedError(404, 'batch_not_found', `there is no batch ${id}`, 'id')
    return run
  }
}

/**
 * This node's fine-tuning jobs. Each trains an adapter in a Swarm job, and then loads it into its service's replicas.
 */
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { type ClientFiles, newId, nowS } from '../client-files/client-files.ts'
import { nextCreatedMs } from '../client-files/creation-order.ts'
import { RefusedError } from '../base/api-errors.ts'
import { Workloads } from '../base/workloads.ts'
import { baseOf, type ServiceSetup } from '../serving/setup.ts'
import { type AdapterNode, Adapters, type TunedServices } from './adapters.ts'
import { baseTemplate } from './base-model.ts'
import type { CreateRequest } from './create-request.ts'
import { checkForJob } from './examples.ts'
import { JobFolder } from './job-folder.ts'
import type { TrainingNode } from './training.ts'
import { hasEnded, type TuningJob, type TuningRecord, TuningStatus } from './tuning-job.ts'
import { TuningRun } from './tuning-run.ts'
import { pricesOf } from '../base/program-job.ts'

export interface FineTuningOptions {
  node: TrainingNode & AdapterNode
  services: TunedServices
  files: ClientFiles
  dataDir: string
}

/** All fine-tuning jobs, including finished ones. */
export class FineTuning extends Workloads<TuningRun, TuningRecord> {
  readonly #options: FineTuningOptions
  readonly #adapters: Adapters

  constructor(options: FineTuningOptions) {
    const folder = join(options.dataDir, 'fine-tuning')
    super('job', join(folder, 'jobs'), options.node, options.services.damage)
    this.#options = options
    this.#adapters = new Adapters(this, options, join(folder, 'served'))
    options.files.addInUseCheck(async (file) => await this.#whyInUse(file))
  }

  protected override async reopen(record: TuningRecord): Promise<void> {
    this.#add(record)
  }

  protected override folder(id: string): JobFolder {
    return new JobFolder(join(this.root, id))
  }

  /** @throws RefusedError */
  async create(request: CreateRequest): Promise<TuningJob> {
    await this.open()
    const { training_file, validation_file, hyperparameters, metadata, suffix } = request
    const { name, tuning } = this.#serviceOf(request.model)
    const { files, node } = this.#options
    const chat = request.chat === true
    if (chat && tuning.program !== undefined) {
      const message = `chat does not apply to ${name}, whose own program gets the file unchanged; leave it out`
      throw new RefusedError(400, 'invalid_value', message, 'chat')
    }
    const rules = { plan: tuning, chat, template: async () => await baseTemplate(node.data, tuning) }
    const warnings = await checkForJob(files, training_file, 'training_file', rules)
    if (validation_file !== null)
      warnings.push(...(await checkForJob(files, validation_file, 'validation_file', rules)))
    const job: TuningJob = {
      object: 'fine_tuning.job',
      id: newId('ftjob-'),
      created_at: nowS(),
      finished_at: null,
      model: name,
      fine_tuned_model: null,
      organization_id: 'swarm',
      status: TuningStatus.queued,
      training_file,
      validation_file,
      result_files: [],
      trained_tokens: null,
      error: null,
      hyperparameters,
      method: { type: 'supervised', supervised: { hyperparameters } },
      seed: request.seed ?? randomInt(2 ** 31),
      estimated_finish: null,
      integrations: [],
      metadata,
      ...(chat && { chat }),
      ...pricesOf(tuning.job)
    }
    const record: TuningRecord = {
      job,
      service: name,
      suffix,
      base: baseOf(tuning),
      checkpoints: [],
      adapters: {},
      createdMs: nextCreatedMs()
    }
    await this.folder(job.id).save(record)
    const run = this.#add(record)
    void run.log({ message: `Created fine-tuning job: ${job.id}` })
    for (const message of warnings) void run.log({ level: 'warn', message })
    return job
  }

  /** Lists the jobs, newest first. */
  async list(): Promise<TuningJob[]> {
    await this.open()
    return this.all.sort((a, b) => b.record.createdMs - a.record.createdMs).map(({ job }) => job)
  }

  /** @throws RefusedError */
  async find(id: string): Promise<TuningRun> {
    await this.open()
    this.damage.checkForClient(id)
    const run = this.get(id)
    if (run === undefined) throw new RefusedError(404, 'job_not_found', `there is no fine-tuning job ${id}`, 'id')
    return run
  }

  /** @throws RefusedError if it has ended */
  async cancel(id: string): Promise<TuningJob> {
    const run = await this.find(id)
    const { job } = run.record
    if (hasEnded(job))
      throw new RefusedError(400, 'job_ended', `the job ${id} has already ended: it is ${job.status}`, 'id')
    await run.cancel()
    return run.job
  }

  /** Describes the job that is training on a file, if there is one. */
  async #whyInUse(file: string): Promise<string | undefined> {
    const activeJob = (await this.list()).find(
      (job) => !hasEnded(job) && (job.training_file === file || job.validation_file === file)
    )
    return activeJob && `the job ${activeJob.id} is training on ${file}`
  }

  /** Removes a fine-tuned model. Replicas that have loaded it keep it until they stop. @throws RefusedError */
  async removeModel(model: string): Promise<void> {
    await this.open()
    const run = this.#runOfModel(model)
    if (run === undefined)
      throw new RefusedError(404, 'model_not_found', `there is no fine-tuned model ${model}`, 'model')
    await run.removeModel(model)
    this.#adapters.refresh(run.record.service)
  }

  /** Running training jobs continue on their providers. */
  override async close(): Promise<void> {
    await Promise.all([this.#adapters.close(), super.close()])
  }

  /** Logs that an engine refused to load an adapter. */
  onRefused(model: string, reason: string): void {
    const run = this.#runOfModel(model)
    const message = `The engine of ${run?.record.service} did not load ${model}: ${reason}`
    void run?.log({ level: 'error', message })
  }

  #runOfModel(model: string): TuningRun | undefined {
    return this.all.find(({ record }) => Object.hasOwn(record.adapters, model))
  }

  #serviceOf(model: string): ServiceSetup & { tuning: NonNullable<ServiceSetup['tuning']> } {
    const setups = this.#options.services.setups()
    const setup = setups.find(({ name }) => name === model)
    const tunable = setups.filter(({ tuning }) => tuning !== undefined).map(({ name }) => name)
    const tunableHint =
      tunable.length === 0
        ? 'no service can be fine-tuned yet'
        : `these services can be fine-tuned: ${tunable.join(', ')}`
    if (setup === undefined)
      throw new RefusedError(
        404,
        'model_not_found',
        `there is no service ${model} to fine-tune; ${tunableHint}`,
        'model'
      )
    const { tuning } = setup
    if (tuning !== undefined) return { ...setup, tuning }
    const message = `the service ${model} cannot be fine-tuned: its service file has no fineTuning section; ${tunableHint}`
    throw new RefusedError(400, 'not_tunable', message, 'model')
  }

  /**
   * The directories of a service's adapters, keyed by model name. A cancelled job counts only if it saved an unfinished
   * adapter.
   */
  adaptersOf(setup: ServiceSetup): Map<string, string> {
    const serviceRuns = this.all.filter(
      ({ record: { job, service, base } }) =>
        (job.status !== TuningStatus.cancelled || job.unfinished !== undefined) &&
        service === setup.name &&
        setup.tuning !== undefined &&
        base === baseOf(setup.tuning)
    )
    return new Map(
      serviceRuns.flatMap(({ record, folder }) =>
        Object.entries(record.adapters).map(([model, name]) => [model, folder.adapter(name)] as const)
      )
    )
  }

  #add(record: TuningRecord): TuningRun {
    const { job, service } = record
    const parts = { ...this.#options, adapters: this.#adapters }
    const run = new TuningRun(parts, this.folder(job.id), record)
    this.add(job.id, run)
    if (!hasEnded(job) || record.awaitsAdapter === true) run.start()
    else if (job.fine_tuned_model !== null || job.unfinished !== undefined) this.#adapters.refresh(service)
    return run
  }
}

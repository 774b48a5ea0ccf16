/** Runs one fine-tuning job, from submission until its adapter is served, and persists its state. */
import { imposedLimit } from '../../jobs/running/imposed-limit.ts'
import { verdictText } from '../../jobs/hazards.ts'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId, Outcome } from '../../../protocol/messages/messages.ts'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { omitUndefined } from '../../core/given.ts'
import { JobPhase } from '../../jobs/job.ts'
import type { Workload } from '../base/workloads.ts'
import { SavedState } from '../base/saved-state.ts'
import { isStopping } from '../base/errors.ts'
import { namedEndDetail } from '../../jobs/job-end.ts'
import { countLines } from './example-counts.ts'
import type { JobFolder } from './job-folder.ts'
import { RefusedError } from '../base/api-errors.ts'
import { submitTraining, type TuningParts } from './training.ts'
import { adapterOutput, csvOf, readResult, stepsOf, copyAdapter, type TrainingResult } from './training-result.ts'
import { hasEnded, modelName, type TuningJob, type TuningRecord, TuningStatus } from './tuning-job.ts'
import { readUnfinished, unfinishedText } from './unfinished.ts'
import { newId, nowS } from '../client-files/client-files.ts'
import { priceProblemText } from '../base/replicas/replica-progress.ts'
import { costField } from '../../jobs/costs/job-cost.ts'
import { knownJob } from '../base/program-job.ts'

const FULL_DISK_RETRY_MS = 5_000

export class TuningRun implements Workload {
  readonly folder: JobFolder
  readonly #parts: TuningParts
  readonly #state: SavedState<TuningRecord>
  readonly #detached = new AbortController()
  #hasWarnedOfTime = false
  #running = Promise.resolve()

  constructor(parts: TuningParts, folder: JobFolder, record: TuningRecord) {
    this.#parts = parts
    this.folder = folder
    this.#state = new SavedState(folder, record)
  }

  get record(): TuningRecord {
    return this.#state.value
  }

  /** The job as API clients see it. `waits` says what delays it, such as busy providers or a full disk. */
  get job(): TuningJob {
    const { trouble, value } = this.#state
    const job = { ...value.job, ...costField(this.#parts.node.costs.of(this.folder.workload)) }
    const waits = trouble || (value.swarmJob && knownJob(this.#parts.node, value.swarmJob)?.waiting?.why)
    return waits ? { ...job, waits } : job
  }

  start(): void {
    this.#running = this.#train(this.#detached.signal).catch(async (error: unknown) => {
      if (!this.#detached.signal.aborted && !isStopping(error))
        await this.#fail('training_failed', (error as Error).message)
    })
  }

  async leave(): Promise<void> {
    this.#detached.abort()
    await this.#state.close()
    await this.#running
  }

  async cancel(): Promise<void> {
    const hasChanged = await this.#state.change((record) =>
      markEnded({ ...record, awaitsAdapter: record.swarmJob !== undefined }, { status: TuningStatus.cancelled })
    )
    if (hasChanged) await this.log({ message: 'The job was cancelled' })
    const { swarmJob } = this.record
    if (swarmJob !== undefined) await this.#parts.node.stop(swarmJob).catch(() => {})
  }

  async removeModel(model: string): Promise<void> {
    const name = this.record.adapters[model]
    await this.#state.change(({ adapters: { [model]: _, ...adapters }, ...record }) => ({ ...record, adapters }))
    if (name !== undefined) await rm(this.folder.adapter(name), { recursive: true, force: true })
  }

  /** Appends an event to the job's event log. */
  async log(event: Parameters<JobFolder['log']>[0]): Promise<void> {
    await this.#state.changeWithRetry(() => {
      this.folder.log(event)
      return undefined
    })
  }

  async #train(signal: AbortSignal): Promise<void> {
    const { node } = this.#parts
    const swarmJob = this.record.swarmJob ?? (await this.#submit())
    node.costs.add(swarmJob, [this.folder.workload])
    // The job was cancelled before the Swarm job existed, or before this node restarted.
    if (hasEnded(this.record.job)) await node.stop(swarmJob).catch(() => {})
    const outcome = await this.#waitForJob(swarmJob, signal)
    if (outcome?.cause !== 'succeeded') await this.#saveUnfinished(swarmJob, signal)
    if (hasEnded(this.record.job)) {
      await this.#state.changeWithRetry((record) => ({ ...record, awaitsAdapter: false }))
      return
    }
    if (outcome?.cause === 'stopped') return await this.#end({ status: TuningStatus.cancelled }, 'The job was stopped')
    if (outcome?.cause !== 'succeeded') {
      const members = node.jobs().find(({ job }) => job === swarmJob)?.members
      const reason = outcome === undefined ? 'it has no result' : namedEndDetail(outcome, members)
      return await this.#fail('training_failed', reason)
    }
    const result = await node.result(swarmJob)
    const { providers } = result
    const output = adapterOutput({ providers }) ?? providers.find(({ missing }) => !missing)?.folder
    if (output === undefined) return await this.#fail('result_lost', 'the provider did not return the adapter')
    if (verdictText(result) !== '') return await this.#fail('result_lost', verdictText(result))
    await this.#deployAdapter(output, signal)
  }

  async #submit(): Promise<string> {
    const swarmJob = await submitTraining(this.#parts, this.folder, this.record)
    await this.#state.changeWithRetry((record) => ({ ...record, swarmJob }))
    await this.log({ message: `Looking for a provider, as job ${swarmJob}` })
    return swarmJob
  }

  /** Resolves when the job has ended. Rejects if `signal` aborts first, in which case the job keeps running. */
  async #waitForJob(job: JobId, signal: AbortSignal): Promise<Outcome | undefined> {
    const { node } = this.#parts
    const stopLogging = new AbortController()
    const sinceAt = this.record.job.created_at * 1000
    const logging = this.#logEvents(
      node.events({ job, sinceAt, signal: AbortSignal.any([signal, stopLogging.signal]) })
    )
    try {
      const { phase } = await node.wait(job, { until: 'running', signal })
      if (phase === JobPhase.running) await this.#onRunning()
      return (await node.wait(job, { signal })).outcome
    } finally {
      stopLogging.abort()
      await logging
    }
  }

  /**
   * Logs the Swarm job's progress events. Events from before a node restart are not repeated, because they are no
   * longer in memory.
   */
  async #logEvents(events: AsyncIterable<LogEvent>): Promise<void> {
    const message = 'The provider was lost; the job resumes from its last checkpoint on another provider'
    let priceProblem = ''
    try {
      for await (const { event, step, metrics, job } of events) {
        if (event === 'job:progress') await this.#onStep(Number(step), metrics as Record<string, number | null>)
        if (event === 'job:attempt-lost') await this.log({ level: 'warn', message })
        if (event !== 'job:attempt-failed' || priceProblem !== '') continue
        priceProblem = priceProblemText(this.#parts.node.jobs().find((one) => one.job === job)?.funnel)
        if (priceProblem !== '') await this.log({ level: 'warn', message: `The job is waiting: ${priceProblem}` })
      }
    } catch {
      // The signal was aborted, or the node is shutting down.
    }
  }

  async #onRunning(): Promise<void> {
    const hasChanged = await this.#state.changeWithRetry(({ job, ...record }) =>
      job.status === TuningStatus.queued ? { ...record, job: { ...job, status: TuningStatus.running } } : undefined
    )
    if (hasChanged) await this.log({ message: 'Fine-tuning job started' })
  }

  async #onStep(step: number, metrics: Record<string, number | null>): Promise<void> {
    const { train_loss: loss, total_steps: total } = metrics
    const progress = typeof total === 'number' ? `${step}/${total}` : String(step)
    const message = `Step ${progress}: training loss=${typeof loss === 'number' ? loss.toFixed(4) : 'unknown'}`
    await this.log({ message, type: 'metrics', data: { step, ...metrics } })
    const { projected_s: projectedS } = metrics
    if (typeof projectedS !== 'number' || this.#hasWarnedOfTime) return
    this.#hasWarnedOfTime = true
    const limit = imposedLimit(this.#parts.node.jobs().find(({ job }) => job === this.record.swarmJob) ?? {})
    const warning = `Training will take about ${Math.ceil(projectedS / 60)} min, and will be stopped unfinished at ${limit?.name ?? 'its time limit'}; ${limit?.advice ?? 'raise fineTuning.job.maxTime in the service file'}`
    await this.log({ level: 'warn', message: warning })
  }

  /** Keeps the adapter of a stopped program as a checkpoint. It never becomes the job's `fine_tuned_model`. */
  async #saveUnfinished(swarmJob: JobId, signal: AbortSignal): Promise<void> {
    const { node, adapters } = this.#parts
    const result = await node.result(swarmJob).catch((error: unknown) => {
      if (isStopping(error)) throw error
      return { providers: [] }
    })
    const output = adapterOutput(result)
    if (output === undefined) return
    const unfinished = readUnfinished(join(output, 'adapter'))
    if (unfinished === undefined) return
    const { job, service, suffix } = this.record
    const model = `${modelName(job, service, suffix)}:ckpt-step-${unfinished.step}`
    const partial = await readResult(output)
    if (!(await this.#saveAdapters(output, model, partial, signal))) return
    await this.#logCounts(partial)
    await this.log({ level: 'warn', message: `Saved the checkpoint ${model}; ${unfinishedText(unfinished)}` })
    await this.#state.changeWithRetry((record) => ({ ...record, job: { ...record.job, unfinished } }))
    adapters.refresh(service)
    await rm(join(this.folder.dir, 'result'), { recursive: true, force: true }).catch(() => {})
  }

  /** Stores the program's output, and loads the adapter into the service. */
  async #deployAdapter(output: string, signal: AbortSignal): Promise<void> {
    const { adapters } = this.#parts
    const { job, service, suffix } = this.record
    const result = await readResult(output)
    await this.#logCounts(result)
    const lastMetrics = result.metrics.at(-1)
    const lastLoggedStep = this.folder.events().find(({ type }) => type === 'metrics')?.data?.['step'] ?? 0
    // The program exits right after its last progress report, which may therefore never have been sent.
    if (lastMetrics !== undefined && lastMetrics.step > lastLoggedStep)
      await this.#onStep(lastMetrics.step, {
        train_loss: lastMetrics.train_loss ?? null,
        total_steps: lastMetrics.step
      })

    const model = modelName(job, service, suffix)
    if (!(await this.#saveAdapters(output, model, result, signal)))
      return await this.#fail(
        'no_adapter',
        'there are no weights in $SWARM_OUTPUT/adapter: the program wrote none, or they were too large to download'
      )
    await this.log({ message: `New fine-tuned model created: ${model}` })

    adapters.refresh(service)
    const loadError = await adapters.untilLoaded(service, model, signal)
    if (hasEnded(this.record.job) || signal.aborted) return
    if (loadError !== '') {
      const message = `No replica of ${service} has the new model yet (${loadError}); replicas that start later will also load it`
      await this.log({ level: 'warn', message })
    }
    const done = { status: TuningStatus.succeeded, fine_tuned_model: model }
    await this.#end(done, 'The job has successfully completed')
    // Everything needed from the result directory has been copied.
    await rm(join(this.folder.dir, 'result'), { recursive: true, force: true }).catch(() => {})
  }

  async #logCounts({ examples }: TrainingResult): Promise<void> {
    for (const { text, isLossy } of examples === undefined ? [] : countLines(examples))
      await this.log({ level: isLossy ? 'warn' : 'info', message: `The ${text}` })
  }

  /**
   * Copies the adapters. If the disk is full, it retries until there is space, so that the training is not lost.
   * @returns false if there is no adapter
   */
  async #saveAdapters(output: string, model: string, result: TrainingResult, signal: AbortSignal): Promise<boolean> {
    const { id, result_files: files } = this.record.job
    for (;;)
      try {
        if (!(await copyAdapter(join(output, 'adapter'), this.folder.adapter(id)))) return false
        const adapters = { [model]: id }
        for (const step of await stepsOf(output)) {
          const name = `${id}-${step}`
          const isKept = await copyAdapter(join(output, 'checkpoints', String(step)), this.folder.adapter(name))
          if (isKept) adapters[`${model}:ckpt-step-${step}`] = name
        }
        const csv = Buffer.from(csvOf(result))
        const file =
          files[0] ??
          (await this.#parts.files.add({ filename: 'step_metrics.csv', purpose: 'fine-tune-results' }, csv)).id
        await this.#state.changeWithRetry((record) => withTrainingResult(record, model, adapters, result, file))
        return true
      } catch (error) {
        if (!isDiskFull(error) && !(error instanceof RefusedError && error.code === 'disk_full')) throw error
        await delay(FULL_DISK_RETRY_MS, undefined, { signal, ref: false })
      }
  }

  async #fail(code: string, message: string): Promise<void> {
    const error = { code, message, param: null }
    await this.#end({ status: TuningStatus.failed, error }, `The job failed: ${message}`)
  }

  async #end(end: Partial<TuningJob>, message: string): Promise<void> {
    const hasChanged = await this.#state.changeWithRetry((record) => markEnded(record, end))
    if (hasChanged) await this.log({ level: end.status === TuningStatus.failed ? 'error' : 'info', message })
  }
}

/** Marks a job as ended. Returns undefined if it already is, for example because it was cancelled meanwhile. */
function markEnded({ job, ...record }: TuningRecord, end: Partial<TuningJob>): TuningRecord | undefined {
  return hasEnded(job) ? undefined : { ...record, job: { ...job, ...end, finished_at: nowS() } }
}

/**
 * Adds the training results to a record.
 * @param file the ID of the metrics file
 */
function withTrainingResult(
  { job, ...record }: TuningRecord,
  model: string,
  adapters: Record<string, string>,
  { metrics, n_epochs, batch_size, trained_tokens }: TrainingResult,
  file: string
): TuningRecord {
  const { hyperparameters: requested } = job
  const hyperparameters = { ...requested, ...omitUndefined({ n_epochs, batch_size }) }
  const checkpoints = Object.keys(adapters).map((name) => {
    const step = name === model ? (metrics.at(-1)?.step ?? 0) : Number(name.split('-').at(-1))
    const { train_loss, valid_loss } = metrics.find((one) => one.step === step) ?? {}
    return {
      object: 'fine_tuning.job.checkpoint' as const,
      id: newId('ftckpt_'),
      created_at: nowS(),
      fine_tuned_model_checkpoint: name,
      fine_tuning_job_id: job.id,
      metrics: { step, ...omitUndefined({ train_loss: train_loss ?? undefined, valid_loss: valid_loss ?? undefined }) },
      step_number: step
    }
  })
  const method = { ...job.method, supervised: { hyperparameters } }
  return {
    ...record,
    job: { ...job, result_files: [file], trained_tokens: trained_tokens ?? null, hyperparameters, method },
    adapters,
    checkpoints: checkpoints.sort((a, b) => b.step_number - a.step_number)
  }
}

/** Hands a submission to the state machine, either immediately or after the jobs that it waits for. */
import { join } from 'node:path'
import type { Command } from '../../../../protocol/inputs.ts'
import type { AwaitedJob, JobSpec } from '../../../../protocol/job-spec.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { audienceOf } from '../../../../protocol/requester/audience.ts'
import { isDeferred } from '../../../../protocol/requester/placing/deferred.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { omitUndefined } from '../../../core/given.ts'
import { DataErrorCode } from '../../../files/data/errors.ts'
import { archiveOwner } from '../../../files/transfer/blobs.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { resolveStrict } from '../../fields/strict.ts'
import type { EarlierSubmission, JobSubmission, SubmittedJob } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import { type PinningNode, pinOnArrival, pinPrices, withArrivedResults } from '../../snapshot.ts'
import type { NodeParts } from '../parts.ts'
import { withBuckets } from './buckets.ts'
import { settingToKeep, withTypedRule } from '../../people/audience-rules.ts'
import { withEarlierFiles } from './continuation.ts'
import { readDeferred, saveDeferred, withSnapshot } from './deferred-submission.ts'
import type { EarlierJobs } from './earlier-jobs.ts'
import { earlierSubmission } from './job-inputs.ts'
import { withInPlace } from '../../fields/in-place.ts'
import { newJob, type PackedJob, packJob, type SubmitOptions } from './submit.ts'

export interface SubmitterOptions extends Pick<SubmitOptions, 'lineage' | 'secrets' | 'rulesOf' | 'needsArm'> {
  parts: NodeParts
  node: Pick<SwarmNode, 'stop'> & PinningNode
  /** Resolves the jobs that a submission depends on. */
  earlier: EarlierJobs
  /** Gives the state machine the data that it needs to rank this job's bids. */
  beforeOffer: (spec: JobSpec) => Promise<void>
}

/** No dataset has this name. */
const EARLIER_FILES_DIR = '.earlier'
const MAX_NAMED_PATHS = 8
const MAX_TRIES = 5

type NewJob = ReturnType<typeof newJob>

export class Submitter {
  readonly #options: SubmitterOptions
  readonly #parts: NodeParts

  constructor(options: SubmitterOptions) {
    this.#options = options
    this.#parts = options.parts
  }

  /** @param signal aborts when the caller disconnects. The job is stopped then, because nobody learned its id. */
  async submit(requested: JobSubmission, signal?: AbortSignal): Promise<SubmittedJob> {
    const { node } = this.#options
    const { interpreter, files, convertedSets, datasetCopies, clock, self } = this.#parts
    const { submission, waitsFor, warnings } = await this.#resolve(requested)
    const isWaiting = waitsFor.length > 0 && submission.dryRun !== true
    const startMono = clock.monoMs()
    const id = newJob(self)
    const { job, trace } = id
    let packed: PackedJob
    try {
      const adopted = await convertedSets.adopt(job, submission)
      packed = isWaiting ? await this.#packDeferred(adopted, id, signal) : await this.#pack(adopted, id, signal)
      const { spec } = packed
      await this.#command(
        isWaiting ? { type: 'deferJob', job, trace, spec, waitsFor } : { type: 'submitJob', job, trace, spec }
      )
      if (interpreter.state.requester.jobs[job] === undefined)
        throw new NodeError(NodeErrorCode.failed, "this node did not accept the job; see the node's event log")
    } catch (error) {
      if (interpreter.state.requester.jobs[job] === undefined)
        await Promise.allSettled([files.remove(job), convertedSets.remove(job), datasetCopies.remove(job)])
      throw error
    }
    if (signal?.aborted === true) {
      await node.stop(job)
      signal.throwIfAborted()
    }
    if (isWaiting) void this.#offerAfter(id, waitsFor)
    else interpreter.emit({ event: 'span', step: 'offer', job, attempt: 1, startMono, ms: clock.monoMs() - startMono })
    const { trace: _, spec: __, ...stored } = packed
    const continues = submission.unapplied?.jobs.map((each) => each.job) ?? []
    const submitted = { ...stored, ...(continues.length > 0 && { continues }) }
    if (warnings.length === 0) return submitted
    const uploadWarnings = [...(packed.archive.uploadWarnings ?? []), ...warnings]
    return { ...submitted, archive: { ...packed.archive, uploadWarnings } }
  }

  async preview(requested: JobSubmission, signal?: AbortSignal): Promise<EarlierSubmission> {
    const { files, blobs, convertedSets, self } = this.#parts
    const { submission } = await this.#resolve({ ...requested, dryRun: true })
    const id = newJob(self)
    const { job } = id
    try {
      const { spec } = await this.#pack(await convertedSets.adopt(job, submission), id, signal)
      return earlierSubmission({ view: { job, command: spec.command }, record: files.get(job) })
    } finally {
      await files.remove(job)
      await blobs.disown(archiveOwner(job))
    }
  }

  /** Continues to wait for the jobs that were deferred when the node last stopped, and for results to pin. */
  resumeDeferred(): void {
    for (const job of Object.values(this.#parts.interpreter.state.requester.jobs))
      if (isDeferred(job)) void this.#offerAfter(job, job.waitsFor)
    const { node } = this.#options
    void this.#parts.resultPins.reserved().then(
      (pinDirs) => {
        for (const pinDir of pinDirs) void pinOnArrival(node, pinDir)
      },
      () => {}
    )
  }

  async #resolve(typed: JobSubmission): ReturnType<EarlierJobs['resolve']> {
    const { earlier, rulesOf } = this.#options
    const { config, people, stopping } = this.#parts
    stopping.signal.throwIfAborted()
    const requested = withTypedRule(typed, people)
    // Reject an invalid provider restriction (`--only`) before any slow work.
    rulesOf(requested)
    const strict = resolveStrict(requested, config)
    return await earlier.resolve(await withBuckets(withInPlace({ ...requested, strict }, config.inPlace), this.#parts))
  }

  async #command(command: Command): Promise<void> {
    this.#parts.interpreter.input({ type: 'command', command })
    await this.#parts.interpreter.written()
  }

  /**
   * The caller must hand the job to the state machine immediately, since new dataset rules are applied only to jobs in
   * the state.
   */
  async #pack(requested: JobSubmission, id: NewJob, signal?: AbortSignal): Promise<PackedJob> {
    const { node, earlier, beforeOffer } = this.#options
    const { ownVolumes, measured, files, library, stopping } = this.#parts
    const submission = await earlier.withResults(await withArrivedResults(node, requested))
    const packed = await packJob(submission, { ...this.#submitOptions(), id }, signal)
    const spec = { ...packed.spec, ...(await ownVolumes.additionsTo(packed.spec)) }
    // Benchmark matching providers. Skipped if the job is restricted to certain providers, since the lookup would
    // reveal its requirements to DHT servers.
    if (spec.only === undefined) await measured.beforeJob(submission.needs, signal)
    await beforeOffer(spec)
    stopping.signal.throwIfAborted()
    signal?.throwIfAborted()
    // Named datasets can restrict a job's providers. Those rules changed during packing and have not been applied to
    // this job, so start over.
    if (files.get(id.job)?.origin?.checkedWith !== library.version) return await this.#pack(requested, id, signal)
    return { ...packed, spec }
  }

  /** Each job that continues a result links its files, which looks like a change to another one that reads them. */
  async #packPatiently(submission: JobSubmission, id: NewJob, signal: AbortSignal, tries: number): Promise<PackedJob> {
    return await this.#pack(submission, id, signal).catch(async (error: Error & { code?: string }) => {
      if (tries === 1 || error.code !== DataErrorCode.changed) throw error
      return await this.#packPatiently(submission, id, signal, tries - 1)
    })
  }

  /** Validates a deferred job as far as possible, and stores a snapshot of it. */
  async #packDeferred(requested: JobSubmission, id: NewJob, signal?: AbortSignal): Promise<PackedJob> {
    const { node, earlier } = this.#options
    const { files, people, datasetCopies, stopping } = this.#parts
    const options = { ...this.#submitOptions(), id, copiesDir: datasetCopies.dirOf(id.job) }
    const origin =
      requested.only === undefined ? { setting: settingToKeep(people), ...requested.origin } : requested.origin
    return await withSnapshot({ ...requested, origin }, node, options, async (snapshot, source) => {
      const packed = await packJob(await earlier.withResults(snapshot), options, signal)
      const priced = await pinPrices(node, snapshot, audienceOf(people.contacts, packed.spec.only))
      await saveDeferred(files.deferredDir(id.job), priced)
      stopping.signal.throwIfAborted()
      signal?.throwIfAborted()
      const spec = { ...packed.spec, ...omitUndefined({ prices: priced.prices }) }
      return { ...packed, spec, archive: { ...packed.archive, ...source } }
    })
  }

  #submitOptions(): SubmitOptions {
    const { lineage, secrets, rulesOf, needsArm } = this.#options
    const { interpreter, config, identity } = this.#parts
    const { maxArchiveBytes } = interpreter.state.provider.live.settings ?? {}
    // `swarm provider set` may have changed this setting since startup.
    const maxArchiveMib = maxArchiveBytes === undefined ? config.maxArchiveMib : maxArchiveBytes / 2 ** 20
    return {
      ...this.#parts,
      secret: identity.privateKey.raw,
      config: { maxArchiveMib },
      lineage,
      secrets,
      rulesOf,
      needsArm
    }
  }

  /**
   * Offers a deferred job once the jobs that it waits for have succeeded. Never rejects. If the node stops meanwhile,
   * the job stays deferred.
   */
  async #offerAfter(id: NewJob, waitsFor: readonly AwaitedJob[]): Promise<void> {
    const { node, earlier } = this.#options
    const { files, convertedSets, pinnedSets, stopping, events } = this.#parts
    const { job } = id
    const stopWaiting = new AbortController()
    const signal = AbortSignal.any([stopWaiting.signal, stopping.signal])
    const abort = (): void => stopWaiting.abort()
    node.wait(job, { signal }).then(abort, abort)
    try {
      try {
        await Promise.all(waitsFor.map(async (other) => await earlier.untilSucceeded(other.job, signal)))
        const { submission, paths } = await withEarlierFiles(await readDeferred(files.deferredDir(job)), {
          scratch: join(convertedSets.dirOf(job), EARLIER_FILES_DIR),
          pinnedSets,
          outputsOf: async (other) => await earlier.outputsOf(other)
        })
        const { spec, archive } = await this.#packPatiently(submission, id, signal, paths.length > 0 ? MAX_TRIES : 1)
        const notes = {
          ...(archive.leftOut.length > 0 && { leftOut: archive.leftOut }),
          ...(paths.length > 0 && { inherited: { count: paths.length, paths: paths.slice(0, MAX_NAMED_PATHS) } })
        }
        await Promise.all([
          this.#command({ type: 'offerDeferred', job, spec }),
          Object.keys(notes).length > 0 && this.#updateRecord(job, notes)
        ])
      } catch (error) {
        if (!signal.aborted) await this.#refuse(job, error as Error & { code?: string })
      }
      await this.#releaseIfEnded(job)
    } catch (error) {
      if (!stopping.signal.aborted) events.emit({ event: 'housekeeping:failed', job, reason: (error as Error).message })
    } finally {
      abort()
    }
  }

  async #refuse(job: JobId, { code, message }: Error & { code?: string }): Promise<void> {
    // Ignore write errors: the job must end even if the disk is full.
    await this.#updateRecord(job, { refusal: { code: code ?? NodeErrorCode.failed, message } }).catch(() => {})
    await this.#command({ type: 'refuseDeferred', job, detail: message })
  }

  async #updateRecord(job: JobId, change: Partial<JobRecord>): Promise<void> {
    const record = this.#parts.files.get(job)
    if (record !== undefined) await this.#parts.files.save({ ...record, ...omitUndefined(change) })
  }

  /**
   * If a job is canceled during packing, its files are written after the usual cleanup has run, so they are released
   * here.
   */
  async #releaseIfEnded(job: JobId): Promise<void> {
    const { interpreter, files, blobs, convertedSets, datasetCopies } = this.#parts
    if (interpreter.state.requester.jobs[job]?.endedAt === undefined) return
    await files.forgetEnv(job)
    await convertedSets.remove(job)
    await datasetCopies.remove(job)
    await blobs.disown(archiveOwner(job))
  }
}

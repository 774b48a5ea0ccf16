/** Takes a submission to the protocol: at once, or after the jobs that it waits for. */
import type { Command } from '../../../../protocol/inputs.ts'
import type { AwaitedJob, JobSpec } from '../../../../protocol/job-spec.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { audienceOf } from '../../../../protocol/requester/audience.ts'
import { isDeferred } from '../../../../protocol/requester/placing/deferred.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { given } from '../../../core/given.ts'
import { archiveOwner } from '../../../files/transfer/blobs.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import type { JobSubmission, SubmittedJob } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import { type PinningNode, pinPrices } from '../../snapshot.ts'
import type { NodeParts } from '../parts.ts'
import { withBuckets } from './buckets.ts'
import { readDeferred, saveDeferred, withSnapshot } from './deferred-submission.ts'
import { type EarlierJobs, leftOutOfResults } from './earlier-jobs.ts'
import { newJob, type PackedJob, packJob, type SubmitOptions } from './submit.ts'

export interface SubmitterOptions extends Pick<SubmitOptions, 'lineage' | 'rulesOf'> {
  parts: NodeParts
  node: Pick<SwarmNode, 'stop' | 'wait'> & PinningNode
  earlier: EarlierJobs
  /** Gives the protocol what it needs to rank the bids for this job. */
  beforeOffer: (spec: JobSpec) => Promise<void>
}

type NewJob = ReturnType<typeof newJob>

export class Submitter {
  readonly #options: SubmitterOptions
  readonly #parts: NodeParts

  constructor(options: SubmitterOptions) {
    this.#options = options
    this.#parts = options.parts
  }

  /** @param signal aborts when the caller disconnects. The job is stopped then, because nobody learned its id. */
  async submit(asked: JobSubmission, signal?: AbortSignal): Promise<SubmittedJob> {
    const { earlier, node, rulesOf } = this.#options
    const { interpreter, files, convertedSets, clock, self, stopping } = this.#parts
    stopping.signal.throwIfAborted()
    // Reject an invalid rule before any slow work.
    rulesOf(asked)
    const strict = asked.strict ?? (this.#parts.config.strict || undefined)
    const { submission, waitsFor, warnings } = await earlier.resolve(
      await withBuckets({ ...asked, strict }, this.#parts)
    )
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
        await Promise.allSettled([files.remove(job), convertedSets.remove(job)])
      throw error
    }
    if (signal?.aborted === true) {
      await node.stop(job)
      signal.throwIfAborted()
    }
    if (isWaiting) void this.#offerAfter(id, waitsFor)
    else interpreter.emit({ event: 'span', step: 'offer', job, attempt: 1, startMono, ms: clock.monoMs() - startMono })
    const { trace: _, spec: __, ...submitted } = packed
    if (warnings.length === 0) return submitted
    const uploadWarnings = [...(packed.archive.uploadWarnings ?? []), ...warnings]
    return { ...submitted, archive: { ...packed.archive, uploadWarnings } }
  }

  /** Continues to wait for the jobs that were deferred when the node last stopped. */
  resumeDeferred(): void {
    for (const job of Object.values(this.#parts.interpreter.state.requester.jobs))
      if (isDeferred(job)) void this.#offerAfter(job, job.waitsFor)
  }

  async #command(command: Command): Promise<void> {
    this.#parts.interpreter.input({ type: 'command', command })
    await this.#parts.interpreter.written()
  }

  /** The caller must hand the job to the protocol at once, since dataset rules apply only to jobs that it knows. */
  async #pack(asked: JobSubmission, id: NewJob, signal?: AbortSignal): Promise<PackedJob> {
    const { earlier, beforeOffer } = this.#options
    const { ownVolumes, measured, files, library, stopping } = this.#parts
    const submission = await earlier.withResults(asked)
    const lacking = await leftOutOfResults(submission.data)
    const packed = await packJob(submission, { ...this.#packing(), id }, signal)
    const spec = { ...packed.spec, ...(await ownVolumes.additionsTo(packed.spec)) }
    // Skipped for restricted jobs: the lookup would reveal their requirements to DHT servers.
    if (spec.only === undefined) await measured.beforeJob(submission.needs, signal)
    await beforeOffer(spec)
    stopping.signal.throwIfAborted()
    signal?.throwIfAborted()
    // The dataset rules changed during packing and have not been applied to this job, so start over.
    if (files.get(id.job)?.origin?.checkedWith !== library.version) return await this.#pack(asked, id, signal)
    return { ...packed, spec, archive: { ...packed.archive, leftOut: [...packed.archive.leftOut, ...lacking] } }
  }

  /** Checks the job as far as that is possible now, and stores it as it is now. */
  async #packDeferred(asked: JobSubmission, id: NewJob, signal?: AbortSignal): Promise<PackedJob> {
    const { node, earlier } = this.#options
    const { files, people, stopping } = this.#parts
    const options = { ...this.#packing(), id }
    // A wider setting must not apply to a job that was submitted before it.
    const origin = asked.only === undefined ? { setting: people.only, ...asked.origin } : asked.origin
    return await withSnapshot({ ...asked, origin }, node, options, async (snapshot, source) => {
      const packed = await packJob(await earlier.withResults(snapshot), options, signal)
      const priced = await pinPrices(node, snapshot, audienceOf(people.contacts, packed.spec.only))
      await saveDeferred(files.deferredDir(id.job), priced)
      stopping.signal.throwIfAborted()
      signal?.throwIfAborted()
      const spec = { ...packed.spec, ...given({ prices: priced.prices }) }
      return { ...packed, spec, archive: { ...packed.archive, ...source } }
    })
  }

  #packing(): SubmitOptions {
    const { lineage, rulesOf } = this.#options
    const { interpreter, config, identity } = this.#parts
    const { maxArchiveBytes } = interpreter.state.provider.live.settings ?? {}
    // `swarm provider set` may have changed this setting since startup.
    const maxArchiveMib = maxArchiveBytes === undefined ? config.maxArchiveMib : maxArchiveBytes / 2 ** 20
    return { ...this.#parts, secret: identity.privateKey.raw, config: { maxArchiveMib }, lineage, rulesOf }
  }

  /** Never rejects. If the node stops meanwhile, the job stays deferred. */
  async #offerAfter(id: NewJob, waitsFor: readonly AwaitedJob[]): Promise<void> {
    const { node, earlier } = this.#options
    const { files, stopping, events } = this.#parts
    const { job } = id
    const over = new AbortController()
    const signal = AbortSignal.any([over.signal, stopping.signal])
    const abort = (): void => over.abort()
    node.wait(job, { signal }).then(abort, abort)
    try {
      try {
        await Promise.all(waitsFor.map(async (other) => await earlier.untilSucceeded(other.job, signal)))
        const { spec, archive } = await this.#pack(await readDeferred(files.deferredDir(job)), id, signal)
        await Promise.all([
          this.#command({ type: 'offerDeferred', job, spec }),
          archive.leftOut.length > 0 && this.#amend(job, { leftOut: archive.leftOut })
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
    // The job must also end on a full disk.
    await this.#amend(job, { refusal: { code: code ?? NodeErrorCode.failed, message } }).catch(() => {})
    await this.#command({ type: 'refuseDeferred', job, detail: message })
  }

  async #amend(job: JobId, change: Partial<JobRecord>): Promise<void> {
    const record = this.#parts.files.get(job)
    if (record !== undefined) await this.#parts.files.save({ ...record, ...given(change) })
  }

  /** A job that is canceled while it is packed gets its files after the usual cleanup. */
  async #releaseIfEnded(job: JobId): Promise<void> {
    const { interpreter, files, blobs } = this.#parts
    if (interpreter.state.requester.jobs[job]?.endedAt === undefined) return
    await files.forgetEnv(job)
    await blobs.disown(archiveOwner(job))
  }
}

/**
 * Runs a pipeline: starts each step once its dependencies have succeeded, and re-runs a step whose result is lost
 * before it was read.
 */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { nextSteps, StepPhase } from '../../../protocol/steps/order.ts'
import { Queue } from '../../core/queues.ts'
import { ResultGoneError } from '../../files/data/errors.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import { isStopping } from '../base/errors.ts'
import { jobWarnings } from '../../jobs/package-changes.ts'
import { knownJob } from '../base/program-job.ts'
import type { Run } from '../base/runs.ts'
import { SavedState } from '../base/saved-state.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { resultPaths } from '../maps/results/result-folder.ts'
import type { MapView } from '../maps/setup.ts'
import { acceptedWarnings } from '../../jobs/hazards.ts'
import { wasInterrupted } from '../../../protocol/requester/outcome.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { afterJob, afterLostInput, afterMap, markFailed, isRetried } from './ends.ts'
import { isWanted, stepOfInputs, dependenciesOf } from './order.ts'
import { type SavedStep, type StepsSetup, StepsState, type StepsView } from './setup.ts'
import type { StepFolders } from './step-folders.ts'
import type { StepMaps } from './step-maps.ts'
import type { StepPrograms } from './step-programs.ts'
import { dataOf, submissionOf } from './submission.ts'
import { viewOf } from './view.ts'
import { MapState } from '../maps/state.ts'

export interface StepRunOptions {
  node: Pick<
    SwarmNode,
    'submit' | 'jobs' | 'job' | 'wait' | 'stop' | 'events' | 'logs' | 'findJob' | 'findAwaited' | 'result' | 'costs'
  >
  maps: StepMaps
  folders: StepFolders
  folder: WorkloadFolder<StepsSetup>
  setup: StepsSetup
  programs: StepPrograms
  onChange: () => void
}

export class StepRun implements Run<StepsView> {
  /** Resolves when the pipeline has ended, or this node has stopped managing it. */
  readonly left: Promise<void>
  readonly #options: StepRunOptions
  readonly #state: SavedState<StepsSetup>
  readonly #closed = Promise.withResolvers<void>()
  readonly #detached = new AbortController()
  readonly #queue = new Queue()
  readonly #stepTasks = new Set<Promise<void>>()
  /** Starts at the current time, so that it keeps increasing across node restarts. */
  #version = Date.now()

  constructor(options: StepRunOptions) {
    this.#options = options
    this.left = this.#closed.promise
    this.#state = new SavedState(options.folder, options.setup, () => this.#notify())
    void this.#watch()
    for (const { name, phase } of this.setup.steps) if (phase === StepPhase.running) this.#runStep(name)
    void this.#advance()
  }

  get setup(): StepsSetup {
    return this.#state.value
  }

  get view(): StepsView {
    return {
      ...viewOf(
        this.setup,
        this.#options.maps,
        (job) => knownJob(this.#options.node, job),
        () => this.#options.node.jobs()
      ),
      ...(this.#state.trouble === '' ? {} : { note: this.#state.trouble }),
      version: this.#version
    }
  }

  isOver(): boolean {
    return this.setup.end !== undefined
  }

  async stop(): Promise<void> {
    await this.#queue.run(async () => {
      const running = this.setup.steps.filter(({ phase }) => phase === StepPhase.running)
      await this.#state.change((state) => ({
        ...state,
        end: { state: StepsState.stopped, at: Date.now() },
        steps: state.steps.map((step) =>
          isUnfinished(step) ? { ...step, phase: StepPhase.stopped, endedAt: Date.now() } : step
        )
      }))
      this.#notify()
      await stopWork(this.#options, running)
    })
    await this.leave()
  }

  /** Stops managing the pipeline. Its jobs keep running. */
  async leave(): Promise<void> {
    this.#detached.abort()
    await Promise.all(this.#stepTasks)
    await this.#queue.idle()
    await this.#state.close()
    this.#closed.resolve()
  }

  get #runningJobIds(): JobId[] {
    return this.setup.steps.flatMap(({ phase, jobId }) => (phase === StepPhase.running ? (jobId ?? []) : []))
  }

  #notify(): void {
    this.#version += 1
    this.#options.onChange()
  }

  /** Updates the view on each event of a running job, so that users see its progress. */
  async #watch(): Promise<void> {
    const signal = this.#detached.signal
    try {
      for await (const { event, job } of this.#options.node.events({ signal }))
        if (job !== undefined && event.startsWith('job:') && this.#runningJobIds.includes(job)) this.#notify()
    } catch {
      // The node is stopping.
    }
  }

  /** Starts the steps that are ready, and stops or skips those that are no longer useful. */
  async #advance(): Promise<void> {
    await this.#queue.run(async () => {
      if (this.#detached.signal.aborted || this.setup.end !== undefined) return
      const { steps } = this.setup
      const next = nextSteps(
        steps.map((step) => ({
          name: step.name,
          phase: step.phase,
          isWanted: isWanted(step, steps),
          after: dependenciesOf(step, steps)
        }))
      )
      const failedStepName = steps.find(({ phase }) => phase === StepPhase.failed || phase === StepPhase.stopped)?.name
      await this.#state.changeWithRetry((state) => {
        const updatedSteps = state.steps.map((step): SavedStep => {
          if (next.start.includes(step.name)) return this.#markStarted(step)
          if (![...next.stop, ...next.skip].includes(step.name)) return step
          return { ...step, phase: StepPhase.skipped, reason: `${failedStepName} did not succeed`, endedAt: Date.now() }
        })
        return updatedSteps.some(isUnfinished)
          ? { ...state, steps: updatedSteps }
          : { ...state, steps: updatedSteps, end: endOf(updatedSteps) }
      })
      // The node is shutting down. After its restart, it resumes the steps that are marked as running.
      if (this.#detached.signal.aborted) return
      for (const name of next.start) this.#runStep(name)
      const unneeded = steps.filter(({ name }) => next.stop.includes(name))
      await stopWork(this.#options, unneeded)
      if (this.setup.end !== undefined) void this.leave()
    })
  }

  #markStarted(step: SavedStep): SavedStep {
    const { jobId: _, provider: __, endedAt: ___, pieces: ____, ...rest } = step
    const started = { ...rest, phase: StepPhase.running, reason: '', startedAt: Date.now() }
    // A map resumes in its existing directory, and runs only the missing pieces.
    if (step.map !== undefined && step.output !== undefined) return started
    const output = this.#options.folders.folderOf(step.name)
    // `startedAt` must be later than all earlier jobs with the same directory, because it distinguishes the new job
    // from them.
    const earliestStarts = this.#jobsIn(output).map(({ submittedAt }) => submittedAt + 1)
    return {
      ...started,
      output,
      startedAt: step.map === undefined ? Math.max(started.startedAt, ...earliestStarts) : started.startedAt
    }
  }

  #jobsIn(folder: string | undefined): JobView[] {
    return this.#options.node.jobs().filter(({ output }) => output === folder)
  }

  #runStep(name: string): void {
    const task = this.#runToEnd(name).then(() => {
      this.#stepTasks.delete(task)
      // Not awaited, because the final `#advance` calls `leave`, which waits for this promise.
      void this.#advance()
    })
    this.#stepTasks.add(task)
  }

  /** Runs a step to its end, and records the outcome. Never rejects. */
  async #runToEnd(name: string): Promise<void> {
    const { signal } = this.#detached
    try {
      if (this.#step(name).map !== undefined) return await this.#runMapToEnd(name)
      const job = await this.#jobOf(name)
      this.#options.node.costs.add(job, this.#workloadsOf(name))
      const view = await this.#options.node.wait(job, { signal })
      if (view.phase !== JobPhase.ended) return
      if (view.refusal !== undefined) throw new Error(view.refusal.message)
      const result = await this.#options.node.result(job)
      // If recording fails, as on a full disk, the next run backs the result up instead of deleting it.
      if (!wasInterrupted(view.outcome)) await this.#options.folders.record(name, result).catch(() => {})
      await this.#warn((await jobWarnings(this.#options.node, job)).map((warning) => `${name}: ${warning}`))
      const ended = afterJob(this.#step(name), view, result)
      if (ended.phase !== StepPhase.waiting) await this.#warn(await this.#options.folders.finish(ended).catch(() => []))
      await this.#change(name, (step) => afterJob(step, view, result))
    } catch (error) {
      if (signal.aborted || isStopping(error)) return
      if (error instanceof ResultGoneError) return await this.#rerunLostInput(name, error.job)
      await this.#change(name, (step) => markFailed(step, (error as Error).message))
    }
  }

  async #runMapToEnd(name: string): Promise<void> {
    const { maps, programs, folders } = this.#options
    const { signal } = this.#detached
    const step = this.#step(name)
    const begin = async (): Promise<MapView> => {
      const startParameters = {
        archive: programs.archive(step.archive),
        sources: await programs.inputs(step),
        data: dataOf(step, this.setup.steps),
        from: await this.#folderOfInputs(step),
        results: resultPaths(this.setup.output, this.setup.steps)
      }
      const sourceJobId = this.setup.steps.find((other) => other.name === stepOfInputs(step))?.jobId
      const origin = {
        ...step.job.origin,
        partOf: this.#workloadsOf(name),
        ...(sourceJobId && { jobs: [sourceJobId] })
      }
      const view = await maps.begin(
        { ...step, job: { ...step.job, origin } },
        { ...startParameters, earlier: folders.backupPrefixFor(name) }
      )
      // The step was stopped or skipped in the meantime.
      if (this.#step(name).phase !== StepPhase.running) await maps.stop(step)
      return view
    }
    const initialView = (await maps.findStarted(step)) ?? (await begin())
    const view = await maps.waitForEnd(name, initialView, signal, () => this.#notify())
    if (view.state === MapState.running) return
    await this.#warn([...(view.warnings ?? []), ...acceptedWarnings(view)])
    await this.#change(name, (current) => afterMap(current, view))
  }

  /**
   * The directory with the earlier step's files that a map reads. A job step's result has one subdirectory per
   * provider.
   */
  async #folderOfInputs(step: SavedStep): Promise<string | undefined> {
    const source = this.setup.steps.find(({ name }) => name === stepOfInputs(step))
    if (source?.jobId === undefined) return source?.output
    const { providers, output } = await this.#options.node.result(source.jobId)
    const [first, ...others] = providers.filter(({ folder }) => folder !== '')
    return first === undefined || others.length > 0 ? output : first.folder
  }

  /**
   * Returns the step's running job, including one submitted just before the node was killed, or else submits a new one.
   */
  async #jobOf(name: string): Promise<JobId> {
    const { node } = this.#options
    const step = this.#step(name)
    if (step.jobId !== undefined) return step.jobId
    const baseSubmission = submissionOf(step, this.setup.steps, this.#options.programs.archive(step.archive))
    const submission = { ...baseSubmission, origin: { ...baseSubmission.origin, isRetried: isRetried(step) } }
    const existingJob = this.#jobsIn(step.output).find(({ submittedAt }) => submittedAt >= (step.startedAt ?? 0))
    if (existingJob === undefined) await this.#clearResultDir(step)
    const { job: jobId, archive } =
      existingJob === undefined
        ? await node.submit(submission, this.#detached.signal)
        : { job: existingJob.job, archive: undefined }
    // Register it immediately, so that lists never show the job outside its pipeline.
    node.costs.add(jobId, this.#workloadsOf(name))
    await this.#warn((archive?.leftOut ?? []).map((note) => `${name}: left out ${note}`))
    await this.#change(name, (current) => ({ ...current, jobId, isOnlyAtProvider: submission.result === 'provider' }))
    // The step was stopped or skipped in the meantime.
    if (this.#step(name).phase !== StepPhase.running) await node.stop(jobId).catch(() => {})
    return jobId
  }

  /** Empties a step's result directory, after stopping any earlier job that could still write to it. */
  async #clearResultDir(step: SavedStep): Promise<void> {
    const { node, folders } = this.#options
    for (const { job, phase } of this.#jobsIn(step.output)) {
      if (phase === JobPhase.ended) continue
      await node.stop(job).catch(() => {})
      await node.wait(job, { signal: this.#detached.signal })
    }
    await this.#warn(await folders.clear(step))
  }

  async #warn(warnings: readonly string[]): Promise<void> {
    if (warnings.length === 0) return
    await this.#state.changeWithRetry((state) => ({
      ...state,
      warnings: [...new Set([...(state.warnings ?? []), ...warnings])]
    }))
  }

  /** Handles an input that was lost with its provider: re-runs the step that produced it, and then this one. */
  async #rerunLostInput(name: string, lostJobId: JobId): Promise<void> {
    const producer = this.setup.steps.find(({ jobId }) => jobId === lostJobId)
    const reason = `the result of ${producer?.name ?? lostJobId} was lost with its provider`
    await this.#state.changeWithRetry((state) => {
      const step = state.steps.find((one) => one.name === name)
      if (step?.phase !== StepPhase.running) return undefined
      const next = afterLostInput(step, producer, reason)
      const steps = state.steps.map((one): SavedStep => {
        if (one.name === name) return next
        return one.jobId === lostJobId && next.phase === StepPhase.waiting ? { ...one, phase: StepPhase.waiting } : one
      })
      return { ...state, steps }
    })
  }

  /** Updates a step if it is still running. */
  async #change(name: string, change: (step: SavedStep) => SavedStep): Promise<void> {
    await this.#state.changeWithRetry((state) => {
      if (state.steps.find((step) => step.name === name)?.phase !== StepPhase.running) return undefined
      return { ...state, steps: state.steps.map((step) => (step.name === name ? change(step) : step)) }
    })
  }

  /** The workloads to which a step's costs are attributed. */
  #workloadsOf(step: string): string[] {
    const { workload } = this.#options.folder
    return [workload, `${workload}/${step}`]
  }

  #step(name: string): SavedStep {
    return this.setup.steps.find((step) => step.name === name)!
  }
}

/** Stops the steps' jobs and maps, if they are running. */
export async function stopWork(
  { node, maps }: Pick<StepRunOptions, 'maps'> & { node: Pick<SwarmNode, 'stop'> },
  steps: readonly SavedStep[]
): Promise<void> {
  const stops = steps.map(async (step) => {
    if (step.map !== undefined) await maps.stop(step)
    // This fails if the job has already ended.
    else if (step.jobId !== undefined) await node.stop(step.jobId).catch(() => {})
  })
  await Promise.all(stops)
}

function isUnfinished({ phase }: SavedStep): boolean {
  return phase === StepPhase.waiting || phase === StepPhase.running
}

function endOf(steps: readonly SavedStep[]): StepsSetup['end'] {
  const allSucceeded = steps.every(({ phase }) => phase === StepPhase.done)
  return { state: allSucceeded ? StepsState.completed : StepsState.failed, at: Date.now() }
}

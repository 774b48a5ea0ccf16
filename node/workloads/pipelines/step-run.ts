/** Runs steps: starts each once those are done that it needs, and repeats one whose result is lost before it was read. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { nextSteps, StepPhase } from '../../../protocol/steps/order.ts'
import { Queue } from '../../core/queues.ts'
import { ResultGoneError } from '../../files/data/errors.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import { isStopping } from '../base/errors.ts'
import { packageWarnings } from '../../jobs/package-changes.ts'
import { knownJob } from '../base/program-job.ts'
import type { Run } from '../base/runs.ts'
import { SavedState } from '../base/saved-state.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { resultPaths } from '../maps/results/result-folder.ts'
import type { MapView } from '../maps/setup.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { afterJob, afterLostInput, afterMap, failed, isRetried, wasInterrupted } from './ends.ts'
import { isWanted, stepOfInputs, stepsBefore } from './order.ts'
import { type SavedStep, type StepsSetup, StepsState, type StepsView } from './setup.ts'
import type { StepFolders } from './step-folders.ts'
import type { StepMaps } from './step-maps.ts'
import type { StepPrograms } from './step-programs.ts'
import { storedResults } from './stored-results.ts'
import { dataOf, submissionOf } from './submission.ts'
import { viewOf } from './view.ts'
import { MapState } from '../maps/state.ts'

export interface StepRunOptions {
  node: Pick<
    SwarmNode,
    'submit' | 'jobs' | 'job' | 'wait' | 'stop' | 'events' | 'logs' | 'findJob' | 'result' | 'costs'
  >
  /** Reports whether all steps are done with an intermediate result. A re-run can need it again. */
  releaseResult?: ((job: JobId, isReleased: boolean) => Promise<void>) | undefined
  maps: StepMaps
  folders: StepFolders
  folder: WorkloadFolder<StepsSetup>
  setup: StepsSetup
  programs: StepPrograms
  onChange: () => void
}

export class StepRun implements Run<StepsView> {
  readonly left: Promise<void>
  readonly #options: StepRunOptions
  readonly #state: SavedState<StepsSetup>
  readonly #left = Promise.withResolvers<void>()
  readonly #leaving = new AbortController()
  readonly #queue = new Queue()
  readonly #following = new Set<Promise<void>>()
  /** Begins with the time, so that it also grows when the node is restarted. */
  #version = Date.now()

  constructor(options: StepRunOptions) {
    this.#options = options
    this.left = this.#left.promise
    this.#state = new SavedState(options.folder, options.setup, () => this.#tell())
    void this.#watch()
    for (const { name, phase } of this.setup.steps) if (phase === StepPhase.running) this.#follow(name)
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
          isOpen(step) ? { ...step, phase: StepPhase.stopped, endedAt: Date.now() } : step
        )
      }))
      this.#tell()
      await stopWork(this.#options, running)
    })
    await this.leave()
  }

  async leave(): Promise<void> {
    this.#leaving.abort()
    await Promise.all(this.#following)
    await this.#queue.idle()
    await this.#state.close()
    this.#left.resolve()
  }

  get #running(): JobId[] {
    return this.setup.steps.flatMap(({ phase, jobId }) => (phase === StepPhase.running ? (jobId ?? []) : []))
  }

  #tell(): void {
    this.#version += 1
    this.#options.onChange()
  }

  /** People see what the jobs do. */
  async #watch(): Promise<void> {
    const signal = this.#leaving.signal
    try {
      for await (const { event, job } of this.#options.node.events({ signal }))
        if (job !== undefined && event.startsWith('job:') && this.#running.includes(job)) this.#tell()
    } catch {
      // The node is stopping.
    }
  }

  /** Starts what can start, and gives up what cannot matter any more. */
  async #advance(): Promise<void> {
    await this.#queue.run(async () => {
      if (this.#leaving.signal.aborted || this.setup.end !== undefined) return
      const { steps } = this.setup
      const next = nextSteps(
        steps.map((step) => ({
          name: step.name,
          phase: step.phase,
          isWanted: isWanted(step, steps),
          after: stepsBefore(step, steps)
        }))
      )
      await this.#releaseResults()
      const failed = steps.find(({ phase }) => phase === StepPhase.failed || phase === StepPhase.stopped)?.name
      await this.#state.settle((state) => {
        const changed = state.steps.map((step): SavedStep => {
          if (next.start.includes(step.name)) return this.#begun(step)
          if (![...next.stop, ...next.skip].includes(step.name)) return step
          return { ...step, phase: StepPhase.skipped, reason: `${failed} did not succeed`, endedAt: Date.now() }
        })
        return changed.some(isOpen) ? { ...state, steps: changed } : { ...state, steps: changed, end: endOf(changed) }
      })
      // The next life of the node finds those that have begun.
      if (this.#leaving.signal.aborted) return
      for (const name of next.start) this.#follow(name)
      const unneeded = steps.filter(({ name }) => next.stop.includes(name))
      await stopWork(this.#options, unneeded)
      if (this.setup.end !== undefined) void this.leave()
    })
  }

  async #releaseResults(): Promise<void> {
    for (const { job, isIntermediate, isNeeded } of storedResults(this.setup.steps)) {
      // A failed write must not stop the pipeline.
      if (isIntermediate || isNeeded) await this.#options.releaseResult?.(job, !isNeeded).catch(() => {})
    }
  }

  #begun(step: SavedStep): SavedStep {
    const { jobId: _, provider: __, endedAt: ___, pieces: ____, ...rest } = step
    const begun = { ...rest, phase: StepPhase.running, reason: '', startedAt: Date.now() }
    // A map goes on in its folder, and does only what is missing there.
    if (step.map !== undefined && step.output !== undefined) return begun
    const output = this.#options.folders.folderOf(step.name)
    // The start tells the step's next job from its earlier ones, which had the same folder.
    const earlier = this.#jobsIn(output).map(({ submittedAt }) => submittedAt + 1)
    return {
      ...begun,
      output,
      startedAt: step.map === undefined ? Math.max(begun.startedAt, ...earlier) : begun.startedAt
    }
  }

  #jobsIn(folder: string | undefined): JobView[] {
    return this.#options.node.jobs().filter(({ output }) => output === folder)
  }

  #follow(name: string): void {
    const following = this.#toEnd(name).then(() => {
      this.#following.delete(following)
      // Not awaited, since the last one of these leaves.
      void this.#advance()
    })
    this.#following.add(following)
  }

  /** Never rejects. */
  async #toEnd(name: string): Promise<void> {
    const { signal } = this.#leaving
    try {
      if (this.#step(name).map !== undefined) return await this.#mapToEnd(name)
      const job = await this.#jobOf(name)
      this.#options.node.costs.add(job, this.#workloadsOf(name))
      const view = await this.#options.node.wait(job, { signal })
      if (view.phase !== JobPhase.ended) return
      if (view.refusal !== undefined) throw new Error(view.refusal.message)
      const result = await this.#options.node.result(job)
      // Without a record, as on a full disk, the next run moves the result aside and does not delete it.
      if (!wasInterrupted(view)) await this.#options.folders.record(name, result).catch(() => {})
      await this.#warn((await packageWarnings(this.#options.node, [job])).map((warning) => `${name}: ${warning}`))
      await this.#change(name, (step) => afterJob(step, view, result))
    } catch (error) {
      if (signal.aborted || isStopping(error)) return
      if (error instanceof ResultGoneError) return await this.#repeat(name, error.job)
      await this.#change(name, (step) => failed(step, (error as Error).message))
    }
  }

  async #mapToEnd(name: string): Promise<void> {
    const { maps, programs, folders } = this.#options
    const { signal } = this.#leaving
    const step = this.#step(name)
    const begin = async (): Promise<MapView> => {
      const place = {
        archive: programs.archive(step.archive),
        sources: await programs.inputs(step),
        data: dataOf(step, this.setup.steps),
        from: await this.#folderOfInputs(step),
        results: resultPaths(this.setup.output, this.setup.steps)
      }
      const source = this.setup.steps.find((other) => other.name === stepOfInputs(step))?.jobId
      const origin = { ...step.job.origin, partOf: this.#workloadsOf(name), ...(source && { jobs: [source] }) }
      const view = await maps.begin(
        { ...step, job: { ...step.job, origin } },
        { ...place, earlier: folders.earlierOf(name) }
      )
      // It was given up in the meantime.
      if (this.#step(name).phase !== StepPhase.running) await maps.stop(step)
      return view
    }
    const first = (await maps.begun(step)) ?? (await begin())
    const view = await maps.toEnd(name, first, signal, () => this.#tell())
    if (view.state === MapState.running) return
    await this.#warn(view.warnings ?? [])
    await this.#change(name, (current) => afterMap(current, view))
  }

  /** Where the files lie that a map reads of an earlier step. That of a job has a folder for each provider. */
  async #folderOfInputs(step: SavedStep): Promise<string | undefined> {
    const source = this.setup.steps.find(({ name }) => name === stepOfInputs(step))
    if (source?.jobId === undefined) return source?.output
    const { providers, output } = await this.#options.node.result(source.jobId)
    const [first, ...others] = providers.filter(({ folder }) => folder !== '')
    return first === undefined || others.length > 0 ? output : first.folder
  }

  /** Its running job, also one that was submitted just before the node was killed. Or else a new one. */
  async #jobOf(name: string): Promise<JobId> {
    const { node } = this.#options
    const step = this.#step(name)
    if (step.jobId !== undefined) return step.jobId
    const described = submissionOf(step, this.setup.steps, this.#options.programs.archive(step.archive))
    const submission = { ...described, origin: { ...described.origin, isRetried: isRetried(step) } }
    const own = this.#jobsIn(step.output).find(({ submittedAt }) => submittedAt >= (step.startedAt ?? 0))
    if (own === undefined) await this.#makeRoom(step)
    const { job: jobId, archive } =
      own === undefined ? await node.submit(submission, this.#leaving.signal) : { job: own.job, archive: undefined }
    // At once, so that lists never show the job by itself.
    node.costs.add(jobId, this.#workloadsOf(name))
    await this.#warn((archive?.leftOut ?? []).map((note) => `${name}: left out ${note}`))
    await this.#change(name, (current) => ({ ...current, jobId, isOnlyAtProvider: submission.result === 'provider' }))
    // It was given up in the meantime.
    if (this.#step(name).phase !== StepPhase.running) await node.stop(jobId).catch(() => {})
    return jobId
  }

  /** Empties the folder of a step, once no earlier job can write into it. */
  async #makeRoom(step: SavedStep): Promise<void> {
    const { node, folders } = this.#options
    for (const { job, phase } of this.#jobsIn(step.output)) {
      if (phase === JobPhase.ended) continue
      await node.stop(job).catch(() => {})
      await node.wait(job, { signal: this.#leaving.signal })
    }
    await this.#warn(await folders.clear(step))
  }

  async #warn(warnings: readonly string[]): Promise<void> {
    if (warnings.length === 0) return
    await this.#state.settle((state) => ({
      ...state,
      warnings: [...new Set([...(state.warnings ?? []), ...warnings])]
    }))
  }

  /** The result that a step needs is gone with its provider. So the step before runs once more, and then this one. */
  async #repeat(name: string, lost: JobId): Promise<void> {
    const before = this.setup.steps.find(({ jobId }) => jobId === lost)
    const reason = `the result of ${before?.name ?? lost} was lost with its provider`
    await this.#state.settle((state) => {
      const step = state.steps.find((one) => one.name === name)
      if (step?.phase !== StepPhase.running) return undefined
      const next = afterLostInput(step, before, reason)
      const steps = state.steps.map((one): SavedStep => {
        if (one.name === name) return next
        return one.jobId === lost && next.phase === StepPhase.waiting ? { ...one, phase: StepPhase.waiting } : one
      })
      return { ...state, steps }
    })
  }

  /** Changes a step that still runs. */
  async #change(name: string, change: (step: SavedStep) => SavedStep): Promise<void> {
    await this.#state.settle((state) => {
      if (state.steps.find((step) => step.name === name)?.phase !== StepPhase.running) return undefined
      return { ...state, steps: state.steps.map((step) => (step.name === name ? change(step) : step)) }
    })
  }

  /** What the jobs of a step count towards. */
  #workloadsOf(step: string): string[] {
    const { workload } = this.#options.folder
    return [workload, `${workload}/${step}`]
  }

  #step(name: string): SavedStep {
    return this.setup.steps.find((step) => step.name === name)!
  }
}

/** Stops the jobs and maps of steps, as far as they run. */
export async function stopWork(
  { node, maps }: Pick<StepRunOptions, 'maps'> & { node: Pick<SwarmNode, 'stop'> },
  steps: readonly SavedStep[]
): Promise<void> {
  const stops = steps.map(async (step) => {
    if (step.map !== undefined) await maps.stop(step)
    // Fails if its job has ended.
    else if (step.jobId !== undefined) await node.stop(step.jobId).catch(() => {})
  })
  await Promise.all(stops)
}

function isOpen({ phase }: SavedStep): boolean {
  return phase === StepPhase.waiting || phase === StepPhase.running
}

function endOf(steps: readonly SavedStep[]): StepsSetup['end'] {
  const isWhole = steps.every(({ phase }) => phase === StepPhase.done)
  return { state: isWhole ? StepsState.completed : StepsState.failed, at: Date.now() }
}

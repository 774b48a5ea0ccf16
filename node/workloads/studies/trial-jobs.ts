/** Submits, follows and stops the jobs of a study's trials, and finds them again after a restart. */
import { join } from 'node:path'
import type { LogEvent } from '../../core/events/events.ts'
import { verdictText } from '../../jobs/hazards.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import { knownJob, SEARCH_MS } from '../base/program-job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { rungsOf } from '../../../protocol/tune/asha.ts'
import { paramsJson } from '../../../protocol/tune/space.ts'
import type { StudyInput } from '../../../protocol/tune/decide.ts'
import type { Study, Trial } from '../../../protocol/tune/study.ts'
import { hasJob } from '../../../protocol/tune/trial-phases.ts'
import { endDetail, jobEnd } from '../../jobs/job-end.ts'
import type { StudySetup } from './view.ts'
import { isPoolStarting, poolWaitText } from '../../core/text/waiting-for-busy.ts'
import { priceProblemText } from '../base/replicas/replica-progress.ts'
import { isOwnerStop } from '../../../protocol/messages/owner-stop.ts'

/** The part of a node that studies use. */
export type StudyNode = Pick<
  SwarmNode,
  | 'submit'
  | 'jobs'
  | 'job'
  | 'findJob'
  | 'result'
  | 'stop'
  | 'events'
  | 'history'
  | 'providers'
  | 'datasetRules'
  | 'costs'
>

export interface TrialJobsListener {
  /** Called when a job's program starts on these providers. */
  onPlaced: (job: JobId, providers: string[]) => void
  /** Called when a job reports metrics or ends. `view` is undefined if the node no longer knows the job. */
  onEvent: (event: Extract<StudyInput, { type: 'reported' | 'jobEnded' }>, view?: JobView) => void
  /** A job began or ended its search for a provider, which can change how many jobs can be submitted. */
  onSearchChange: () => void
  /** Called after each search that found providers that fit, but are busy or closed. */
  onQueued: () => void
  /** Called when a job waits for a pool, or cannot pay a provider's price. */
  onWait: (text: string) => void
}

/**
 * The events emitted when a job starts searching for a provider, or has found one. In `job:driver-lost`, "driver" means
 * the job's lead.
 */
const SEARCH_EVENTS = new Set(['job:offered', 'job:attempt-failed', 'job:planned', 'job:driver-lost'])

export interface TrialJobsOptions {
  node: StudyNode
  folder: WorkloadFolder<StudySetup>
  setup: StudySetup
  listener: TrialJobsListener
  signal: AbortSignal
}

export class TrialJobs {
  readonly #options: TrialJobsOptions
  readonly #searching = new Set<JobId>()
  /** Live events of jobs whose history is still being read. They are handled after the history. */
  readonly #deferred = new Map<JobId, LogEvent[]>()

  constructor(options: TrialJobsOptions) {
    this.#options = options
  }

  /** Undefined if the node does not know the job. */
  view(job: JobId | undefined): JobView | undefined {
    return job === undefined ? undefined : knownJob(this.#options.node, job)
  }

  /**
   * Returns the jobs that found all providers busy and are still searching. A job for which a pool is starting a
   * provider counts as placed.
   */
  searching(jobs: readonly JobId[]): JobId[] {
    for (const job of jobs) {
      const { phase, waiting } = this.view(job) ?? {}
      if (isPoolStarting(waiting)) this.#searching.delete(job)
      else if (phase === JobPhase.waiting) this.#searching.add(job)
      else if (phase !== JobPhase.offered) this.#searching.delete(job)
    }
    return jobs.filter((job) => this.#searching.has(job))
  }

  /** Submits a trial's job. If the node was killed after an earlier submission, that job is found and used (`isFound`). */
  async submit(study: Study, trial: Trial): Promise<{ job: JobId; isFound: boolean }> {
    const { node, folder, setup } = this.#options
    const name = `${setup.name}-${trial.number}`
    const recordedJobs = new Set(study.trials.map(({ job }) => job))
    const isOrphan = (candidate: JobView): boolean =>
      candidate.name === name &&
      candidate.submittedAt >= setup.openedAt &&
      candidate.phase !== JobPhase.ended &&
      !recordedJobs.has(candidate.job)
    const orphan = node.jobs().find(isOrphan)
    if (orphan !== undefined) return { job: orphan.job, isFound: true }
    const env = { ...(await folder.env()), SWARM_TRIAL: this.#trialVariable(trial) }
    const output = join(setup.output, 'trials', String(trial.number).padStart(3, '0'))
    const source = { archive: folder.archive }
    const origin = { ...setup.job.origin, study: setup.name }
    // A study has many jobs, so they send no notifications when they end.
    const { job } = await node.submit({
      ...setup.job,
      name,
      env,
      output,
      source,
      origin,
      waitMs: SEARCH_MS,
      notify: []
    })
    node.costs.add(job, [folder.workload])
    return { job, isFound: false }
  }

  /** The content of SWARM_TRIAL, which the program reads with `swarm.trial`. */
  #trialVariable({ number, params }: Trial): string {
    const { name, plan } = this.#options.setup
    const { metric, mode, asha } = plan
    const steps = asha === undefined ? {} : { maxStep: asha.max, rungs: rungsOf(asha) }
    const metadataJson = JSON.stringify({ study: name, number, metric, mode, ...steps })
    return `${metadataJson.slice(0, -1)},"params":${paramsJson(plan.space, params)}}`
  }

  /** Stops a trial's job. `onEnded` is called when it has ended. */
  async stop(job: JobId): Promise<void> {
    const view = this.view(job)
    if (view === undefined || view.phase === JobPhase.ended) return this.#onEnded(job)
    // Fails if the job ends by itself at this moment.
    await this.#options.node.stop(job).catch(() => {})
  }

  /** Handles the events of the study's jobs until the signal aborts. @param study returns the current state */
  async follow(study: () => Study): Promise<void> {
    try {
      for await (const event of this.#options.node.events({ signal: this.#options.signal })) {
        const isTrialJob = study().trials.some(
          ({ job, phase }) => job !== undefined && job === event.job && hasJob(phase)
        )
        if (isTrialJob) this.#onEvent(event.job ?? '', event)
      }
    } catch (error) {
      // The event stream also ends when the node shuts down, in which case the signal has aborted too.
      if (!this.#options.signal.aborted) throw error
    }
  }

  #onEvent(job: JobId, event: LogEvent): void {
    const deferred = this.#deferred.get(job)
    if (deferred !== undefined) return void deferred.push(event)
    if (event.event === 'job:started') this.#onStarted(job)
    if (event.event === 'job:progress') this.#onReport(job, event)
    if (event.event === 'job:ended') this.#onEnded(job)
    // Only providers that fit extend the deadline beyond the search time.
    if (event.event === 'job:waiting' && Number(event['untilAt']) - event.t > SEARCH_MS)
      this.#options.listener.onQueued()
    const poolWait = event.event === 'job:waiting' ? poolWaitText(this.view(event.job)?.waiting) : ''
    const waitReason = event.event === 'job:attempt-failed' ? priceProblemText(this.view(job)?.funnel) : poolWait
    if (waitReason !== '') this.#options.listener.onWait(waitReason)
    if (SEARCH_EVENTS.has(event.event)) this.#options.listener.onSearchChange()
  }

  #onStarted(job: JobId, view = this.view(job)): void {
    this.#options.listener.onPlaced(job, view?.members.map(({ name }) => name) ?? [])
  }

  /** In an event, null stands for a reported value that is not a finite number. */
  #onReport(job: JobId, { attempt = 1, number, step, metrics }: LogEvent): void {
    const { metric } = this.#options.setup.plan
    const values = (metrics ?? {}) as Record<string, number | null>
    const value = Object.hasOwn(values, metric) ? (values[metric] ?? Number.NaN) : undefined
    const position = { attempt, number: Number(number), step: Number(step ?? 0) }
    this.#options.listener.onEvent({ type: 'reported', job, ...position, value, names: Object.keys(values) })
  }

  #onEnded(job: JobId, view = this.view(job)): void {
    const { outcome } = view ?? {}
    const end = outcome === undefined ? 'lost' : jobEnd(outcome)
    const detail = outcome === undefined ? 'the node no longer knows its job' : endDetail(outcome)
    const { node, listener } = this.#options
    const event = { type: 'jobEnded', job, end, detail, byOwner: isOwnerStop(outcome) } as const
    if (end !== 'succeeded') return listener.onEvent(event, view)
    void node
      .result(job)
      .then(verdictText, ({ message }: Error) => `its result cannot be read: ${message}`)
      .then((verdict) => listener.onEvent(verdict === '' ? event : { ...event, end: 'failed', detail: verdict }, view))
  }

  /** Catches up on the reports and ends of jobs from while the study was not running. */
  async rejoin(jobs: readonly JobId[]): Promise<void> {
    const { node, folder } = this.#options
    for (const job of jobs) {
      node.costs.add(job, [folder.workload])
      this.#deferred.set(job, [])
    }
    for (const job of jobs) {
      const [events, view] = await Promise.all([
        node.history(job).catch(() => []),
        // A job that ended long ago is only in the node's history.
        node.findJob(job).catch(() => undefined)
      ])
      this.#catchUp(job, events, this.view(job) ?? view)
    }
  }

  /** Handles the reports first and the end last. Otherwise the job would seem to have ended without any report. */
  #catchUp(job: JobId, history: readonly LogEvent[], view: JobView | undefined): void {
    const deferred = this.#deferred.get(job) ?? []
    this.#deferred.delete(job)
    for (const event of [...history, ...deferred]) if (event.event === 'job:progress') this.#onReport(job, event)
    if (view?.startedAt !== undefined) this.#onStarted(job, view)
    if (view === undefined || view.phase === JobPhase.ended) this.#onEnded(job, view)
  }
}

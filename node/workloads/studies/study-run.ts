/**
 * Runs one study. `protocol/tune` decides what to do next from the study's state alone, and this module executes it.
 * Decisions are journaled before they are executed, so a study that is killed at any point can resume.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { decideStudy, type StudyInput } from '../../../protocol/tune/decide.ts'
import {
  nextTasks,
  type Study,
  type StudyEnd,
  type StudyRecord,
  type Trial,
  trialsLeft
} from '../../../protocol/tune/study.ts'
import { hasJob, isOver } from '../../../protocol/tune/trial-phases.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { Queue } from '../../core/queues.ts'
import type { WorkloadFolder } from '../base/workload-folder.ts'
import { isChangedData } from '../../files/data/errors.ts'
import { isStopping } from '../base/errors.ts'
import type { Run } from '../base/runs.ts'
import { noProviderReason, noProviderText, Placement, hasQueuedInVain } from './placement.ts'
import { unpayableText } from '../base/replicas/replica-progress.ts'
import { ReportTimeouts } from './report-timeouts.ts'
import { hasResults, writeResults } from './results.ts'
import { SearcherQueue, type SearcherQueueOptions } from './searcher-queue.ts'
import { StudyLog } from './study-log.ts'
import { type StudyNode, TrialJobs, type TrialJobsListener } from './trial-jobs.ts'
import { type StudySetup, studyView, type StudyView } from './view.ts'
import { STOP_REQUESTED } from '../base/stop-reason.ts'

export interface StudyRunOptions extends Pick<SearcherQueueOptions, 'python' | 'searcher'> {
  node: StudyNode
  folder: WorkloadFolder<StudySetup>
  setup: StudySetup

  /** Called when the view has changed. */
  onChange: () => void
}

/**
 * Options for `start`. `retry` reruns the trials that ended without a result. `byItself` means that the study is
 * reopened automatically after a node restart, not by the user.
 */
export type StudyStart = Pick<Extract<StudyInput, { type: 'open' }>, 'retry' | 'byItself'> & {
  /** From `withdrawWaiting`. Their trials are submitted again. */
  withdrawn?: JobId[]
}

/** If a job has not ended this long after it was stopped, it is stopped again. */
const STOP_RETRY_MS = 30_000
const CHANGED_DATA_RETRY_MS = 2_000

export class StudyRun implements Run<StudyView> {
  readonly setup: StudySetup
  /** Resolves when `leave` has finished. */
  readonly left: Promise<void>
  readonly #options: StudyRunOptions
  readonly #log: StudyLog
  readonly #jobs: TrialJobs
  readonly #timeouts: ReportTimeouts
  /** The search algorithm. `ask` proposes a trial's parameters, and `tell` reports its result. */
  readonly #searcher: SearcherQueue
  readonly #placement = new Placement()
  /** The names of the tasks in progress. */
  readonly #tasks = new Set<string>()
  readonly #submitting = new Set<Promise<void>>()
  readonly #writeQueue = new Queue()
  /** Aborted when `leave` is called. */
  readonly #leaving = new AbortController()
  readonly #left = Promise.withResolvers<void>()
  /** A status line for the user. */
  #note = ''
  /** The last note about a trial that found no provider. */
  #missNote = ''
  /** Starts at the current time, so that it keeps increasing across node restarts. */
  #version = Date.now()
  #isStarted = false

  constructor(options: StudyRunOptions) {
    this.#options = options
    const { setup, node, folder, python, searcher } = options
    this.setup = setup
    this.left = this.#left.promise
    this.#log = new StudyLog(folder.dir)
    this.#timeouts = new ReportTimeouts(setup.reportTimeoutMs, (job, silentMs) => this.#onReportTimeout(job, silentMs))
    this.#searcher = new SearcherQueue({
      plan: setup.plan,
      python,
      searcher,
      study: () => this.#study,
      onProgress: (line) => this.#setNote(line),
      onFailure: (error) => this.#fail(error)
    })
    const listener: TrialJobsListener = {
      onPlaced: (job, providers) => this.#onPlaced(job, providers),
      onEvent: (event, view) => {
        if (event.type === 'jobEnded' && event.end === 'unplaced') this.#onUnplaced(event.detail, view)
        this.#dispatch(event)
      },
      onSearchChange: () => this.#runTasks(),
      onQueued: () => {
        this.#placement.placed()
        if (this.#note === this.#missNote) this.#setNote('')
        this.#notify()
      },
      onWait: (text) => this.#setNote(`a trial is waiting: ${text}`)
    }
    this.#jobs = new TrialJobs({ node, folder, setup, listener, signal: this.#leaving.signal })
  }

  /** Its state is `running` until the last result is written. */
  get view(): StudyView {
    return this.#viewOf(this.#isStarted && !this.#leaving.signal.aborted)
  }

  /** Set as soon as the study was stopped or has failed. Its last trials may still be ending. */
  get end(): StudyEnd | undefined {
    return this.#study.end
  }

  /** Whether nothing is left to do, not even to write the results. */
  async isOver(): Promise<boolean> {
    return this.view.state !== 'interrupted' && (await hasResults(this.view))
  }

  get #study(): Study {
    return this.#log.study
  }

  #viewOf(isRunning: boolean): StudyView {
    const status = { isRunning, note: this.#note, slots: this.#placement.slots, version: this.#version }
    return studyView(this.setup, this.#log, { ...status, jobOf: (job) => this.#jobs.view(job) })
  }

  /** Starts the study, or continues where its journal ends. */
  start({ withdrawn = [], ...startOptions }: StudyStart = {}): void {
    this.#isStarted = true
    this.#dispatch({ type: 'open', plan: this.setup.plan, ...startOptions })
    for (const job of withdrawn)
      this.#dispatch({ type: 'jobEnded', job, end: 'unplaced', detail: 'its price limit changed' })
    const fail = (error: unknown): void => this.#fail(error)
    void this.#jobs.follow(() => this.#study).catch(fail)
    const { node } = this.#options
    void this.#placement.watch(
      node,
      this.setup.job,
      this.#options.folder.archive,
      this.#leaving.signal,
      (hasChanged) => {
        if (hasChanged) this.#notify()
        this.#runTasks()
      }
    )
    void this.#jobs.rejoin(this.#activeJobs).then(() => {
      for (const job of this.#activeJobs) this.#timeouts.restart(job)
      this.#runTasks()
    }, fail)
  }

  /** Before `start`: stops the jobs that wait for a provider, and returns them. */
  async withdrawWaiting(): Promise<JobId[]> {
    const isSearching = (job: JobId): boolean => {
      const { phase, startedAt } = this.#jobs.view(job) ?? {}
      return startedAt === undefined && (phase === JobPhase.waiting || phase === JobPhase.offered)
    }
    const waiting = this.#activeJobs.filter(isSearching)
    await Promise.all(waiting.map(async (job) => await this.#jobs.stop(job)))
    return waiting
  }

  /** Stops all trials and begins no new ones. */
  stop(): void {
    this.#dispatch({ type: 'stop', reason: STOP_REQUESTED })
  }

  /**
   * Detaches from the study and leaves its jobs running. Waits for pending submissions, so that a later run can find
   * those jobs.
   */
  async leave(): Promise<void> {
    this.#leaving.abort()
    this.#timeouts.close()
    await Promise.allSettled(this.#submitting)
    await this.#searcher.close()
    await this.#writeQueue.idle()
    this.#left.resolve()
  }

  #dispatch(input: StudyInput): void {
    // After `leave` only submitted jobs are still recorded. Otherwise the next run would submit their trials again.
    if (this.#leaving.signal.aborted && input.type !== 'submitted') return
    const records = decideStudy(this.#study, input)
    if (records.length === 0) return
    const previous = this.#study
    try {
      this.#log.append(records)
    } catch (error) {
      return this.#interruptForWriteError(`${this.#options.folder.dir} cannot be written (${(error as Error).message})`)
    }
    if (this.#study.end !== undefined) this.#searcher.finish()
    this.#notify()
    this.#onRecords(previous, records)
    this.#runTasks()
  }

  /** If the node is stopping or the disk is full, that is not the study's fault, and its trials continue. */
  #fail(error: unknown): void {
    const { message } = error as Error
    if (isStopping(error)) void this.leave().catch(() => {})
    else if (isDiskFull(error)) this.#interruptForWriteError(`the disk cannot be written (${message})`)
    else this.#dispatch({ type: 'fail', reason: message })
  }

  /**
   * Interrupts the study when its journal cannot be written. Without the journal nothing can be recorded, not even a
   * failure.
   */
  #interruptForWriteError(reason: string): void {
    this.#interrupt(
      `${reason}: free some space, then run \`swarm tune resume ${this.setup.name}\`; running trials continue meanwhile`
    )
  }

  #interrupt(note: string): void {
    this.#setNote(note)
    void this.leave().catch(() => {})
  }

  #notify(): void {
    this.#version++
    this.#options.onChange()
  }

  /** The last note before `leave` explains the interruption, so a late event must not replace it. */
  #setNote(note: string): void {
    if (note === this.#note || this.#leaving.signal.aborted) return
    this.#note = note
    this.#notify()
  }

  /** Restarts or clears report timeouts, and sends the results of finished trials to the searcher. */
  #onRecords(previous: Study, records: readonly StudyRecord[]): void {
    for (const record of records) {
      if (!('trial' in record)) continue
      const previousTrial = previous.trials[record.trial]
      const trial = this.#study.trials[record.trial]
      if (trial === undefined || previousTrial === undefined) continue
      if (record.type === 'trial/reported') this.#timeouts.restart(trial.job ?? '')
      if (!hasJob(trial.phase) || trial.ends !== undefined) this.#timeouts.clear(previousTrial.job ?? '')
      if (record.type === 'trial/ended' && isOver(trial.phase)) {
        this.#searcher.tell(trial)
        // Ignore a failed write: the next one includes the same results.
        void this.#write(this.view).catch(() => {})
      }
    }
  }

  /** Starts the tasks that are due and not already running. */
  #runTasks(): void {
    if (this.#leaving.signal.aborted) return
    const { ask, submit, stop, over } = nextTasks(this.#study, this.#slots())
    for (const { job = '' } of stop) this.#runTask(`stop ${job}`, async () => await this.#stopJob(job))
    for (const trial of submit) this.#runTask(`submit ${trial.number}`, async () => await this.#submit(trial))
    if (ask > 0) this.#runTask('ask', async () => await this.#proposeTrial())
    if (over) this.#runTask('end', async () => await this.#finish())
  }

  /** Runs a task unless it is running already, and then starts the tasks that have become due. */
  #runTask(name: string, task: () => Promise<void>): void {
    if (this.#tasks.has(name)) return
    this.#tasks.add(name)
    const onDone = (): void => {
      this.#tasks.delete(name)
      this.#runTasks()
    }
    task().then(onDone, (error: unknown) => {
      this.#fail(error)
      onDone()
    })
  }

  get #activeJobs(): JobId[] {
    return this.#study.trials.flatMap(({ phase, job }) => (hasJob(phase) && job !== undefined ? [job] : []))
  }

  /** How many trials can have a job now. */
  #slots(): number {
    const jobs = this.#activeJobs
    const searching = this.#jobs.searching(jobs)
    const maxJobs = this.#placement.maxJobs(jobs.length - searching.length, searching, Date.now())
    return Math.min(maxJobs, this.#log.pace.wanted(this.#study, this.#placement.leases, trialsLeft(this.#study)))
  }

  async #proposeTrial(): Promise<void> {
    await this.#searcher.open()
    // Starting the searcher may have taken minutes.
    if (nextTasks(this.#study, this.#slots()).ask === 0) return
    this.#dispatch({ type: 'proposed', params: await this.#searcher.ask(this.#study.trials.length) })
  }

  async #submit(trial: Trial): Promise<void> {
    const submission = this.#submitJob(trial)
    this.#submitting.add(submission)
    try {
      await submission.finally(() => this.#submitting.delete(submission))
    } catch (error) {
      // The running trials have the original data, so let them finish before failing the study. This task is retried.
      if (!isChangedData(error) || this.#activeJobs.length === 0) throw error
      this.#setNote(`no more trials start: ${(error as Error).message}`)
      await this.#pause(CHANGED_DATA_RETRY_MS)
    }
  }

  async #submitJob(trial: Trial): Promise<void> {
    const { job, isFound } = await this.#jobs.submit(this.#study, trial)
    this.#dispatch({ type: 'submitted', trial: trial.number, job })
    if (isFound) await this.#jobs.rejoin([job])
    // If the study has ended in the meantime, or the job could not be recorded, nobody needs this job.
    if (this.#study.trials[trial.number]?.job !== job) await this.#jobs.stop(job)
  }

  async #stopJob(job: JobId): Promise<void> {
    await this.#jobs.stop(job)
    // The task ends after this pause and then becomes due again, in case the request was lost.
    if (this.#study.trials.some((trial) => trial.job === job && hasJob(trial.phase))) await this.#pause(STOP_RETRY_MS)
  }

  #onPlaced(job: JobId, providers: string[]): void {
    this.#placement.placed()
    this.#timeouts.restart(job)
    this.#dispatch({ type: 'placed', job, providers })
    this.#setNote('')
    this.#runTasks()
  }

  /** Schedules a retry when no provider took a trial, and ends the study if that has lasted too long. */
  #onUnplaced(detail: string, view: JobView | undefined): void {
    // Whether no trial is running.
    const isAlone = this.#study.trials.every(({ job }) => this.#jobs.view(job)?.phase !== JobPhase.running)
    const waitMs = this.#placement.recordMiss(Date.now(), isAlone)
    const reason = noProviderReason(detail, view)
    this.#missNote = `no provider is accepting trials now (${reason}); retrying`
    this.#setNote(this.#missNote)
    const trialEnds = [...this.#log.trialTimes.values()].map(({ endedAt = 0 }) => endedAt)
    const hasQueued = isAlone && view !== undefined && hasQueuedInVain(view, Math.max(0, ...trialEnds))
    if (hasQueued || this.#placement.isHopeless(Date.now())) {
      const text = noProviderText(this.setup.name, reason, hasQueued)
      // Interrupt instead of failing: a failure would end the trials that a spending limit cut short, and resuming
      // would not finish them.
      if (unpayableText(view?.funnel) === '') this.#fail(new Error(text))
      else this.#interrupt(text)
    }
    void this.#pause(waitMs).then(() => this.#runTasks())
  }

  /**
   * Handles a report timeout. It applies only while the program runs: a job that is searching or preparing has nothing
   * to report.
   */
  #onReportTimeout(job: JobId, silentMs: number): void {
    if (this.#jobs.view(job)?.phase === JobPhase.running) this.#dispatch({ type: 'silent', job, forMs: silentMs })
    else this.#timeouts.restart(job)
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, undefined, { ref: false, signal: this.#leaving.signal }).catch(() => {})
  }

  /** Writes the result tables and the plot. */
  async #write(view: StudyView): Promise<void> {
    await this.#writeQueue.run(async () => await writeResults(view))
  }

  async #finish(): Promise<void> {
    await this.#searcher.settled()
    await Promise.all(this.#submitting)
    await this.#write(this.#viewOf(false)).catch(({ message }: Error) => {
      const hint = `free some space, then run \`swarm tune resume ${this.setup.name}\``
      this.#setNote(`its results cannot be written (${message}): ${hint}`)
    })
    await this.leave()
    this.#notify()
  }
}

/**
 * A node double with pretended jobs. Each job runs one step per iteration of the event loop, on one of a few providers.
 */
import { systemClock } from '../../core/clock.ts'
import { EventLog, type LogEvent } from '../../core/events/events.ts'
import type { JobResult, JobSubmission, JobView } from '../../jobs/job.ts'
import type { StudyNode } from './trial-jobs.ts'
import { NO_DATASET_RULES, NO_SECRET_RULES } from '../../jobs/_no-dataset-rules.ts'
import { NO_COSTS } from '../../jobs/costs/_no-costs.ts'

/** Returns the loss that a program reports at a step, or undefined for no report. An exception fails the program. */
export type FakeProgram = (params: Record<string, number>, step: number) => number | undefined

export interface FakeOptions {
  providers: number
  steps: number
  program: FakeProgram
  /** Programs succeed only after this promise has resolved. */
  end?: Promise<void>
}

/** A `StudyNode`, with what a test needs to observe it and to cause failures. */
export class FakeNode implements StudyNode {
  readonly costs = NO_COSTS
  readonly datasetRules = NO_DATASET_RULES
  readonly secrets = NO_SECRET_RULES
  readonly quote = async () => []
  readonly log = new EventLog({ file: undefined, node: 'me', clock: systemClock, ring: 100_000 })
  readonly views = new Map<string, JobView>()
  readonly submitted: JobSubmission[] = []
  readonly stopped: string[] = []
  /** The most jobs that ran at the same time. */
  maxRunning = 0
  /** The monthly limit stops running jobs and refuses new ones. */
  isAtLimit = false
  #options: FakeOptions
  #count = 0
  #lost = new Set<string>()

  constructor(options: FakeOptions) {
    this.#options = options
  }

  get running(): string[] {
    return [...this.views.values()].filter(({ phase }) => phase === 'running').map(({ job }) => job)
  }

  async submit(submission: JobSubmission) {
    const job = `j-${String(this.#count++).padStart(16, '0')}`
    this.submitted.push(submission)
    this.views.set(job, viewOf(job, submission))
    setImmediate(() => this.#begin(job, submission))
    return { job, archive: { sha256: '', sizeBytes: 0, files: 1, leftOut: [] } }
  }

  /** Loses the provider of a job. */
  lose(job: string): void {
    this.#lost.add(job)
  }

  /** Ends all jobs, which otherwise keep the event loop busy after a failed test. */
  close(): void {
    for (const job of this.views.keys()) this.#end(job, 'stopped')
  }

  jobs(): JobView[] {
    return [...this.views.values()]
  }

  job(job: string): JobView {
    const view = this.views.get(job)
    if (view === undefined) throw new Error(`no job ${job}`)
    return view
  }

  async findJob(job: string): Promise<JobView> {
    return this.job(job)
  }

  /** The findings about the results of jobs. */
  readonly hazards = new Map<string, JobView['hazards']>()

  async result(job: string): Promise<JobResult> {
    return { hazards: this.hazards.get(job) } as JobResult
  }

  async stop(job: string): Promise<void> {
    this.stopped.push(job)
    setImmediate(() => this.#end(job, 'stopped'))
  }

  events(options: { signal?: AbortSignal } = {}) {
    return this.log.stream({}, options.signal)
  }

  async history(job: string): Promise<LogEvent[]> {
    return this.log.recent({ job })
  }

  async providers() {
    const providers = Array.from({ length: this.#options.providers }, (_, at) => ({
      peer: 'p',
      issuedAt: 0,
      self: false,
      advert: { name: `provider-${at}`, units: [{}] }
    }))
    return { providers, seen: providers.length, matched: providers.length, unfit: [], failed: [] } as never
  }

  #change(job: string, change: Partial<JobView>, event: string, fields: object = {}): void {
    this.views.set(job, { ...this.job(job), ...change })
    this.log.emit({ event, job, attempt: 1, ...fields })
  }

  #begin(job: string, submission: JobSubmission): void {
    if (this.job(job).phase === 'ended') return
    if (this.isAtLimit) {
      const refusals = [
        {
          code: 'price' as const,
          count: 1,
          example: '',
          mismatch: { field: 'limit', asked: '0.02 USD', have: '0 USD' }
        }
      ]
      this.#change(job, { funnel: { ...this.job(job).funnel, refusals } }, 'job:attempt-failed')
      return this.#end(job, 'no-provider')
    }
    const busy = new Set(this.running.flatMap((one) => this.job(one).members.map(({ name }) => name)))
    const free = Array.from({ length: this.#options.providers }, (_, at) => `provider-${at}`).find(
      (name) => !busy.has(name)
    )
    if (free === undefined) return void setImmediate(() => this.#begin(job, submission))
    this.#change(job, { phase: 'running', startedAt: Date.now(), members: [{ name: free }] as never }, 'job:started')
    this.maxRunning = Math.max(this.maxRunning, this.running.length)
    const { params } = JSON.parse(submission.env['SWARM_TRIAL'] ?? '{}') as { params: Record<string, number> }
    this.#step(job, params, 1)
  }

  #step(job: string, params: Record<string, number>, step: number): void {
    setImmediate(() => {
      if (this.job(job).phase !== 'running') return
      if (this.isAtLimit) return this.#end(job, 'unpaid')
      if (this.#lost.has(job)) return this.#end(job, 'provider-lost')
      if (step > this.#options.steps) return void this.#succeed(job)
      try {
        const loss = this.#options.program(params, step)
        if (loss !== undefined)
          this.log.emit({ event: 'job:progress', job, attempt: 1, number: step, step, metrics: { loss } })
      } catch (error) {
        return this.#end(job, 'failed', (error as Error).message)
      }
      this.#step(job, params, step + 1)
    })
  }

  async #succeed(job: string): Promise<void> {
    await this.#options.end
    this.#end(job, 'succeeded')
  }

  #end(job: string, cause: string, lastLine = ''): void {
    if (this.job(job).phase === 'ended') return
    const outcome = {
      cause,
      exitCode: cause === 'failed' ? 1 : 0,
      signal: '',
      peer: '',
      detail: '',
      lastLines: [lastLine]
    }
    this.#change(job, { phase: 'ended', endedAt: Date.now(), outcome: outcome as never }, 'job:ended')
  }
}

function viewOf(job: string, { name, output }: JobSubmission): JobView {
  const funnel = { seen: 0, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] }
  const about = { attempt: 1, phase: 'offered' as const, trace: '', submittedAt: Date.now(), nodes: 1, command: [] }
  return {
    job,
    name,
    output,
    ...about,
    startedAt: undefined,
    endedAt: undefined,
    members: [],
    funnel,
    outcome: undefined
  }
}

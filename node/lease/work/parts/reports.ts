/** Reports the progress of a lease's work to the protocol state machine, and writes it to the event log. */
import type { Effect, LeaseKey } from '../../../../protocol/effects.ts'
import type { Report } from '../../../../protocol/inputs.ts'
import { type Diagnosis, EndCause, type ReasonCode } from '../../../../protocol/messages/messages.ts'
import type { Clock } from '../../../core/clock.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { EmitTo, ReportTo } from '../../../network/interpreter/world.ts'
import { RayError, RayErrorCode } from '../../runtime/errors.ts'

export interface LeaseReportsOptions {
  effect: Pick<Extract<Effect, { type: 'prepareWork' }>, 'lease' | 'epoch' | 'job' | 'attempt'>
  /** Aborted when the lease's work is to stop. */
  signal: AbortSignal
  clock: Clock
  report: ReportTo
  emit: EmitTo
  /** How long to delay the report of an exit or failure; see `HOLD_END_MS`. */
  holdEndMs?: number
}

type WithoutLeaseKey<R> = R extends { lease: LeaseKey; epoch: number } ? Omit<R, 'lease' | 'epoch'> : never
/** A report without the lease and epoch, which `LeaseReports` adds. */
export type LeaseReport = WithoutLeaseKey<Report>

/**
 * End causes for Ray's errors, in any step. A crash at startup may be transient, so the requester may retry this
 * provider if there is no other.
 */
const RAY_CAUSES: Partial<Record<RayErrorCode, EndCause>> = {
  [RayErrorCode.outOfMemory]: EndCause.outOfMemory,
  [RayErrorCode.died]: EndCause.notStarted
}

/**
 * How long to delay reporting a program's exit. Slurm may send SIGTERM to the program before the node. Such an exit,
 * even with code 0, is neither success nor failure, but the node knows that only once its own SIGTERM arrives.
 */
export const HOLD_END_MS = process.env['SLURM_JOB_ID'] === undefined ? 0 : 1000

/** The interval between progress reports. Well below the time by which each one extends the attempt's deadline. */
const PROGRESS_EVERY_MS = 2000

/** Calls `reportProgress` every few seconds until `work` is done, which extends the attempt's deadline. */
export async function withProgress<T>(reportProgress: () => void, work: () => Promise<T>): Promise<T> {
  using _ = setInterval(reportProgress, PROGRESS_EVERY_MS).unref()
  return await work()
}

/**
 * The reports of one lease. Only the first failure is sent. After a failure or a stop, only logged scalars and the
 * reports about stopping are sent.
 */
export class LeaseReports {
  readonly #options: LeaseReportsOptions
  #failed = false

  constructor(options: LeaseReportsOptions) {
    this.#options = options
  }

  get #isOver(): boolean {
    return this.#failed || this.#options.signal.aborted
  }

  /** Sends a report, unless the work has failed or is to stop. A program still logs scalars while it stops. */
  send(report: LeaseReport): void {
    if (!this.#isOver || report.type === 'scalarsLogged') this.#post(report)
  }

  /** Reports that the output is still being packed, so that the job's result keeps waiting for it. */
  packing(line: string): void {
    this.#post({ type: 'preparing', line })
  }

  /** Reports that the stopped program has ended, which ends the billing of a paid lease. */
  graceOver(): void {
    this.#post({ type: 'graceOver' })
  }

  /** Sends the last report. It is sent even after a failure. */
  stopped(report: Omit<Extract<LeaseReport, { type: 'stopped' }>, 'type'>): void {
    this.#post({ type: 'stopped', ...report })
  }

  /** Reports that a GPU of the lease broke. That is this provider's fault, so it bills nothing. */
  gpuFailed(reason: string): void {
    if (this.#isOver) return
    this.#failed = true
    this.#post({ type: 'workFailed', cause: EndCause.runtimeFailed, detail: reason, lastLines: [], unbilled: true })
  }

  /** Reports a failure. If Ray's own error has a cause in `RAY_CAUSES`, that replaces `defaultCause`. */
  fail(defaultCause: EndCause, error: unknown): void {
    if (this.#isOver) return
    this.#failed = true
    const { message, reasonCode, diagnosis } = error as Error & { reasonCode?: ReasonCode; diagnosis?: Diagnosis }
    const [detail = '', ...lastLines] = message.split('\n')
    const cause = (error instanceof RayError ? RAY_CAUSES[error.code] : undefined) ?? defaultCause
    this.#post({ type: 'workFailed', cause, detail, ...omitUndefined({ reasonCode, diagnosis }), lastLines })
  }

  /** Reports a failure of `work`. */
  watch(work: Promise<void>, cause: EndCause): void {
    work.catch((error: unknown) => this.fail(cause, error))
  }

  readonly emit = (event: string, fields: Record<string, unknown> = {}): void => {
    const { job, attempt, epoch } = this.#options.effect
    this.#options.emit({ event, job, attempt, epoch, ...fields })
  }

  /** Runs a step, and writes its duration to the event log if it succeeds. */
  readonly timeStep = async <T>(step: string, work: () => Promise<T>): Promise<T> => {
    const { clock } = this.#options
    const startMono = clock.monoMs()
    const value = await work()
    this.emit('span', { step, startMono, ms: clock.monoMs() - startMono })
    return value
  }

  #post(report: LeaseReport): void {
    const { lease, epoch } = this.#options.effect
    const { signal, holdEndMs = 0 } = this.#options
    const post = (): void => this.#options.report({ ...report, lease, epoch } as Report)
    if (holdEndMs === 0 || (report.type !== 'programExited' && report.type !== 'workFailed')) return post()
    setTimeout(() => {
      if (!signal.aborted) post()
    }, holdEndMs)
  }
}

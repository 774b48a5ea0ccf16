/**
 * Receives the progress reports of a program and sends them to the requester. A report is `POST /report {"step": 12,
 * "metrics": {"loss": 0.25}}`. Only the newest one matters, so at most one is sent each half second. A report with
 * `"now": true`, which a trial of a tuning study sends at a rung, is not delayed, as long as there are not too many of
 * them.
 */
import { MAX_METRICS, METRIC_PATTERN } from '../../../protocol/messages/shape.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

/** Two reports a second are enough for people and for studies. */
const INTERVAL_MS = 500
const MAX_BODY_BYTES = 16 * 1024
/** How many urgent reports may be sent without delay within `URGENT_WINDOW_MS`. */
const MAX_URGENT = 8
const URGENT_WINDOW_MS = 10_000

/** A report. JSON has no NaN and Infinity, so these come as strings and are converted to numbers. */
export interface ProgramReport {
  step: number
  metrics: Record<string, number>
}

/** Limits the rate of reports, and keeps only the newest of those that wait. */
export class Reporter {
  readonly #send: (report: ProgramReport) => void
  #waiting: ProgramReport | undefined
  #timer: NodeJS.Timeout | undefined
  #urgentAt: number[] = []

  constructor(send: (report: ProgramReport) => void) {
    this.#send = send
  }

  take(report: ProgramReport, isUrgent = false): void {
    if (isUrgent && this.#allowsUrgent()) this.flush()
    if (this.#timer !== undefined) {
      this.#waiting = report
      return
    }
    this.#send(report)
    this.#timer = setTimeout(() => this.#next(), INTERVAL_MS)
  }

  /**
   * Sends the report that waits, if there is one. Called when the program has ended, because its last report matters
   * most.
   */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const last = this.#waiting
    this.#waiting = undefined
    if (last !== undefined) this.#send(last)
  }

  /** Whether another urgent report may be sent now. A program that calls every report urgent gains nothing. */
  #allowsUrgent(): boolean {
    const now = performance.now()
    this.#urgentAt = this.#urgentAt.filter((at) => now - at < URGENT_WINDOW_MS)
    if (this.#urgentAt.length >= MAX_URGENT) return false
    this.#urgentAt.push(now)
    return true
  }

  /** Discards the report that waits. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#waiting = undefined
  }

  #next(): void {
    this.#timer = undefined
    const next = this.#waiting
    this.#waiting = undefined
    if (next !== undefined) this.take(next)
  }
}

/** The route for reports. */
export function reportRoute(reporter: Reporter): JobApiRoute {
  return {
    prefix: '/report',
    async handle(request, response) {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'reports must use POST')
      const body = await jsonOf(request, MAX_BODY_BYTES)
      reporter.take(parseReport(body), (body as { now?: unknown } | null)?.now === true)
      reply(response, 204)
    }
  }
}

const SPECIAL_NUMBERS: Readonly<Record<string, number>> = { NaN, Infinity, '-Infinity': -Infinity }

/** Checks the body of a report. Throws a `JobApiRefusal` 400 that says what is wrong. */
export function parseReport(value: unknown): ProgramReport {
  const { step = 0, metrics = {} } = (value ?? {}) as { step?: unknown; metrics?: unknown }
  if (typeof step !== 'number' || !Number.isSafeInteger(step) || step < 0)
    throw new JobApiRefusal(400, 'step is not a whole number of 0 or more')
  if (typeof metrics !== 'object' || metrics === null) throw new JobApiRefusal(400, 'metrics is not an object')
  const entries = Object.entries(metrics)
  if (entries.length > MAX_METRICS) throw new JobApiRefusal(400, `more than ${MAX_METRICS} metrics`)
  return { step, metrics: Object.fromEntries(entries.map(parseMetric)) }
}

function parseMetric([name, value]: [string, unknown]): [string, number] {
  if (!METRIC_PATTERN.test(name) || name === '__proto__')
    throw new JobApiRefusal(
      400,
      `the name ${JSON.stringify(name.slice(0, 80))} is not 1 to 64 ASCII characters without spaces`
    )
  const number = typeof value === 'string' ? SPECIAL_NUMBERS[value] : value
  if (typeof number !== 'number') throw new JobApiRefusal(400, `${name} is not a number`)
  return [name, number]
}
